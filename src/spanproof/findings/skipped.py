"""What a reader skipped or guessed, in sentences: the same for every command."""

from __future__ import annotations

from collections.abc import Container, Iterator, Mapping
from typing import Final

from spanproof.findings.durations import plural
from spanproof.findings.printable import printable

UNKNOWN_KEY: Final = "unknown_key:"
"""Begins the note of each key that a format does not have; the key follows."""
COPIES: Final = "copies_dropped"
EMPTY_STORE: Final = "empty_store"
EVICTED: Final = "evicted_spans"
INVALID_TEXT: Final = "invalid_text"
INTEGER_AS_DOUBLE: Final = "integer_as_double"

_SKIPPED: Final = {  # note: what it counts, and what became of that
    "other_lines": ("line", "of other output skipped"),
    "other_records": ("item", "without a trace skipped"),
    "unmatched_text": ("line", "without an event skipped"),
    "start_event": ("event", "taken for a start, since the clock has no count of its host"),
    "trailing_bytes": ("byte", "after the end of the gzip data skipped"),
    "shortened": ("value", "cut short by console.log"),
    "wrong_wire_type": ("field", "of the wrong wire type skipped"),
    "unread_field": ("field", "of unknown meaning skipped"),
    "unknown_kind": ("span", "of an unknown kind read without a kind"),
    "unknown_reference": ("reference", "of an unknown type read as a link"),
    "foreign_parent": ("CHILD_OF reference", "to no span of the same trace read as a link"),
    "unknown_process": ("span", "of an unlisted process read without a service"),
    "without_resource": ("span", "cut out of a request read without a service"),
    "trace_warnings": ("warning", "from Jaeger about a trace skipped"),
    INVALID_TEXT: ("string", "with invalid Unicode repaired with U+FFFD"),
    INTEGER_AS_DOUBLE: ("integer", "beyond 64 bits or with a fraction read as a double"),
    "times_without_zone": ("span", "without a time zone read as UTC"),
    "event_seconds": ("event", "timed to the second only"),
    EVICTED: ("older span", "evicted by the server (--max-size, --max-age)"),
}
_SKIPPED_IN_LOGS: Final = _SKIPPED | {  # of consensus protocols
    "other_lines": ("line", "without an event skipped"),
    "unread_lines": ("line", "that may hold an event could not be read"),
}
_KEYS_MAX: Final = 8


def describe_skipped(notes: Mapping[str, int], signals: Container[str] = ()) -> Iterator[str]:
    """A sentence for each such note, and one for all unknown keys, the rarest first."""
    words = _SKIPPED_IN_LOGS if "consensus_events" in signals else _SKIPPED
    if EMPTY_STORE in notes:
        yield "the store is empty: nothing has arrived since it was created or cleared"
    for note, (noun, what) in words.items():
        if notes.get(note):
            yield f"{plural(notes[note], noun)} {what}"
    unknown = sorted((n, note) for note, n in notes.items() if note.startswith(UNKNOWN_KEY))
    if unknown:
        named = [f"{printable(note.removeprefix(UNKNOWN_KEY))} ({n:,})" for n, note in unknown]
        listed = ", ".join(named[:_KEYS_MAX] + ["…"] * (len(named) > _KEYS_MAX))
        yield f"{plural(len(named), 'unknown key')} not interpreted: {listed}"
