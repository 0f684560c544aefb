"""Collects the facts of one process that may explain its waits."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from spanproof.runtime.processes.pools import list_empty_executors
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.cancellation import list_cancellations
from spanproof.runtime.standstill.control_flow import list_flow_facts
from spanproof.runtime.standstill.failures import list_failures
from spanproof.runtime.standstill.futures import CHANGED, Scene, Wait, find_running_job, name_job
from spanproof.runtime.standstill.generators import list_suspended_holders
from spanproof.runtime.standstill.parties import Party
from spanproof.runtime.standstill.pending_errors import list_pending_errors
from spanproof.runtime.standstill.reentry import explain_reentry
from spanproof.runtime.standstill.requests import list_unanswered
from spanproof.runtime.standstill.signallers import list_signallers
from spanproof.runtime.standstill.sync_to_async import list_shared_threads
from spanproof.vocabulary.standstill import Doing, Fact, LocalFact

_FACTS_MAX: Final = 100
_RECEIVES: Final = (
    "trio._channel.MemoryReceiveChannel.receive",
    "anyio.streams.memory.MemoryObjectReceiveStream.receive",
)
_STARTS: Final = {"trio._core._run.Nursery.start", "anyio._backends._asyncio.TaskGroup.start"}
_FINAL_JOINS: Final = {
    "asyncio.base_events.BaseEventLoop._do_shutdown",
    "concurrent.futures.thread._python_exit",
}
_SEND_ENDS: Final = ("MemorySendChannel", "MemoryObjectSendStream")


def list_facts(scene: Scene, waits: Mapping[str, Wait]) -> list[Fact]:
    """List each fact once, with all whom it concerns; those that concern somebody first."""
    sources = [
        list_failures(scene),
        list_suspended_holders(scene, waits),
        list_pending_errors(scene, waits),
        list_cancellations(scene, waits),
        _list_open_ends(scene, waits),
        list_unanswered(scene, waits),
        list_shared_threads(scene, waits),
        _list_abandoned_jobs(scene, waits),
        list_flow_facts(scene, waits),
        list_signallers(scene, waits),
        list_empty_executors(scene, waits),
    ]
    for party in scene.standing:
        wait = waits[party.name]
        sources += _explain_loop(scene, party, wait), explain_reentry(party, waits)
        sources += _explain_pool(party, wait), _explain_start(party, wait)
        sources.append(_explain_kept_lock(party, wait))
    merged: dict[Fact, set[str]] = {}
    for source in sources:
        with suppress(*CHANGED):
            for fact in source:
                key = fact._replace(kind=str(fact.kind), concerns=())
                merged.setdefault(key, set()).update(fact.concerns)
    facts = [fact._replace(concerns=tuple(sorted(names))) for fact, names in merged.items()]
    return sorted(facts, key=lambda fact: not fact.concerns)[:_FACTS_MAX]


def _explain_loop(scene: Scene, party: Party, wait: Wait) -> Iterator[Fact]:
    """The wait needs an event loop that does not run, or one that is not the waiter's own."""
    loop, who = wait.loop, ""
    if wait.doing is Doing.LOCK and wait.on and wait.on[0] not in scene.names:
        who = wait.on[0]
        loop = getattr(scene.unfinished.get(who), "_loop", None)
    elif party.is_suspended and party.host and wait.doing is Doing.JOIN:
        hosts = (scene.by_name[name].host for name in wait.on)
        other = next((host for host in hosts if host and host is not party.host), None)
        if other and "asyncio.tasks._wait" in map(frames.called, party.stack):
            yield Fact(LocalFact.FOREIGN_LOOP, other.name, concerns=(party.name,))
    if loop is not None and not loop.is_running():
        kind = LocalFact.LOOP_CLOSED if loop.is_closed() else LocalFact.LOOP_STOPPED
        yield Fact(kind, who, concerns=(party.name,))


def _explain_kept_lock(party: Party, wait: Wait) -> Iterator[Fact]:
    """It took the lock on this or a later line of the function, and did not recurse."""
    if wait.doing is Doing.LOCK and party.name in wait.on and (frame := frames.place(party.stack)):
        code = frame.f_code
        ahead = (line for *_range, line in code.co_lines() if line and line >= frame.f_lineno)
        is_back = any(wait.held_at == f"{code.co_filename}:{line}" for line in ahead)
        is_recursive = sum(other.f_code is code for other in party.stack) > 1
        if is_back and not is_recursive and {"acquire", "release"} <= set(code.co_names):
            yield Fact(LocalFact.NOT_RELEASED, concerns=(party.name,))


def _explain_pool(party: Party, wait: Wait) -> Iterator[Fact]:
    """Connections or permits that only their takers could have returned are still out."""
    if not wait.holds or wait.may_be_passed_on:
        return
    what = "connection" if wait.doing is Doing.CONNECTION else "permit"
    if lost := [hold for hold in wait.holds if hold[0] not in wait.on]:
        yield Fact(LocalFact.NOT_RETURNED, lost[0][0], what, lost[0][1], concerns=(party.name,))
    elif list(wait.on) == [party.name]:
        yield Fact(LocalFact.HOLDS_ALL, party.name, what, wait.holds[0][1], concerns=(party.name,))


def _explain_start(party: Party, wait: Wait) -> Iterator[Fact]:
    called = map(frames.called, frames.machinery(party.stack))
    if wait.doing is Doing.JOIN and wait.on and not _STARTS.isdisjoint(called):
        yield Fact(LocalFact.NOT_STARTED, wait.on[0], concerns=(party.name,))


def _list_abandoned_jobs(scene: Scene, waits: Mapping[str, Wait]) -> Iterator[Fact]:
    """The program or its event loop has finished, and waits for a job that still runs."""
    for party in scene.standing:
        is_final = not _FINAL_JOINS.isdisjoint(map(frames.called, party.stack))
        for name in scene.stand.intersection(waits[party.name].on) if is_final else ():
            if not waits[name].on and (job := find_running_job(scene.by_name[name])):
                yield Fact(LocalFact.JOB_AT_SHUTDOWN, name_job(job), concerns=(name,))


def _list_open_ends(scene: Scene, waits: Mapping[str, Wait]) -> Iterator[Fact]:
    """Tasks iterate over a channel, and nobody is left who could send on it or close it."""
    readers: dict[str, Any] = {}
    for party in scene.parties:
        doing, within = waits[party.name].doing, frames.machinery(party.stack)
        receives = [frame for frame in within if frames.called(frame) in _RECEIVES]
        if doing is Doing.CHANNEL and receives and within[-1].f_code.co_name == "__anext__":
            readers[party.name] = frames.read_variables(receives[0])["self"]._state  # noqa: SLF001 - shared by both ends
        elif doing not in (Doing.JOIN, Doing.LOOP, Doing.IDLE):
            return
    variables: Any = scene.labels.variables.values() if readers else ()
    ends = [(name, end) for name, end in variables if type(end).__name__ in _SEND_ENDS]
    for reader, state in readers.items():
        names = sorted(name for name, end in ends if end._state is state and not end._closed)  # noqa: SLF001 - as above
        end = f"the send end {names[0]}" if names else "a send end"
        yield Fact(LocalFact.SEND_END_OPEN, detail=end, concerns=(reader,))
