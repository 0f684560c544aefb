"""Turns results into records, and has each race tried again when the code has changed.

A fix is tried on the data on which the race was proven, with the same two requests. Only so does
"no race" say something: the card that a double click has redeemed twice is used up by now.
Those data also show an edit that has ended the race by dropping a write.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from collections.abc import Set as AbstractSet
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from spanproof.diagnosis.races.kinds import Kind
from spanproof.diagnosis.races.proofs import write_proof
from spanproof.findings.printable import printable
from spanproof.findings.replays import (
    BY_HARM,
    HARMLESS,
    OVERWRITTEN_COLUMN,
    Proof,
    Record,
    Verdict,
)
from spanproof.probe.races.serving.messages import Result
from spanproof.serve.dev.races.footprints import Footprint
from spanproof.serve.dev.races.planning import Purpose, Task, Use

_SAVED_BYTES_MAX: Final = 10**9
_ALSO: Final = "This write is a full-row save too"
_NO_RACE: Final = "the same requests no longer race"
_ONE_OF_SEVERAL: Final = "this race is gone, but the same requests still have another"
_IS_MINOR: Final = "the rows are right now, though assert_no_race would still see a harmless race"
_NO_SIGN: Final = (
    "its requests could not race on these data; send each again: same object, new values"
)
_IS_OTHER: Final = "a newer finding describes this race"

_Writer = Callable[[AbstractSet[str]], Proof]


@dataclass(eq=False)
class _Known:
    """A race that `task` has proven.

    version  that of the newest code that has decided it
    tried    the versions and routes whose requests have started a confirmation
    write    makes the proof, with advice that fits the columns which requests change
    """

    proof: Proof
    task: Task
    data: str
    version: int
    footprint: Footprint
    write: _Writer
    is_open: bool = True
    tried: set[tuple[int, str]] = field(default_factory=set)


class Follower:
    """The data of the proven races are saved in `folder`."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._known: dict[tuple[str, str], _Known] = {}  # by service and key
        self._confirming: dict[Task, list[_Known]] = {}
        self._changed: set[str] = set()  # the columns that any request changes, with their table

    def choose_file(self, use: Use) -> str:
        """Return where its fork is to save its data, or "" if there is no room."""
        n_bytes = sum(path.stat().st_size for path in self._folder.glob("*.data"))
        return self._name_file(use) * (n_bytes < _SAVED_BYTES_MAX)

    def list_confirmations(self, use: Use) -> Iterator[Task]:
        """Yield a task for each pair that has an open race in older code of this route.

        Either route gets a try, since after a migration only one may have data that can race.
        """
        by_task: dict[Task, list[_Known]] = {}
        for (service, _key), known in self._known.items():
            # A GET that has nothing left to write gets no fork, so that of any route must serve.
            needs_any = known.data and all(own.startswith("GET ") for own in known.proof.routes)
            route = use.visit.route if use.visit.route in known.proof.routes else ""
            attempt = use.version, route
            is_here = service == use.visit.service and (route or needs_any)
            is_due = known.version < use.version and attempt not in known.tried
            if is_here and known.is_open and is_due:
                known.tried.add(attempt)
                by_task.setdefault(known.task, []).append(known)
        for old, races in by_task.items():
            first, second = old.first, old.second
            task = None
            # For data that a migration has outdated.
            if use.visit.writes and use.visit.route in races[0].proof.routes:
                partner = second if first.visit.route == use.visit.route else first
                task = Task(Purpose.CONFIRM, use, use, use if first is second else partner)
                self._confirming[task] = races
            if data := races[0].data:
                task = Task(Purpose.CONFIRM, use, first, second, old.n_before, data, task)
                self._confirming[task] = races
            yield from filter(None, [task])

    def list_records(self, task: Task, result: Result) -> Iterator[Record]:
        """Yield what is new: a race, a worse proof of one, or what the edited code does with it."""
        service, visits = task.host.visit.service, (task.first.visit, task.second.visit)
        yield from self._renew_advice(set[str]().union(*Footprint.read(result).columns))
        writers = [partial(write_proof, *race, visits, task.n_before) for race in result.races]
        proofs = [write(self._changed) for write in writers]
        keys = {(service, proof.key) for proof in proofs if proof.code != HARMLESS}
        data = task.data or self._name_file(task.host)
        # What it means if this pair does not show a race again.
        absence: tuple[Verdict, str] = "fixed", _ONE_OF_SEVERAL if keys else _NO_RACE
        if keys - self._known.keys():
            absence = "replaced", _IS_OTHER
        for proof in _drop_echoes(sorted(proofs, key=_rank)):
            write = writers[proofs.index(proof)]
            yield from self._add(proof, write, task, result, data * Path(data).exists())
        races = self._confirming.pop(task, [])
        if result.does_apply or not task.fallback:
            self._confirming.pop(task.fallback or task, None)
            for known in (one for one in races if one.version < task.host.version):
                if self._known[key := (service, known.proof.key)] is known and key not in keys:
                    yield self._judge(known, task, result, absence)
        if not any(known.is_open and known.data == data for known in self._known.values()):
            Path(data).unlink(missing_ok=True)

    def _renew_advice(self, changed: set[str]) -> Iterator[Record]:
        """A constraint may no longer fit once a later request has changed one of its columns."""
        tables = {column.rpartition(".")[0] for column in changed - self._changed}
        self._changed |= changed
        for known in self._known.values():
            is_insert = known.proof.kind == Kind.CHECK_THEN_INSERT.value
            if known.is_open and is_insert and known.proof.table in tables:
                advice = known.write(self._changed).advice
                if advice != known.proof.advice:
                    known.proof = replace(known.proof, advice=advice)
                    yield Record(known.proof.routes[0], known.task.host.version, known.proof)

    def _add(
        self, proof: Proof, write: _Writer, task: Task, result: Result, data: str
    ) -> Iterator[Record]:
        """One stale write keeps the worst proof of the newest code."""
        key, version = (task.host.visit.service, proof.key), task.host.version
        if old := self._known.get(key):
            if version < (old.task.host.version if old.is_open else old.version):
                return
            if version == old.task.host.version and _rank(old.proof) <= _rank(proof):
                if (merged := _add_overwrite(old.proof, proof)) is not old.proof:
                    old.proof = merged
                    yield Record(merged.routes[0], version, merged)
                return
            if version == old.task.host.version:
                proof = _add_overwrite(proof, old.proof)
            if old.is_open and proof.code == HARMLESS != old.proof.code:
                is_tried = old in self._confirming.get(task, ()) and _could_race(old, task, result)
                if not is_tried or _describe_loss(old, task, result):
                    return  # this is no fix; of a confirmation, `_judge` says why
                yield _decide(old, version, "fixed", _IS_MINOR)
            elif old.is_open and proof.code != old.proof.code:
                yield _decide(old, version, "replaced", _IS_OTHER)
        self._known[key] = _Known(proof, task, data, version, Footprint.read(result), write)
        yield Record(proof.routes[0], version, proof)

    def _judge(
        self, known: _Known, task: Task, result: Result, absence: tuple[Verdict, str]
    ) -> Record:
        """The pair has not shown this race again."""
        version = task.host.version
        if loss := _describe_loss(known, task, result):
            known.version = version
            return _decide(known, version, "unconfirmed", loss)
        if not _could_race(known, task, result):
            known.tried.discard((version, task.host.visit.route))  # its next request tries again
            reason = result.error.reason if result.error else _NO_SIGN
            return _decide(known, version, "unconfirmed", reason)
        known.version, known.is_open = version, False
        return _decide(known, version, *absence)

    def _name_file(self, use: Use) -> str:
        return str(self._folder / f"{use.visit.span_id}.data")


def _could_race(known: _Known, task: Task, result: Result) -> bool:
    """Whether the old code would have shown the race in this task."""
    if result.error or not result.does_apply:
        return False
    if task.data:
        return True
    now, is_double = Footprint.read(result), task.first is task.second
    return now.covers(known.footprint, known.proof.table, is_double=is_double)


def _describe_loss(known: _Known, task: Task, result: Result) -> str:
    """Name the columns that a request has stopped changing, as with too few `update_fields`."""
    if not (task.data and result.does_apply) or result.error:  # only the proof's data compare
        return ""
    uses, now = (task.first, task.second), Footprint.read(result)
    for use, old, new in zip(uses, known.footprint.columns, now.columns, strict=True):
        if lost := sorted(old - new):
            loss = f"{use.visit.route} no longer changes {printable(', '.join(lost), 200)}"
            return f"the race is gone, but {loss}; if you meant that, resolve it on the page"
    return ""


def _rank(proof: Proof) -> int:
    return BY_HARM.index(proof.code)


def _add_overwrite(worse: Proof, other: Proof) -> Proof:
    """Both are about one write. If it also overwrites a column, that needs a fix of its own."""
    is_said = worse.code == OVERWRITTEN_COLUMN or any(_ALSO in note for note in worse.notes)
    if other.code != OVERWRITTEN_COLUMN or is_said:
        return worse
    advice = re.sub(r"\b[AB] changes", "it changes", other.advice.partition(";")[0])
    return replace(worse, notes=[f"{_ALSO}: {other.message}. So also {advice}.", *worse.notes])


def _drop_echoes(proofs: list[Proof]) -> Iterator[Proof]:
    """Each later pause of a pair can leave other wrong rows, all from one stale read."""
    reads = set()
    for proof in proofs:
        read = next(((row.path, row.line) for row in proof.schedule if row.role == "read"), None)
        if proof.code == OVERWRITTEN_COLUMN or read not in reads:  # each save needs its own fix
            yield proof
        reads.add(read)


def _decide(known: _Known, version: int, verdict: Verdict, reason: str) -> Record:
    proof = known.proof
    return Record(proof.routes[0], version, decided=(proof.code, proof.key, verdict, reason))
