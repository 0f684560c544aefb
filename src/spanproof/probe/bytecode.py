"""What a function's bytecode says of one of its calls: its loop, its branch and its statement.

The bytecode is that of the running program, whatever has happened to its source since. Only the
normal flow is followed, not that of exceptions. Source: the module `dis` of Python 3.9 to 3.14.
"""

from __future__ import annotations

import dis
from bisect import bisect_right
from collections.abc import Iterator
from types import CodeType
from typing import Final

from .objects import Notes
from .system import is_from_signal_handler

_BYTES_MAX: Final = 2**16  # a longer function would take a tenth of a second to read
_JUMPS: Final = frozenset((*dis.hasjrel, *dis.hasjabs))
_BACKWARD: Final = frozenset(  # before Python 3.11, any absolute jump may go back
    (*dis.hasjabs, *(number for name, number in dis.opmap.items() if "BACKWARD" in name))
)
_RETURNS: Final = ("RETURN_VALUE", "RETURN_CONST")
_WITHOUT_NEXT: Final = (*_RETURNS, "RAISE", "RERAISE", "JUMP_FORWARD", "JUMP_BACK", "JUMP_ABSOLUTE")
_END_OF_STATEMENT: Final = ("STORE_", "POP_TOP", *_RETURNS)
_ITERATING: Final = ("FOR_ITER", "GET_ANEXT")
_WITHOUT_OBJECTS: Final = (  # the methods of a query that give none
    "aggregate", "count", "delete", "exists", "none", "update", "values", "values_list",
)  # fmt: skip
_SUSPENDS: Final = 0x20 | 0x80 | 0x200  # the flags of generators and coroutines
_flows: Final[Notes[Flow]] = Notes()  # by code
_jumps_back: Final[Notes[bool]] = Notes()  # likewise


def read_flow(code: CodeType) -> Flow:
    return _flows.get(code) or _flows.put(code, Flow(code))


def find_loop(code: CodeType, offset: int) -> int:
    """As `Flow.find_loop`. Most functions never jump back, and need not be disassembled."""
    if (jumps_back := _jumps_back.get(code)) is None:
        jumps_back = _jumps_back.put(code, not _BACKWARD.isdisjoint(code.co_code[::2]))
    return read_flow(code).find_loop(offset) if jumps_back else 0


class Flow:
    """The instructions of one function. An `offset` is a frame's `f_lasti`."""

    def __init__(self, code: CodeType) -> None:
        try:
            every = [*dis.get_instructions(code)] if len(code.co_code) <= _BYTES_MAX else []
        except ValueError as error:  # a constant with too many digits to show
            if is_from_signal_handler(error):
                raise
            every = []
        self._steps = [one for one in every if one.opname != "EXTENDED_ARG"]
        self._offsets = [one.offset for one in self._steps]
        self._suspends = bool(code.co_flags & _SUSPENDS)
        self._loops: dict[int, int] = {}
        self._for_loops: dict[int, list[tuple[int, tuple[str, ...]]]] = {}
        starts = [(-1, code.co_firstlineno), *(one for one in dis.findlinestarts(code) if one[1])]
        self._lines = [starts[bisect_right(starts, (at + 1,)) - 1][1] for at in self._offsets]

    def find_loop(self, offset: int) -> int:
        """Return the line of the innermost loop that goes on after this call, or 0.

        A loop of retries does not go on: it is left when the call succeeds.
        """
        if offset not in self._loops:
            self._loops[offset] = next(self._list_loops(self._find(offset)), 0)
        return self._loops[offset]

    def list_for_loops(self, offset: int) -> list[tuple[int, tuple[str, ...]]]:
        """Return the line and the variables of each `for` around this call, from the inside out."""
        if offset not in self._for_loops:
            call, steps = self._find(offset), self._steps
            later = (at for at in self._walk(call) if at >= call)
            heads = {head for at in later for head in self._list_next(at) if head < call}
            # Before Python 3.11, `async for` begins with the instruction that catches its end.
            heads = {head + (steps[head].opname == "SETUP_FINALLY") for head in heads}
            self._for_loops[offset] = [
                (self._lines[head], self._list_targets(head))
                for head in sorted(heads, reverse=True)
                if steps[head].opname in _ITERATING
            ]
        return self._for_loops[offset]

    def is_optional(self, offset: int, since: int) -> bool:
        """Return whether this call is in another branch than the instruction at `since`."""
        call, start = self._find(offset), self._find(since)
        if call in self._walk(0, avoided=start):
            return True
        # An early return also avoids the call, but only a branch joins the code after it. Lines are
        # compared, since the compiler copies a short ending into each branch.
        after = {self._lines[at] for at in self._walk(call) if self._lines[at] > self._lines[call]}
        return any(self._lines[at] in after for at in self._walk(start, avoided=call))

    def is_one_exit(self, offset: int, since: int) -> bool:
        """Return whether a branch without this call leaves with the query that began at `since`."""
        call, name = self._find(offset), self.name_target(since)
        avoiding = self._walk(self._find(since), avoided=call)
        return any(
            self._loads(at, name)
            and self._steps[at + 1].argval not in _WITHOUT_OBJECTS
            and call not in self._walk(at)
            for at in avoiding
        )

    def has_twin(self, offset: int, starts: tuple[str, ...]) -> bool:
        """Return whether this call is in a `return`, and another one loads one of these names."""
        call = self._find(offset)
        returns = [at for at, one in enumerate(self._steps) if one.opname == "RETURN_VALUE"]
        own = next((at for at in returns if at > call), None)
        if own is None or self._lines[own] > self._lines[call]:
            return False
        others = (self._list_returned(at) for at in returns if self._lines[at] != self._lines[own])
        return any(names & {*starts} and names.isdisjoint(_WITHOUT_OBJECTS) for names in others)

    def is_only_result(self, offset: int) -> bool:
        """Return whether the function returns the result of this call, and never anything else."""
        returns = [at for at, one in enumerate(self._steps) if one.opname in _RETURNS]
        if self._suspends or returns != [self._find(offset) + 1]:
            return False
        return not self._steps[returns[0]].is_jump_target

    def list_names(self, offset: int, *, in_statement: bool) -> list[str]:
        """Return the names that the function, or only the statement, loads before this call."""
        call, names = self._find(offset), list[object]()
        for at in range(call, -1, -1):
            one = self._steps[at]
            if "LOAD_" in one.opname and "CONST" not in one.opname:
                names += one.argval if type(one.argval) is tuple else [one.argval]
            is_earlier = in_statement and self._lines[at] < self._lines[call]
            if is_earlier and one.opname.startswith(_END_OF_STATEMENT):
                break
        return [name for name in names if type(name) is str]

    def name_target(self, offset: int) -> str:
        """Return the name to which the call's statement assigns, or ""."""
        for one in self._steps[self._find(offset) :]:
            if one.opname.startswith(_END_OF_STATEMENT):
                name = one.argval[0] if type(one.argval) is tuple and one.argval else one.argval
                return name if "STORE_" in one.opname and type(name) is str else ""
        return ""

    def find_end(self, offset: int) -> tuple[int, int]:
        """Return the line and the byte at which the call ends; zeros before Python 3.11."""
        at = self._steps and getattr(self._steps[self._find(offset)], "positions", None)
        return (at.end_lineno, at.end_col_offset) if at and at.end_col_offset else (0, 0)

    def _find(self, offset: int) -> int:
        return bisect_right(self._offsets, offset) - 1

    def _loads(self, at: int, name: str) -> bool:
        one = self._steps[at]
        names = one.argval if type(one.argval) is tuple else (one.argval,)
        return ("LOAD_FAST" in one.opname or one.opname == "LOAD_DEREF") and name in names

    def _list_returned(self, end: int) -> set[str]:
        """Return the names that the expression of a `return` loads."""
        names = set[str]()
        for one in reversed(self._steps[:end]):
            if one.opname.startswith(_END_OF_STATEMENT) or one.opcode in _JUMPS:
                break
            if "LOAD_" in one.opname and "CONST" not in one.opname and type(one.argval) is str:
                names.add(one.argval)
        return names

    def _list_targets(self, head: int) -> tuple[str, ...]:
        names: list[object] = []
        for one in self._steps[head:]:
            if one.opname.startswith("STORE_"):
                names += one.argval if type(one.argval) is tuple else [one.argval]
                if "LOAD_" in one.opname:  # it loads the second name
                    names.pop()
                    break
            elif names and not one.opname.startswith("UNPACK_"):
                break
        return tuple(name for name in names if type(name) is str)

    def _list_loops(self, call: int) -> Iterator[int]:
        lines = self._lines
        for at in self._walk(call):
            for head in self._list_next(at):
                step = self._steps[head]
                if head >= min(at, call) or step.opname == "SEND":  # `await` is a loop of its own
                    continue
                # Since Python 3.12, an `except` block stands last, and jumps back without a loop.
                is_before = lines[head] <= lines[call]
                if step.opname == "FOR_ITER":
                    if is_before or self._offsets[call] < step.argval:
                        yield lines[head]
                elif is_before and any(head in self._list_next(k) for k in self._walk(head)):
                    yield min(lines[head], lines[at])

    def _list_next(self, at: int) -> list[int]:
        one = self._steps[at]
        following = [] if one.opname.startswith(_WITHOUT_NEXT) else [at + 1]
        if one.opcode in _JUMPS and not one.opname.startswith(("SETUP_", "END_ASYNC_FOR")):
            following.append(self._find(one.argval - 1) + 1)
        return [k for k in following if k < len(self._steps)]

    def _walk(self, start: int, avoided: int = -1) -> list[int]:
        """Return the instructions that can run from `start` on, the nearest first."""
        found, seen = [start] if self._steps and start != avoided else [], {start, avoided}
        for at in found:
            new = [k for k in self._list_next(at) if k not in seen]
            seen.update(new)
            found.extend(new)
        return found
