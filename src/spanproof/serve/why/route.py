"""The server's side of `/api/why`: reads the parameters, and waits for the comparing process.

In a process of its own, a comparison cannot hold the interpreter's lock against the receivers, can
be stopped at any moment, and gives all its memory back.
"""

from __future__ import annotations

import pickle
import subprocess
import sys
import threading
import time
from dataclasses import replace
from typing import Final

from spanproof.errors import UsageError
from spanproof.serve.api.parameters import read_comparison
from spanproof.serve.children import start_child
from spanproof.serve.replies import RETRY_SECONDS
from spanproof.serve.web import Request, Response, error_response
from spanproof.serve.why.task import AT_ONCE, Task

_COMMAND: Final = (sys.executable, "-P", "-m", "spanproof.serve.why.child")


class WhyRoute:
    """Thread-safe. A request beyond `at_once` is refused, so that it holds no thread of queries."""

    def __init__(self, task: Task, at_once: int = AT_ONCE) -> None:
        self._task, self._at_once = task, at_once
        self._lock = threading.Lock()
        self._children: set[subprocess.Popen[bytes]] = set()
        self._is_closed = False

    def answer(self, request: Request) -> Response:
        try:
            periods, form = read_comparison(request.query, time.time_ns())
        except UsageError as error:
            return error_response(400, error.message)
        with self._lock:
            if self._is_closed or len(self._children) >= self._at_once:
                refusal = error_response(503, "the server cannot start a comparison now; ask again")
                return replace(refusal, headers=(("retry-after", str(RETRY_SECONDS)),))
            self._children.add(child := start_child(_COMMAND))
        try:
            with child:
                return self._wait_for(child, pickle.dumps((self._task, periods, form)))
        finally:
            with self._lock:
                self._children.remove(child)

    def close(self) -> None:
        """End the comparisons under way, and start no more."""
        with self._lock:
            self._is_closed = True
            for child in self._children:
                child.kill()

    def _wait_for(self, child: subprocess.Popen[bytes], question: bytes) -> Response:
        seconds = self._task.seconds_max
        try:
            output, _ = child.communicate(question, seconds)
        except subprocess.TimeoutExpired:
            child.kill()
            return error_response(
                503, f"the comparison stopped after {seconds:g} s; choose shorter periods"
            )
        if self._is_closed:
            return error_response(503, "the server is stopping")
        if child.returncode:
            return error_response(500, f"the comparison ended with status {child.returncode}")
        response: Response = pickle.loads(output)  # noqa: S301 - the child's
        return response
