"""A store with its index, its judge and its routes: the server's own, or that of an open file."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final, Literal, Self

import msgspec

from spanproof.formats.store.directory import damage_listeners
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.writer import StoreWriter
from spanproof.serve.api.openapi import add_openapi
from spanproof.serve.api.routes import QueryApi
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.leftovers import remove_catalog
from spanproof.serve.faults.reading import StoredFaults
from spanproof.serve.faults.routes import DecisionRoutes
from spanproof.serve.judge.messages import Served
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.judge.process import JudgeProcess
from spanproof.serve.monitoring import Monitor
from spanproof.serve.protocol import Limits, Receiver
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.signals import SignalReader
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.routing import Route
from spanproof.serve.site import StateRoutes, list_page_routes
from spanproof.serve.status import Mode, Received, Status
from spanproof.serve.views.clearing import list_clearing_routes
from spanproof.serve.views.endpoints.route import EndpointRoutes
from spanproof.serve.views.importing.route import ImportRoute
from spanproof.serve.views.logs import LogsRoute
from spanproof.serve.views.metrics.route import MetricRoutes
from spanproof.serve.views.search import route as search
from spanproof.serve.views.search.live import LiveRoute
from spanproof.serve.views.search.traces import list_summary_routes
from spanproof.serve.views.services.route import ServicesRoute
from spanproof.serve.views.suggestions import SuggestionsRoute
from spanproof.serve.views.trace import TraceRoute
from spanproof.serve.why.route import WhyRoute
from spanproof.serve.why.task import Task
from spanproof.serve.workers import Workers

_FINDINGS_SHARE: Final = 8  # they get that fraction of the store's size
_FINDINGS_BYTES_MIN: Final = 1 << 20


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkspaceOptions:
    """Without `judging`, it only stores. `config` is the settings file."""

    directory: Path
    limits: Limits
    retention: Retention
    segment_bytes: int
    judging: JudgeOptions | None
    config: str | Literal[False] | None = None
    project: str = ""  # as in `Status`
    mutes: Path | None = None  # a folder in which they outlast the store
    masks_keys: bool = False  # as in `Receiver`


def _ignore(_news: object) -> None:
    pass


class Workspace:
    """Stores from entering it to leaving it. Entering raises UsageError if it cannot.

    `on_finding` gets each new finding, `on_change` each whose state has changed, and `notify` each
    warning, all from other threads. Under `dev`, `on_request` gets each checked request.
    """

    def __init__(
        self,
        options: WorkspaceOptions,
        mode: Mode,
        workers: Workers,
        on_finding: Callable[[StoredFinding], None] = _ignore,
        notify: Callable[[str], None] = _ignore,
        on_change: Callable[[StoredFinding], None] = _ignore,
        on_request: Callable[[Served], None] = _ignore,
    ) -> None:
        self._options, self._mode, self._workers = options, mode, workers
        self._notify, self._on_change = notify, on_change
        self._judge: JudgeProcess | None = None
        self._faults = StoredFaults(options.directory)
        if options.judging:
            limit = options.retention.max_bytes
            bytes_max = limit and max(limit // _FINDINGS_SHARE, _FINDINGS_BYTES_MIN)
            judging = replace(options.judging, bytes_max=bytes_max)
            self._judge = JudgeProcess(
                options.directory, judging, on_finding, notify, on_change, on_request
            )
            self._faults = StoredFaults(
                options.directory,
                self._judge.test_findings,
                project=judging.plan.project,
            )

    def __enter__(self) -> Self:
        options, directory = self._options, self._options.directory
        with ExitStack() as stack:
            self._writer = StoreWriter(
                directory, options.retention, notify=self._notify, seal_bytes=options.segment_bytes
            )
            stack.callback(self._writer.close)
            self._faults.decisions.prepare(self._notify)
            if options.mutes:
                self._faults.decisions.share_mutes(options.mutes, self._notify)
            remove_catalog(directory)
            quiet = options.judging.quiet if options.judging else 0
            self._monitor = Monitor(directory, self._notify, quiet, mode=self._mode)
            damage_listeners.append(self._monitor.note_damage)
            stack.callback(damage_listeners.remove, self._monitor.note_damage)
            self._reader = StoreReader(directory, skips_hidden=True)
            self._index = SpanIndex(directory, self._reader)
            stack.enter_context(self._index.kept_current(self._notify))
            self.receiver = Receiver(
                self._writer.append, options.limits, self._notify, masks_keys=options.masks_keys
            )
            self.imports = ImportRoute(self.receiver, self._workers)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_error: object) -> None:
        self._stack.close()

    @contextmanager
    def kept_checked(self) -> Iterator[None]:
        """Within the block, the judge runs. Raises UsageError if its findings are too new."""
        with ExitStack() as stack:
            if self._judge:
                self._judge.start()
                stack.callback(self._judge.stop)
            yield

    def stop_awaiting_tests(self) -> None:
        if self._judge:
            self._judge.stop_awaiting_tests()

    @property
    def has_skipped_requests(self) -> bool:
        return bool(self._judge and self._judge.has_skipped_requests)

    def list_routes(self, shared: Sequence[Route]) -> list[Route]:
        """The page and the whole API, including the `shared` routes of the server."""
        judging, reader, workers = self._options.judging, self._reader, self._workers
        task, faults = self._describe_comparisons(), self._faults
        plan, signals = judging.plan if judging else None, SignalReader(reader)
        state = StateRoutes(self.read_status, faults.list_findings, faults.describe)
        stored, is_dev = StoredSpans(reader, self._index), bool(judging and judging.is_watched)
        routes = [
            *QueryApi(reader, self._index).list_routes(),
            *state.list_routes(),
            *DecisionRoutes(faults, reader, self._on_change).list_routes(),
            *WhyRoute(task, workers).list_routes(),
            *ServicesRoute(task, reader, self._index, workers, faults.list_locations).list_routes(),
            *EndpointRoutes(task, reader, self._index, faults).list_routes(),
            *search.SearchRoute(stored, faults, is_dev=is_dev).list_routes(),
            *LiveRoute(stored, faults, is_dev=is_dev).list_routes(),
            *list_summary_routes(reader),
            *TraceRoute(stored, task, plan, faults.find_marks).list_routes(),
            *LogsRoute(signals).list_routes(),
            *MetricRoutes(signals).list_routes(),
            *SuggestionsRoute(signals).list_routes(),
            *self.imports.list_routes(),
            *list_clearing_routes(self._writer, self.read_status),
            *shared,
            *list_page_routes(),
        ]
        return add_openapi(routes)

    def _describe_comparisons(self) -> Task:
        task = Task(directory=self._options.directory.absolute(), config=self._options.config)
        if judging := self._options.judging:
            return replace(task, quiet=judging.quiet, rootless=judging.rootless)
        return task

    def read_status(self) -> Status:
        counts = self.receiver.counts
        received = Received(
            dict(counts.received),
            dict(counts.rejected),
            dict(counts.refused),
            list(self.imports.gaps),
            dict(counts.repaired),
        )
        judge = self._judge.status() if self._judge else None  # first: the store only grows
        status = self._monitor.read_status(received, self._writer.problem, judge)
        return msgspec.structs.replace(status, project=self._options.project)
