"""Runs the heavy work of a request in a process of its own.

There it cannot hold the interpreter's lock against the receivers, can be stopped at any moment, and
gives all its memory back.
"""

from __future__ import annotations

import threading
import traceback
from functools import partial
from typing import Any, Literal

from starlette.responses import Response

from spanproof.formats.store.directory import announce_damage
from spanproof.guards.workers import Pool, Recipe
from spanproof.serve import worker
from spanproof.serve.replies import RETRY_SECONDS
from spanproof.serve.web import error_response
from spanproof.serve.why.task import AT_ONCE


class WorkerError(Exception):
    """There is no result. `number` is the limit in seconds, or the exit status."""

    def __init__(
        self, reason: Literal["busy", "closed", "timeout", "crash"], number: float = 0
    ) -> None:
        super().__init__(reason, number)
        self.reason, self.number = reason, number

    def to_response(self, work: str, advice: str) -> Response:
        """`work` is a noun, such as "comparison". `advice` says how to stay within the limit."""
        if self.reason == "busy":
            message = f"the server cannot start the {work} now; ask again"
            return error_response(503, message, {"retry-after": str(RETRY_SECONDS)})
        if self.reason == "closed":
            return error_response(503, "the server is stopping")
        if self.reason == "timeout":
            return error_response(503, f"the {work} stopped after {self.number:g} s; {advice}")
        return error_response(500, f"the {work} ended with status {self.number}")


class Workers:
    """Thread-safe. A call beyond `at_once` is refused, so that it holds no thread of queries."""

    def __init__(self, at_once: int = AT_ONCE) -> None:
        self._at_once = at_once
        self._lock = threading.Lock()
        self._pools: set[Pool] = set()  # of one worker each
        self._is_closed = False

    def run(self, function: str, *arguments: object, seconds: float) -> Any:
        """Call "module:name", which only the child imports. Arguments and result are pickled.

        Raises WorkerError. An exception in the function counts as a crash.
        """
        pool = Pool(Recipe(worker.prepare, partial(WorkerError, "crash")), 1)
        with self._lock:
            if self._is_closed or len(self._pools) >= self._at_once:
                raise WorkerError("busy")
            self._pools.add(pool)
        try:
            pool.submit(0, (function, arguments, seconds))
            result, damage = self._wait_for(pool, seconds)
        finally:
            pool.close()
            with self._lock:
                self._pools.remove(pool)
        for directory, line in damage:
            announce_damage(directory, line)
        return result

    def close(self) -> None:
        """End the work under way, and start no more."""
        with self._lock:
            self._is_closed = True
            for pool in self._pools:
                pool.kill()

    def _wait_for(self, pool: Pool, seconds: float) -> Any:
        # `close` may have come before the worker had started.
        finished = [] if self._is_closed else pool.wait(seconds)
        if self._is_closed:
            raise WorkerError("closed")
        if not finished:
            raise WorkerError("timeout", seconds)
        [(_number, result, error)] = finished
        if isinstance(error, WorkerError):
            raise error
        if error is not None:
            traceback.print_exception(error)
            raise WorkerError("crash", 1)
        return result
