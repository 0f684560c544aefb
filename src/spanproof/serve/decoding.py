"""Messages that were cut out of a store → a recording."""

from __future__ import annotations

import sys
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.errors import TraceError, UsageError
from spanproof.formats.how import How
from spanproof.formats.otlp.wire import Wire
from spanproof.formats.readers import read_wires
from spanproof.formats.source import Source
from spanproof.recording import Recording
from spanproof.serve.web import Response, error_response
from spanproof.serve.why.task import Task
from spanproof.table.copies import drop_items, find_copies

_HOW: Final = How(max_bytes=sys.maxsize, keep_going=True)  # the messages are bounded already


def decode_messages(
    messages: list[tuple[str, bytes]], task: Task, *, is_partial: bool
) -> tuple[Recording, int]:
    """(the items without their copies, the number of unreadable parts).

    Empties the list, to free its memory.
    """
    wires = {
        signal: replace(Wire.of([data for of, data in messages if of == signal]), ours=False)
        for signal in sorted({"traces", *(signal for signal, _data in messages)})
    }
    messages.clear()
    source = Source(path="store", data=np.zeros(0, np.uint8), compression="", stored_bytes=0)
    reading = read_wires(source, "otlp-protobuf", wires, _HOW)
    del wires
    items = drop_items(reading.mixed, find_copies([reading.mixed])[0])
    recording = Recording(items, names=task.names, missing="both" if is_partial else None)
    return recording, len(reading.left_out)


def explain_failure(error: UsageError | TraceError | OSError) -> Response:
    if isinstance(error, UsageError):
        return error_response(500, f"the settings cannot be used: {error.message}")
    cause = error.found if isinstance(error, TraceError) else error.strerror
    return error_response(500, f"the store cannot be read: {cause}")
