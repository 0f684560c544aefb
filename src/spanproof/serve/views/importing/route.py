"""`/api/import`: a file is converted in a child process, and then stored like any export."""

from __future__ import annotations

import re
from collections import deque
from typing import Final, NamedTuple

from starlette.requests import Request
from starlette.responses import Response

from spanproof.findings.printable import printable
from spanproof.page.documents.search import Imported
from spanproof.serve.api.parameters import read_text
from spanproof.serve.api.schemas import (
    TEXT,
)
from spanproof.serve.protocol import Limits, Receiver
from spanproof.serve.replies import RefusalError
from spanproof.serve.routing import (
    Answer,
    Parameter,
    Route,
)
from spanproof.serve.web import error_response, json_response
from spanproof.serve.workers import WorkerError, Workers

SECONDS_MAX: Final = 120
_GAPS_MAX: Final = 20
_CONVERT: Final = "spanproof.serve.views.importing.conversion:convert_file"
NAME: Final = Parameter(
    "name", TEXT, "The file's name, for messages. The content decides the format."
)
ERRORS: Final[dict[int, str | Answer]] = {
    400: "The file cannot be read, or has no telemetry. Nothing was stored.",
    408: "The file arrived too slowly.",
    413: "The file is too large. Nothing was stored.",
    500: "The conversion crashed. Nothing was stored.",
    503: "The server is busy, ran out of time or cannot store. It is safe to send it again.",
}


class Converted(NamedTuple):
    """`requests` has the signal and the protobuf of each. All are valid."""

    summary: Imported
    requests: list[tuple[str, bytes]]
    gap: str  # why the server's checks will not cover the whole file; else empty


class ImportRoute:
    """Thread-safe. The door has checked the method, the media type and the size."""

    def __init__(self, receiver: Receiver, workers: Workers) -> None:
        self._receiver, self._workers = receiver, workers
        self.gaps: deque[str] = deque(maxlen=_GAPS_MAX)

    def list_routes(self) -> list[Route]:
        route = Route(
            "/api/import",
            self._import,
            "Store a file in any format that `spanproof check` reads, or a history",
            Answer("It is on disk, and will be checked.", Imported),
            method="POST",
            parameters=[NAME],
            errors=ERRORS,
            pool="import",
            takes_file=True,
        )
        return [route]

    def store(self, name: str, converted: Converted) -> tuple[int, RefusalError] | None:
        """Wait until it is on disk; or give the number of stored requests, and the refusal."""
        if converted.gap and (gap := f"{name}: {converted.gap}") not in self.gaps:
            self.gaps.append(gap)
        for n_stored, (signal, data) in enumerate(converted.requests):
            if isinstance(reply := self._receiver.store(signal, data), RefusalError):
                return n_stored, reply
        return None

    def _import(self, request: Request) -> Response:
        name = read_name(request)
        converted = convert(name, request.state.body, self._receiver.limits, self._workers)
        if isinstance(converted, Response):
            return converted
        if stop := self.store(name, converted):
            n_stored, refusal = stop
            extent = "a part of the file" if n_stored else "the file"
            advice = "import it again; copies count once"
            return error_response(503, f"{extent} was {refusal.message}\n  help: {advice}")
        return json_response(converted.summary)


def read_name(request: Request) -> str:
    """The file's name without its folders."""
    return printable(re.split(r"[/\\]", read_text(request.query_params, NAME.name))[-1]) or "file"


def convert(name: str, content: bytes, limits: Limits, workers: Workers) -> Converted | Response:
    """The requests, or the refusal."""
    try:
        return workers.run(_CONVERT, name, content, limits, seconds=SECONDS_MAX)
    except WorkerError as error:
        return error.to_response("import", "run `spanproof check` on the file")
