"""The records that the handlers of `logging` format. Source: Python 3.9 to 3.14.

By then a record has passed the program's levels and filters, and its arguments need not be
formatted again, which could run a query. No handler is added, so `lastResort` and `basicConfig`
work as before, and a handler that counts the frames above it finds none of the probe.
"""

from __future__ import annotations

from typing import Any

from ..guard import Call, Steps, around
from ..logs import write_record
from ..objects import is_a, peek, read_text


def copy_records(logging: Any) -> None:
    @around(logging.Handler, "format")
    def format_record(call: Call) -> Steps:
        yield
        record = call.get(1, "record")
        if call.error is None and is_a(record, logging.LogRecord):
            write_record(record, read_text(peek(record, "message")) or call.result)
