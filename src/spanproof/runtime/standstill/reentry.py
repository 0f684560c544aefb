"""Finds a signal handler or finaliser that waits for the very code that it has interrupted."""

from __future__ import annotations

import signal
from collections.abc import Iterator, Mapping
from itertools import pairwise
from types import FrameType
from typing import Final

from spanproof.runtime import tasks
from spanproof.runtime.processes import locks
from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.futures import Wait, list_blockers
from spanproof.runtime.standstill.parties import Party
from spanproof.runtime.tracebacks import is_ours
from spanproof.vocabulary.standstill import Doing, Fact, LocalFact

# multiprocessing's `notify`, and so `Event.set`, waits until each sleeper has woken up.
_NOTIFIES: Final = "multiprocessing.synchronize.Condition.notify"
_SLEEPS: Final = "multiprocessing.synchronize.Condition.wait"


def explain_reentry(party: Party, waits: Mapping[str, Wait]) -> Iterator[Fact]:
    """List the handlers and finalisers on its stack, if it waits for itself."""
    wait = waits[party.name]
    if wait.doing is Doing.NOTIFY and _is_inside_twice(party.stack, _NOTIFIES, _SLEEPS):
        kind = LocalFact.SIGNAL_NOTIFIES
    elif _holds_its_lock(party, wait):
        kind = LocalFact.SIGNAL_REENTRY
    else:
        yield from _explain_detour(party, waits)
        return
    for depth, frame in enumerate(party.stack):
        at = _name_place(party.stack[depth + 1 :])
        function = tasks.shorten(frame.f_code.co_qualname)
        if name := _find_signal(frame):
            yield Fact(kind, function, name, at, concerns=(party.name,))
        elif frame.f_code.co_name == "__del__" or function == "finalize.__call__":
            function = function.replace("finalize.__call__", "weakref.finalize")
            yield Fact(LocalFact.FINALISER_REENTRY, function, "", at, concerns=(party.name,))


def _explain_detour(party: Party, waits: Mapping[str, Wait]) -> Iterator[Fact]:
    """A handler waits for another thread, which wants a lock of the interrupted code."""
    others = (waits[name] for name in list_blockers(party.name, waits)[1:])
    taken = [one.held_at for one in others if one.doing is Doing.LOCK and party.name in one.on]
    for depth, frame in enumerate(party.stack if taken else ()):
        # If the handler has taken the lock itself, it can release it before it waits.
        if (name := _find_signal(frame)) and not _list_lines(party.stack[: depth + 1]) >= {*taken}:
            function = tasks.shorten(frame.f_code.co_qualname)
            at = _name_place(party.stack[depth + 1 :])
            yield Fact(LocalFact.SIGNAL_WAITS, function, name, at, concerns=(party.name,))


def _name_place(stack: frames.Stack) -> str:
    place = frames.place(stack)
    return f"{place.f_code.co_filename}:{place.f_lineno}" if place else ""


def _list_lines(stack: frames.Stack) -> set[str]:
    """Return all lines of these frames' functions."""
    codes = (frame.f_code for frame in stack)
    return {f"{code.co_filename}:{line}" for code in codes for _, _, line in code.co_lines()}


def _holds_its_lock(party: Party, wait: Wait) -> bool:
    """A lock of multiprocessing has no noted holder while it is being taken or released."""
    if wait.doing is Doing.LOCK:
        return party.name in wait.on
    if wait.doing not in (Doing.SHARED_LOCK, Doing.ITEM):  # a queue's readers take turns
        return False
    is_noted = any(
        hold.who == party.name and hold.object in wait.needs for hold in locks.list_holds()
    )
    is_taking = _is_inside_twice(party.stack, locks.ACQUIRES, locks.ACQUIRES, locks.RELEASES)
    return (is_noted and bool(_find_owners(party.stack, locks.ACQUIRES))) or is_taking


def _is_inside_twice(stack: frames.Stack, inner: str, *outer: str) -> bool:
    """Whether the method that it waits in, and one further out, are of the same object."""
    first, owners = _find_owners(stack, inner)[:1], _find_owners(stack, inner, *outer)
    return any(owner is one for one in first for owner in owners[1:])


def _find_owners(stack: frames.Stack, *methods: str) -> list[object]:
    inside = (frame for frame in stack if frames.called(frame) in methods)
    return [frames.read_variables(frame)["self"] for frame in inside]


def _find_signal(frame: FrameType) -> str:
    """Name the signal that the frame handles: its arguments are that number and its caller."""
    if is_ours(frame.f_globals):
        return ""
    values = list(frames.read_variables(frame).values())
    values += [one for value in values if type(value) is tuple for one in value[:3]]  # `*args`
    caller = frames.skip_ours(frame.f_back)
    for number, other in pairwise(values):
        if type(number) is int and type(other) is FrameType and frames.skip_ours(other) is caller:
            return next((one.name for one in signal.Signals if one == number), "")
    return ""
