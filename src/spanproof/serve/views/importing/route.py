"""`/api/import`: a file is converted in a child process, and then stored like any export."""

from __future__ import annotations

import re
from collections import deque
from typing import Final, NamedTuple

from spanproof.findings.printable import printable
from spanproof.page.documents.search import Imported
from spanproof.serve.api.parameters import read_text
from spanproof.serve.api.schemas import (
    TEXT,
)
from spanproof.serve.protocol import Receiver
from spanproof.serve.replies import RefusalError
from spanproof.serve.routing import (
    Answer,
    Parameter,
    Route,
)
from spanproof.serve.web import Request, Response, error_response, json_response
from spanproof.serve.workers import WorkerError, Workers

SECONDS_MAX: Final = 120
_GAPS_MAX: Final = 20
_CONVERT: Final = "spanproof.serve.views.importing.conversion:convert_file"
_ERRORS: Final = {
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
        name = "The file's name, for messages. The content decides the format."
        route = Route(
            "/api/import",
            self._import,
            "Store a file in any format that `spanproof check` reads, or a history",
            Answer("It is on disk, and will be checked.", Imported),
            method="POST",
            parameters=[Parameter("name", TEXT, name)],
            errors=_ERRORS,
            pool="import",
            takes_file=True,
        )
        return [route]

    def _import(self, request: Request) -> Response:
        name = printable(re.split(r"[/\\]", read_text(request.query, "name"))[-1]) or "file"
        try:
            converted: Converted | Response = self._workers.run(
                _CONVERT, name, request.body, self._receiver.limits, seconds=SECONDS_MAX
            )
        except WorkerError as error:
            return error.to_response("import", "run `spanproof check` on the file")
        if isinstance(converted, Response):
            return converted
        if converted.gap and (gap := f"{name}: {converted.gap}") not in self.gaps:
            self.gaps.append(gap)
        for n_stored, (signal, data) in enumerate(converted.requests):
            if isinstance(reply := self._receiver.store(signal, data), RefusalError):
                extent = "a part of the file" if n_stored else "the file"
                advice = "import it again; copies count once"
                return error_response(503, f"{extent} was {reply.message}\n  help: {advice}")
        return json_response(converted.summary)
