"""Finds out why nobody answers a thread or task that waits for a reply.

The consumer of its request may have ended, it may itself be the one that delivers replies, or the
jobs that it waits for may be cancelled or unable to start.
"""

# ruff: noqa: SLF001 - the public methods of queues and futures take the program's locks

from __future__ import annotations

from collections.abc import Iterator, Mapping
from types import FrameType
from typing import Any, Final

from spanproof.runtime import aio, locks, tasks
from spanproof.runtime.observation import list_observers
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.failures import list_referents
from spanproof.runtime.standstill.futures import Scene, Wait
from spanproof.runtime.standstill.labels import list_attributes
from spanproof.runtime.standstill.parties import Party
from spanproof.vocabulary.standstill import Doing, EndsBy, Fact, LocalFact

_REPLIES: Final = (Doing.EVENT, Doing.FUTURE, Doing.CHANNEL, Doing.ITEM, Doing.CONDITION)
SIGNALS: Final = (*_REPLIES, Doing.BARRIER, Doing.ROOM, Doing.WORK, Doing.QUEUE_DONE)
_DELIVERS: Final = frozenset({"set_result", "set", "send", "send_nowait", "put", "put_nowait"})
_BUFFERS: Final = {
    "MemoryObjectReceiveStream": ("buffer", "waiting_senders"),
    "MemoryReceiveChannel": ("data", "send_tasks"),
}
_COLLECTS: Final = ("concurrent.futures._base.wait", "concurrent.futures._base.as_completed")


def list_unanswered(scene: Scene, waits: Mapping[str, Wait]) -> Iterator[Fact]:
    """List the facts about all parties that stand."""
    queues = list_observers((locks.queue.QueueObserver, aio.queues.QueueObserver))
    for observer in queues:
        yield from _explain_queue(scene, waits, observer)
    yield from _list_blocked_executors(scene, waits)
    readers = {observer.items.consumer for observer in queues if observer.items.has_requests}
    setters = {p.name for p in scene.parties if not p.guest and any(map(_sets_results, p.stack))}
    for party in scene.standing:
        wait, concerns = waits[party.name], (party.name,)
        if wait.doing is Doing.FUTURE and any(map(_waits_for_cancelled, party.stack)):
            yield Fact(LocalFact.JOBS_CANCELLED, concerns=concerns)
        if wait.doing not in _REPLIES or wait.ends_by is not EndsBy.ANYONE:
            continue
        yield from _list_unread_channels(scene, party)
        for caller in list(filter(frames.is_program, party.stack))[1:]:
            code = caller.f_code
            who, at = tasks.shorten(code.co_qualname), f"{code.co_filename}:{caller.f_lineno}"
            if wait.doing is Doing.FUTURE and setters == {party.name} and _sets_results(caller):
                yield Fact(LocalFact.SETTER_WAITS, who, "", at, concerns=concerns)
            elif not _DELIVERS.isdisjoint(code.co_names):
                reads_queue = party.name in readers and "get" in code.co_names
                if reads_queue or any(map(_has_unread_items, list_referents(caller))):
                    yield Fact(LocalFact.READER_WAITS, who, "", at, concerns=concerns)


def _explain_queue(scene: Scene, waits: Mapping[str, Wait], observer: Any) -> Iterator[Fact]:
    producer, consumer = observer.items.producer, observer.items.consumer
    if wait := waits.get(consumer):
        if wait.doing is Doing.ROOM and wait.object == observer.spans.name:
            yield Fact(LocalFact.CONSUMER_PUTS, concerns=(consumer,))
        elif (wait.doing, wait.object, producer) == (Doing.ITEM, observer.spans.name, consumer):
            others = (p for p in scene.parties if p.name != consumer and p.loop is None)
            if not any(frames.place(other.stack) for other in others):  # they may hold items too
                yield Fact(LocalFact.OWN_PRODUCER, concerns=(consumer,))
    elif consumer and consumer not in scene.unfinished and observer.items.has_requests:
        wait = waits.get(producer)
        if wait and wait.doing in _REPLIES:
            yield Fact(LocalFact.CONSUMER_ENDED, consumer, concerns=(producer,))
    elif not consumer and observer.items.has_requests:
        wait = waits.get(producer)
        if wait and wait.object == observer.spans.name:
            yield Fact(LocalFact.NO_CONSUMER, concerns=(producer,))


def _list_unread_channels(scene: Scene, party: Party) -> Iterator[Fact]:
    """It waits in a method of an object whose incoming messages nobody reads."""
    if frame := frames.place(party.stack):
        for _name, value in list_attributes(frames.read_variables(frame).get("self")):
            if _has_unread_items(value):
                name = scene.labels.find([value])
                yield Fact(LocalFact.CHANNEL_UNREAD, detail=name, concerns=(party.name,))


def _list_blocked_executors(scene: Scene, waits: Mapping[str, Wait]) -> Iterator[Fact]:
    """Every worker waits for a signal, which one of the queued jobs might give."""
    queued = {tuple(wait.on): wait.object for _key, wait in scene.list_queued_jobs()}
    for workers, job in queued.items():
        if all(waits[name].doing in SIGNALS and not waits[name].on for name in workers):
            yield Fact(LocalFact.WORKERS_BLOCKED, job, concerns=workers)


def _sets_results(frame: FrameType) -> bool:
    return "set_result" in frame.f_code.co_names and frames.is_program(frame)


def _has_unread_items(value: Any) -> bool:
    return any(getattr(value._state, name) for name in _BUFFERS.get(type(value).__name__, ()))


def _waits_for_cancelled(frame: FrameType) -> bool:
    """These two wake up only when a worker takes a cancelled job from the executor's queue."""
    if frames.called(frame) not in _COLLECTS:
        return False
    variables = frames.read_variables(frame)
    return any(f._state == "CANCELLED" for f in list(variables.get("pending") or variables["fs"]))
