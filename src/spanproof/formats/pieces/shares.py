"""Which files can be read in pieces, and how one is shared out among tasks."""

from __future__ import annotations

import re
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from spanproof.errors import NotATraceError, SpanproofError, TraceError
from spanproof.formats.how import How
from spanproof.formats.otlp import frames
from spanproof.formats.pieces import protobuf
from spanproof.formats.pieces.content import END, Content, Room, open_content
from spanproof.formats.pieces.json_text import has_lines
from spanproof.formats.recognition import may_be_text, recognise

OTLP_JSON: Final = "otlp-json"
OTLP_LINES: Final = "otlp-jsonl"
PARQUET: Final = "parquet"
PIECES_PER_SHARE: Final = 8
_HEAD: Final = 2**20
_CUT: Final = (frames.SINGLE, PARQUET, "jaeger", "zipkin", "clickhouse")
_REQUEST: Final = re.compile(rb'"(?:resource_?(?:spans|metrics|logs)|batches)"\s*+:', re.IGNORECASE)
_OPENING: Final = re.compile(rb'[\[\s]*+\{\s*+"')
_PART_OF_A_LINE: Final = re.compile(  # container runtimes cut long lines: CRI's log, and Docker's
    rb' std(?:out|err) P |(?<!\\n)","stream":"std'
)


class Share(NamedTuple):
    """A task's part of a file in this format: row groups of Parquet, else bytes.

    Lines belong to the share in which they begin. Without a format, it is the whole file.
    """

    format: str = ""
    begin: int = 0
    end: int = END


def read_head(content: Content) -> bytes:
    return content.read(0, _HEAD)


def recognise_head(content: Content, how: How) -> str:
    """The format, if it can be read in pieces; else "".

    Raises NotATraceError for a file that is not text and whose beginning is in no format.
    """
    head = read_head(content)
    if how.monitor is not None or how.log_map or how.log_regex or not any(head[:4]):
        return ""
    data = np.frombuffer(head, np.uint8)
    try:
        name = recognise(data)
    except TraceError as error:
        if isinstance(error, NotATraceError) and may_be_text(data):
            return _recognise_log(head, "")
        if not (name := protobuf.guess_framing(head) if len(head) == _HEAD else ""):
            raise
    if name == OTLP_JSON:
        return _recognise_otlp(head.lstrip())
    return name if name.startswith(_CUT) and not (name == PARQUET and content.compression) else ""


def _recognise_otlp(head: bytes) -> str:
    """`recognise` takes any text that begins with a bracket for OTLP/JSON."""
    if not has_lines(head):
        if not _OPENING.match(head):
            return _recognise_log(head, "")
        return OTLP_JSON if _REQUEST.search(head) else ""
    if _REQUEST.search(head.partition(b"\n")[0]):
        return OTLP_LINES
    return _recognise_log(head, OTLP_LINES if _REQUEST.search(head) else "")


def _recognise_log(head: bytes, otherwise: str) -> str:
    """A program's output can be cut between any lines if each request stands within one."""
    from spanproof.formats.printed.sifting import sift

    sifted = sift(head)
    formats = {piece.format for piece in sifted.pieces}
    if sifted.rearranged or formats - {OTLP_JSON} or _PART_OF_A_LINE.search(head):
        return ""
    return OTLP_LINES if formats else otherwise


def plan_shares(path: str, how: How, room: Room) -> list[Share]:
    """The shares of a file, in order. One that cannot be read is left whole to its task."""
    try:
        with open_content(path, how, room) as content:
            name = recognise_head(content, how) if content.is_seekable else ""
            cuts = _find_cuts(content, name, how, room)
    except SpanproofError:
        return [Share()]
    return [Share(name, *ends) for ends in pairwise([*cuts, END])] if cuts[1:] else [Share()]


def _find_cuts(content: Content, name: str, how: How, room: Room) -> list[int]:
    from spanproof.formats.otlp.start_records import announces

    step = PIECES_PER_SHARE * room.target
    if name == PARQUET:
        from spanproof.formats.pieces.parquet import find_cuts

        return find_cuts(content, how, step)
    if announces(np.frombuffer(read_head(content), np.uint8)):  # those spans come last in a file
        return []
    if name == OTLP_LINES:
        return list(range(0, content.stored_bytes, step))
    is_large = content.stored_bytes > room.limit
    if name in (frames.BE32, frames.VARINT) or (name == frames.SINGLE and is_large):
        return protobuf.find_cuts(content, name, step)
    return []
