"""Operations of a history by function, and what they are called in a sentence."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import numpy as np

from spanproof.arrays import Int64
from spanproof.history import NEVER, NOTHING, History, Outcome
from spanproof.history.building import value_of


def rows_of(history: History, function: str, *outcomes: Outcome) -> Int64:
    """Rows of a function that ended so, by the time of their return."""
    if function not in history.functions:
        return np.zeros(0, np.int64)
    rows = np.flatnonzero(history.f == history.functions.index(function))
    rows = rows[np.isin(history.outcome[rows], outcomes)]
    return rows[np.argsort(history.returned[rows], kind="stable")]


def answered(history: History) -> Iterator[tuple[int, Any]]:
    """Each read with what it returned, by the time of its return."""
    for row in rows_of(history, "read", Outcome.OK).tolist():
        if history.ret[row] != NOTHING:
            yield row, value_of(history.values, int(history.ret[row]))


def asked(history: History, row: int) -> Any:
    """The argument of an operation."""
    return value_of(history.values, int(history.arg[row]))


def returned(history: History, row: int) -> int:
    """When it took effect at the latest; NEVER if nobody knows."""
    return int(history.returned[row]) if history.outcome[row] == Outcome.OK else NEVER


def who(history: History, row: int) -> str:
    """Process 3, or operation 17 where processes are not known."""
    process = int(history.process[row])
    return f"operation {row}" if process < 0 else f"process {history.processes[process]}"
