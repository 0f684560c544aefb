"""`/api/view/services`: a small period is analysed whole, a large one counted in the index."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from starlette.requests import Request
from starlette.responses import Response

from spanproof.errors import LimitError, UsageError
from spanproof.formats.store.reader import StoreReader
from spanproof.page.documents.findings import Location
from spanproof.page.documents.services import Services
from spanproof.serve.decoding import explain_failure
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.routing import Answer, Route, describe_errors
from spanproof.serve.views.services.period import (
    PARAMETERS,
    PART,
    Question,
    read_question,
    wants_only_counts,
)
from spanproof.serve.views.services.preparing import prepare_counts, rehearse
from spanproof.serve.views.services.sample import SampleReader
from spanproof.serve.views.services.survey import COUNTING, TOO_MANY, Survey
from spanproof.serve.web import error_response, json_response
from spanproof.serve.why.task import ITEMS_MAX, Task
from spanproof.serve.workers import WorkerError, Workers

if TYPE_CHECKING:
    from spanproof.topics.speed.critical.overview import Overview

_ANALYSE: Final = "spanproof.serve.views.services.summary:analyse_traces"
_CACHED_MAX: Final = 8
_DESCRIPTION: Final = (
    f"A period has the traces that began in it. Up to {ITEMS_MAX:,} spans, they are analysed whole."
    " Beyond that, calls, errors and rates still count every span, and quantiles are within 1 %."
    " The flame graph and `share` then come from a sample, labels from example traces, and a span"
    " counts below the parent that it names, even if its times point to another caller."
    " With `part=counts`, a period of any size is counted so, `flame` is null and `share` is 0."
)


class Summary(NamedTuple):
    overview: Overview | None
    notes: list[str]
    period_ns: tuple[int, int] = 0, 0
    n_traces: int | None = None  # if the critical paths are those of a sample


class ServicesRoute:
    """Thread-safe. `list_locations(since_ns, until_ns)` gives the faults of a period."""

    def __init__(
        self,
        task: Task,
        reader: StoreReader,
        index: SpanIndex,
        workers: Workers,
        list_locations: Callable[[int, int], Sequence[Location]],
    ) -> None:
        self._task, self._reader, self._index = task, reader, index
        self._workers, self._list_locations = workers, list_locations
        self._samples, self._examples = SampleReader(reader, task), SampleReader(reader, task)
        self._lock = threading.Lock()
        self._cached: dict[tuple[Question, bool, int, int], Summary] = {}
        prepare_counts(index)
        rehearse(index, lambda: self._look_up(Question(), has_paths=False))

    def list_routes(self) -> list[Route]:
        route = Route(
            "/api/view/services",
            self._answer,
            "The call graph, the operations and the critical paths of a period",
            Answer("The summary.", Services),
            description=_DESCRIPTION,
            parameters=(*PARAMETERS, PART),
            errors=describe_errors(400, 500, 503),
            pool="child",
        )
        return [route]

    def _answer(self, request: Request) -> Response:
        from spanproof.page.services import describe_services  # slow to import

        question, has_paths = (
            read_question(request.query_params),
            not wants_only_counts(request.query_params),
        )
        try:
            summary = self._look_up(question, has_paths=has_paths)
        except WorkerError as error:
            return error.to_response("summary", "choose a shorter period")
        except UsageError as error:
            return explain_failure(error)
        if isinstance(summary, Response):
            return summary
        overview, notes, period, n_traces = summary
        try:
            locations = self._list_locations(*period) if overview else ()
        except UsageError as error:
            return error_response(500, str(error))
        return json_response(describe_services(overview, locations, n_traces=n_traces, notes=notes))

    def _look_up(self, question: Question, *, has_paths: bool) -> Summary | Response:
        usage = self._reader.usage()
        key = question, has_paths, usage.first, usage.end
        if cached := self._cached.get(key):
            return cached
        summary = self._index.retry(lambda: self._summarize(question, has_paths=has_paths))
        if isinstance(summary, Summary):
            with self._lock:
                self._cached = dict([*self._cached.items(), (key, summary)][-_CACHED_MAX:])
        return summary

    def _summarize(self, question: Question, *, has_paths: bool) -> Summary | Response:
        from spanproof.serve.views.services.overview import count_overview  # slow to import

        task, reader = self._task, self._reader
        try:
            survey = COUNTING.submit(Survey, self._index, question).result()
        except LimitError:
            return Summary(None, [TOO_MANY])
        if not survey.n_spans:
            return Summary(None, survey.list_notes(reader))
        if has_paths and survey.n_spans <= task.items_max:
            trace_ids = COUNTING.submit(survey.homes.list_trace_ids).result()
            arguments = task, trace_ids, reader.usage().end
            analysis = self._workers.run(_ANALYSE, *arguments, seconds=task.seconds_max)
            if isinstance(analysis, Response):
                return analysis
            if overview := analysis[0]:
                return Summary(overview, survey.list_notes(reader, analysis[1]), survey.asked_ns)
        samples = self._samples if has_paths else self._examples
        counting = COUNTING.submit(count_overview, survey, samples, has_paths=has_paths)
        overview, notes = counting.result()
        notes += survey.list_notes(reader)
        return Summary(overview, notes, survey.asked_ns, survey.n_traces)
