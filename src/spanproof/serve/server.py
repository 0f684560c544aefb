"""Puts the server together: the store, both doors, the site and the judge."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, replace
from ipaddress import ip_address
from pathlib import Path
from typing import Final, Literal, Self

from spanproof.formats.store.directory import damage_listeners
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.retention import Retention
from spanproof.formats.store.writer import StoreWriter
from spanproof.serve.access import Access, Address, join_host_port
from spanproof.serve.api.listing import remove_catalog
from spanproof.serve.api.openapi import add_openapi
from spanproof.serve.api.routes import QueryApi
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.faults.reading import StoredFaults
from spanproof.serve.faults.routes import DecisionRoutes
from spanproof.serve.grpc import GrpcDoor
from spanproof.serve.http import HttpDoor
from spanproof.serve.judge.options import JudgeOptions
from spanproof.serve.judge.process import JudgeProcess
from spanproof.serve.listening import listen
from spanproof.serve.monitoring import Monitor
from spanproof.serve.protocol import Limits, Receiver
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.query.signals import SignalReader
from spanproof.serve.query.spans import StoredSpans
from spanproof.serve.replies import JSON
from spanproof.serve.routing import Route, Site
from spanproof.serve.site import StateRoutes, list_page_routes
from spanproof.serve.status import Received, Status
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
class ServerOptions:
    """Without `judging`, the server only stores. `names` is the settings file."""

    directory: Path
    http: Address
    grpc: Address
    access: Access
    limits: Limits
    retention: Retention
    segment_bytes: int
    judging: JudgeOptions | None
    names: str | Literal[False] | None = None


class Server:
    """Serves from entering it to leaving it. Entering raises UsageError if it cannot start.

    `on_finding` gets each new finding, `on_change` each whose state has changed, and `notify` each
    warning, all from other threads.
    """

    def __init__(
        self,
        options: ServerOptions,
        on_finding: Callable[[StoredFinding], None],
        notify: Callable[[str], None],
        on_change: Callable[[StoredFinding], None] = lambda _finding: None,
    ) -> None:
        self.options, self._notify, self._on_change = options, notify, on_change
        self._judge: JudgeProcess | None = None
        self._faults = StoredFaults(options.directory)
        if options.judging:
            limit = options.retention.max_bytes
            bytes_max = limit and max(limit // _FINDINGS_SHARE, _FINDINGS_BYTES_MIN)
            judging = replace(options.judging, bytes_max=bytes_max)
            self._judge = JudgeProcess(options.directory, judging, on_finding, notify, on_change)
            self._faults = StoredFaults(options.directory, self._judge.test_findings)

    def __enter__(self) -> Self:
        options, directory = self.options, self.options.directory
        for address in (options.http, options.grpc):  # before the directory is made or changed
            options.access.check_address(address)
            for listener in listen(address):
                listener.close()
        with ExitStack() as stack:
            self._writer = StoreWriter(
                directory, options.retention, notify=self._notify, seal_bytes=options.segment_bytes
            )
            stack.callback(self._writer.close)
            self._faults.decisions.set_aside_unreadable(self._notify)
            remove_catalog(directory)
            quiet = options.judging.quiet if options.judging else 0
            self._monitor = Monitor(directory, self._notify, quiet)
            damage_listeners.append(self._monitor.note_damage)
            stack.callback(damage_listeners.remove, self._monitor.note_damage)
            self._reader = StoreReader(directory, skips_hidden=True)
            self._index = SpanIndex(directory, self._reader)
            stack.enter_context(self._index.kept_current(self._notify))
            self._receiver = Receiver(self._writer.append, options.limits, self._notify)
            workers = Workers()
            self._imports = ImportRoute(self._receiver, workers)
            self.site = Site(add_openapi(self._list_routes(workers)))
            self.http = HttpDoor(options.http, self._receiver, self.site, options.access)
            stack.callback(self.http.stop)
            stack.callback(workers.close)  # before the door waits for its requests
            self.grpc = GrpcDoor(options.grpc, self._receiver, options.access)
            stack.callback(self.grpc.stop)
            if self._judge:
                self._judge.start()
                stack.callback(self._judge.stop)
            self.http.start()
            self.grpc.start()
            self.http_url = self._locate(options.http, self.http.port)
            self.grpc_url = self._locate(options.grpc, self.grpc.port)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_error: object) -> None:
        self._stack.close()

    def receive_spans(self, body: bytes) -> None:
        """Store OTLP/JSON as if it had been sent, and wait for that. A refusal is counted."""
        with self._receiver.reserve() as reservation:
            self._receiver.receive("traces", body, reservation, JSON).result()

    def _list_routes(self, workers: Workers) -> list[Route]:
        judging, reader = self.options.judging, self._reader
        task, faults = self._describe_comparisons(), self._faults
        plan, signals = judging.plan if judging else None, SignalReader(reader)
        state = StateRoutes(self.read_status, faults.list_findings, faults.describe)
        stored = StoredSpans(reader, self._index)
        return [
            *QueryApi(reader, self._index).list_routes(),
            *state.list_routes(),
            *DecisionRoutes(faults, reader, self._on_change).list_routes(),
            *WhyRoute(task, workers).list_routes(),
            *ServicesRoute(task, reader, self._index, workers, faults.list_locations).list_routes(),
            *EndpointRoutes(task, reader, self._index, faults).list_routes(),
            *search.SearchRoute(stored, faults).list_routes(),
            *LiveRoute(stored, faults).list_routes(),
            *list_summary_routes(reader),
            *TraceRoute(reader, task, plan, faults.find_marks).list_routes(),
            *LogsRoute(signals).list_routes(),
            *MetricRoutes(signals).list_routes(),
            *SuggestionsRoute(signals).list_routes(),
            *self._imports.list_routes(),
            *list_clearing_routes(self._writer, self.read_status),
            *list_page_routes(),
        ]

    def _describe_comparisons(self) -> Task:
        task = Task(directory=self.options.directory.absolute(), names=self.options.names)
        if judging := self.options.judging:
            return replace(task, quiet=judging.quiet, rootless=judging.rootless)
        return task

    def _locate(self, address: Address, port: int) -> str:
        """The URL by which a client on this machine reaches a door."""
        host = address.hosts[0]
        if ip_address(host).is_unspecified:
            host = "::1" if ":" in host else "127.0.0.1"
        return f"{'https' if self.options.access.tls else 'http'}://{join_host_port(host, port)}"

    def read_status(self) -> Status:
        counts = self._receiver.counts
        received = Received(
            dict(counts.received),
            dict(counts.rejected),
            dict(counts.refused),
            list(self._imports.gaps),
            dict(counts.repaired),
        )
        judge = self._judge.status() if self._judge else None  # first: the store only grows
        return self._monitor.read_status(received, self._writer.problem, judge)
