"""Whether a caller discards the result of a call, as the statement `clock.tick("web")` does.

A method that returns a new value does nothing if it is called like that. CPython compiles an
expression statement to the expression and a `POP_TOP`, so the instruction after the call shows it.
Only the nearest Python frame is seen: `lambda: clock.tick("web")` uses the result, and a call that
`map` makes counts as the call that consumes the map.

Source: the manual of the module `dis`, for Python 3.11 to 3.15.
"""

from __future__ import annotations

import sys
import warnings
from opcode import opname
from types import FrameType
from typing import Final

_INSTRUCTION_BYTES: Final = 2  # an operation and its argument
_INTRINSIC_PRINT: Final = 1


def is_result_discarded() -> bool:
    """Return whether the function that asks was called as a statement."""
    return _discards(sys._getframe(1).f_back)  # noqa: SLF001 - it is documented


def warn_if_result_discarded(message: str) -> None:
    """Warn at the caller's line if the function that asks was called as a statement."""
    if _discards(sys._getframe(1).f_back):  # noqa: SLF001 - as above
        warnings.warn(message, RuntimeWarning, stacklevel=3)


def _discards(caller: FrameType | None) -> bool:
    if caller is None:  # the first function of a thread, whose result nobody gets
        return True
    operation, argument = _find_next_instruction(caller.f_code.co_code, caller.f_lasti)
    if operation == "POP_TOP":
        return True
    # The interactive prompt prints a statement's value instead; 3.12 changed the instruction.
    return operation == "PRINT_EXPR" or (
        operation == "CALL_INTRINSIC_1" and argument == _INTRINSIC_PRINT
    )


def _find_next_instruction(code: bytes, offset: int) -> tuple[str, int]:
    """Return the name and argument of the instruction that runs after the one at `offset`."""
    while (offset := offset + _INSTRUCTION_BYTES) < len(code):
        operation, argument = opname[code[offset]], code[offset + 1]
        if operation == "JUMP_FORWARD":  # over the other branch of `a() if c else b()`
            offset += argument * _INSTRUCTION_BYTES
        elif operation != "CACHE":  # room that the interpreter keeps behind an instruction
            return operation, argument
    return "", 0
