"""Explains waits between processes: who holds a resource, and what became of the other side."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import Final

from spanproof.findings.lists import few
from spanproof.order.names import base
from spanproof.topics.threads.deadlock.deaths import Raised
from spanproof.topics.threads.deadlock.names import verb
from spanproof.topics.threads.deadlock.standstill.links import PIPES, SHARED_LOCKS, Hold, Links
from spanproof.topics.threads.deadlock.standstill.parties import Explanation, Party, Standstill
from spanproof.topics.threads.deadlock.standstill.past import Act
from spanproof.topics.threads.deadlock.standstill.roots import Pasts
from spanproof.vocabulary.interprocess import Holding, ProcessFact, Resource, split_resource
from spanproof.vocabulary.standstill import Doing, Fact

SIGNALS: Final = (
    *(Doing.ITEM, Doing.ROOM, Doing.QUEUE_DONE, Doing.EVENT, Doing.CONDITION),
    *(Doing.BARRIER, Doing.SEMAPHORE, Doing.NOTIFY),
)
_PASSIVE: Final = (*SIGNALS, Doing.PROCESS, Doing.JOIN, Doing.EXIT, Doing.POOL_RESULT)
_STREAMS: Final = ("stdin", "stdout", "stderr")
_SHOWN_MAX: Final = 3
_STOP_GENTLY: Final = "ask a process to stop instead of killing it: "

EXPLANATIONS: Final[dict[str, Explanation]] = {
    ProcessFact.THREAD_LOST: Explanation(
        "thread {who} did not survive the fork{at}",
        "create the thread, executor or pool in the child, or start the child with spawn",
    ),
    ProcessFact.POOL_TERMINATED: Explanation(
        "the pool was terminated before the result arrived",
        "fetch all results before you leave the pool's with block or call terminate()",
    ),
    "handler_failed": Explanation(
        "the pool's {object} thread ended{detail}{at}",
        "let no exception escape from a callback, and return or raise only what can be unpickled",
    ),
    "initializer_failed": Explanation(
        "workers die of {detail}{at} in the initializer, and the pool keeps replacing them",
        "fix that error in the pool's initializer",
    ),
    "unpickling_failed": Explanation(
        "worker {who} died of {detail}{at} while it unpickled a job",
        "define the job's function and classes in a module, before you create the pool",
    ),
    "start_failed": Explanation(
        "workers keep dying, and the pool keeps replacing them: {who} {detail}",
        "read the workers' error on stderr; ProcessPoolExecutor would raise an error instead",
    ),
    "job_lost": Explanation(
        "worker {who} {detail}, and a job is unanswered",
        "remove what ends the worker, and use ProcessPoolExecutor, which then raises an error",
    ),
    "ended_holding": Explanation(
        "{who} took {object}{at}, and {detail} without releasing it",
        "release it in a with statement, and do not terminate a process that may hold it",
    ),
    "holder_died": Explanation(
        "no living process holds {object}, and {who} {detail}",
        _STOP_GENTLY + "its locks and queues stay locked",
    ),
    "sleeper_died": Explanation(
        "{who} {detail}", _STOP_GENTLY + "set() and notify() wait until every waiter has woken up"
    ),
    "item_lost": Explanation(
        "the queue's feeder thread in {who} dropped an item because of {detail}",
        "put only objects that can be pickled into the queue",
    ),
    "own_write_end": Explanation(
        "only its own process still has the other end open",
        "close the unused end of the pipe in each process, so that the reader sees the end",
    ),
    "own_read_end": Explanation(
        "only its own process has the other end open",
        "start the reader before you write, and close the unused end of the pipe",
    ),
    "inherited_pipe": Explanation(
        "{who} inherited the write end, and it is still open there",
        "close or redirect the pipe in that process, or end that process too",
    ),
    "inherited_lock": Explanation(
        "{who} inherited the locked file, and it is still open there",
        "unlock the file with LOCK_UN before you close it, or close it in the child",
    ),
    "peer_died": Explanation(
        "{who} {detail}",
        "fix what ends that process; wait with a time-out, and check its exitcode",
    ),
    "queue_abandoned": Explanation(
        "no other living process has that queue",
        "keep the other side running until it has sent or received a sentinel",
    ),
    "stopped": Explanation("{who} was stopped by a signal", "continue it with SIGCONT, or end it"),
    ProcessFact.HELD_OUTSIDE: Explanation(
        "process {who} holds the lock, and is not part of the recording",
        "end that process, or have it release the lock",
    ),
}
"""By the kind of fact. If several facts concern a hang, the earliest kind here is its cause."""


class FactOfError(Fact):
    """A fact about a thread or process that an exception ended, not a signal or an exit status."""

    raised: Raised


def _with_error(fact: Fact, error: str, place: str) -> FactOfError:
    with_error = FactOfError(*fact)
    with_error.raised = Raised.at(error, place)
    return with_error


def find_raised(fact: Fact) -> Raised:
    """Return the exception that a fact names. The recorded facts have it as their detail."""
    return fact.raised if isinstance(fact, FactOfError) else Raised.at(fact.detail, fact.place)


class Explainer:
    """Gives the parties of one program their facts and the words for their waits."""

    def __init__(self, links: Links, pasts: Pasts) -> None:
        self._links, self._pasts, self._facts = links, pasts, links.facts

    def explain_all(self) -> None:
        """Facts that do not become a finding's cause are shown among its details."""
        processes = self._links.program.processes
        for process in processes:
            for party in process.parties.values():
                self._name_object(party)
                facts = list(self._explain(party))
                party.facts += facts
                process.facts += facts
        processes[0].facts += [
            self._describe_death("peer_died", end)
            for end in self._deaths[-_SHOWN_MAX:]
            if end.kind == ProcessFact.ENDED
        ]

    @cached_property
    def _deaths(self) -> list[Fact]:
        failed = {
            key: end for key, end in self._facts[ProcessFact.ENDED].items() if end.detail != "0"
        }
        return list((failed | self._facts[ProcessFact.WORKER_DIED]).values())

    @cached_property
    def _streams(self) -> dict[str, str]:
        """Name the pipes that are standard streams, by inode."""
        found: dict[str, str] = {}
        for pid, listed in self._links.census.items():
            for name, resource in zip(_STREAMS, listed.streams, strict=False):
                if resource and listed.parent in self._links.census:
                    label = self._links.processes[pid].label
                    found.setdefault(split_resource(resource)[1], f"the {name} of child {label}")
        return found

    def _name_object(self, party: Party) -> None:
        if not party.needs:
            return
        kind, identifier = split_resource(party.needs[0])
        if party.doing is Doing.PROCESS:
            pids = (
                [party.child_pid]
                if party.child_pid
                else [split_resource(n)[1] for n in party.needs]
            )
            if self._links.census:
                party.object = few(list(map(self._links.name_process, pids)), "or")
        elif party.doing in PIPES and not party.object:
            self._name_pipe(party, identifier)
        elif kind in (Resource.LOCK, Resource.PERMIT):
            named = self._facts[ProcessFact.NAMED].get(party.needs[0])
            party.object = named.detail if named else party.object or "of multiprocessing"

    def _name_pipe(self, party: Party, inode: str) -> None:
        """Name the pipe that it waits for, if that is a standard stream."""
        listed = self._links.census.get(party.process.pid)
        streams = zip(_STREAMS, listed.streams if listed else (), strict=False)
        party.own_stream = next((name for name, end in streams if end.endswith(f":{inode}")), "")
        if party.own_stream:
            party.object = f"its {party.own_stream}"
        elif inode in self._streams:
            party.object, party.is_on_stream_of_child = self._streams[inode], True

    def _explain(self, party: Party) -> Iterator[Fact]:
        if Resource.EXIT.of(party.process.pid) in self._facts[ProcessFact.STOPPED]:
            yield Fact("stopped", party.process.label)
        if party.doing is Doing.POOL_RESULT:
            yield from self._explain_pool(party)
        elif party.doing in PIPES and party.needs:
            yield from self._explain_pipe(party)
        elif party.doing in (*SHARED_LOCKS, *SIGNALS) and party.needs:
            yield from self._explain_lock(party, party.needs[-1])
            if party.doing in SIGNALS:
                yield from self._explain_signal(party)

    def _explain_pool(self, party: Party) -> Iterator[Fact]:
        for fact in party.facts:
            if fact.kind == ProcessFact.POOL_THREAD_DIED:
                end = self._pasts[party.process].ended.get(fact.who)
                party.blockers = ()
                yield _describe_handler(fact, end)
        if not (dead := [fact for fact in party.facts if fact.kind == ProcessFact.WORKER_DIED]):
            return
        party.blockers = tuple(one for one in party.blockers if one.process.has_stacks)
        raised = self._facts[ProcessFact.RAISED].get(dead[0].object)
        if raised and raised.who in ("initializer", "unpickling"):
            yield Fact(f"{raised.who}_failed", self._name(dead[0]), raised.detail, raised.place)
        else:
            stand = self._links.processes.values()
            pids = {Resource.WORKER.of(one.pid) for one in stand if one.has_stacks}
            repeats = len(dead) > len(party.needs) and pids.isdisjoint(party.needs)
            yield self._describe_death("start_failed" if repeats else "job_lost", dead[0])

    def _explain_pipe(self, party: Party) -> Iterator[Fact]:
        links, reads = self._links, party.doing is Doing.PIPE_READ
        peers = list(
            dict.fromkeys(p for need in party.needs for p in links.list_peers(party, need))
        )
        if not peers:
            if all(links.owners[need] for need in party.needs) and _is_alone(party):
                yield Fact("own_write_end" if reads else "own_read_end")
            return
        who = few([_describe_process(peer) for peer in peers])
        if reads and all(self._has_only_inherited(peer, party) for peer in peers):
            party.blockers = ()
            yield Fact("inherited_pipe", who)
        elif reads and not party.is_on_stream_of_child:
            party.notes += (f"{who} {verb(peers, 'keep')} the other end of the pipe open",)

    def _has_only_inherited(self, writer: Standstill, reader: Party) -> bool:
        """Its parent has ended, it has nothing to do, or the pipe is another child's stdin."""
        census = self._links.census
        listed, own = census[writer.pid], census.get(reader.process.pid)
        if writer.pid == writer.root_pid or own is None or own.parent == writer.pid:
            return False
        if listed.parent not in census:
            return True
        is_idle = writer.has_stacks and not self._links.list_busy(writer)
        return reader.needs[0] not in listed.streams and (is_idle or reader.own_stream == "stdin")

    def _explain_lock(self, party: Party, need: str) -> Iterator[Fact]:
        links, kind = self._links, split_resource(need)[0]
        if party.doing not in (*SHARED_LOCKS, Doing.SEMAPHORE) and kind != Resource.LOCK:
            return
        holds = links.list_holds(party, need)
        what = {Doing.SEMAPHORE: "a permit", Doing.ITEM: "the queue's lock"}.get(
            party.doing, "the lock"
        )
        if living := [hold for hold in holds if hold.party or party.doing is Doing.DATABASE]:
            if party.doing is not Doing.ITEM:
                party.clause = _describe_holds(party, living)
        elif holds:
            yield self._describe_ended_holder(holds[-1], what)
        elif outside := self._facts[ProcessFact.HELD_OUTSIDE].get(need):
            yield outside
        elif owners := links.list_peers(party, need) or links.owners[need]:
            who = few([_describe_process(owner) for owner in owners])
            if party.doing is Doing.FILE_LOCK and all(o.has_stacks and o.forked for o in owners):
                party.blockers = ()
                yield Fact("inherited_lock", who)
            else:
                party.clause = f", which {who} {verb(owners, 'hold')}"
        elif kind == Resource.LOCK and party.is_confirmed:
            yield from self._explain_unknown_holder(party, what)

    def _describe_ended_holder(self, hold: Hold, what: str) -> Fact:
        process, _party, taken = hold
        fact = Fact("ended_holding", process.describe(taken.who), "ended", taken.place, what)
        end = self._find_end(process.pid) if not process.parties else None
        return self._with_end(fact, end) if end else fact

    def _explain_unknown_holder(self, party: Party, what: str) -> Iterator[Fact]:
        links = self._links
        unseen = [p for p in links.processes.values() if not p.has_stacks and links.list_busy(p)]
        ends = self._deaths or list(self._facts[ProcessFact.ENDED].values())
        if unseen:
            party.notes += ("its holder is unknown: no process that stands still has taken it",)
        elif ends:
            yield self._with_end(Fact("holder_died", self._name(ends[-1]), object=what), ends[-1])

    def _explain_signal(self, party: Party) -> Iterator[Fact]:
        links, need = self._links, party.needs[0]
        party.is_drained = Resource.WRITER.of(split_resource(need)[1]) in self._empty_queues
        if dropped := self._facts[ProcessFact.ITEM_DROPPED].get(need):
            yield Fact("item_lost", f"process {links.name_process(dropped.who)}", dropped.detail)
        if self._deaths and party.doing is Doing.NOTIFY:
            yield self._describe_death("sleeper_died", self._deaths[-1])
        elif self._deaths and not self._active - {party.process}:
            yield self._describe_death("peer_died", self._deaths[-1])
        elif links.owners[need] == [party.process] and _is_alone(party):
            yield Fact("queue_abandoned")

    @cached_property
    def _active(self) -> set[Standstill]:
        """The processes that do more than wait for other ones."""
        busy = map(self._links.list_busy, self._links.program.processes)
        return {party.process for some in busy for party in some if party.doing not in _PASSIVE}

    @cached_property
    def _empty_queues(self) -> set[str]:
        parties = (p for process in self._links.program.processes for p in process.parties.values())
        return {party.needs[0] for party in parties if party.doing is Doing.ITEM and party.needs}

    def _find_end(self, pid: int) -> Fact | None:
        return next((end for end in self._deaths if end.object == Resource.EXIT.of(pid)), None)

    def _name(self, end: Fact) -> str:
        return f"process {self._links.name_process(split_resource(end.object)[1])}"

    def _describe_death(self, kind: str, end: Fact) -> Fact:
        return self._with_end(Fact(kind, self._name(end)), end)

    def _with_end(self, fact: Fact, end: Fact) -> Fact:
        """Return the fact with a detail that says how the process ended."""
        if raised := self._facts[ProcessFact.RAISED].get(end.object):
            how = f"ended with {raised.detail}{at(raised.place)}"
            return _with_error(fact._replace(detail=how), raised.detail, raised.place)
        how = "exited with status" if end.detail.isdigit() else "died of"
        return fact._replace(detail=f"{how} {end.detail}")


def _describe_handler(died: Fact, end: Act | None) -> Fact:
    """Return the fact that a thread of a pool has ended, with its exception if that is known."""
    if not (end and end.error):
        return Fact("handler_failed", died.who, object=died.object)
    fact = Fact("handler_failed", died.who, f" with {end.error}", end.place, died.object)
    return _with_error(fact, end.error, end.place)


def at(place: str, form: str = " at {}") -> str:
    """Return the place without its folders in this form, or nothing if it is unknown."""
    return form.format(base(place)) if place else ""


def _is_alone(party: Party) -> bool:
    """Whether no other thread or task of its process could be the other side."""
    others = (one for one in party.process.parties.values() if one is not party and one.place)
    return all(one.doing in (Doing.JOIN, Doing.LOOP, Doing.PROCESS) for one in others)


def _describe_process(process: Standstill) -> str:
    return "the main process" if process.pid == process.root_pid else process.label


def _describe_holds(party: Party, holds: list[Hold]) -> str:
    first = holds[0].fact
    alike = (hold for hold in holds if hold.fact.place == first.place)
    names = ("it" if h.party is party else h.process.describe(h.fact.who) for h in alike)
    who, where = few(list(dict.fromkeys(names))), at(first.place)
    if first.detail == Holding.TRANSACTION:
        other = " on another connection" if who == "it" else ""
        return f", where {who} began a transaction{where}{other}"
    if first.detail == Holding.CONNECTED:
        places = few(list(dict.fromkeys(base(hold.fact.place) for hold in holds)))
        return f", where {who} left a cursor unfinished on a connection opened at {places}"
    return f", which {who} took{where}"
