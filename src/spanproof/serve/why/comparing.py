"""Two periods of a store → the report of `why`, as a response."""

from __future__ import annotations

import sys
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings.durations import unread
from spanproof.formats.how import How
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.readers import Reading, read_wires
from spanproof.formats.source import Source
from spanproof.formats.store.reader import StoreReader
from spanproof.recording import Recording
from spanproof.report.why.result import WhyReport
from spanproof.report.why.run import compare_intervals
from spanproof.serve.web import Response, error_response
from spanproof.serve.why.excerpt import Excerpt
from spanproof.serve.why.task import Periods, Task
from spanproof.table.copies import drop_items, find_copies

_PAGE_POLICY: Final = (
    "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'"
)
_HOW: Final = How(max_bytes=sys.maxsize, keep_going=True)  # the excerpt is bounded already


def answer_question(task: Task, periods: Periods, form: str, now: int) -> Response:
    try:
        report = compare_periods(task, periods, now)
    except LimitError as error:
        return error_response(413, f"{error.found}; choose shorter periods")
    except UsageError as error:
        return error_response(500, f"the settings cannot be used: {error.message}")
    except (TraceError, OSError) as error:
        cause = error.found if isinstance(error, TraceError) else error.strerror
        return error_response(500, f"the store cannot be read: {cause}")
    if form == "html":
        headers = (("content-security-policy", _PAGE_POLICY),)
        return Response(200, "text/html; charset=utf-8", report.html().encode(), headers)
    return Response(200, "application/json", report.json().encode())


def compare_periods(task: Task, periods: Periods, now: int) -> WhyReport:
    """`now` decides which traces are still arriving. Raises TraceError, LimitError, OSError."""
    reader = StoreReader(task.directory)
    excerpt = Excerpt(reader, task, periods, now)
    reading = _decode(excerpt.read_messages())
    recording = Recording(
        drop_items(reading.mixed, find_copies([reading.mixed])[0]),
        names=task.names,
        missing="both" if excerpt.is_partial else None,
    )
    n_unread = len(reading.left_out) + len(reader.usage().damage)
    del reading
    report = compare_intervals(recording, *periods, names=task.names)
    notes = [unread(n_unread)] if n_unread else []
    return replace(report, notes=(*notes, *excerpt.notes, *report.notes))


def _decode(messages: list[tuple[str, bytes]]) -> Reading:
    """Empties the list, to free its memory."""
    wires = {
        signal: replace(Wire.of([data for of, data in messages if of == signal]), ours=False)
        for signal in sorted({"traces", *(signal for signal, _data in messages)})
    }
    messages.clear()
    source = Source(path="store", data=np.zeros(0, np.uint8), compression="", stored_bytes=0)
    return read_wires(source, "otlp-protobuf", wires, _HOW)
