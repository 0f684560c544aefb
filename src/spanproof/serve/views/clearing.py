"""`POST /api/clear`: start afresh without a restart."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from starlette.requests import Request
from starlette.responses import Response

from spanproof.errors import UsageError
from spanproof.formats.store.writer import CLEAR_MODES, StoreUnavailableError, StoreWriter
from spanproof.serve.routing import Answer, Parameter, Route, describe_errors
from spanproof.serve.status import Status
from spanproof.serve.web import error_response, json_response

_MODE: Final = Parameter(
    "mode",
    {"type": "string", "enum": list(CLEAR_MODES)},
    "`hide` keeps the data on disk but out of all answers, until `unhide`. "
    "`delete` removes it, with all that is hidden, and cannot be undone.",
    is_required=True,
)


def list_clearing_routes(writer: StoreWriter, read_status: Callable[[], Status]) -> list[Route]:
    def clear(request: Request) -> Response:
        given = request.query_params.getlist("mode")
        mode = next((mode for mode in CLEAR_MODES if given == [mode]), None)
        if mode is None:
            raise UsageError("give the parameter mode once, as hide, unhide or delete")
        try:
            writer.clear(mode)
        except StoreUnavailableError as error:
            return error_response(503, str(error))
        return json_response(read_status())

    route = Route(
        "/api/clear",
        clear,
        "Hide or delete all telemetry that has arrived so far",
        Answer("It is done, and will outlast a restart.", Status),
        method="POST",
        parameters=[_MODE],
        errors=describe_errors(400) | {503: "The store cannot be changed."},
        pool="page",
    )
    return [route]
