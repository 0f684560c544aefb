"""`/api/view/traces/ID`: one trace with its log records, to draw or to download."""

from __future__ import annotations

import io
import re
import time
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from threading import Semaphore
from typing import TYPE_CHECKING, Final

import msgspec
import numpy as np
from starlette.requests import Request
from starlette.responses import Response

from spanproof.errors import LimitError, UsageError
from spanproof.findings.durations import unread
from spanproof.findings.frames import CodeFrame
from spanproof.formats.otlp.json_writer import write_json
from spanproof.page.documents.findings import Mark
from spanproof.page.documents.trace import Traces
from spanproof.page.stacks import describe_stack
from spanproof.recording import Recording
from spanproof.report.project.excerpts import read_frame
from spanproof.report.project.files import find_package
from spanproof.report.project.layouts import lacks_folder
from spanproof.report.source_lines import OwnFiles
from spanproof.serve.api.parameters import parse_trace_id
from spanproof.serve.api.schemas import (
    TRACE_ID,
)
from spanproof.serve.api.traces import FETCH_BYTES_MAX
from spanproof.serve.decoding import decode_messages, explain_failure
from spanproof.serve.query.comparing import match_ids
from spanproof.serve.query.language import Term
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.query.traces import fetch_traces
from spanproof.serve.routing import (
    Answer,
    Parameter,
    Route,
    describe_errors,
)
from spanproof.serve.web import error_response, json_response
from spanproof.serve.why.task import Task
from spanproof.table.mixed import Mixed

if TYPE_CHECKING:
    from spanproof.report.plan import Plan

ITEMS_MAX: Final = 500_000  # more rows make an element higher than browsers allow
_LINES: Final = "application/x-ndjson"
_AT_ONCE: Final = 2  # which bounds the memory
_FIRST_DIGITS: Final = re.compile(r"[0-9a-fA-F]{8,31}")
_ID: Final = Parameter(
    "trace_id", TRACE_ID, "The id, or 8 or more digits that begin only this one."
)


class TraceRoute:
    """Thread-safe. `plan` has what the user knows of the clocks."""

    def __init__(
        self,
        stored: StoredSpans,
        task: Task,
        plan: Plan | None,
        find_marks: Callable[[str], list[Mark]],
    ) -> None:
        self._stored, self._reader = stored, stored.reader
        self._task, self._plan, self._find_marks = task, plan, find_marks
        self._turns = Semaphore(_AT_ONCE)

    def list_routes(self) -> list[Route]:
        view = Route(
            "/api/view/traces/{trace_id}",
            partial(self._answer, is_download=False),
            "One trace, with its order, clocks, findings and log records",
            Answer("The trace.", Traces),
            parameters=[_ID],
            errors=describe_errors(400, 404, 413, 500, 503),
        )
        download = replace(
            view,
            path=f"{view.path}/otlp",
            handler=partial(self._answer, is_download=True),
            summary="Download one trace",
            answer=Answer("OTLP/JSON lines, with the spans and the log records.", None, _LINES),
        )
        return [view, download]

    def _answer(self, request: Request, *, is_download: bool) -> Response:
        trace_id = self._resolve_id(given := request.path_params["trace_id"])
        try:
            with self._turns:
                messages, arrivals = self._fetch(trace_id)
                recording, n_unread = decode_messages(messages, self._task, is_partial=False)
                if not len(recording.spans):  # log records can announce spans too
                    return error_response(404, self._explain_absence(given))
                if is_download:
                    return _download(recording, trace_id)
                return self._describe(recording, trace_id, self._list_doubts(arrivals, n_unread))
        except UsageError as error:
            return explain_failure(error)

    def _resolve_id(self, text: str) -> bytes:
        """An id that is stored without its leading zeros stands for itself. Raises UsageError."""
        padded = parse_trace_id(text)
        if not _FIRST_DIGITS.fullmatch(text) or any(
            fetch_traces(self._reader, [padded], with_logs=True)
        ):
            return padded
        found = self._stored.index.retry(partial(self._find_ids, text.lower()))
        if len(found) > 1:
            raise UsageError(f"{len(found):,} trace ids begin with {text}; give more digits")
        return found.pop() if found else padded

    def _find_ids(self, digits: str) -> set[bytes]:
        """As the search for `trace=DIGITS`."""
        term, found = Term(digits, "=", "trace"), set()
        for file in self._stored.read_files():
            ids = file.trace_ids
            found.update(ids[match_ids(term, ids.view(np.uint8).reshape(-1, 16))].tolist())
        return found

    def _fetch(self, trace_id: bytes) -> tuple[list[tuple[str, bytes]], list[int]]:
        """(its items as messages with their signals, when they arrived). Raises LimitError."""
        messages, arrivals = [], []
        try:
            for piece in fetch_traces(
                self._reader,
                [trace_id],
                with_logs=True,
                bytes_max=FETCH_BYTES_MAX,
                items_max=ITEMS_MAX,
            ):
                messages.append((piece.record.signal, piece.data))
                arrivals.append(piece.record.arrival)
        except LimitError:
            raise LimitError(
                f"the trace has over {FETCH_BYTES_MAX >> 20} MiB or {ITEMS_MAX:,} spans and "
                f"log records; run spanproof show DIR --trace {trace_id.hex()}"
            ) from None
        return messages, arrivals

    def _explain_absence(self, given: str) -> str:
        has_evicted = self._reader.usage().evicted_until is not None
        reason = "retention may have deleted it" if has_evicted else "is that its whole id?"
        if _FIRST_DIGITS.fullmatch(given):
            return (
                f"no stored trace has an id that begins with {given}" + f"; {reason}" * has_evicted
            )
        return f"the trace {parse_trace_id(given).hex()} is not stored; {reason}"

    def _list_doubts(self, arrivals: list[int], n_unread: int) -> list[str]:
        notes = [unread(n_unread)] if n_unread else []
        if time.time_ns() - max(arrivals) < self._task.quiet * 1e9:
            notes.append("This trace has just arrived, and may still lack spans and findings.")
        if min(arrivals) - (self._reader.usage().evicted_until or 0) < self._task.quiet * 1e9:
            notes.append("Retention may have deleted the first spans of this trace.")
        return notes

    def _describe(self, recording: Recording, trace_id: bytes, notes: list[str]) -> Response:
        from spanproof.page.trace.document import describe_traces
        from spanproof.report.judging import apply_plan

        if self._plan:
            recording = apply_plan(self._plan.allow_absent_clocks(), recording)
        try:
            marks = {trace_id.hex(): self._find_marks(trace_id.hex())}
        except UsageError as error:
            marks, notes = {}, [*notes, error.message]
        traces = describe_traces(recording, recording.logs, marks, notes)
        if self._plan and self._plan.project:
            _add_source(traces, self._plan.project)
        return json_response(traces)


def _add_source(traces: Traces, project: Path) -> None:
    """Let the project's files decide which frames are the application's, and add their lines."""
    own_files = OwnFiles(project)
    traces.stacks[:] = [
        describe_stack(s.text, traces.texts[s.text], own_files) for s in traces.stacks
    ]
    ran_at_ns = 1000 * max((head.start_us for head in traces.traces), default=0)
    for frames in (stack.frames for stack in traces.stacks):
        for nth, frame in enumerate(frames):
            if lacks_folder(frame.file):
                continue  # the project does not have its class
            own = read_frame(CodeFrame(frame.file, frame.line), project, ran_at_ns)
            if own and not find_package(frame.file):  # in a stack, most of those are libraries
                frames[nth] = msgspec.structs.replace(frame, source=own.text)


def _download(recording: Recording, trace_id: bytes) -> Response:
    """As it was sent, without copies: a line of spans, and one of log records."""
    assert isinstance(recording.source, Mixed)
    lines = io.BytesIO()
    for table in recording.source.tables:
        write_json(table, lines)
        lines.write(b"\n")
    headers = {"content-disposition": f'attachment; filename="{trace_id.hex()}.jsonl"'}
    return Response(lines.getvalue(), 200, headers, _LINES)
