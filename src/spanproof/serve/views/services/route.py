"""`/api/view/services`: reads the parameters, and marks the findings on a worker's summary."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from spanproof.errors import TraceError, UsageError
from spanproof.findings.printable import printable
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.timestamps import go_duration_ns
from spanproof.page.documents.findings import Location
from spanproof.page.documents.services import Services
from spanproof.serve.api.matching import TIME_END
from spanproof.serve.api.parameters import Parameters, read_text, read_view_search
from spanproof.serve.api.schemas import (
    DURATION,
    PERIOD,
)
from spanproof.serve.routing import (
    Answer,
    Parameter,
    Route,
    describe_errors,
)
from spanproof.serve.web import Request, Response, error_response, json_response
from spanproof.serve.why.task import Task
from spanproof.serve.workers import WorkerError, Workers

if TYPE_CHECKING:
    from spanproof.topics.speed.critical.overview import Overview

LOOKBACK: Final = "15m"
_SUMMARIZE: Final = "spanproof.serve.views.services.summary:answer_question"
_CACHED_MAX: Final = 8


class Question(NamedTuple):
    """From `since` up to `until`; or with a lookback, that long up to the newest request."""

    since_ns: int = 0
    until_ns: int = TIME_END
    lookback_ns: int = 0


class Summary(NamedTuple):
    overview: Overview | None
    scale: float
    notes: list[str]
    period_ns: tuple[int, int]


class ServicesRoute:
    """Thread-safe. `list_locations(since_ns, until_ns)` gives the faults of a period."""

    def __init__(
        self, task: Task, workers: Workers, list_locations: Callable[[int, int], Sequence[Location]]
    ) -> None:
        self._task, self._workers, self._list_locations = task, workers, list_locations
        self._reader = StoreReader(task.directory, skips_hidden=True)
        self._lock = threading.Lock()
        self._cached: dict[tuple[Question, int, int], Summary] = {}

    def list_routes(self) -> list[Route]:
        lookback = {"type": "string", "anyOf": [DURATION, {"const": "all"}]}
        route = Route(
            "/api/view/services",
            self._answer,
            "The call graph, the operations and the critical paths of a period",
            Answer("The summary.", Services),
            parameters=(
                *PERIOD,
                Parameter("lookback", lookback, "Instead: this long, up to the newest request."),
            ),
            errors=describe_errors(400, 500, 503) | {413: "The spans are too large."},
            pool="child",
        )
        return [route]

    def _answer(self, request: Request) -> Response:
        from spanproof.page.services import describe_services  # slow to import

        try:
            summary = self._summarize(read_question(request.query))
        except WorkerError as error:
            return error.to_response("summary", "choose a shorter period")
        if isinstance(summary, Response):
            return summary
        overview, scale, notes, period = summary
        try:
            locations = self._list_locations(*period) if overview else ()
        except UsageError as error:
            return error_response(500, str(error))
        return json_response(describe_services(overview, locations, scale=scale, notes=notes))

    def _summarize(self, question: Question) -> Summary | Response:
        task, usage = self._task, self._reader.usage()
        key = question, usage.first, usage.end
        if cached := self._cached.get(key):
            return cached
        summary: Summary | Response
        summary = self._workers.run(_SUMMARIZE, task, question, seconds=task.seconds_max)
        if isinstance(summary, Summary):
            with self._lock:
                self._cached = dict([*self._cached.items(), (key, summary)][-_CACHED_MAX:])
        return summary


def read_question(given: Parameters) -> Question:
    """Raises UsageError."""
    lookback = read_text(given, "lookback")
    if bounds := {name: given[name] for name in ("start", "end") if read_text(given, name)}:
        if lookback:
            raise UsageError("lookback cannot be combined with start or end")
        times = read_view_search(bounds).times
        if times.since == times.until:
            raise UsageError("the period is empty")
        return Question(times.since, times.until)
    if lookback == "all":
        return Question()
    with suppress(TraceError):
        if not lookback.startswith("-") and (ns := go_duration_ns(lookback or LOOKBACK, "")):
            return Question(lookback_ns=min(ns, TIME_END))
    raise UsageError(
        f'malformed parameter lookback "{printable(lookback, 80)}": '
        "expected a duration such as 15m or 24h, or all"
    )
