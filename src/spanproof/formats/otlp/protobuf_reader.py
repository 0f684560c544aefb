"""OTLP protobuf → table: the one decoder that every format ends in.

Decides what a malformed message is; `repair` says what of it can still be read. A scan validates
every tag with an explicit stack, and fills cells. They are sized by the stretches before, or else
by a pass that only counts. Strings are then interned, so UTF-8 is checked once for each distinct
string. Memory: the input, the table, and the cells of two stretches of 4 MiB: while the texts of
one are interned, another thread scans the next.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterable
from contextlib import closing
from dataclasses import replace
from threading import Thread
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64
from spanproof.errors import LimitError, TraceError
from spanproof.formats.otlp.columns import Columns, Stretch
from spanproof.formats.otlp.layout import layout
from spanproof.formats.otlp.wire import Wire
from spanproof.table import Table
from spanproof.table.interning import NotUtf8
from spanproof.table.logs import Logs
from spanproof.table.metrics import Metrics

STRETCH_BYTES: Final = 4 * 2**20
_SPARE_ROWS: Final = 256  # of each table, beyond what the stretches before suggest
LEFT_OUT_MAX: Final = 1000  # broken parts that are listed one by one
# What cells may take, per byte read and at first: a span of a real trace takes one to four
# times its bytes, an empty one sixty times.
ROOM_A_BYTE: Final = {"traces": 6, "metrics": 16, "logs": 6}  # a bucket's count may be one byte
ROOM_BYTES: Final = 16 * 2**20

CAUSES: Final = (
    "",
    "cut off: a message ends within a field",
    "a length runs past the end of its message",
    "field number 0",
    "a wire type that does not exist",
    "a varint of more than ten bytes (five in a tag or a length)",
    "a group that is never closed, or closed without being open",
    "more than 100 nested messages",
    "text that is not UTF-8",
    "more than 2³¹ rows, or one message over 2 GiB",
    "a oneof in parts that cannot be joined",
)
_LENGTH, _UTF8, _ROWS, _PARTS = 2, 8, 9, 10
_NOTES: Final = ("unknown_field", "wrong_wire_type", "unknown_group")
_HINT: Final = "--keep-going checks the readable rest and lists what it left out"
REPAIR_HINT: Final = "--keep-going replaces such bytes with U+FFFD and checks everything"


class _Scratch:
    """The kernel's output, used again from stretch to stretch: fresh pages cost more than zeros."""

    def __init__(self) -> None:
        self.cells = np.zeros(0, np.int32)
        self.wide = np.zeros(0, np.int64)

    def zeroed(self, n_cells: int, n_wide: int) -> tuple[Int32, Int64]:
        if self.cells.size < n_cells:
            self.cells = np.zeros(n_cells + n_cells // 4, np.int32)
        else:
            self.cells[:n_cells].view(np.uint8).fill(0)
        if self.wide.size < n_wide:
            self.wide = np.zeros(n_wide + n_wide // 4, np.int64)
        else:
            self.wide[:n_wide].view(np.uint8).fill(0)
        return self.cells[:n_cells], self.wide[:n_wide]


class _Broken(Exception):  # noqa: N818 - a signal within this file
    def __init__(self, cause: int, offset: int, field: int) -> None:
        super().__init__(cause, offset, field)
        self.cause, self.offset, self.field = cause, offset, field


def decode(wire: Wire, *, keep_going: bool = False) -> Table:
    """The traces of the messages; see `collect`."""
    return Table(**collect(wire, keep_going=keep_going).batches())


def decode_metrics(wire: Wire, *, keep_going: bool = False, bounded: bool = True) -> Metrics:
    """The metrics of MetricsData messages (or ExportMetricsServiceRequest); see `collect`."""
    columns = collect(wire, "metrics", keep_going=keep_going, bounded=bounded)
    return Metrics(**columns.batches())


def decode_logs(wire: Wire, *, keep_going: bool = False, bounded: bool = True) -> Logs:
    """The records of LogsData messages (or ExportLogsServiceRequest); see `collect`."""
    return Logs(**collect(wire, "logs", keep_going=keep_going, bounded=bounded).batches())


def collect(
    wire: Wire, signal: str = "traces", *, keep_going: bool = False, bounded: bool = True
) -> Columns:
    """Every record of that signal's messages with all that belongs to it, in their order.

    Adds to `wire.notes` (unknown fields by kind). With `keep_going`, broken messages are repaired,
    and `wire.notes` and `wire.left_out` say how. Raises TraceError with the byte's offset in
    `wire.data` otherwise, LimitError beyond 2³¹ rows, or (unless not `bounded`) where rows
    would take over ROOM_A_BYTE times the bytes that they came in, and 16 MiB. O(bytes).
    """
    starts, ends = wire.starts, wire.ends
    columns, scanner = Columns(layout(signal), int((ends - starts).sum())), _Scanner(signal)
    message, together, may_repair = 0, False, keep_going and not wire.ours
    position = int(starts[0]) if starts.size else 0
    room = ROOM_BYTES if bounded else 2**63
    while message < starts.size:
        try:
            scanner.room = room
            steps = scanner.scan(replace(wire, starts=starts, ends=ends), message, position)
            with closing(_ahead(steps) if ends[-1] - position > STRETCH_BYTES else steps) as coming:
                for step in coming:
                    room = step.room
                    columns.add(step.stretch, message)
                    wire.notes.update(step.notes)
                    message, position = step.message, step.position
        except (_Broken, NotUtf8) as fault:
            cause = fault.cause if isinstance(fault, _Broken) else _UTF8
            offset = position + fault.offset
            if cause == _ROWS:
                raise LimitError(CAUSES[cause], f"byte {offset}", "split the file") from None
            if may_repair:  # also before parts are joined, which moves the places
                wire, starts, ends = _repaired(wire, starts, ends, message, position, signal)
                may_repair = False
            elif cause == _PARTS and not together:
                from spanproof.formats.otlp.parts import joined

                wire, starts, ends = joined(wire, starts, ends, message, position, signal)
                together = True
            else:
                is_outermost = isinstance(fault, _Broken) and fault.field == fault.offset
                found = describe_cause(cause, is_outermost=is_outermost)
                hint = REPAIR_HINT if cause == _UTF8 else _HINT
                raise TraceError(found, f"byte {offset}", hint) from None
            position = int(starts[message])
    return columns


def collect_windows(windows: Iterable[Wire], n_bytes: int, *, bounded: bool) -> Columns | None:
    """The same for traces that come in windows, `n_bytes` in all; None if any is malformed.

    The windows are asked for in another thread. Each is in use until the next but one is asked for,
    must have a message, and gets its notes.
    """
    columns, scanner, n_messages = Columns(layout(), n_bytes), _Scanner("traces"), 0
    scanner.room = ROOM_BYTES if bounded else 2**63
    steps = (step for wire in windows for step in scanner.scan(wire, 0, int(wire.starts[0])))
    message = 0
    try:
        with closing(_ahead(steps)) as coming:
            for step in coming:
                columns.add(step.stretch, n_messages + message)
                step.wire.notes.update(step.notes)
                message = step.message
                if message == step.wire.starts.size:
                    n_messages, message = n_messages + message, 0
    except (_Broken, NotUtf8, LimitError):
        return None
    return columns


def describe_cause(cause: int, *, is_outermost: bool) -> str:
    """What is wrong with a field; `is_outermost` if it is one of the request itself."""
    if cause == _LENGTH and is_outermost:
        return "cut off: a length runs past the end of the data"
    return CAUSES[cause]


def _repaired(
    wire: Wire, starts: Int64, ends: Int64, message: int, position: int, signal: str
) -> tuple[Wire, Int64, Int64]:
    """The messages from a position on, repaired; those before it are gone. Adds to the wire."""
    from spanproof.formats.otlp.repair import repair_request

    written, edges, n_unlisted = bytearray(), [0] * (message + 1), 0
    for i in range(message, starts.size):
        begin = position if i == message else int(starts[i])
        repair = repair_request(signal, wire.data[begin : int(ends[i])].tobytes(), begin)
        written += repair.data
        edges.append(len(written))
        wire.notes.update(repair.notes)
        room = max(LEFT_OUT_MAX - len(wire.left_out), 0)
        wire.left_out.extend(repair.left_out[:room])
        n_unlisted += len(repair.left_out[room:])
    if n_unlisted:
        wire.left_out.append(TraceError(f"further broken parts: {n_unlisted:,}"))
    after = np.array(edges, np.int64)
    return replace(wire, data=np.frombuffer(written, np.uint8)), after[:-1], after[1:]


class _Step(NamedTuple):
    """A stretch that was scanned; the last three are where the next one begins, and its room."""

    wire: Wire
    stretch: Stretch
    notes: Counter[str]
    message: int
    position: int
    room: int


class _Scanner:
    """Scans stretch after stretch. The cells of one last until the next but one is asked for.

    `room` is what cells may take beyond ROOM_A_BYTE times their bytes.
    """

    def __init__(self, signal: str) -> None:
        self._plan, self.room = layout(signal), 0
        self._scratches = [_Scratch(), _Scratch()]
        self._most: Int64 | None = None  # of each count, in the stretches so far

    def scan(self, wire: Wire, message: int, position: int) -> Generator[_Step]:
        """The stretches from there on. Raises _Broken and LimitError."""
        while message < wire.starts.size:
            self._scratches.reverse()
            starts, ends = wire.starts[message:] - position, wire.ends[message:] - position
            starts[0] = 0
            rest = Wire(data=wire.data[position:], starts=starts, ends=ends, ours=wire.ours)
            done = self._fill_as_before(rest) or self._count_and_fill(rest, position)
            self.room = self._check_room(done, position)
            self._most = done.counts if self._most is None else np.maximum(self._most, done.counts)
            message, position = message + done.message, position + done.position
            notes = stretch_notes(done.counts)
            yield _Step(wire, done.stretch, notes, message, position, self.room)

    def _fill_as_before(self, wire: Wire) -> _Pass | None:
        """None if the stretch has many more rows than those before it, or is malformed."""
        from spanproof.kernels.otlp_protobuf import COUNT_SER

        if self._most is None:
            return None
        room = self._most + self._most // 4 + _SPARE_ROWS
        try:
            done = self._run(wire, room)
        except _Broken:
            return None
        return done if (done.counts <= room)[: COUNT_SER + 1].all() else None

    def _count_and_fill(self, wire: Wire, position: int) -> _Pass:
        counted = self._run(wire, None)
        self._check_room(counted, position)
        return self._run(wire, counted.counts)

    def _check_room(self, done: _Pass, position: int) -> int:
        """What is left of the room after this stretch."""
        rows, n_bytes = done.stretch.rows, done.stretch.n_bytes
        _bases, n_cells, n_wide = self._plan.places(rows)
        left = self.room + ROOM_A_BYTE[self._plan.signal.name] * n_bytes - 4 * n_cells - 8 * n_wide
        if left < 0:
            raise LimitError(
                f"{sum(rows.values()):,} rows in {n_bytes:,} bytes: too many for a real trace",
                f"byte {position}",
                "--max-bytes N reads it anyway, if you trust the file",
            )
        return left

    def _run(self, wire: Wire, room: Int64 | None) -> _Pass:
        """Fill cells for so many rows of each table, or only count."""
        from spanproof.kernels import otlp_protobuf as k

        plan, fill = self._plan, room is not None
        counts, cursor = np.zeros(k.COUNT_POSITION + 1, np.int64), np.zeros(4, np.int64)
        stack, status = np.zeros(k.STACK, np.int64), np.zeros(2, np.int64)
        if room is None:
            room, ser = np.full(k.TABLES_MAX, k.ROWS_MAX, np.int64), np.zeros(0, np.uint8)
            bases, n_cells, n_wide = np.zeros(plan.n_slots, np.int64), 0, 0
        else:
            ser = np.zeros(room[k.COUNT_SER], np.uint8)
            bases, n_cells, n_wide = plan.places(self._name_rows(room))
        cells, wide = self._scratches[0].zeroed(n_cells, n_wide)
        at = k.scan(
            wire.data, wire.starts, wire.ends, cursor, STRETCH_BYTES, wire.ours, fill, plan.fields,
            plan.tables, plan.parents, bases, room, counts, cells, wide, ser, stack, status,
        )  # fmt: skip
        if at >= 0:
            raise _Broken(int(status[0]), int(at), int(counts[k.COUNT_POSITION]))
        message, position = cursor[2:].tolist()
        rows = self._name_rows(counts)
        stretch = Stretch(plan, wire.data, ser, cells, wide, bases, rows, position)
        return _Pass(stretch, counts, message, position)

    def _name_rows(self, counts: Int64) -> dict[str, int]:
        return dict(zip(self._plan.columns, counts.tolist(), strict=False))


class _Pass(NamedTuple):
    """What the kernel counted or filled, and where it stopped."""

    stretch: Stretch
    counts: Int64
    message: int
    position: int


def _ahead(steps: Generator[_Step]) -> Generator[_Step]:
    """The same steps and errors, each made by another thread while the one before it is used."""
    made: list[_Step | BaseException | None] = []

    def make() -> None:
        try:
            made.append(next(steps, None))
        except BaseException as error:  # noqa: BLE001 - raised below, when its turn has come
            made.append(error)

    make()
    while isinstance(step := made.pop(), _Step):
        beside = Thread(target=make)
        try:
            beside.start()
        except RuntimeError:  # Python is ending, or may start no more threads
            make()
        try:
            yield step
        finally:
            if beside.ident is not None:
                beside.join()
    if step is not None:
        raise step


def stretch_notes(counts: Int64) -> Counter[str]:
    """What the kernel counted beside rows."""
    from spanproof.kernels import otlp_protobuf as k

    found = (counts[k.COUNT_UNKNOWN], counts[k.COUNT_WIRE_TYPE], counts[k.COUNT_GROUP])
    return Counter({name: int(n) for name, n in zip(_NOTES, found, strict=True) if n})
