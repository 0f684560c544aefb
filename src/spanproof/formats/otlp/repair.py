"""A request that the decoder refuses → one that it reads, with as little left out as possible.

Text that is not UTF-8 gets U+FFFD. Any other fault costs the span, log record or metric that has
it, or one attribute of a resource or scope. Where the fields of a message around those cannot be
told apart, the rest of that message goes. Everything else stays byte for byte.

The Collector passes on text without checking it (opentelemetry-collector v0.159,
pdata/internal/generated_proto_anyvalue.go), though protobuf's own parsers refuse such a message.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Final

from spanproof.errors import TraceError
from spanproof.findings.skipped import INVALID_TEXT
from spanproof.formats.left_out_bytes import report_left_out
from spanproof.formats.otlp.layout import layout
from spanproof.formats.otlp.outline import find_fault
from spanproof.formats.otlp.protobuf_reader import CAUSES, describe_cause
from spanproof.formats.unicode import replace_invalid
from spanproof.kernels.otlp_protobuf import CAUSE_UTF8
from spanproof.table.values import pieces
from spanproof.vocabulary.otlp import DEPTH_MAX, Field, Message, Type, WireType
from spanproof.vocabulary.protobuf import block

_AROUND: Final = frozenset(  # these lose a field; all other messages are kept or left out whole
    {Message.RESOURCE_SPANS, Message.RESOURCE, Message.SCOPE_SPANS, Message.SCOPE}
)


@dataclass(slots=True)
class Repair:
    """A valid request, and what it took.

    `left_out` has an error for each part that is gone; `n_items` of those were a span, a log record
    or a metric.
    """

    data: bytes = b""
    notes: Counter[str] = field(default_factory=Counter)
    left_out: list[TraceError] = field(default_factory=list)
    n_items: int = 0


def repair_request(signal: str, data: bytes, offset: int = 0) -> Repair:
    """Repair a request of "traces", "metrics" or "logs" that begins at this offset of its file.

    O(bytes); only the items that have a fault are walked in Python.
    """
    if find_fault(signal, data) is None:
        return Repair(data)
    repairer = _Repairer(signal)
    repairer.done.data = repairer.repair_fields(data, Message.TRACES, (), offset)
    return repairer.done


class _Repairer:
    """A `path` has the numbers of the fields that lead from the request to a message."""

    def __init__(self, signal: str) -> None:
        self._signal, self.done = signal, Repair()
        self._fields: dict[Message, dict[int, Field]] = {
            kind: {each.number: each for each in fields}
            for kind, fields in layout(signal).signal.fields.items()
        }

    def repair_fields(self, data: bytes, kind: Message, path: tuple[int, ...], at: int) -> bytes:
        """The content of a message around the items, which begins at `at` of the file."""
        kept, done = bytearray(), 0
        try:
            for number, wire_type, start, begin, end in pieces(data):
                whole = data[start:end]
                if (fault := self._find_fault(whole, path)) is None:
                    kept += whole
                else:
                    known = self._fields[kind].get(number) if wire_type == WireType.LEN else None
                    kept += self._repair_field(whole, begin - start, known, path, at + start, fault)
                done = end
        except TraceError:
            cause, within = self._find_fault(data[done:], path) or (1, 0)
            found = describe_cause(cause, is_outermost=not path and not within)
            self._leave_out(found, at + done + within, at + done, at + len(data))
        return bytes(kept)

    def _repair_field(
        self,
        whole: bytes,
        n_header: int,
        known: Field | None,
        path: tuple[int, ...],
        at: int,
        fault: tuple[int, int],
    ) -> bytes:
        cause, within = fault
        if known and known.message in _AROUND and within >= n_header:
            path = (*path, known.number)
            content = self.repair_fields(whole[n_header:], known.message, path, at + n_header)
            return block(known.number, content)
        if known and cause == CAUSE_UTF8:
            counts = Counter[str]()
            repaired = self._replace_texts(whole[n_header:], known, counts, len(path))
            if (other := self._find_fault(repaired, path)) is None:
                self.done.notes += counts
                return repaired
            cause = other[0]
        self.done.n_items += bool(known and known.message is Message.SPAN)
        self._leave_out(CAUSES[cause], at + within, at, at + len(whole))
        return b""

    def _replace_texts(self, data: bytes, of: Field, counts: Counter[str], depth: int) -> bytes:
        """The field that has this content. What is broken stays as it is."""
        if of.type is Type.STRING:
            text = replace_invalid(data)
            counts[INVALID_TEXT] += text != data
            return block(of.number, text)
        if of.message is None or depth > DEPTH_MAX:
            return block(of.number, data)
        written, done = bytearray(), 0
        try:
            for number, wire_type, start, begin, end in pieces(data):
                known = self._fields[of.message].get(number)
                if known and wire_type == WireType.LEN and not data[begin:end].isascii():
                    written += data[done:start]
                    written += self._replace_texts(data[begin:end], known, counts, depth + 1)
                    done = end
        except TraceError:
            pass  # the caller finds the fault again
        return block(of.number, bytes(written + data[done:]))

    def _find_fault(self, fields: bytes, path: tuple[int, ...]) -> tuple[int, int] | None:
        """(cause, offset within these fields), as the decoder would find it in their place."""
        request = fields
        for number in reversed(path):
            request = block(number, request)
        fault = find_fault(self._signal, request)
        return fault and (fault[0], fault[1] - (len(request) - len(fields)))

    def _leave_out(self, found: str, at: int, begin: int, end: int) -> None:
        self.done.left_out.append(report_left_out(found, begin, end, f"byte {at}"))
