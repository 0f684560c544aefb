"""Messages that were cut out of a store → a recording."""

from __future__ import annotations

from starlette.responses import Response

from spanproof.errors import TraceError, UsageError
from spanproof.recording import Recording
from spanproof.serve import routing
from spanproof.serve.query.traces import decode_signals
from spanproof.serve.web import error_response
from spanproof.serve.why.task import Task
from spanproof.table.copies import drop_items, find_copies


def decode_messages(
    messages: list[tuple[str, bytes]], task: Task, *, is_partial: bool
) -> tuple[Recording, int]:
    """(the items without their copies, the number of unreadable parts).

    Empties the list, to free its memory.
    """
    mixed, n_unread = decode_signals(messages, keep_going=True)
    items = drop_items(mixed, find_copies([mixed])[0])
    del mixed
    recording = Recording(items, config=task.config, missing="both" if is_partial else None)
    return recording, n_unread


def explain_failure(error: UsageError | TraceError | OSError) -> Response:
    if isinstance(error, UsageError):
        return error_response(500, f"the settings cannot be used: {error.message}")
    return error_response(500, routing.explain_failure(error))
