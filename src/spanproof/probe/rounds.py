"""The loops around a call's innermost loop, and which of them have gone on since its last time.

    for room in rooms:              a new *round* begins when `room` is another object
        for rack in room.racks:     the innermost loop, which `places.py` finds
            query()

A library's loop over a list counts too: that of GraphQL around a resolver, and that of REST
framework around a serializer. Its round is known by the arguments of the function that it calls.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from types import FrameType
from typing import Any, Final, NamedTuple

from .bytecode import find_loop, read_flow
from .files import APPLICATION, LIBRARY
from .places import Place, find_waiting_frame, rank_path
from .tests import RunningTest, is_test_code

OUTER: Final = "spanproof.loop.outer"
NEW_ROUNDS: Final = "spanproof.loop.new_rounds"
RESOLVER: Final = "spanproof.loop.resolver"

_LOOPS_MAX: Final = 4
_REMEMBERED_MAX: Final = 2**12
_IS_FUNCTION: Final = 1  # `inspect.CO_OPTIMIZED`
_UNSHARED: Final = 3  # references to a frame's `f_locals`: its own, a variable and an argument
_EXECUTORS: Final = ("/graphql/execution/", "\\graphql\\execution\\")
# By a call and a running loop around it: the ids of the values of its last round.
_rounds: Final[dict[tuple[object, ...], tuple[int, ...]]] = {}


class Resolvers:
    may_run = False  # since graphql-core is loaded


class _Loop(NamedTuple):
    """`name` is its place, "resolver" or "serializer". The frame's `variables` tell its round."""

    name: str
    frame: FrameType
    variables: tuple[str, ...]


def note_rounds(attributes: dict[str, Any], place: Place, sender: FrameType) -> None:
    """Add the outer loops from the inside out, and how many of them are in a new round."""
    if not (place.loop or Resolvers.may_run) or sys.gettrace():  # see `_identify_values`
        return
    loops = [*_list_outer_loops(sender, place.rank)][:_LOOPS_MAX]
    if len(_rounds) > _REMEMBERED_MAX:
        _rounds.clear()
    n_new, call = 0, (place.path, place.line, attributes.get("db.query.text"))
    for depth, (name, frame, variables) in enumerate(loops, 1):
        key, values = (call, name, id(frame)), _identify_values(frame, variables)
        if _rounds.get(key) != values:
            n_new, _rounds[key] = depth, values
    if loops:
        attributes[OUTER], attributes[NEW_ROUNDS] = "\n".join(one.name for one in loops), n_new
        if (last := loops[-1]).name == "resolver":
            attributes[RESOLVER] = f"{last.frame.f_code.co_filename}:{last.frame.f_lineno}"


def _list_outer_loops(frame: FrameType | None, own_rank: int) -> Iterator[_Loop]:
    """A `while` has no variable, so it is left out. So are the loops of a test and a template."""
    called, has_innermost = None, False
    while frame is not None:
        code = frame.f_code
        if (rank := rank_path(code.co_filename)) <= min(own_rank, APPLICATION):
            if RunningTest.name and called and _enters_application(frame, called):
                return
            if line := find_loop(code, frame.f_lasti):
                yield from _list_own_loops(frame, 0 if has_innermost else line)
                has_innermost = True
            called = frame if code.co_argcount or called is None else called
        elif rank > LIBRARY:
            return
        elif called and (name := _name_library_loop(frame)):
            own = called.f_code
            yield _Loop(name, called, own.co_varnames[: own.co_argcount])
            return
        frame = frame.f_back or find_waiting_frame(frame)


def _list_own_loops(frame: FrameType, innermost: int) -> list[_Loop]:
    """`innermost` is the line of the call's innermost loop, if this frame has that."""
    path = frame.f_code.co_filename
    loops = read_flow(frame.f_code).list_for_loops(frame.f_lasti) if path.endswith(".py") else []
    outer = loops[1:] if loops and loops[0][0] == innermost else loops
    return [_Loop(f"{path}:{line}", frame, variables) for line, variables in outer]


def _enters_application(frame: FrameType, called: FrameType) -> bool:
    return is_test_code(frame.f_code.co_filename) and not is_test_code(called.f_code.co_filename)


def _name_library_loop(frame: FrameType) -> str:
    code = frame.f_code
    if _EXECUTORS[0] in code.co_filename or _EXECUTORS[1] in code.co_filename:
        return "resolver"
    is_list = code.co_name == "to_representation" and "iterable" in code.co_varnames
    return "serializer" if is_list else ""


def _identify_values(frame: FrameType, variables: Iterable[str]) -> tuple[int, ...]:
    """Before Python 3.13, `f_locals` is a copy that the frame keeps, and with it all the values.

    So it is emptied again, unless the program has it too. Under a debugger that would unbind the
    variables. Source: PEP 667, "Motivation".
    """
    names, code = frame.f_locals, frame.f_code
    if not code.co_flags & _IS_FUNCTION and type(names) is not dict:  # a metaclass has made it
        return ()
    values = tuple([id(names.get(name)) for name in variables])
    if code.co_flags & _IS_FUNCTION and type(names) is dict and sys.getrefcount(names) <= _UNSHARED:
        for name in (*code.co_varnames, *code.co_cellvars, *code.co_freevars):
            names.pop(name, None)
    return values
