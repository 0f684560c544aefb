"""`/api/view/endpoints` and `/api/view/endpoint`."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from starlette.datastructures import QueryParams
from starlette.responses import Response

from spanproof.errors import LimitError, UsageError
from spanproof.formats.store.reader import StoreReader
from spanproof.page.documents.endpoints import Endpoint, Endpoints
from spanproof.serve.api.parameters import read_text
from spanproof.serve.api.schemas import TEXT
from spanproof.serve.query.index import SpanIndex
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.views.endpoints.requests import RequestFinder
from spanproof.serve.views.services.period import PARAMETERS, PART, read_question, wants_only_counts
from spanproof.serve.views.services.preparing import rehearse
from spanproof.serve.views.services.sample import SampleReader
from spanproof.serve.views.services.survey import COUNTING, Survey
from spanproof.serve.web import error_response, json_response
from spanproof.serve.why.task import Task

if TYPE_CHECKING:
    from spanproof.serve.views.endpoints.details import Faults

_NAME: Final = tuple(
    Parameter(name, TEXT | {"minLength": 1}, "As in a row of the list.", is_required=True)
    for name in ("service", "operation")
)
_DESCRIPTION: Final = (
    "A request is a span that another service called, a server or consumer below a client or"
    " producer, or a root. A period has the traces that began in it. Calls, errors and rates count"
    " every request, and quantiles are within 1 %."
)
_WITH_COUNTS: Final = "With `part=counts`, `time`, `calls` and `findings` are empty."
_UNKNOWN: Final = "the period has no request of this service and operation"


class EndpointRoutes:
    """Thread-safe."""

    def __init__(self, task: Task, reader: StoreReader, index: SpanIndex, faults: Faults) -> None:
        self._samples, self._index, self._faults = SampleReader(reader, task), index, faults
        self._finder = RequestFinder()
        rehearse(index, lambda: self._list(QueryParams(lookback="all")))

    def list_routes(self) -> list[Route]:
        errors = describe_errors(400, 500) | {413: "The period has too many different operations."}
        listing = Route(
            "/api/view/endpoints",
            lambda request: self._list(request.query_params),
            "The requests of a period, by service and operation",
            Answer("The endpoints.", Endpoints),
            description=_DESCRIPTION,
            parameters=PARAMETERS,
            errors=errors,
            pool="child",
        )
        details = Route(
            "/api/view/endpoint",
            lambda request: self._describe(request.query_params),
            "One endpoint over time, where its time goes, its calls and its findings",
            Answer("The endpoint.", Endpoint),
            description=f"{_DESCRIPTION} {_WITH_COUNTS}",
            parameters=(*_NAME, *PARAMETERS, PART),
            errors=errors | describe_errors(404),
            pool="child",
        )
        return [listing, details]

    def _list(self, given: QueryParams) -> Response:
        from spanproof.serve.views.endpoints.listing import EndpointList  # slow to import

        return self._answer(given, lambda survey: EndpointList(survey, self._samples).describe())

    def _describe(self, given: QueryParams) -> Response:
        from spanproof.serve.views.endpoints import details  # slow to import

        service, operation = (read_text(given, each.name) for each in _NAME)
        if not service or not operation:
            raise UsageError(f"the parameter {'operation' if service else 'service'} is required")
        shared = (service, operation), self._samples
        if wants_only_counts(given):
            return self._answer(given, lambda survey: details.count_endpoint(survey, *shared))
        arguments = *shared, self._finder, self._faults
        return self._answer(given, lambda survey: details.describe_endpoint(survey, *arguments))

    def _answer(
        self, given: QueryParams, describe: Callable[[Survey], Endpoints | Endpoint | None]
    ) -> Response:
        question, index = read_question(given), self._index
        try:
            query = COUNTING.submit(index.retry, lambda: describe(Survey(index, question)))
            document = query.result()
        except LimitError as error:
            return error_response(413, f"{error.found}; choose a shorter period")
        except UsageError as error:  # of the settings or the findings, not of the request
            return error_response(500, str(error))
        return json_response(document) if document else error_response(404, _UNKNOWN)
