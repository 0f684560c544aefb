"""Histories in the formats of other tools, and as spans."""

from __future__ import annotations

from spanproof.errors import UsageError
from spanproof.history import History, Transactions

FORMATS = ("ndjson", "edn", "json", "plume")


def write(history: History | Transactions, form: str, *, spans: bool = False) -> str:
    """A history as text; read again with its object and initial value, it is the same.

    ndjson  our own lines, an operation or a transaction each; with `spans` also the span of each
    edn     events as Jepsen, Knossos and Elle read them
    json    the same events, as elle-cli reads them
    plume   transactions of integers, r(key,value,session,transaction); times are left out

    An operation behind one that never returned, and one whose process nobody knows, gets a process
    of its own in edn and json, as Jepsen has it. Raises UsageError for what a format cannot say.
    O(operations).
    """
    from spanproof.formats.histories import jepsen_writer as events
    from spanproof.formats.histories import lines_writer as lines
    from spanproof.formats.histories import plume_writer as plume

    match form:
        case "ndjson":
            return lines.text(history, spans=spans)
        case "edn" | "json":
            return events.text(history, form)
        case "plume":
            return plume.text(history)
    raise UsageError(f"histories cannot be written as {form!r}", f"formats: {', '.join(FORMATS)}")
