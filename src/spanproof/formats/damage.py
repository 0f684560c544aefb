"""Tells a damaged trace file from a file of another kind, once the readers have refused it.

A folder may hold both, and only a damaged one is missing input. Decides by marks, and never parses.
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.arrays import Bytes
from spanproof.errors import LimitError, NotATraceError, TraceError
from spanproof.formats.recognition import is_unknown_binary, may_be_text
from spanproof.formats.source import Source
from spanproof.guards.repeats import repeat_possessively

LOST_BEGINNING: Final = "the beginning of this trace file is missing or damaged"
_HINT: Final = "export it again"
_SEARCHED: Final = 2**20  # bytes
_HEAD: Final = 4096
_SIGNATURE_MAX: Final = 8  # a shorter file may have been cut within its format's signature
_PACKED: Final = (".gz", ".zst")
_OF_JSON: Final = (".json", ".jsonl", ".ndjson")
_OF_LOGS: Final = (".log", ".out", ".err")
_OF_BINARIES: Final = (".pb", ".binpb", ".otlp", ".parquet", ".segment", *_PACKED)
# An application's log has the ids of traces too, but none of these keys.
_KEY: Final = re.compile(
    rb'"(?:(?:resource|scope)_?(?:[sS]pans|[mM]etrics|[lL]ogs)|batches|\w*[tT]ime_?[uU]nix_?[nN]ano'
    rb'|operationName|processID|localEndpoint|SpanName|SpanContext|parentObservationId)"\s*+:'
)
_ID: Final = re.compile(rb'(?i)"(?:trace|span)_?id"\s*+:')
_WHOLE_ID: Final = re.compile(rb'"traceI[dD]" ?: ?"[0-9a-f]{32}"')
# OTLP's `Span` begins with the trace's id and its own. Source: opentelemetry-proto, trace.proto.
_MESSAGE: Final = re.compile(rb"(?s)\n\x10.{16}\x12\x08.{8}")
_ROW: Final = re.compile(  # of ClickHouse's `otel_traces`
    rb'(?m)^"?[\d-]{10} [\d:.]{8,18}"?[,\t]"?[0-9a-f]{32}"?[,\t]"?[0-9a-f]{16}\b'
)
# An event of a log with vector clocks, whose clock counts its own host.
_CLOCKED: Final = re.compile(rb'(?m)^([^\s"]{1,256}+) \{[^}\n]{0,4096}?"\1" ?: ?\d')
_OPENING: Final = re.compile(rb'[\s\[]*+(?:\{\s*+(?:"|$)|$)')
_STRING: Final = b'"%s"' % repeat_possessively(r'[^"\\\n]|\\.').encode()
_TOKENS: Final = re.compile(
    repeat_possessively(_STRING.decode() + r"|[\s{}\[\],:\d.eE+-]|true|false|null").encode()
)
_FIRST_TOKENS: Final = (re.compile(rb"[a-z]{0,4}+"), re.compile(_STRING[1:]))  # their rests
_LAST_TOKEN: Final = re.compile(rb'"[^\n]*+|[a-z]{0,4}+')  # its beginning
_STRUCTURE: Final = re.compile(rb"(?:%s|[}\]])(?:\s*+[:,])?|[{\[]" % _STRING)


def classify_refusal(refusal: TraceError, source: Source) -> TraceError:
    """Return the error for this content: a NotATraceError only if it never was a trace."""
    data, name = source.data, source.path.lower()
    head = data[:_SEARCHED].tobytes()
    if source.compression and name.endswith(_PACKED):
        name = name.rpartition(".")[0]
    if not isinstance(refusal, NotATraceError):
        is_other = not isinstance(refusal, LimitError) and _is_other_text(data, head)
        return NotATraceError(*refusal.args) if is_other and not source.left_out else refusal
    if source.left_out:  # too little of it could be unpacked to tell
        return source.left_out[0]
    if _ROW.match(head):  # it lacks only the header, which the refusal says
        return TraceError(*refusal.args)
    if _has_lost_beginning(data, head):
        return TraceError(LOST_BEGINNING, "byte 0", _HINT)
    if name.endswith(_OF_LOGS) and _has_spans(data):  # the refusal says what is wrong with them
        return TraceError(*refusal.args)
    if may_be_text(data) and (event := _CLOCKED.search(data.data)):
        found = "events with vector clocks, after too much other text"
        hint = "remove that text, or describe an event with --log-regex"
        return TraceError(found, f"byte {event.start()}", hint)
    return TraceError(*refusal.args) if _is_named_as_trace(data, head, name) else refusal


def begins_within_json(data: Bytes) -> bool:
    """Whether the text begins as the rest of a JSON document does."""
    head = data[:_HEAD].tobytes()
    for first in filter(None, (pattern.match(head) for pattern in _FIRST_TOKENS)):
        tokens = _TOKENS.match(head, first.end())
        if tokens and _LAST_TOKEN.fullmatch(head, tokens.end()) and _is_unopened(tokens[0]):
            return b'":' in head
    return False


def _has_spans(data: Bytes) -> bool:
    """Whether a whole id and a key of traces show that this text has more than a quotation."""
    return bool(_WHOLE_ID.search(data.data) and _KEY.search(data.data))


def _is_named_as_trace(data: Bytes, head: bytes, name: str) -> bool:
    """Whether only its name suggests that these bytes were a trace."""
    if 0 < data.size < _SIGNATURE_MAX and name.endswith(_OF_BINARIES):
        return True
    return is_unknown_binary(head) and name.endswith((*_OF_JSON, *_OF_BINARIES))


def _has_lost_beginning(data: Bytes, head: bytes) -> bool:
    if is_unknown_binary(head):
        return bool(_MESSAGE.search(head)) or data[-4:].tobytes() == b"PAR1"
    if not may_be_text(data):  # an archive or a database may hold anything
        return False
    return bool(_ROW.search(head) or (_KEY.search(head) and begins_within_json(data)))


def _is_other_text(data: Bytes, head: bytes) -> bool:
    """Whether only a bracket has made it look like JSON, as in TOML, or it is other JSON."""
    if not head.lstrip().startswith((b"[", b"{")) or not may_be_text(data):
        return False
    is_cut = _OPENING.match(head) and not data[-_HEAD:].tobytes().rstrip().endswith((b"}", b"]"))
    return not (is_cut or _KEY.search(head) or _ID.search(head))


def _is_unopened(tokens: bytes) -> bool:
    """Whether they continue or close an object or a list that they have not opened."""
    depth = 0
    for token in _STRUCTURE.findall(tokens):
        depth += (token[0] in b"{[") - (token[0] in b"}]")
        if depth < 0 or (depth == 0 and token[-1] in b":,"):
            return True
    return False
