"""Turns results into records, and has each race tried again when the code has changed.

A fix is tried on the data on which the race was proven, with the same two requests. Only so does
"no race" say something: the card that a double click has redeemed twice is used up by now.
Those data also show an edit that has ended the race by dropping a write.

A race is known by its service and by the key of its proof, which names the stale write. It is
*open* until newer code has been tried without showing it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import replace

from spanproof.diagnosis.races.kinds import Kind
from spanproof.diagnosis.races.proofs import describe_overwrite, write_proof
from spanproof.findings.printable import printable
from spanproof.findings.races import BY_HARM, HARMLESS, OVERWRITTEN_COLUMN
from spanproof.findings.replays import Proof, Record, Verdict
from spanproof.probe.races.model import Race
from spanproof.probe.races.serving.messages import DELIVERY, Failure, Result
from spanproof.serve.dev.races.footprints import Footprint
from spanproof.serve.dev.races.tasks import Candidate, Purpose, Task

_SAVED_BYTES_MAX: Final = 10**9


class _Decision(NamedTuple):
    """What newer code does with a known race, and the reason that the user is given."""

    verdict: Verdict
    reason: str


_NO_RACE: Final = _Decision("fixed", "the same requests no longer race")
_ONE_OF_SEVERAL: Final = _Decision(
    "fixed", "this race is gone, but the same requests still have another"
)
_ONLY_HARMLESS: Final = _Decision(
    "fixed", "the rows are right now, though assert_no_race would still see a harmless race"
)
_REPLACED: Final = _Decision("replaced", "a newer finding describes this race")
_COULD_NOT_RACE: Final = _Decision(
    "unconfirmed",
    "its requests could not race on these data; send each again: same object, new values",
)


class _Loss(NamedTuple):
    """The columns that a request to `route` changed before an edit, and no longer changes."""

    route: str
    columns: list[str]


@dataclass(eq=False)
class _Proven:
    """A race that `task` has proven, and what has become of it.

    footprint  what the two requests of that task changed without a race
    data       the file with the data on which they raced, or "" if there was no room for it
    version    that of the newest code that has decided the race
    tried      the versions and routes whose requests have started a confirmation
    is_early   it was reported before the end of its task, which may still take it back
    """

    proof: Proof
    race: Race
    lasting: Failure | None
    task: Task
    footprint: Footprint
    data: str
    version: int
    is_open: bool = True
    has_overwrite_note: bool = False
    is_early: bool = False
    tried: set[tuple[int, str]] = field(default_factory=set)

    @property
    def identity(self) -> tuple[str, str]:
        return self.task.host.visit.service, self.proof.key

    @property
    def rank(self) -> int:
        """The worst races have the lowest."""
        return BY_HARM.index(self.proof.code)

    def make_record(self) -> Record:
        return Record(self.proof.routes[0], self.task.host.version, self.proof)


class Follower:
    """Keeps the races of one `dev`. The data on which they were proven are saved in `folder`."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._known: dict[tuple[str, str], _Proven] = {}  # by identity
        self._confirming: dict[Task, list[_Proven]] = {}  # the races that each task tries again
        self._changed: set[str] = set()  # the columns that any request changes, with their table

    def choose_file(self, host: Candidate) -> str:
        """Return where its fork is to save its data, or "" if there is no room."""
        n_bytes = sum(path.stat().st_size for path in self._folder.glob("*.data"))
        return self._name_file(host) if n_bytes < _SAVED_BYTES_MAX else ""

    def list_confirmations(self, candidate: Candidate) -> Iterator[Task]:
        """Yield a task for each pair that has an open race in older code of this route.

        Either route gets a try, since after a migration only one may have data that can race.
        """
        route = candidate.visit.route
        by_pair: dict[Task, list[_Proven]] = {}
        for known in self._known.values():
            # All other routes share one try.
            attempt = candidate.version, route if route in known.proof.routes else ""
            if _can_confirm(candidate, known) and attempt not in known.tried:
                known.tried.add(attempt)
                by_pair.setdefault(known.task, []).append(known)
        for races in by_pair.values():
            if task := _plan_confirmation(candidate, races[0]):
                self._confirming[task] = races
                if task.fallback:
                    self._confirming[task.fallback] = races
                yield task

    def list_early_records(self, task: Task, result: Result) -> Iterator[Record]:
        """Yield the harmful races that nobody knows yet, from the result of a task that goes on."""
        for proven in _drop_echoes(self._list_proven(task, result)):
            old = self._known.get(proven.identity)
            if proven.proof.code != HARMLESS and (not old or (old.is_early and old.task is task)):
                proven.is_early = True
                yield from self._add(proven, result)

    def list_last_records(self, task: Task, result: Result) -> Iterator[Record]:
        """Yield what is new in the result of a task that was stopped. That decides no fix."""
        self._confirming.pop(task, None)
        yield from self._settle(task, self._list_proven(task, result), result)

    def list_records(self, task: Task, result: Result) -> Iterator[Record]:
        """Yield what is new: a race, a worse proof of one, or what the edited code does with it."""
        if task.purpose is Purpose.TRIAL:
            return
        yield from self._renew_advice(set[str]().union(*Footprint.read(result).columns))

        shown = self._list_proven(task, result)
        harmful = {proven.identity for proven in shown if proven.proof.code != HARMLESS}
        if_absent = self._interpret_absence(task, harmful)
        yield from self._settle(task, shown, result)

        for known in self._end_confirmation(task, result):
            if known.identity not in harmful:
                yield _judge(known, task, result, if_absent)
        file = task.data or self._name_file(task.host)
        if not any(known.is_open and known.data == file for known in self._known.values()):
            Path(file).unlink(missing_ok=True)

    def _list_proven(self, task: Task, result: Result) -> list[_Proven]:
        file, footprint = task.data or self._name_file(task.host), Footprint.read(result)
        data = file if Path(file).exists() else ""
        shown = []
        for race, lasting in result.races:
            proof = write_proof(race, lasting, task.visits, task.n_before, self._changed)
            proof = replace(proof, revision=max(proof.revision, task.revision))
            shown.append(_Proven(proof, race, lasting, task, footprint, data, task.host.version))
        return shown

    def _settle(self, task: Task, shown: list[_Proven], result: Result) -> Iterator[Record]:
        """Keep all races of a task, and take back an early one whose stale read has a worse."""
        kept = [*_drop_echoes(shown)]
        final = {(proven.identity, proven.proof.code) for proven in kept}
        for early in [one for one in self._known.values() if one.is_early and one.task is task]:
            early.is_early = False
            if (early.identity, early.proof.code) not in final:
                del self._known[early.identity]
                yield _record_decision(early, early.version, _REPLACED)
        for proven in kept:
            yield from self._add(proven, result)

    def _renew_advice(self, changed: AbstractSet[str]) -> Iterator[Record]:
        """Yield the proofs whose advice no longer fits, now that a request changes these columns.

        That concerns the advice to add a constraint, which such a request could break.
        """
        tables = {column.rpartition(".")[0] for column in changed - self._changed}
        self._changed |= changed
        for known in self._known.values():
            is_insert = known.proof.kind == Kind.CHECK_THEN_INSERT.value
            if known.is_open and is_insert and known.proof.table in tables:
                task = known.task
                renewed = write_proof(
                    known.race, known.lasting, task.visits, task.n_before, self._changed
                )
                if renewed.advice != known.proof.advice:
                    notes = [*known.proof.notes[: known.has_overwrite_note], *renewed.notes]
                    known.proof = replace(known.proof, advice=renewed.advice, notes=notes)
                    yield known.make_record()

    def _interpret_absence(self, task: Task, harmful: set[tuple[str, str]]) -> _Decision:
        """Return what it means that a pair shows only these races, and not the one it had."""
        if harmful - {identity for identity, one in self._known.items() if one.task is not task}:
            return _REPLACED  # the edit may only have moved the stale write
        return _ONE_OF_SEVERAL if harmful else _NO_RACE

    def _add(self, new: _Proven, result: Result) -> Iterator[Record]:
        """Keep a race if it is news. One stale write keeps the worst proof of the newest code."""
        if old := self._known.get(new.identity):
            old.is_early &= old.task is new.task  # what another pair shows too, stays
            if _is_outdated(new, old):
                return
            if new.version == old.task.host.version:
                if old.rank <= new.rank:
                    if _note_overwrite(old, new):
                        yield old.make_record()
                    return
                _note_overwrite(new, old)
            if old.is_open and new.proof.code != old.proof.code:
                if new.proof.code != HARMLESS:
                    yield _record_decision(old, new.version, _REPLACED)
                elif self._is_fair_try(old, new.task, result):
                    yield _record_decision(old, new.version, _ONLY_HARMLESS)
                else:
                    return  # this is no fix; of a confirmation, `_judge` says why
        self._known[new.identity] = new
        yield new.make_record()

    def _is_fair_try(self, known: _Proven, task: Task, result: Result) -> bool:
        """Return whether this task can show that the race is fixed."""
        if known not in self._confirming.get(task, ()):
            return False  # other requests may never have done harm
        return _could_race(known, task, result) and not _find_loss(known, task, result)

    def _end_confirmation(self, task: Task, result: Result) -> list[_Proven]:
        """Forget the task, and return the races that it was to try and that await its verdict."""
        races = self._confirming.pop(task, [])
        if task.fallback:
            if not result.does_apply:
                return []  # the fallback runs next, and decides
            self._confirming.pop(task.fallback, None)
        # Meanwhile another task may have decided a race, or a newer proof have taken its place.
        undecided = [known for known in races if known.version < task.host.version]
        return [known for known in undecided if self._known.get(known.identity) is known]

    def _name_file(self, host: Candidate) -> str:
        return str(self._folder / f"{host.visit.span_id}-{host.visit.start_ns}.data")


# Trying a race again


def _can_confirm(candidate: Candidate, known: _Proven) -> bool:
    """Return whether the fork of this request is one in which to try the race again."""
    if not (known.is_open and candidate.visit.has_fork):
        return False
    if candidate.version <= known.version:
        return False  # there has been no edit since
    if candidate.visit.service != known.task.host.visit.service:
        return False
    if candidate.visit.route in known.proof.routes:
        return True
    # A GET that has nothing left to write gets no fork, and a job may not be sent again. So the
    # fork of any route must serve.
    return all(route.startswith(("GET ", f"{DELIVERY} ")) for route in known.proof.routes)


def _plan_confirmation(host: Candidate, known: _Proven) -> Task | None:
    """Return the task that races the pair of `known` with the code of `host`, if there is one."""
    on_current_data = _plan_on_current_data(host, known)
    if not known.data:
        return on_current_data
    pair = known.task
    # A migration may have outdated the data of the proof, hence the fallback.
    task = Task(
        Purpose.CONFIRM, host, pair.first, pair.second, pair.n_before, known.data, on_current_data
    )
    task.sender, task.revision = pair.sender, pair.revision
    return task


def _plan_on_current_data(host: Candidate, known: _Proven) -> Task | None:
    """Return the task in which the request of `host` takes the place of one of the pair."""
    if not host.visit.is_writer:
        return None  # on these data, it does not get as far as the write that raced
    if host.visit.route not in known.proof.routes:
        return None
    pair = known.task
    if pair.first is pair.second:
        partner = host
    elif pair.first.visit.route == host.visit.route:
        partner = pair.second
    else:
        partner = pair.first
    return Task(Purpose.CONFIRM, host, host, partner)


def _judge(known: _Proven, task: Task, result: Result, if_absent: _Decision) -> Record:
    """Decide a race that its pair has not shown again, and return the record of that."""
    version = task.host.version
    if loss := _find_loss(known, task, result):
        known.version = version  # only another edit can bring the write back
        return _record_decision(known, version, _describe_loss(loss))
    if not _could_race(known, task, result):
        known.tried.discard((version, task.host.visit.route))  # its next request tries again
        if result.error:
            return _record_decision(known, version, _Decision("unconfirmed", result.error.reason))
        return _record_decision(known, version, _COULD_NOT_RACE)
    known.version, known.is_open = version, False
    return _record_decision(known, version, if_absent)


def _could_race(known: _Proven, task: Task, result: Result) -> bool:
    """Return whether the old code would have shown the race in this task."""
    if not _is_complete(result):
        return False
    if task.data:
        return True  # it has shown it with these very requests and data
    is_double = task.first is task.second
    return Footprint.read(result).covers(known.footprint, known.proof.table, is_double=is_double)


def _find_loss(known: _Proven, task: Task, result: Result) -> _Loss | None:
    """Return the columns that a request has stopped changing, as with too few `update_fields`."""
    if not task.data:
        return None  # on other data, the same code may change other columns
    if not _is_complete(result):
        return None
    before, now = known.footprint.columns, Footprint.read(result).columns
    for visit, old_columns, new_columns in zip(task.visits, before, now, strict=True):
        if lost := old_columns - new_columns:
            return _Loss(visit.route, sorted(lost))
    return None


def _is_complete(result: Result) -> bool:
    """Return whether both requests got as far as their writes, and all schedules were tried."""
    return result.does_apply and not result.error


def _describe_loss(loss: _Loss) -> _Decision:
    lost = f"{loss.route} no longer changes {printable(', '.join(loss.columns), 200)}"
    reason = f"the race is gone, but {lost}; if you meant that, resolve it on the page"
    return _Decision("unconfirmed", reason)


def _record_decision(known: _Proven, version: int, decision: _Decision) -> Record:
    proof = known.proof
    decided = proof.code, proof.key, decision.verdict, decision.reason
    return Record(proof.routes[0], version, decided=decided)


# Several proofs of one race


def _is_outdated(new: _Proven, old: _Proven) -> bool:
    """Return whether `new` is about older code than the last that has proven or closed `old`."""
    return new.version < (old.task.host.version if old.is_open else old.version)


def _note_overwrite(worse: _Proven, other: _Proven) -> bool:
    """Add the fix of an overwritten column to a worse proof of the same write, which lacks it.

    Return whether the proof has changed.
    """
    if other.proof.code != OVERWRITTEN_COLUMN:
        return False
    if worse.proof.code == OVERWRITTEN_COLUMN or worse.has_overwrite_note:
        return False  # it has that fix already
    note = describe_overwrite(other.race, other.lasting, other.task.visits)
    worse.proof = replace(worse.proof, notes=[note, *worse.proof.notes])
    worse.has_overwrite_note = True
    return True


def _drop_echoes(races: Iterable[_Proven]) -> Iterator[_Proven]:
    """Yield the races of one pair, the worst first, and only one for each stale read.

    Each later pause of a pair can leave other wrong rows, all from the same read.
    """
    seen = set()
    for proven in sorted(races, key=lambda proven: proven.rank):
        reads = ((row.path, row.line) for row in proven.proof.schedule if row.role == "read")
        read = next(reads, None)
        is_save = proven.proof.code == OVERWRITTEN_COLUMN  # each save needs its own fix
        if is_save or read not in seen:
            yield proven
        seen.add(read)
