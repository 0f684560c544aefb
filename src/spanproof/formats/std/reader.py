"""STD text (RAPID's trace format, with our extensions) as an `Execution`.

Decides how an event is spelled, and refuses what no run can have done: to give up a lock that
is not held, to acquire one that another thread holds, to join a thread that goes on. Refuses to
know what is a race or a deadlock.

    T1|acq(l)|Main.java:7      thread | operation(operands) | place; the place may be missing
"""

from __future__ import annotations

from io import BytesIO
from secrets import randbits
from typing import Any, Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.errors import LimitError, TraceError
from spanproof.execution import Execution, Op
from spanproof.execution.events import OPERAND, Operand
from spanproof.formats.std.spelling import PLACE, SECOND, SPELLED, TOKEN
from spanproof.guards.text import ERRORS

_RULES: Final = (
    "{thread} gives up {lock}, which it does not hold",
    "{thread} acquires {lock}, which another thread holds",
    "{thread} joins {joined}, which goes on after that",
    "{thread} wakes without having waited",
)
_SHAPE: Final = (
    "an event is written T1|acq(l)|place, or T1|wait(condition,lock)|place; operations: "
    + ", ".join(SPELLED.values())
)
_EVENTS_MAX: Final = 2**31 - 2


def execution_of(text: str | bytes | Bytes, *, complete: bool = False) -> Execution:
    """The events of a text, one a line, in its order; blank lines are passed over.

    `T122` and `122` are one thread. A wake follows the first notification of its wait that woke
    nobody else. `complete`: nothing happened after the last event. Raises TraceError with the
    line of what is not an event, or against the rules of locks and threads. O(bytes).
    """
    data = np.frombuffer(text.encode() if isinstance(text, str) else text, np.uint8)
    n_lines = _count(data, 10) + 1
    if n_lines > _EVENTS_MAX:
        raise LimitError(f"{n_lines:,} lines", "", f"at most {_EVENTS_MAX:,} are read")
    op, numbers, names = _scanned(data, n_lines)
    thread, object_, second, place = numbers
    token, n_tokens = np.full(op.size, -1, np.int32), 0
    posted = np.flatnonzero((op == Op.POST) | (op == Op.TAKE))
    if posted.size:
        token[posted], second[posted] = second[posted], -1
        n_tokens = int(token.max()) + 1
    execution = Execution(
        thread=thread,
        op=op,
        object=object_,
        lock=second,
        token=token,
        place=place,
        threads=names[Operand.THREAD],
        variables=names[Operand.VARIABLE],
        locks=names[Operand.LOCK],
        signals=names[Operand.SIGNAL],
        places=names[PLACE],
        n_tokens=n_tokens + _notified(op, thread, object_, token, n_tokens),
        complete=complete,
    )
    _check(execution, data)
    return execution


def _scanned(data: Bytes, n: int) -> tuple[Bytes, Int32, dict[int, pa.StringArray]]:
    """Operations, four rows of numbers, and the names they count in."""
    from spanproof.kernels import std_text as k

    letters = [sum((ord(c) - 96) << 5 * i for i, c in enumerate(s[::-1])) for s in SPELLED.values()]
    kinds = [kind for op in Op for kind in (OPERAND[op], SECOND.get(op, 0))]
    spelled, operands = np.array(letters, np.int64), np.array(kinds, np.uint8)
    slots, names = np.zeros(2**13, np.int64), np.empty(k.NAME * 2**11, np.int64)
    state = np.zeros(12, np.int64)
    state[k.STATE_SEED] = randbits(59)
    op, numbers = np.empty(n, np.uint8), np.empty(4 * n, np.int32)
    while (at := k.scan(data, spelled, operands, slots, names, state, op, numbers)) == k.FULL:
        larger = np.zeros(4 * slots.size, np.int64)
        k.rehash(slots, slots.size, state[k.STATE_SEED], larger)
        slots, names = larger, np.concatenate([names, np.empty(3 * names.size, np.int64)])
    if at >= 0:
        line = data[at : at + 80].tobytes().split(b"\n")[0].decode("utf-8", "replace")
        raise TraceError(f"{line!r} is not an event", _line_at(data, at), _SHAPE)
    n_events = int(state[k.STATE_ROW])
    told = names[: k.NAME * int(state[k.STATE_NAMES])].reshape(-1, k.NAME)
    return (
        op[:n_events],
        numbers.reshape(4, n)[:, :n_events],
        {kind: _names(data, told[told[:, 0] >> 32 == kind], kind) for kind in range(1, TOKEN)},
    )


def _names(data: Bytes, told: Int64, kind: int) -> pa.StringArray:
    """Names in the order of their numbers; threads with their T."""
    from spanproof.kernels import std_text as k

    at, size = told[:, 1].copy(), told[:, 2].copy()
    ends = np.concatenate([[0], np.cumsum(size)])
    if ends[-1] >= 2**31:
        raise LimitError("more than 2 GiB of names", "", "shorten the names")
    offsets = ends.astype(np.int32)
    column = np.empty(int(ends[-1]), np.uint8)
    k.gather(data, at, size, offsets, column)
    buffers = [None, pa.py_buffer(offsets), pa.py_buffer(column)]
    names = pa.Array.from_buffers(pa.string(), at.size, buffers)
    try:
        names.validate(full=True)
    except pa.ArrowInvalid:
        raw = names.view(pa.binary()).to_pylist()
        names = pa.array([name.decode(errors=ERRORS) for name in raw])
    return pa.array(["T" + name for name in names.to_pylist()]) if kind == Operand.THREAD else names


def _notified(op: Any, thread: Int32, signal: Int32, token: Int32, n_before: int) -> int:
    """Give each notification a token, and each wake that of the one it followed; how many."""
    from spanproof.kernels.sections import notifications

    rows = np.flatnonzero((op >= Op.WAIT) & (op <= Op.NOTIFY_ALL))
    if not rows.size:
        return 0
    woken_by = np.empty(rows.size, np.int32)
    notifications(
        op[rows],
        thread[rows],
        signal[rows],
        np.empty(rows.size + 1, np.int32),
        np.empty(int(signal[rows].max()) + 1, np.int32),
        np.full(int(thread[rows].max()) + 1, -1, np.int32),
        woken_by,
    )
    told = rows[op[rows] >= Op.NOTIFY]
    token[told] = np.arange(n_before, n_before + told.size)
    woke = woken_by >= 0
    token[rows[woke]] = token[rows[woken_by[woke]]]
    return int(told.size)


def _check(execution: Execution, data: Bytes) -> None:
    """Raises TraceError for the first event that breaks a rule."""
    from spanproof.execution.sections import matched

    sections = matched(execution)
    if sections.wrong < 0:
        return
    row = sections.wrong
    waits = execution.op[row] in (Op.WAIT, Op.WAKE)
    object_ = int((execution.lock if waits else execution.object)[row])
    joins = execution.op[row] == Op.JOIN
    told = _RULES[sections.rule].format(
        thread=execution.threads[int(execution.thread[row])],
        lock="" if joins else execution.locks[object_],
        joined=execution.threads[object_] if joins else "",
    )
    events = (number for number, line in enumerate(BytesIO(data.tobytes()), 1) if line.strip())
    line = next(number for k, number in enumerate(events) if k == row)
    raise TraceError(told, f"line {line}", "list the events in the order in which they happened")


def _line_at(data: Bytes, at: int) -> str:
    return f"line {_count(data[:at], 10) + 1}"


def _count(data: Bytes, byte: int) -> int:
    """How often a byte occurs; in pieces, so that no array of answers is as large as the data."""
    step = 2**20
    return sum(
        int(np.count_nonzero(data[at : at + step] == byte)) for at in range(0, data.size, step)
    )
