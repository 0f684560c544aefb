"""An execution as STD text (spelling.py), which RAPID and others read as well.

Decides how names are written that the format has no room for. What the text cannot say is left
out: times, spans, whether the recording is complete.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import chain
from typing import Any, Final
from urllib.parse import quote

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from spanproof.arrays import Int64
from spanproof.errors import UsageError
from spanproof.execution import Execution, Op
from spanproof.execution.events import OPERAND, Operand
from spanproof.formats.std.spelling import SPELLED

# What would end a name, fall off its ends, or act on a terminal. Threads are operands too.
_OF_PLACE: Final = re.compile(r"[\x00-\x1f\x7f-\x9f]|^ | $|^$")
_OF_OPERAND: Final = re.compile(rf"[|,()]|{_OF_PLACE.pattern}")
_EVENTS: Final = 2**20  # written at a time


def to_text(execution: Execution) -> bytes:
    """A line an event; read again it is the same execution, numbers of names included.

    Where a name cannot stand in the text, all of its kind are percent-encoded, so that different
    ones stay different. Raises UsageError for a wait without a lock. O(events).
    """
    return b"".join(_pieces(execution))


def _pieces(execution: Execution) -> Iterator[bytes]:
    op = execution.op
    threads = _threads(execution.threads)
    first = {
        Operand.VARIABLE: _safe(execution.variables, _OF_OPERAND),
        Operand.LOCK: _safe(execution.locks, _OF_OPERAND),
        Operand.THREAD: threads,
        Operand.SIGNAL: _safe(execution.signals, _OF_OPERAND),
        Operand.NOTHING: [""],
    }
    starts = dict(zip(first, np.cumsum([0, *map(len, first.values())]).tolist(), strict=False))
    start_of = np.array([starts[OPERAND[kind]] for kind in Op], np.int64)
    object_ = start_of[op] + np.maximum(execution.object, 0)
    numbers, second = _second(execution, first[Operand.LOCK])
    columns = (
        (threads, execution.thread),
        ([f"|{spelled}(" for spelled in SPELLED.values()], op),
        (list(chain.from_iterable(first.values())), object_),
        (second, numbers),
        (
            [")", *(f")|{place}" for place in _safe(execution.places, _OF_PLACE))],
            execution.place + 1,
        ),
        (["\n"], np.zeros(op.size, np.int8)),
    )
    parts = [(pa.array(names, pa.string()), rows) for names, rows in columns]
    for at in range(0, op.size, _EVENTS):
        texts = [names.take(pa.array(rows[at : at + _EVENTS])) for names, rows in parts]
        lines = pc.binary_join_element_wise(*texts, "")
        yield lines.buffers()[2].to_pybytes()


def _second(execution: Execution, locks: list[str]) -> tuple[Int64, list[str]]:
    """(a row of the second operands for each event, these): locks of waits, numbers of signals."""
    op, token = execution.op, execution.token.astype(np.int64)
    waits = np.flatnonzero((op == Op.WAIT) | (op == Op.WAKE))
    if waits.size and execution.lock[waits].min() < 0:
        row = int(waits[execution.lock[waits] < 0][0])
        raise UsageError(f"event {row} waits without a lock, which STD cannot express")
    posts = np.flatnonzero((op == Op.POST) | (op == Op.TAKE))
    single = posts[token[posts] < 0]  # nobody takes it, or it was there from the start
    token[single] = execution.n_tokens + np.arange(single.size)
    told, numbers = np.unique(token[posts], return_inverse=True)
    rows = np.zeros(op.size, np.int64)
    rows[waits] = 1 + execution.lock[waits]
    rows[posts] = 1 + len(locks) + numbers
    return rows, ["", *(f",{name}" for name in locks), *(f",{number}" for number in told.tolist())]


def _threads(names: pa.StringArray) -> list[str]:
    """With a T before the name, as the format has them."""
    safe = _safe(names, _OF_OPERAND)
    if all(len(name) > 1 and name[0] == "T" for name in safe):
        return safe
    return [f"T{name}" for name in safe]


def _safe(names: pa.StringArray, wrong: re.Pattern[str]) -> list[str]:
    told: list[Any] = names.to_pylist()
    if not any(map(wrong.search, told)):
        return told
    return [quote(name, safe="") or "%" for name in told]
