"""The server's side of `/api/why`: reads the parameters, and waits for the comparing process."""

from __future__ import annotations

import time
from typing import Final

from spanproof.errors import UsageError
from spanproof.serve.api.parameters import read_comparison
from spanproof.serve.web import Request, Response, error_response
from spanproof.serve.why.task import Task
from spanproof.serve.workers import WorkerError, Workers

_COMPARE: Final = "spanproof.serve.why.comparing:answer_question"


class WhyRoute:
    """Thread-safe."""

    def __init__(self, task: Task, workers: Workers) -> None:
        self._task, self._workers = task, workers

    def answer(self, request: Request) -> Response:
        return self._compare(request, None)

    def answer_view(self, request: Request) -> Response:
        """The document `Why`, whatever the parameter `format` says."""
        return self._compare(request, "view")

    def _compare(self, request: Request, form: str | None) -> Response:
        task, now = self._task, time.time_ns()
        try:
            periods, asked_form = read_comparison(request.query, now)
            response: Response = self._workers.run(
                _COMPARE, task, periods, form or asked_form, now, seconds=task.seconds_max
            )
        except UsageError as error:
            return error_response(400, error.message)
        except WorkerError as error:
            return error.to_response("comparison", "choose shorter periods")
        return response
