"""The map: which starts, ends and events of spans are which events of a specification.

    [trace]
    lossy = ["log"]

    [spans]
    "POST /order" = "order"

    [event.reply]
    select = { kind = "server" }
    at     = "end"
    data   = ["attr:http.response.status_code"]

docs/conform.md explains every key.
"""

from __future__ import annotations

from typing import Any, Final, NamedTuple, cast, get_args

from spanproof.history.recorded.mapping import FIELD, Part, Predicate, Source
from spanproof.order.event_order import CERTAIN, EVERY_BUILDER, USUAL
from spanproof.order.relations import Relation
from spanproof.recording.keys import KeyReader
from spanproof.recording.settings import parsed
from spanproof.topics.processes.conformance.components import Observation
from spanproof.topics.processes.conformance.outcomes import Gaps
from spanproof.topics.processes.lts.sources import read_source

BY_TRACE: Final = (Part(FIELD, "trace"),)
SPAN_EVENT: Final = "event:"
_SHAPE: Final = (
    'write the map in TOML, with the tables [spans] ("span" = "event"), [event.NAME], [trace]'
)
_TRACE_KEYS: Final = ("hidden", "lossy", "complete", "gaps", "by", "process", "edges", "timed")
_RULE_KEYS: Final = ("select", "at", "channel", "data", "sends", "receives")
_EDGES: Final = {
    "usual": USUAL,
    "definite": CERTAIN,
    "program": frozenset({Relation.TEMPORAL}),
    **{relation.label: frozenset({relation}) for relation in EVERY_BUILDER},
}


class Field(NamedTuple):
    """One value of an event, and how it is translated."""

    source: Source
    names: tuple[tuple[str, str], ...] = ()  # pattern, value
    default: str | None = None
    number: str = ""  # the values of fields with the same name count from 0 in each trace


class Rule(NamedTuple):
    """The selected spans do the event `channel.data…` at their start, end or span events."""

    name: str
    select: Predicate
    channel: str
    data: tuple[Field, ...] = ()
    at: str = "start"
    sends: Source = ()
    receives: Source = ()


class EventMap(NamedTuple):
    """Events with one value of `by` are a trace; if it is empty, all are."""

    rules: tuple[Rule, ...] = ()
    observation: Observation = Observation()
    gaps: Gaps = "unknown"
    by: Source = BY_TRACE
    process: Source = ()
    edges: frozenset[Relation] = USUAL | _EDGES["program"]
    timed: bool = False  # the clock of a process also orders the points of spans that overlap


def read_map(path: str) -> EventMap:
    """Raises UsageError, with file and line."""
    found = parsed(*read_source(path), ("trace", "spans", "event"), _SHAPE)
    events, spans = found.tables.get("event", {}), found.tables.get("spans", {})
    rules = [_Reader(found, "event", name).rule(table) for name, table in events.items()]
    rules += [_Reader(found, "spans", name).by_name(event) for name, event in spans.items()]
    return _Reader(found, "trace").event_map(found.tables.get("trace", {}), tuple(rules))


def spelt(value: object) -> str:
    """A value of an attribute as CSPm writes it."""
    return str(value).lower() if isinstance(value, bool) else str(value)


class _Reader(KeyReader):
    def event_map(self, told: Any, rules: tuple[Rule, ...]) -> EventMap:
        table = self._table(told, _TRACE_KEYS)
        hidden, lossy = (self._texts(table.get(key, []), key) for key in ("hidden", "lossy"))
        kinds = self._texts(table.get("edges", ["usual", "program"]), "edges")
        return EventMap(
            rules,
            Observation(hidden, lossy, self._flag(table.get("complete", False), "complete")),
            cast("Gaps", self._one_of(table.get("gaps", "unknown"), get_args(Gaps), "gaps")),
            () if table.get("by") == "all" else self._place(table, "by") or BY_TRACE,
            self._place(table, "process"),
            frozenset(r for kind in kinds for r in _EDGES[self._one_of(kind, _EDGES, "edges")]),
            self._flag(table.get("timed", False), "timed"),
        )

    def by_name(self, event: Any) -> Rule:
        name = self._path[-1]
        if isinstance(event, dict):
            raise self._wrong(
                "expected an event name, found a table", "quote a span name that contains dots"
            )
        return Rule(name, self._predicate({"name": name}), self._text(event))

    def rule(self, told: Any) -> Rule:
        name, table = self._path[-1], self._table(told, _RULE_KEYS)
        at = self._text(table.get("at", "start"), "at")
        if not at.startswith(SPAN_EVENT):
            self._one_of(at, ("start", "end", f"{SPAN_EVENT}NAME"), "at")
            if "select" not in table:
                raise self._wrong(
                    "the rule does not select any spans", 'add select = { name = "GET /cart" }'
                )
        return Rule(
            name,
            self._predicate(table.get("select", {}), "select"),
            self._text(table.get("channel", name), "channel"),
            tuple(map(self._field, _listed(table.get("data", [])))),
            at,
            self._place(table, "sends"),
            self._place(table, "receives"),
        )

    def _field(self, told: Any) -> Field:
        if not isinstance(told, dict):
            return Field(self._source(told, "data"))
        table = self._table(told, ("from", "map", "default", "number"), "data")
        if "from" not in table:
            raise self._wrong("the field has no source", 'add from = "attr:app.key"', "data")
        names = table.get("map", {})
        if not isinstance(names, dict):
            raise self._wrong(f"{names!r} is not a table", 'write map = { "2*" = "ok" }', "data")
        return Field(
            self._source(table["from"], "data"),
            tuple((pattern, spelt(value)) for pattern, value in names.items()),
            spelt(table["default"]) if "default" in table else None,
            self._text(table.get("number", ""), "data"),
        )

    def _place(self, table: dict[str, Any], key: str) -> Source:
        return self._source(table[key], key) if key in table else ()

    def _text(self, value: Any, *keys: str) -> str:
        if not isinstance(value, str):
            raise self._wrong(f"{value!r} is not a string", "write a name in quotes", *keys)
        return value

    def _texts(self, told: Any, key: str) -> tuple[str, ...]:
        return tuple(self._text(value, key) for value in _listed(told))


def _listed(told: Any) -> list[Any]:
    return told if isinstance(told, list) else [told]
