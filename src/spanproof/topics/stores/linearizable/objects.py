"""What the built-in objects do, one operation at a time, in plain Python.

Decides their semantics, as a user's specification would. `effects` says the same of most of them
in a form that compiled code reads, and a test compares the two.
"""

from __future__ import annotations

from bisect import insort
from collections.abc import Callable, Hashable
from typing import Any, Final

from spanproof.topics.stores.linearizable.specification import Spec

Steps = list[tuple[Any, Hashable]]
EMPTY: Final = "empty"


def register(state: Any, f: str, arg: Any) -> Steps:
    """Holds a value; `cas` is (expected, new)."""
    if f == "read":
        return [(state, state)]
    if f == "write":
        return [(None, arg)]
    expected, new = arg
    return [(True, new)] if state == expected else [(False, state)]


def joined(held: Any, more: Any) -> Any:
    """Text or a list with more of it; what cannot be joined makes a pair that nobody reads."""
    if held is None:
        return more
    alike = type(held) is type(more) and isinstance(held, str | tuple)
    return held + more if alike else (held, more)


def kv(state: Any, f: str, arg: Any) -> Steps:
    """One key of a map; appending to what is not there begins it."""
    if f == "get":
        return [(state, state)]
    if f == "append":
        return [(None, joined(state, arg))]
    return [(None, arg if f == "put" else None)]


def counter(state: Any, f: str, arg: Any) -> Steps:
    """A number to be read, added to, or both at once."""
    if f == "read":
        return [(state, state)]
    return [(state if f == "fetch_add" else None, state + arg)]


def integer(state: Any, f: str, arg: Any) -> Steps:
    """A register that can be added to; nil then counts as 0, as a missing key does in Redis."""
    if f in {"read", "write"}:
        return register(state, f, arg)
    amount = 1 if arg is None else arg
    return [(None, (state or 0) + (-amount if f == "decr" else amount))]


def whole_set(state: Any, f: str, arg: Any) -> Steps:
    """`add` tells whether it was new, `remove` whether it was there."""
    if f == "read":
        return [(state, state)]
    there = arg in state
    if f == "add":
        return [(not there, state | {arg})]
    return [(there, state - {arg} if f == "remove" else state)]


def queue(state: Any, f: str, arg: Any) -> Steps:
    """First in, first out."""
    if f == "enq":
        return [(None, (*state, arg))]
    if not state:
        return [(EMPTY, state)]
    return [(state[0], state[1:] if f == "deq" else state)]


def stack(state: Any, f: str, arg: Any) -> Steps:
    """Last in, first out."""
    if f == "push":
        return [(None, (*state, arg))]
    if not state:
        return [(EMPTY, state)]
    return [(state[-1], state[:-1] if f == "pop" else state)]


def priority_queue(state: Any, f: str, arg: Any) -> Steps:
    """Smallest out first."""
    if f == "insert":
        more = list(state)
        insort(more, arg)
        return [(None, tuple(more))]
    if not state:
        return [(EMPTY, state)]
    return [(state[0], state[1:] if f == "poll" else state)]


def deque(state: Any, f: str, arg: Any) -> Steps:
    """In and out at both ends."""
    what, _, end = f.partition("_")
    if what == "push":
        return [(None, (arg, *state) if end == "front" else (*state, arg))]
    if not state:
        return [(EMPTY, state)]
    at, rest = (0, state[1:]) if end == "front" else (-1, state[:-1])
    return [(state[at], rest if what == "pop" else state)]


def mutex(state: Any, f: str, _arg: Any) -> Steps:
    """Free or held, by whomever: nobody acquires what is held, or releases what is free."""
    held = f == "acquire"
    return [] if state == held else [(None, held)]


def semaphore(state: Any, f: str, _arg: Any) -> Steps:
    """Permits that are left."""
    if f == "release":
        return [(None, state + 1)]
    return [(True, state - 1)] if state > 0 else [(False, state)]


def multi_register(state: Any, _f: str, arg: Any) -> Steps:
    """Reads and writes of several registers at once; `arg` says what was read."""
    held = dict(state)
    for f, key, value in arg:
        if f in {"w", "write"}:
            held[key] = value
        elif value is not ... and held.get(key, held[None]) != value:
            return []
    return [(None, tuple(sorted(held.items(), key=repr)))]


STEPS: Final[dict[str, Callable[[Any, str, Any], Steps]]] = {
    "register": register,
    "cas-register": register,
    "kv": kv,
    "counter": counter,
    "fetch-add": counter,
    "integer": integer,
    "set": whole_set,
    "queue": queue,
    "stack": stack,
    "priority-queue": priority_queue,
    "deque": deque,
    "mutex": mutex,
    "semaphore": semaphore,
    "multi-register": multi_register,
}
_FIRST: Final[dict[str, Hashable]] = {"set": frozenset(), "mutex": False}
READS: Final = frozenset(
    {"read", "get", "contains", "peek", "peek_front", "peek_back"}  # they change nothing
)


def built_in(kind: str, initial: Any) -> Spec:
    """The object as a specification; `initial`: what a key holds at first, if it holds a value."""
    if kind == "multi-register":
        first: Hashable = ((None, initial),)  # None stands for every register not yet written
    elif kind in {"queue", "stack", "priority-queue", "deque"}:
        first = ()
    else:
        first = _FIRST.get(kind, initial)
    return Spec(init=first, step=STEPS[kind])
