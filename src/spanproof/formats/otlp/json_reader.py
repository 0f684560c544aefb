"""OTLP/JSON and its dialects → OTLP protobuf, for the one columnar decoder.

One signal is read at a time; a text that holds several is passed over once for each.
Decides which keys mean what (the signal's fields, and the dialects' names beside them),
what an error is called and where it stands, and what `--keep-going` leaves out. Refuses to
know how JSON is read (kernels.json_otlp) and what becomes of the messages.

Beyond proto3's JSON mapping: a `null`
among the values of an attribute's array is a value without a member, a `null` in any other
list is an error; a key given twice adds to a list, merges into a message, and replaces
everything else, the content of an attribute included. An `intValue` or `asInt` that is a number
but no 64-bit integer is a double, and half of a surrogate pair is U+FFFD.
"""

from __future__ import annotations

import re
import struct
from bisect import bisect_left
from collections import Counter
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from spanproof.arrays import Bytes, Int32, Int64
from spanproof.errors import LimitError, NotATraceError, TraceError
from spanproof.formats.otlp.protobuf_reader import REPAIR_HINT
from spanproof.formats.otlp.wire import Wire
from spanproof.table.schema import snake_case
from spanproof.vocabulary.logs import LOG_FIELDS, SeverityNumber
from spanproof.vocabulary.metrics import METRIC_FIELDS, Temporality
from spanproof.vocabulary.otlp import (
    DEPTH_MAX,
    DIALECT_FIELD,
    FIELDS,
    UNREAD_FIELDS,
    WIRE_TYPE,
    Field,
    Message,
    SpanKind,
    StatusCode,
    Type,
)

if TYPE_CHECKING:
    from spanproof.formats.unicode import Repaired

NOTES: Final = ("", "snake_case", "instrumentation_library", "tempo_envelope", "array_of_requests")
COUNTERS: Final = (
    "", "metrics", "data_points", "log_records", "resource_metrics", "resource_logs",
)  # fmt: skip
SIGNALS: Final = {"traces": FIELDS, "metrics": METRIC_FIELDS, "logs": LOG_FIELDS}

# Not messages: enums by name, and as much of the other signals as is counted. Between 13 and 32
# no message has its number.
SPAN_KINDS, STATUS_CODES, SEVERITIES, TEMPORALITIES = range(14, 18)
RESOURCE_METRICS, SCOPE_METRICS, METRIC, DATA, RESOURCE_LOGS, SCOPE_LOGS, LEAF = range(18, 25)
N_KINDS: Final = max(Message) + 1
ENUMS: Final = {  # field: (its kind, what names begin with, names)
    "kind": (SPAN_KINDS, "SPAN_KIND_", SpanKind),
    "code": (STATUS_CODES, "STATUS_CODE_", StatusCode),
    "severityNumber": (SEVERITIES, "SEVERITY_NUMBER_", SeverityNumber),
    "aggregationTemporality": (TEMPORALITIES, "AGGREGATION_TEMPORALITY_", Temporality),
}


class _Other(NamedTuple):
    """A key that counts or leads to what is counted, and writes nothing."""

    name: str
    repeated: bool
    kind: int
    counter: str = ""


OTHER_SIGNALS: Final[dict[int, tuple[_Other, ...]]] = {
    Message.TRACES: (
        _Other("resourceMetrics", True, RESOURCE_METRICS, "resource_metrics"),
        _Other("resourceLogs", True, RESOURCE_LOGS, "resource_logs"),
    ),
    RESOURCE_METRICS: (
        _Other("scopeMetrics", True, SCOPE_METRICS),
        _Other("instrumentationLibraryMetrics", True, SCOPE_METRICS),
    ),
    SCOPE_METRICS: (_Other("metrics", True, METRIC, "metrics"),),
    METRIC: tuple(
        _Other(name, False, DATA)
        for name in ("gauge", "sum", "histogram", "exponentialHistogram", "summary")
    ),
    DATA: (_Other("dataPoints", True, LEAF, "data_points"),),
    RESOURCE_LOGS: (
        _Other("scopeLogs", True, SCOPE_LOGS),
        _Other("instrumentationLibraryLogs", True, SCOPE_LOGS),
    ),
    SCOPE_LOGS: (_Other("logRecords", True, LEAF, "log_records"),),
}

_REQUESTS: Final = ("resourceSpans", "batches", "resourceMetrics", "resourceLogs")

# Names beside the official ones: (message, its field, the other name, the note).
ALIASES: Final = (
    (Message.TRACES, "resourceSpans", "batches", "tempo_envelope"),
    *(
        (Message.RESOURCE_SPANS, f"scope{of}", f"instrumentationLibrary{of}", NOTES[2])
        for of in ("Spans", "Metrics", "Logs")
    ),
    (Message.SCOPE_SPANS, "scope", "instrumentationLibrary", NOTES[2]),
)

KEEP_GOING: Final = "--keep-going checks the readable rest and lists what it left out"
# JavaScript's SDK writes any number without a fraction as an integer, also 1e21
# (opentelemetry-js, experimental/packages/otlp-transformer/src/common/internal.ts).
_DOUBLE_FOR: Final = {"intValue": "doubleValue", "asInt": "asDouble"}
_NUMBER: Final = rb'("?)(-?(?:0|[1-9][0-9]*+)(?:\.[0-9]++)?(?:[eE][-+]?[0-9]++)?)\1'


class Tables(NamedTuple):
    """The vocabulary as the kernel reads it, and the names again for messages."""

    names: Bytes
    rows: Int32
    tables: Int32
    words: tuple[str, ...]  # the name of row i
    fields: tuple[Field | None, ...]  # of row i


_LONG: Final = {  # messages that tend to take 128 bytes and more, beside groups
    Message.EVENT, Message.LINK, Message.GAUGE, Message.SUM, Message.HISTOGRAM,
    Message.EXPONENTIAL_HISTOGRAM, Message.SUMMARY, Message.NUMBER_POINT, Message.HISTOGRAM_POINT,
    Message.EXPONENTIAL_POINT, Message.SUMMARY_POINT,
}  # fmt: skip


@cache
def vocabulary(signal: str = "traces") -> Tables:
    """Every key that is understood, as arrays. A few milliseconds, once a process.

    The signal's records are what is written; others are passed over, and counted where it is
    traces.
    """
    from spanproof.kernels import json_otlp as k

    listed: list[tuple[int, str, Field | None, list[int]]] = []

    def add(
        kind: int, name: str, field: Field | None, cells: dict[str, int], note: str | None = ""
    ) -> None:
        row = [0] * k.R_WIDTH
        for cell, value in cells.items():
            row[getattr(k, f"R_{cell}")] = value
        row[k.R_NOTE] = NOTES.index(note or "")
        listed.append((kind, name, field, row))
        if (snake := snake_case(name)) != name:
            add(kind, snake, field, cells, None if note is None else note or "snake_case")

    flags_of = {
        Message.TRACES: k.INLINE | k.GROUP,
        Message.RESOURCE_SPANS: k.PADDED | k.GROUP,
        Message.SCOPE_SPANS: k.PADDED | k.GROUP,
        Message.SPAN: k.PADDED | k.GROUP | (0 if signal == "metrics" else k.SPAN),
        Message.KEY_VALUE: k.KEY_VALUE,
        Message.ANY_VALUE: k.ANY_VALUE,
        **{kind: k.PADDED for kind in Message if kind in _LONG},
    }
    top = {"TYPE": Type.MESSAGE, "KIND": Message.TRACES, "FLAGS": flags_of[Message.TRACES]}
    add(-1, "", None, top)
    add(Message.TRACES, "trace", None, top, "tempo_envelope")
    for message, fields in SIGNALS[signal].items():
        for field in fields:
            kind, flags = 0, 0
            if field.message is not None:
                kind, flags = field.message, flags_of.get(field.message, 0)
            elif field.type is Type.ENUM:
                kind = ENUMS[field.name][0]
            elif message is Message.KEY_VALUE:
                flags = k.KEY
            cells = {
                "TYPE": field.type,
                "TAG": field.number << 3 | WIRE_TYPE[field.type],
                "REPEATED": field.repeated,
                "KIND": kind,
                "FLAGS": flags,
            }
            add(message, field.name, field, cells)
            for owner, name, alias, note in ALIASES:
                if (owner, name) == (message, field.name):
                    add(message, alias, field, cells, note)
    own = {field.name for field in SIGNALS[signal][Message.TRACES]}
    passed = tuple(_Other(name, True, LEAF) for name in _REQUESTS if name not in own)
    others_of = OTHER_SIGNALS if signal == "traces" else {Message.TRACES: passed}
    for kind, others in others_of.items():
        for other in others:
            cells = {
                "TYPE": Type.MESSAGE,
                "REPEATED": other.repeated,
                "KIND": other.kind,
                "FLAGS": k.SILENT,
                "COUNT": COUNTERS.index(other.counter),
            }
            add(kind, other.name, None, cells, note=None)
    for kind, prefix, enum in ENUMS.values():
        for member in enum:
            for name in (prefix + member.name, member.name):
                row = [0] * k.R_WIDTH
                row[k.R_VALUE] = member
                listed.append((kind, name, None, row))
    return _arrays(listed)


def _arrays(listed: list[tuple[int, str, Field | None, list[int]]]) -> Tables:
    from spanproof.kernels import json_otlp as k

    names = bytearray()
    rows = np.zeros((len(listed), k.R_WIDTH), np.int32)
    tables = np.zeros(k.SLOTS_AT + N_KINDS * k.SLOTS, np.int32)
    tables[: k.SLOTS_AT] = -1
    for digit in range(16):
        tables[ord(f"{digit:X}")] = digit + 16
        tables[ord(f"{digit:x}")] = digit
    for number, (kind, name, _, row) in enumerate(listed):
        text = name.encode()
        rows[number] = row
        rows[number, k.R_NAME], rows[number, k.R_SIZE] = len(names), len(text)
        names += text
        if kind < 0:
            continue
        slot = k.slot_of(len(text), text[0], text[len(text) // 2], text[-1])
        while tables[k.SLOTS_AT + kind * k.SLOTS + slot]:
            slot = (slot + 1) % k.SLOTS
        tables[k.SLOTS_AT + kind * k.SLOTS + slot] = number + 1
    return Tables(
        np.frombuffer(names + bytes(32), np.uint8),
        rows,
        tables,
        tuple(name for _, name, _, _ in listed),
        tuple(field for _, _, field, _ in listed),
    )


def _find_byte(data: Bytes, byte: int, start: int) -> int:
    """The offset of the first such byte from start on, or the data's size."""
    step = 1 << 16
    for at in range(start, data.size, step):
        found = data[at : at + step].tobytes().find(byte)
        if found >= 0:
            return at + found
    return data.size


def is_lines(data: Bytes) -> bool:
    """Whether the text is JSON lines rather than one document, judged by its content.

    It is where the first line is a whole object and anything follows on a later one. A
    first line that was torn is passed over where the second is whole and the text is not.
    Reads two lines, in that last case everything.
    """
    first = _content(data, 0)
    end = _find_byte(data, 0x0A, first)
    second = _content(data, end)
    if second == data.size:
        return False
    if (data[first] == 0x7B or data[second] in b"{[") and is_value(data[first:end]):
        return True
    if data[second] not in b"{[" or data[second - 1] != 0x0A:  # indented: a part of the first value
        return False
    end = _find_byte(data, 0x0A, second)
    return is_value(data[second:end]) and not is_value(data)


def _content(data: Bytes, start: int) -> int:
    """The offset of the first byte from start on that is not JSON's white space."""
    step = 1 << 12
    for at in range(start, data.size, step):
        piece = data[at : at + step].tobytes()
        if rest := piece.lstrip(b" \t\r\n"):
            return at + len(piece) - len(rest)
    return data.size


def is_value(text: Bytes) -> bool:
    """Whether the text is one JSON value, whether or not its strings are valid Unicode."""
    from spanproof.kernels import json_otlp as k

    if (code := _Reader(text, k.SCAN).run()) in (k.BAD_UTF8, k.SURROGATE):
        from spanproof.formats.unicode import repair_json

        code = _Reader(np.frombuffer(repair_json(text.data).text, np.uint8), k.SCAN).run()
    return code == k.DONE


class _Reader:
    """One pass of the kernel over a text, stopped and resumed at each error."""

    def __init__(self, data: Bytes, mode: int, signal: str = "traces") -> None:
        from spanproof.kernels import json_otlp as k

        self.k, self.data, self.mode = k, data, mode
        self.names, self.fields = vocabulary(signal), SIGNALS[signal]
        self.state = np.zeros(k.S_WIDTH + 2 * len(self.names.rows), np.int64)
        self.state[k.S_TAG] = DIALECT_FIELD << 3
        self.state[k.S_NEST_MAX] = DEPTH_MAX
        # A bucket's count takes two bytes of text, "0,", and nine of protobuf.
        self.state[k.S_GROWTH] = growth = 5 if signal == "metrics" else 2
        self.stack = np.zeros(k.DEPTH_JSON * k.F_WIDTH, np.int64)
        self.limbs = np.zeros(k.LIMBS_MAX, np.int64)
        # An upper bound: pages that nothing is written to cost nothing.
        self.out = np.empty(growth * data.size + 64, np.uint8)
        self.ends = np.empty(64, np.int64)
        self.line, self.line_start, self.line_end = 1, 0, -1
        self.by_field = signal != "metrics"  # a point without one of its numbers is another point
        self.repaired: Repaired | None = None  # what `data` is, unless it is the text itself
        self.doubles: list[int] = []  # the offsets of the integers that became doubles

    def run(self) -> int:
        """To the next error, or DONE."""
        k = self.k
        while True:
            code: int = k.transcode(
                self.mode,
                self.data,
                self.names.names,
                self.names.rows.reshape(-1),
                self.names.tables,
                self.state,
                self.stack,
                self.out,
                self.ends,
                self.limbs,
            )
            if code != k.FULL:
                assert code != k.OVERFLOW, "the output outgrew its bound"
                return code
            self.ends = np.concatenate([self.ends, np.empty(3 * self.ends.size, np.int64)])

    def frames(self) -> Int64:
        """The open frames, outermost first; a view of the stack."""
        depth = int(self.state[self.k.S_DEPTH])
        return self.stack.reshape(-1, self.k.F_WIDTH)[:depth]

    def error(self, code: int) -> TraceError:
        """What the kernel stopped at, in words."""
        k = self.k
        at = int(self.state[k.S_BAD])
        byte = self._find_original(at)
        where = ""
        if self.mode == k.LINES:
            self._count_lines(at)
            byte, where = byte - self._find_original(self.line_start), f"line {self.line}"
        offset = f"{where}, byte {byte}" if where else f"byte {byte}"
        here = self._quote(at)
        if code == k.TOO_DEEP:
            return LimitError(
                f"depth: JSON nested more than {k.DEPTH_JSON} deep", offset, KEEP_GOING
            )
        if code == k.NESTED:
            found = f"depth: values nested more than {DEPTH_MAX} messages deep"
            return LimitError(found, offset, KEEP_GOING)
        if code == k.NO_TRACE:
            # At its beginning a text of another kind; further on, a stray line of this one.
            kind = NotATraceError if self.line <= 1 else TraceError
            return kind(self._unknown(), where or offset, "give it OTLP/JSON")
        if code < k.WRONG_TYPE:
            if at == 0 and code == k.NO_VALUE:
                return NotATraceError(f"not a trace: not JSON, it begins with {here}", offset)
            cut = "the line ends" if where else "the text ends"
            found = {
                k.CUT: f"JSON cut off: {cut} in the middle of a value",
                k.NO_KEY: f"broken JSON: a key in quotes was expected, not {here}",
                k.NO_COLON: f"broken JSON: a colon was expected after the key, not {here}",
                k.NO_COMMA: f"broken JSON: a comma or a closing bracket was expected, not {here}",
                k.NO_VALUE: f"broken JSON: a value was expected, not {here}",
                k.BAD_NUMBER: f"broken JSON: a digit was expected, not {here}",
                k.BAD_ESCAPE: f"broken JSON: {here} is not a valid escape",
                k.CONTROL: f"broken JSON: a control character in a string: {here}",
                k.BAD_UTF8: f"invalid UTF-8 in a string: {here}",
                k.SURROGATE: f"broken JSON: {here} is half of a surrogate pair",
                k.TRAILING: f"JSON with text after its end: {here}",
            }[code]
            return TraceError(found, offset, REPAIR_HINT if code == k.BAD_UTF8 else KEEP_GOING)
        path = self._path()
        place = ": ".join(part for part in (where, path) if part) or offset
        return TraceError(self._mistake(code, at), place, KEEP_GOING)

    def _find_original(self, at: int) -> int:
        return self.repaired.find_original(at) if self.repaired else at

    def _count_lines(self, at: int) -> None:
        while self.line_end < at:
            if self.line_end >= 0:
                self.line, self.line_start = self.line + 1, self.line_end + 1
            self.line_end = _find_byte(self.data, 0x0A, self.line_start)

    def _quote(self, at: int) -> str:
        """What stands there, as much of it as a line of text can take."""
        text = self.data[at : at + 40].tobytes().decode(errors="backslashreplace")
        if not text:
            return "the end"
        if token := re.match(r'"[^"]*"|[-+.\w]+', text):
            text = token[0].strip('"')
        text = text[:20] + "…" * (len(text) > 20)
        return f"'{text}'" if text.isprintable() else ascii(text)

    def _path(self) -> str:
        """Where the value at hand stands: resourceSpans[0].scopeSpans[2].spans[7].name."""
        k, words = self.k, self.names.words
        path, inner = "", 0
        in_list = False
        for frame in self.frames():
            if in_list:
                path += f"[{inner}]"
            elif frame[k.F_ROW] > 0:
                path += "." + words[frame[k.F_ROW]]
            in_list = frame[k.F_WHAT] == k.LIST
            inner = int(frame[k.F_INDEX])
        if in_list:
            path += f"[{inner}]"
        elif self.state[k.S_ROW] > 0:
            path += "." + words[self.state[k.S_ROW]]
        return path.removeprefix(".")

    def _mistake(self, code: int, at: int) -> str:
        k = self.k
        row = int(self.state[k.S_ROW])
        field = self.names.fields[row]
        value = self._quote(at)
        kind = field.type if field else Type.MESSAGE
        if code == k.NOT_BASE64:
            return f"text that is not base64 where bytes were expected: {value}"
        if code == k.NOT_NAME:
            return f"an unknown name where a {self.names.words[row]} was expected: {value}"
        if code == k.RANGE:
            return f"a number out of range, {_RANGES[kind]}: {value}"
        frames = self.frames()
        in_list = len(frames) > 0 and frames[-1][k.F_WHAT] == k.LIST
        if field is None:
            wanted = "an OTLP request (an object)"
        elif field.repeated and not in_list:
            wanted = f"a list of {field.name}"
        else:
            wanted = _WANTED[kind]
        first = int(self.data[at])
        unquoted = {0x7B: "an object", 0x5B: "a list", 0x74: "true", 0x66: "false", 0x6E: "null"}
        if first in unquoted:
            return f"{unquoted[first]} where {wanted} was expected"
        found = "text" if first == 0x22 else "a number"
        return f"{found} where {wanted} was expected: {value}"

    def _unknown(self) -> str:
        k = self.k
        frame = self.frames()[-1]
        n_shown = min(int(frame[k.F_SEEN]), k.KEYS_SHOWN)
        keys = [self._key_at(int(self.state[k.S_KEYS + i])) for i in range(n_shown)]
        more = ", …" if frame[k.F_SEEN] > k.KEYS_SHOWN else ""
        return f"not a trace: an object with the keys {', '.join(keys)}{more}"

    def _key_at(self, start: int) -> str:
        text = self.data[start : start + 40].tobytes().partition(b'"')[0]
        return ascii(text.decode(errors="backslashreplace"))[1:-1]

    def take_as_double(self, code: int) -> bool:
        """Whether the wrong value is a number that may be a double; then it is written as one."""
        k, state = self.k, self.state
        if code not in (k.RANGE, k.NOT_INTEGER):
            return False
        field, at = self.names.fields[state[k.S_ROW]], int(state[k.S_BAD])
        name = _DOUBLE_FOR.get(field.name) if field else None
        if not name or not (number := re.compile(_NUMBER).match(self.data.data, at)):
            return False
        frame = self.frames()[-1]
        double = next(each for each in self.fields[frame[k.F_KIND]] if each.name == name)
        written = struct.pack("<Bd", double.number << 3 | WIRE_TYPE[double.type], float(number[2]))
        begin = int(frame[k.F_BODY] if frame[k.F_FLAGS] & k.ANY_VALUE else state[k.S_OUT])
        self.out[begin : begin + len(written)] = np.frombuffer(written, np.uint8)
        state[k.S_OUT], state[k.S_AT], state[k.S_PHASE] = (
            begin + len(written),
            number.end(),
            k.P_NEXT,
        )
        self.doubles.append(at)
        return True

    def leave_out(self, code: int) -> None:
        """Pass over the wrong value; in a metric, and where it is too deep, its smallest group.

        That is its record, or else its scope's or resource's records, or the document; where the
        group itself is the wrong value, only that. What was written of it is taken back; its
        open brackets become ones to be skipped.
        """
        k, state = self.k, self.state
        frames = self.frames()
        pending = state[k.S_PHASE] == k.P_VALUE
        rows = self.names.rows
        if pending:
            row = int(state[k.S_ROW])
            whole = len(frames) == 0 or (
                frames[-1][k.F_WHAT] == k.LIST and rows[row, k.R_FLAGS] & k.GROUP
            )
            state[k.S_ROW] = -1
            if whole:
                return
            is_in_item = any(
                f[k.F_WHAT] == k.OBJECT and f[k.F_KIND] == Message.SPAN for f in frames
            )
            if (self.by_field or not is_in_item) and code != k.NESTED:
                if frames[-1][k.F_FLAGS] & k.ANY_VALUE:  # the attempt overwrote an earlier member
                    state[k.S_OUT] = frames[-1][k.F_BODY]
                return
        group = max(
            i
            for i, frame in enumerate(frames)
            if i == 0 or (frame[k.F_WHAT] == k.OBJECT and frame[k.F_FLAGS] & k.GROUP)
        )
        state[k.S_OUT] = frames[group][k.F_START]
        for frame in frames[group:]:
            is_list = frame[k.F_WHAT] in (k.LIST, k.SKIP_LIST)
            frame[k.F_WHAT] = k.SKIP_LIST if is_list else k.SKIP_OBJECT
            frame[k.F_ROW], frame[k.F_FLAGS], frame[k.F_KIND] = -1, 0, -1
        state[k.S_NEST] = sum(
            1
            for frame in frames[:group]
            if frame[k.F_WHAT] == k.OBJECT and not frame[k.F_FLAGS] & (k.INLINE | k.SILENT)
        )

    def close_at_cut(self) -> None:
        """End the broken document before its first unfinished span, resource or scope."""
        k, state = self.k, self.state
        if state[k.S_PHASE] in (k.P_START, k.P_AFTER):
            return
        kept = []
        for frame in self.frames():
            group = frame[k.F_FLAGS] & k.GROUP and not frame[k.F_FLAGS] & k.SPAN
            if frame[k.F_WHAT] != k.LIST and not (frame[k.F_WHAT] == k.OBJECT and group):
                state[k.S_OUT] = frame[k.F_START]
                break
            kept.append(frame)
        end = int(state[k.S_OUT])
        for frame in reversed(kept):
            if frame[k.F_FLAGS] & k.PADDED:
                body = int(frame[k.F_BODY])
                size = end - body
                padded = [size >> 7 * i & 127 | 128 for i in range(4)]
                self.out[body - 5 : body] = [*padded, size >> 28]
        self.ends[state[k.S_DOCUMENTS]] = end
        state[k.S_DOCUMENTS] += 1

    def next_line(self) -> None:
        """Forget the line at hand and go on after it."""
        k, state = self.k, self.state
        after = _find_byte(self.data, 0x0A, int(state[k.S_BAD]))
        if state[k.S_PHASE] == k.P_AFTER:
            state[k.S_DOCUMENTS] -= 1
        state[k.S_AT], state[k.S_DEPTH], state[k.S_PHASE] = after, 0, k.P_START
        state[k.S_OUT] = state[k.S_START]
        del self.doubles[bisect_left(self.doubles, self.line_start) :]
        state[k.S_NOTES : k.S_KEYS] = state[k.S_SAVED : k.S_SAVED + k.S_KEYS - k.S_NOTES]

    def wire(self, left_out: list[TraceError]) -> Wire:
        k, state = self.k, self.state
        n = int(state[k.S_DOCUMENTS])
        ends = self.ends[:n].copy()
        starts = np.concatenate([np.zeros(1, np.int64), ends[:-1]])[:n]

        def counted(names: tuple[str, ...], first: int) -> Counter[str]:
            return Counter(
                {
                    name: int(state[first + i])
                    for i, name in enumerate(names)
                    if name and state[first + i]
                }
            )

        wire = Wire(
            data=self.out[: int(ends[-1]) if n else 0],
            starts=starts,
            ends=ends,
            ours=True,
            notes=counted(NOTES, k.S_NOTES),
            signals=counted(COUNTERS, k.S_COUNTS),
            left_out=left_out,
        )
        if self.doubles:
            from spanproof.findings.skipped import INTEGER_AS_DOUBLE

            wire.notes[INTEGER_AS_DOUBLE] = len(self.doubles)
        if self.repaired:
            wire.notes += self.repaired.notes
        return self._with_unknown_keys(wire) if state[k.S_UNKNOWN + k.U_COUNT] else wire

    def _with_unknown_keys(self, wire: Wire) -> Wire:
        from spanproof.formats.unknown_keys import OTHERS, UnknownKeys, meant_by

        k, unknown = self.k, UnknownKeys()
        *slots, rest = self.state[k.S_UNKNOWN : k.S_WIDTH].reshape(-1, k.U_WIDTH).tolist()
        for slot in (slot for slot in slots if slot[k.U_COUNT]):
            name = self._key_at(slot[k.U_AT])
            if self.fields is FIELDS and (slot[k.U_KIND], name) in UNREAD_FIELDS:
                continue
            known = tuple(field.name for field in self.fields.get(slot[k.U_KIND], ()))
            unknown.add(name, meant_by(name, known), slot[k.U_COUNT])
        if rest[k.U_COUNT]:
            unknown.add(OTHERS, "", rest[k.U_COUNT])
        return unknown.add_to(wire)


_WANTED: Final = {
    Type.MESSAGE: "an object",
    Type.STRING: "text",
    Type.BYTES: "base64 text",
    Type.ID: "an id (text)",
    Type.UINT32: "a whole number",
    Type.ENUM: "an enum's number or name",
    Type.FIXED32: "a whole number",
    Type.FIXED64: "a time (a whole number)",
    Type.INT64: "a whole number",
    Type.DOUBLE: "a number",
    Type.BOOL: "true or false",
    Type.SFIXED64: "a whole number",
    Type.SINT32: "a whole number",
    Type.UINT64: "a whole number",
}
_RANGES: Final = {
    Type.UINT32: "0 to 2^32 - 1",
    Type.ENUM: "-2^31 to 2^31 - 1",
    Type.FIXED32: "0 to 2^32 - 1",
    Type.FIXED64: "0 to 2^64 - 1",
    Type.INT64: "-2^63 to 2^63 - 1",
    Type.SFIXED64: "-2^63 to 2^63 - 1",
    Type.SINT32: "-2^31 to 2^31 - 1",
    Type.UINT64: "0 to 2^64 - 1",
}


def to_wire(
    data: Bytes,
    signal: str = "traces",
    *,
    lines: bool,
    keep_going: bool = False,
    left_out_max: int | None = None,
) -> Wire:
    """The text's requests as protobuf, a TracesData (MetricsData, LogsData) message a document.

    `lines`: one document a line, else one document, an object or a list of requests. A
    message may be without records (`{}`, or other signals only: `signals` counts those). With
    `keep_going`, bytes that are not UTF-8 become U+FFFD; fields of the wrong form, broken lines,
    and what follows a break in a single document are left out and listed, up to `left_out_max`.
    Raises TraceError, or LimitError for depth. Linear; takes as much memory again as the messages,
    which are shorter than the text.
    """
    from spanproof.kernels import json_otlp as k

    data, mode = np.ascontiguousarray(data), k.LINES if lines else k.DOCUMENT
    reader = _Reader(data, mode, signal)
    left_out: list[TraceError] = []
    n_before, line = 0, 0  # errors before the line at hand
    while (code := reader.run()) != k.DONE:
        if reader.take_as_double(code):
            continue
        if not reader.repaired and (code == k.SURROGATE or (code == k.BAD_UTF8 and keep_going)):
            from spanproof.formats.unicode import repair_json

            repaired = repair_json(data.data, only_escapes=not keep_going)
            reader = _Reader(np.frombuffer(repaired.text, np.uint8), mode, signal)
            reader.repaired, left_out, line = repaired, [], 0
            continue
        error = reader.error(code)
        if not keep_going or len(left_out) == left_out_max:
            raise error
        if reader.line != line:
            n_before, line = len(left_out), reader.line
        if code >= k.WRONG_TYPE:
            left_out.append(error)
            reader.leave_out(code)
        elif lines:
            left_out[n_before:] = [error]  # the whole line goes, what was wrong in it too
            reader.next_line()
        else:
            left_out.append(error)
            reader.close_at_cut()
            break
    return reader.wire(left_out)
