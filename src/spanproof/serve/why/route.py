"""The server's side of `/api/why`: reads the parameters, and waits for the comparing process."""

from __future__ import annotations

import time
from dataclasses import replace
from typing import Final

from starlette.requests import Request
from starlette.responses import Response

from spanproof.errors import UsageError
from spanproof.page.documents.why import Why
from spanproof.serve.api.parameters import read_comparison, read_text
from spanproof.serve.api.schemas import (
    DURATION,
    MOMENT,
    one_of,
    refer,
)
from spanproof.serve.routing import (
    Answer,
    Parameter,
    Route,
    describe_errors,
)
from spanproof.serve.why.task import AT_ONCE, FORMATS, ITEMS_MAX, SECONDS_MAX, WINDOW_MINUTES, Task
from spanproof.serve.workers import WorkerError, Workers

_COMPARE: Final = "spanproof.serve.why.comparing:answer_question"
_QUESTION: Final = (
    Parameter("before_start", MOMENT, "The start of the good period."),
    Parameter("before_end", MOMENT, "Its end, which is not included."),
    Parameter("during_start", MOMENT, "The start of the bad period, which is the later one."),
    Parameter("during_end", MOMENT, "Its end, which is not included."),
    Parameter("at", MOMENT, "When the bad period began; by default one window ago."),
    Parameter("window", DURATION, f"The length of each period; by default {WINDOW_MINUTES}m."),
    Parameter("too_few", one_of("count"), "With too few requests, count queries and calls."),
)
_DESCRIPTION: Final = (
    "Give all four bounds, or `at` and `window`. A time is in RFC 3339, or in microseconds"
    f" since 1970. Above {ITEMS_MAX:,} spans and log records, whole traces are sampled by"
    " id. `notes` says so, and counts the traces that were left out as incomplete."
)
_ERRORS: Final = describe_errors(500) | {
    400: "A parameter is malformed, or the periods are empty, reversed or overlapping.",
    413: "The spans are too large to compare.",
    503: f"{AT_ONCE} comparisons are running, or this one took {SECONDS_MAX} s.",
}


class WhyRoute:
    """Thread-safe."""

    def __init__(self, task: Task, workers: Workers) -> None:
        self._task, self._workers = task, workers

    def list_routes(self) -> list[Route]:
        text = "The report of `spanproof why`, whether or not anything changed."
        report = Route(
            "/api/why",
            lambda request: self._compare(request, None),
            "What changed between two periods, and where it began",
            Answer(text, refer("Why"), can_be_html=True),
            description=_DESCRIPTION,
            parameters=(*_QUESTION, Parameter("format", one_of(*FORMATS), "By default json.")),
            errors=_ERRORS,
            pool="child",
        )
        view = replace(
            report,
            path="/api/view/why",
            handler=lambda request: self._compare(request, "view"),
            answer=Answer("The comparison.", Why),
            parameters=(*_QUESTION, Parameter("format", one_of(*FORMATS), "It has no effect.")),
        )
        return [report, view]

    def _compare(self, request: Request, form: str | None) -> Response:
        if (too_few := read_text(request.query_params, "too_few")) not in ("", "count"):
            raise UsageError("malformed parameter too_few: expected count")
        task, now = replace(self._task, may_count=bool(too_few)), time.time_ns()
        periods, asked_form = read_comparison(request.query_params, now)
        try:
            response: Response = self._workers.run(
                _COMPARE, task, periods, form or asked_form, now, seconds=task.seconds_max
            )
        except WorkerError as error:
            return error.to_response("comparison", "choose shorter periods")
        return response
