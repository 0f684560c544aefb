"""Rows of a table → what their spans carry: attributes, resource, status, events, links.

Decides how much of it a page gets. What is left out is counted; a value that is cut says so.
"""

from __future__ import annotations

import json
from typing import Any, Final

import numpy as np

from spanproof.arrays import Mask
from spanproof.drawing.waterfall.model import Attributes, Contents, Event, Link
from spanproof.errors import TraceError
from spanproof.findings.credentials import hide_credentials, hide_in_message, hide_value
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.order.names import spelt
from spanproof.table.identity import raw_ids
from spanproof.table.table import Table
from spanproof.table.values import python_value
from spanproof.vocabulary.calls import STATEMENT

ATTRIBUTES_MAX: Final = 64  # of one span, resource, event or link
ITEMS_MAX: Final = 32  # events, and links, of one span
VALUE_MAX: Final = 2000  # characters: the top of a stack trace
SPAN_MAX: Final = 20_000  # characters of one span
PAGE_MAX: Final = 1_500_000  # characters of all spans; marked ones may take as much again
_AROUND: Final = 16  # characters that a page spends on any text, however short
_SCALARS: Final = ("str", "int", "double", "bool", "bytes")


class SpanContents:
    """The contents of spans by row, until the room is spent. O(log rows + what is given)."""

    def __init__(self, table: Table, marked: Mask) -> None:
        self._table, self._marked = table, marked
        self._spent = self._limit = 0
        self._resources: dict[tuple[int, bool], Attributes] = {}
        self._distinct: set[Attributes] = set()
        self._raw = {
            (batch, column): raw_ids(table, batch, column)
            for batch, column in (
                ("spans", "parent_span_id"),
                ("links", "trace_id"),
                ("links", "span_id"),
            )
        }

    def __call__(self, row: int) -> Contents:
        marked = bool(self._marked[row])
        self._limit = min(self._spent + SPAN_MAX, PAGE_MAX * (2 if marked else 1))
        message = hide_in_message(self._cell("spans", "status_message", row))
        message = self._text(message) if self._has_room() else printable(message)
        scope = self._cell("spans", "scope", row)
        made_by = (printable(self._cell("scopes", column, scope)) for column in ("name", "version"))
        resource = self._resource(self._cell("scopes", "resource", scope), marked)
        attributes = self._attributes("span_attributes", row)
        of_events, of_links = self._owned("events", row), self._owned("links", row)
        events = tuple(self._event(at) for at in of_events[:ITEMS_MAX] if self._has_room())
        links = tuple(self._link(at) for at in of_links[:ITEMS_MAX] if self._has_room())
        return Contents(
            parent_id=self._id("spans", "parent_span_id", row),
            message=message,
            scope=" ".join(made_by).strip(),
            attributes=attributes,
            resource=resource,
            events=events,
            n_events_more=len(of_events) - len(events),
            links=links,
            n_links_more=len(of_links) - len(links),
        )

    def _has_room(self) -> bool:
        return self._spent < self._limit

    def _cell(self, batch: str, column: str, row: int) -> Any:
        return getattr(self._table, batch).column(column)[row].as_py()

    def _owned(self, batch: str, owner: int) -> range:
        """The rows of a batch that belong to a row of its owner: they are one slice."""
        owners = self._table.numbers(batch, "parent_id")
        return range(*np.searchsorted(owners, np.array([owner, owner + 1], owners.dtype)).tolist())

    def _id(self, batch: str, column: str, row: int) -> str:
        raw = self._cell(batch, column, row) or self._raw[batch, column].get(row, b"")
        return self._name(spelt(raw))

    def _resource(self, row: int, marked: bool) -> Attributes:
        """Paid for once: a page holds equal resources once."""
        if (row, marked) not in self._resources:
            before = self._spent
            found = self._resources[row, marked] = self._attributes("resource_attributes", row)
            if found in self._distinct:
                self._spent = before
            self._distinct.add(found)
        return self._resources[row, marked]

    def _event(self, row: int) -> Event:
        return Event(
            self._name(hide_in_message(self._cell("events", "name", row))),
            self._cell("events", "time_unix_nano", row),
            self._attributes("event_attributes", row),
        )

    def _link(self, row: int) -> Link:
        return Link(
            self._id("links", "trace_id", row),
            self._id("links", "span_id", row),
            self._attributes("link_attributes", row),
        )

    def _attributes(self, batch: str, owner: int) -> Attributes:
        rows = self._owned(batch, owner)
        keys = [(self._cell(batch, "key", row), row) for row in rows]
        statement = next((self._value(batch, row) for key, row in keys if key in STATEMENT), "")
        pairs = tuple(
            (self._name(key), self._text(hide_value(key, self._value(batch, row), statement)))
            for key, row in keys[:ATTRIBUTES_MAX]
            if self._has_room()
        )
        return Attributes(pairs, len(rows) - len(pairs))

    def _value(self, batch: str, row: int) -> str:
        """Text as it is, bytes in hex, anything else as JSON writes it."""
        held = (self._cell(batch, column, row) for column in _SCALARS)
        value = next((one for one in held if one is not None), None)
        try:
            if value is None and (wire := self._cell(batch, "ser", row)):
                value = python_value(wire)
            if isinstance(value, bytes):
                return value.hex()
            if isinstance(value, str):
                return value
            return json.dumps(value, ensure_ascii=False, default=bytes.hex)
        except (RecursionError, TraceError):
            return "… (nested too deeply to show)"

    def _name(self, text: str) -> str:
        return self._paid(printable(text))

    def _text(self, text: str) -> str:
        """With its lines and their indentation, as a stack trace or a query needs them."""
        text = hide_credentials(text)
        lines = text[:VALUE_MAX].replace("\r\n", "\n").replace("\t", "  ").split("\n")
        shown = "\n".join(printable(line, 2 * VALUE_MAX) for line in lines)
        if len(text) > VALUE_MAX:
            shown += f"… ({plural(len(text) - VALUE_MAX, 'more character')} in the file)"
        return self._paid(shown)

    def _paid(self, shown: str) -> str:
        self._spent += len(shown) + _AROUND
        return shown
