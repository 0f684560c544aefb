"""Files and stores as a source: read into memory and checked once, for a series of questions."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import cached_property
from typing import Final

import numpy as np
from msgspec.structs import replace

from spanproof.arrays import Int64, Mask
from spanproof.errors import LimitError
from spanproof.findings import FINDINGS_MAX
from spanproof.findings.durations import unread
from spanproof.findings.printable import printable
from spanproof.formats.filter import Filter
from spanproof.mcp import file_search
from spanproof.mcp.folders import Inputs
from spanproof.mcp.sources import Matches
from spanproof.order.names import Names
from spanproof.page.documents.findings import MESSAGE_MAX, Caveat, Findings, Mark, name_level
from spanproof.page.documents.logs import LogEntry
from spanproof.page.documents.search import Hit
from spanproof.page.documents.trace import Traces
from spanproof.page.faults.cards import describe_any_case
from spanproof.page.faults.cases import find_cases
from spanproof.page.faults.spans import RecordedSpans
from spanproof.page.trace.document import describe_traces
from spanproof.page.trace.selection import select_traces
from spanproof.recording import Recording
from spanproof.recording.files import can_look_up
from spanproof.recording.selection import find_trace
from spanproof.report.banner import describe_faults, describe_outcome
from spanproof.report.groups import first_line
from spanproof.report.model import Report
from spanproof.report.plan import Plan, make_plan
from spanproof.report.run import follow_plan
from spanproof.report.text import list_caveats
from spanproof.scale.opening import find_reason_to_switch
from spanproof.serve.query.recorded import RecordingSource

_KEPT_SECONDS: Final = 300
_TOO_LARGE: Final = (
    "`spanproof check` on the command line takes any size; for a server's directory, run "
    "`spanproof serve --data DIR` and give its address to `spanproof mcp --server`"
)


class Files:
    """Not thread-safe. With `trace`, only that trace is read."""

    hint: Final = "check with the same paths lists the findings"

    def __init__(self, inputs: Inputs, trace: str = "") -> None:
        self.inputs, self._trace = inputs, trace
        self._shown: tuple[str, Traces] | None = None  # for its further pages and spans

    @cached_property
    def _plan(self) -> Plan:
        return make_plan(self.inputs.config, limit=FINDINGS_MAX)

    @cached_property
    def _recording(self) -> Recording:
        """Never on an engine, which would start processes and write files."""
        paths, config, _stamps, keep_going = self.inputs
        recording = Recording(list(paths), config=config, trace=self._trace, keep_going=keep_going)
        if reason := find_reason_to_switch(recording):
            raise LimitError(f"the tools work in memory, but {reason}", hint=_TOO_LARGE)
        return recording

    @cached_property
    def _report(self) -> Report:
        plan = self._plan.allow_absent_clocks() if self._trace else self._plan
        return follow_plan(plan, self._recording)

    @cached_property
    def _marked(self) -> list[Int64]:
        """For each fault: the rows of its cases, those at fault first."""
        faults, recorded = self._report.faults, RecordedSpans(self._recording)
        every = (find_cases(fault, recorded) for fault in faults)
        return [np.append(cases.span, cases.other) for cases in every]

    @cached_property
    def _searched(self) -> RecordingSource:
        return RecordingSource(self._recording.in_spans)

    def read_findings(self) -> Findings:
        report = self._report
        return replace(
            describe_outcome(report, describe_faults(report)),
            title="".join(first_line(report)),
            summary="",
            caveats=[Caveat("plain", "", line) for line in list_caveats(report)],
        )

    def read_trace(self, trace_id: str) -> Traces:
        if self._shown is None or self._shown[0] != trace_id:
            self._shown = trace_id, self._describe_trace(trace_id)
        return self._shown[1]

    def _describe_trace(self, trace_id: str) -> Traces:
        is_unread = "_report" not in vars(self) and not self._trace
        if is_unread and can_look_up(list(self.inputs.paths), trace_id):
            return Files(self.inputs, trace_id).read_trace(trace_id)
        whole = self._recording.in_spans
        trace = whole.identity.trace
        is_own = trace == trace[whole.run(find_trace(trace_id))]
        one, logs = whole, whole.logs
        notes = [unread(len(whole.left_out))] if whole.left_out else []
        with ThreadPoolExecutor(1) as pool:  # the checks' kernels release the interpreter's lock
            marks = pool.submit(
                lambda: [*self._list_marks(is_own)] if whole is self._recording else []
            )
            if len(logs) or not is_own.all():
                spans, logs = select_traces(whole, is_own)
                one = whole if is_own.all() else whole.with_spans(spans)
            document = describe_traces(one, logs, {}, notes, is_drawn=False)
        return replace(document, traces=[replace(document.traces[0], marks=marks.result())])

    def _list_marks(self, is_own: Mask) -> Iterator[Mark]:
        names = Names(self._recording.spans)
        for fault, rows in zip(self._report.faults, self._marked, strict=True):
            if own := [*dict.fromkeys(rows[is_own[rows]].tolist())]:
                trace_id, finding = names.id_of(own[0], "trace_id"), fault.example
                here = (one.message for one in fault.own if trace_id in one.trace_ids)
                message = printable(next(here, describe_any_case(finding)), MESSAGE_MAX)
                span_ids = [printable(names.id_of(row)) for row in own]
                yield Mark(
                    fault.id, finding.code, name_level(fault.severity), "", message, span_ids
                )

    def search_requests(self, query: str, times: Filter, *, is_by_duration: bool) -> Matches[Hit]:
        recording = self._recording.in_spans
        rows, n = file_search.find_requests(
            self._searched, query, times, is_by_duration=is_by_duration
        )
        trace, findings = recording.identity.trace, {row: list[str]() for row in rows}
        if rows and recording is self._recording:
            for fault, marked in zip(self._report.faults, self._marked, strict=True):
                for row in np.compress(np.isin(trace[rows], trace[marked]), rows).tolist():
                    findings[row].append(fault.id)
        hits = file_search.describe_hits(recording, findings)
        return Matches(hits, n, is_whole=True, notes=self._list_gaps())

    def search_logs(self, query: str, times: Filter) -> Matches[LogEntry]:
        entries, n = file_search.find_logs(self._recording.logs, query, times)
        return Matches(entries, n, is_whole=True, notes=self._list_gaps())

    def _list_gaps(self) -> list[str]:
        inputs = self._recording.inputs
        gaps = [f"{read.path}: left out: {gap}" for read in inputs for gap in read.left_out]
        return gaps + [f"{read.path}: skipped: not a trace" for read in inputs if not read.format]


class OpenFiles:
    """Thread-safe. One question at a time, and only the latest files stay, for a few minutes."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._latest: Files | None = None
        self._timer = threading.Timer(0, self._forget)

    @contextmanager
    def open(self, inputs: Inputs) -> Iterator[Files]:
        with self._lock:
            self._timer.cancel()
            if self._latest is None or self._latest.inputs != inputs:
                self._latest = Files(inputs)
            try:
                yield self._latest
            finally:
                self._timer = threading.Timer(_KEPT_SECONDS, self._forget)
                self._timer.daemon = True
                self._timer.start()

    @contextmanager
    def make_room(self) -> Iterator[None]:
        """For work that reads files by itself."""
        with self._lock:
            self._forget()
            yield

    def _forget(self) -> None:
        with self._lock:
            self._latest = None
