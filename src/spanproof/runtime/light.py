"""What `record --light` leaves out: operations on the primitives that libraries create.

These are still observed, so a hang names their holders. Their operations also keep their numbers,
so the checks see the gaps, and draw no conclusion that the missing operations could refute.

Sources: anyio 4.16, gunicorn 27.0, SQLAlchemy 2.1 and uvicorn 0.58, for `_SERVER_INTERNALS`.
"""

from __future__ import annotations

from sys import _getframe
from types import FrameType
from typing import Final

from opentelemetry.trace import INVALID_SPAN, NoOpTracer, Tracer

from spanproof.runtime.places import MACHINERY, USER, rank_of
from spanproof.runtime.recording import Span, SpanWriter

# Functions, with their modules, whose locks are used in every request of a web server and guard
# none of the user's code. These are not even observed; the queues next to them are.
_SERVER_INTERNALS: Final = {
    "WorkerThread.__init__": "anyio._backends._asyncio",
    "WorkerThreadPool.__init__": "anyio._backends._asyncio",
    "AsyncIOBackend.run_sync_in_worker_thread": "anyio._backends._asyncio",
    "ThreadWorker.enqueue_req": "gunicorn.workers.gthread",
    "ThreadWorker.get_thread_pool": "gunicorn.workers.gthread",
    "counter": "sqlalchemy.util.langhelpers",
    "H11Protocol.handle_events": "uvicorn.protocols.http.h11_impl",
    "HttpToolsProtocol.on_headers_complete": "uvicorn.protocols.http.httptools_impl",
}


class _SilentWriter(SpanWriter):
    def _discard(self, *_args: object, **_options: object) -> Span:
        return INVALID_SPAN

    operation = write = start = end = _discard


SILENT: Final = _SilentWriter(NoOpTracer())

_is_on = False


def leave_out_libraries() -> None:
    """Apply this to all primitives that the process creates from now on."""
    global _is_on  # noqa: PLW0603 - it applies to the process
    _is_on = True


def choose_writer(tracer: Tracer | None) -> SpanWriter:
    """Return the writer for the primitive that is being created."""
    if _is_on and ((frame := _find_creator()) is None or rank_of(frame) != USER):
        return SILENT
    return SpanWriter(tracer)


def is_server_internal() -> bool:
    """Return whether the lock, condition or event that is being created needs no observer."""
    if not _is_on or (frame := _find_creator()) is None:
        return False
    return _SERVER_INTERNALS.get(frame.f_code.co_qualname, "") == frame.f_globals.get("__name__")


def _find_creator() -> FrameType | None:
    frame: FrameType | None = _getframe(2)
    while frame is not None and rank_of(frame) == MACHINERY:
        frame = frame.f_back
    return frame
