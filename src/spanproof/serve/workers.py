"""Runs the heavy work of a request in a process of its own.

There it cannot hold the interpreter's lock against the receivers, can be stopped at any moment, and
gives all its memory back.
"""

from __future__ import annotations

import pickle
import subprocess
import sys
import threading
from typing import Any, Final, Literal

from starlette.responses import Response

from spanproof.formats.store.directory import announce_damage
from spanproof.serve.children import start_child
from spanproof.serve.replies import RETRY_SECONDS
from spanproof.serve.web import error_response
from spanproof.serve.why.task import AT_ONCE

_COMMAND: Final = (sys.executable, "-P", "-m", "spanproof.serve.worker")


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
        self._children: set[subprocess.Popen[bytes]] = set()
        self._is_closed = False

    def run(self, function: str, *arguments: object, seconds: float) -> Any:
        """Call "module:name", which only the child imports. Arguments and result are pickled.

        Raises WorkerError. An exception in the function counts as a crash.
        """
        call = pickle.dumps((function, arguments, seconds))
        with self._lock:
            if self._is_closed or len(self._children) >= self._at_once:
                raise WorkerError("busy")
            self._children.add(child := start_child(_COMMAND))
        try:
            with child:
                output = self._wait_for(child, call, seconds)
        finally:
            with self._lock:
                self._children.remove(child)
        result, damage = pickle.loads(output)  # noqa: S301 - the child's
        for directory, line in damage:
            announce_damage(directory, line)
        return result

    def close(self) -> None:
        """End the work under way, and start no more."""
        with self._lock:
            self._is_closed = True
            for child in self._children:
                child.kill()

    def _wait_for(self, child: subprocess.Popen[bytes], call: bytes, seconds: float) -> bytes:
        try:
            output, _ = child.communicate(call, seconds)
        except subprocess.TimeoutExpired:
            child.kill()
            raise WorkerError("timeout", seconds) from None
        if self._is_closed:
            raise WorkerError("closed")
        if child.returncode:
            raise WorkerError("crash", child.returncode)
        return output
