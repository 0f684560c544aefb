"""Facts from the bytecode around a wait: the loops and the `with` blocks that enclose it."""

from __future__ import annotations

import dis
from collections.abc import Iterator, Mapping
from functools import lru_cache
from inspect import CO_ASYNC_GENERATOR, CO_GENERATOR
from itertools import pairwise
from types import CodeType, FrameType
from typing import Final

from spanproof.runtime.standstill import frames
from spanproof.runtime.standstill.futures import Scene, Wait
from spanproof.runtime.standstill.labels import list_attributes
from spanproof.runtime.standstill.parties import Party
from spanproof.vocabulary.standstill import Doing, Fact, LocalFact

_EXITS: Final = ("RETURN_VALUE", "RETURN_CONST", "RAISE_VARARGS")
_WITH_HANDLER: Final = "WITH_EXCEPT_START"
_NO_SUCCESSOR: Final = ("JUMP_FORWARD", "JUMP_BACKWARD", "RERAISE", _WITH_HANDLER)
_IN_LOOPS: Final = (Doing.SLEEP, Doing.RUNS, Doing.ITEM, Doing.WORK)
_AT_OBJECTS: Final = (Doing.CONDITION, Doing.EVENT, Doing.FUTURE, Doing.SLEEP)
_ENTRIES: Final = ("__enter__", "__aenter__")
_GUARDS: Final = ("lock", "mutex", "pool", "semaphore", "limiter")  # in the name of a class


def list_flow_facts(scene: Scene, waits: Mapping[str, Wait]) -> Iterator[Fact]:
    """List them for all parties. An endless loop counts if a caller or a join waits for its end."""
    joined = {name for wait in waits.values() if wait.doing is Doing.JOIN for name in wait.on}
    for party in scene.parties:
        doing, own = waits[party.name].doing, list(filter(frames.is_program, party.stack))
        if doing in _AT_OBJECTS and party.name in scene.stand:
            yield from _list_reentries(party)
        is_awaited = party.name in joined or (party.is_suspended and len(own) > 1)
        if doing in _IN_LOOPS and own and is_awaited and is_endless(own[0].f_code, own[0].f_lasti):
            yield Fact(LocalFact.ENDLESS_LOOP, concerns=(party.name,))


@lru_cache(maxsize=256)
def is_endless(code: CodeType, offset: int) -> bool:
    """Return whether the instruction is in a single loop, which only an exception can end."""
    if code.co_flags & (CO_GENERATOR | CO_ASYNC_GENERATOR):
        return False
    usual = _list_reachable(code, offset, {})
    handled = _list_reachable(code, offset, _index_handlers(code))
    jumps = [s for s in usual if "BACKWARD" in s.opname and "NO_INTERRUPT" not in s.opname]
    around = {jump.argval for jump in jumps if jump.argval <= offset <= jump.offset}
    return (
        around == {min((jump.argval for jump in jumps), default=None)}
        and all(usual[0] in _list_reachable(code, jump.offset, {}) for jump in jumps)
        and all(step.opname != "RERAISE" for step in usual)  # the end of a `finally` block
        and all(step.opname not in _EXITS for step in handled)
    )


@lru_cache(maxsize=256)
def list_loop_lines(code: CodeType, offset: int) -> frozenset[int]:
    """List the lines of the loops around an instruction: those on a way from it back to it."""
    handlers = _index_handlers(code)  # a poll may end with an exception, such as `queue.Empty`
    ahead = _list_reachable(code, offset, handlers)
    following = dict(pairwise(step.offset for step in dis.get_instructions(code)))
    predecessors: dict[int, list[dis.Instruction]] = {}
    for step in ahead:
        if not step.opname.startswith("RETURN"):
            for at in _list_successors(step, following, handlers):
                predecessors.setdefault(at, []).append(step)
    around = predecessors.pop(ahead[0].offset, [])
    for step in around:  # grows while it is walked
        around += predecessors.pop(step.offset, [])
    return frozenset(map(_line, around))


def _list_successors(
    step: dis.Instruction, following: dict[int, int], handlers: dict[int, int]
) -> tuple[int, int, int]:
    """List the offsets after an exception, after a jump, and after neither; -1 for none."""
    return (
        handlers.get(step.offset, -1),
        step.argval if step.opcode in dis.hasjrel else -1,
        -1 if step.opname.startswith(_NO_SUCCESSOR) else following.get(step.offset, -1),
    )


def _list_reachable(code: CodeType, offset: int, handlers: dict[int, int]) -> list[dis.Instruction]:
    steps = {step.offset: step for step in dis.get_instructions(code)}
    following = dict(pairwise(steps))
    found = [steps.pop(max((at for at in steps if at <= offset), default=0))]
    for step in found:  # grows while it is walked
        successors = _list_successors(step, following, handlers)
        found += [steps.pop(at) for at in successors if at in steps]
    return found


@lru_cache(maxsize=256)
def list_with_blocks(code: CodeType, offset: int) -> list[tuple[int, list[str]]]:
    """List the `with` statements around an instruction: the line, and the names used on it."""
    steps, handlers = list(dis.get_instructions(code)), _index_handlers(code)
    following = {step.offset: after for step, after in pairwise(steps)}
    found = []
    while offset := handlers.pop(offset, 0):
        if (step := following.get(offset)) and step.opname == _WITH_HANDLER:
            loads = (s for s in steps if s.opname.startswith("LOAD") and _line(s) == _line(step))
            found.append((_line(step), [s.argval for s in loads if type(s.argval) is str]))
    return found


def _line(step: dis.Instruction) -> int:
    return (step.positions and step.positions.lineno) or 0


def _index_handlers(code: CodeType) -> dict[int, int]:
    entries = vars(dis.Bytecode(code))["exception_entries"]
    return {at: entry.target for entry in entries for at in range(entry.start, entry.end, 2)}


def _list_reentries(party: Party) -> Iterator[Fact]:
    """It waits in a lock or pool that we do not know, within a `with` block of the same one."""
    callers = party.stack[len(frames.machinery(party.stack)) :]
    guard = frames.read_variables(callers[0]).get("self") if callers else None
    name = type(guard).__name__
    is_entering = any(frame.f_code.co_name in _ENTRIES for frame in callers)
    if not (is_entering and name.lower().endswith(_GUARDS)):
        return
    for frame in filter(frames.is_program, callers):
        if frames.read_variables(frame).get("self") is not guard:
            for line, names in list_with_blocks(frame.f_code, frame.f_lasti):
                if any(value is guard for value in _resolve(frame, names)):
                    at = f"{frame.f_code.co_filename}:{line}"
                    yield Fact(LocalFact.ENTERED_TWICE, "", name, at, concerns=(party.name,))


def _resolve(frame: FrameType, names: list[str]) -> Iterator[object]:
    """Yield the values of `a`, `a.b` and so on, for as long as these are plain attributes."""
    scope = frame.f_globals | frames.read_variables(frame)
    for name in names:
        yield (value := scope.get(name))
        scope = dict(list_attributes(value))
