"""What a rule answers, and how operations are named in its sentences. Judges nothing."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Mask
from spanproof.history import Outcome, operation
from spanproof.history.operations import History
from spanproof.vocabulary.consistency import OBJECTS

_LONG: Final = 60  # letters of a name or a value


class Ruled(NamedTuple):
    """What polynomial rules say of all keys of a history.

    left       bool for each row of the keys: not decided, and why is no violation's business:
               values that repeat, unknown outcomes that matter, writes that nobody recorded
    order      rows of the decided keys, in an order that linearizes each of them; operations of
               unknown outcome are in it if they took effect
    core       violated: rows that violate on their own; empty otherwise, and `order` if not
    reason     violated: why, naming these operations
    algorithm  the rule's name
    """

    left: Mask
    order: Int64
    core: tuple[int, ...]
    reason: str
    algorithm: str


def violated(left: Mask, core: Iterable[int], reason: str, algorithm: str) -> Ruled:
    """These rows violate; founders and repetitions are dropped from them."""
    rows = tuple(dict.fromkeys(int(row) for row in core if row >= 0))
    return Ruled(left, np.zeros(0, np.int64), rows, reason, algorithm)


def said(history: History, row: int) -> str:
    """An operation in a sentence: "read() = 3 of process 2"."""
    if row < 0:
        return "the initial write"
    op = operation(history, row)
    arg = op.arg if isinstance(op.arg, list | tuple) else [] if op.arg is None else [op.arg]
    known = OBJECTS.get(history.object)
    told = known.functions[op.f] if known else op.ret is not None
    silent = told == "flag" and op.ret is None
    answered = op.outcome == Outcome.OK.name.lower() and told and not silent
    text = f"{op.f}({', '.join(map(_word, arg))})" + (f" = {_word(op.ret)}" if answered else "")
    on = f" on {_word(op.key)}" if op.key is not None else ""
    return f"{text}{on}" + (f" by process {_word(op.process)}" if op.process is not None else "")


def _word(value: object) -> str:
    """A value or a name as reports write it; whoever chose it may have chosen a long one."""
    if value is None or isinstance(value, bool):
        return "nil" if value is None else str(value).lower()
    text = str(value)
    if isinstance(value, list | tuple):
        text = f"[{' '.join(map(_word, value[:_LONG]))}]"
    return text if len(text) <= _LONG else f"{text[:_LONG]}…"
