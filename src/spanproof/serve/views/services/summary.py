"""All traces of a small period → their overview. This runs in a worker."""

from __future__ import annotations

import numpy as np
from starlette.responses import Response

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.formats.store.reader import StoreReader
from spanproof.serve.decoding import decode_messages, explain_failure
from spanproof.serve.query.traces import fetch_traces
from spanproof.serve.why.task import Task
from spanproof.topics.speed.critical.overview import Overview, analyse_overview


def analyse_traces(
    task: Task, trace_ids: np.ndarray, stop: int
) -> tuple[Overview | None, int] | Response:
    """Of the records before `stop`: (None if they are too large, the unreadable parts)."""
    try:
        reader = StoreReader(task.directory, skips_hidden=True)
        pieces = fetch_traces(reader, trace_ids, stop=stop, bytes_max=task.bytes_max)
        messages = [("traces", piece.data) for piece in pieces]
        recording, n_unread = decode_messages(messages, task, is_partial=True)
        return recording.run(analyse_overview()) if len(recording.spans) else None, n_unread
    except LimitError:
        return None, 0
    except (UsageError, TraceError, OSError) as error:
        return explain_failure(error)
