"""`Journal`: the events of one cluster, as columns; and `Writer`, which makes one.

Decides how an event is stored. Refuses to know formats, protocols and what is right.
"""

from __future__ import annotations

import json
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import cached_property
from itertools import chain
from typing import Any, Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.errors import LimitError, TraceError
from spanproof.journal.signs import Sign
from spanproof.journal.summaries import Flaw, Preparation, Replication
from spanproof.vocabulary.consensus import (
    COLUMNS,
    EVENTS,
    FAMILIES,
    NODES_MAX,
    NUMBER_MAX,
    TERM_MAX,
    Kind,
    halves_of,
    voters_text,
)
from spanproof.vocabulary.windows import NO_EDGES, Edges

STORED: Final = ("kind", "node", *COLUMNS, "cause", "place", "time")
NUMBERS: Final = ("term", "index", "mark")
_OF_RAFT: Final = frozenset({*FAMILIES["raft"], Kind.RESTARTED, Kind.LEADER_TRUSTED})
_BOUNDS: Final = {NUMBER_MAX: "2^53", TERM_MAX: "2^64 - 1"}
Row = tuple[int, int, int, int, int, int, int, int, int, int]


class Answers(Enum):
    """When a vote, an acknowledgement or a promise is written down."""

    LEAVING = "as they leave"
    QUEUED = "when queued"  # before the fsync that they wait for
    IN_TRANSIT = "in transit"  # by the network: the order of lines is not the node's


@dataclass(frozen=True, eq=False, kw_only=True)
class Journal:
    """Every column is int64 with an entry an event; −1 is "not recorded".

    kind        a `Kind`; its row of `EVENTS` says what the next five mean
    node, peer  rows of `nodes`
    term        a term, or a proposal number
    index       of a log entry, or a slot
    mark        an entry's term, or another proposal number
    value       a row of `values`
    cause       of a received message: the last event of its sender that came before it
    place       the line, from 1; for spans the span's row
    time        nanoseconds, or 0

    `declared`: kinds that were recorded even if none occurs. `proposals`: what the log calls each
    proposal number. `n_records`: lines or span events that were read. `in_one_order`: one observer
    wrote all rows, so that the order holds between nodes too. `from_log`: its writer may have
    left out any kind of event. `doubts`: by kind, why such events may be missing or misread.
    `doubts_at_lines`: the kinds whose doubt names a line of the log.
    `cluster`: its name, where a log has several. `paths`: each event's file, if it has several.
    `edges`: where events may be missing. `is_numbered`: each node counts its events, so gaps show.
    `first_order`: of spans, the logical clock of its first event, or else its time.
    `signs`: of a server's log, what its lines show of the leadership.

    Raft's terms and indexes have 64 bits without a sign. The columns hold those above 2^53 as
    2^53 + 1 + their position in `large`, which keeps their order and which of them are consecutive.
    `number`, `rows` and `fields` give the numbers themselves.
    """

    kind: Int64
    node: Int64
    term: Int64
    index: Int64
    peer: Int64
    mark: Int64
    value: Int64
    cause: Int64
    place: Int64
    time: Int64
    nodes: Sequence[str]
    values: Sequence[Hashable]
    n_records: int
    declared: frozenset[Kind] = frozenset()
    answers: Answers = Answers.LEAVING
    proposals: Sequence[str] = ()
    in_one_order: bool = False
    of_spans: bool = False
    is_summed_up: bool = False  # it has spans that sum up rounds, and no numbered events
    summaries: Sequence[Replication | Preparation] = ()
    flaws: Mapping[Flaw, int] = field(default_factory=dict)  # of spans, counted
    from_log: bool = False
    doubts: Mapping[Kind, str] = field(default_factory=dict)
    doubts_at_lines: frozenset[Kind] = frozenset()
    cluster: str = ""
    edges: Edges = NO_EDGES
    is_numbered: bool = False
    first_order: int = 0
    paths: Sequence[str] = ()
    large: Sequence[int] = ()
    signs: Sequence[Sign] = ()

    def __len__(self) -> int:
        return int(self.kind.size)

    @cached_property
    def occurring(self) -> frozenset[Kind]:
        return frozenset(map(Kind, np.flatnonzero(np.bincount(self.kind)).tolist()))

    @cached_property
    def recorded(self) -> frozenset[Kind]:
        return self.occurring | self.declared

    @cached_property
    def families(self) -> list[str]:
        """The kinds of protocol that it records."""
        return [name for name, kinds in FAMILIES.items() if not self.recorded.isdisjoint(kinds)]

    @cached_property
    def actors(self) -> list[int]:
        """The nodes that did something themselves."""
        return np.flatnonzero(np.bincount(self.node[self.node >= 0])).tolist()

    def rows(self, *kinds: int) -> list[tuple[int, ...]]:
        """(row, kind, node, term, index, peer, mark, value) of the events of these kinds."""
        wanted = np.zeros(len(Kind), np.bool_)
        wanted[list(kinds)] = True
        rows = np.flatnonzero(wanted[self.kind])
        columns = (self.listed(name, rows) for name in STORED[:7])
        return list(zip(rows.tolist(), *columns, strict=True))

    def listed(self, column: str, rows: slice | Int64 = slice(None)) -> list[int]:
        stored: list[int] = getattr(self, column)[rows].tolist()
        return list(map(self.number, stored)) if self.large and column in NUMBERS else stored

    def number(self, stored: int) -> int:
        """The term or the index that a column's entry stands for."""
        return self.large[stored - NUMBER_MAX - 1] if stored > NUMBER_MAX else int(stored)

    def text(self, value: int) -> str:
        return str(self.values[value]) if value >= 0 else ""

    def name(self, node: int) -> str:
        return self.nodes[node] if node >= 0 else ""

    def get_path(self, row: int) -> str:
        """Return the event's file; "" unless the journal has several."""
        return self.paths[row] if self.paths else ""

    def proposal(self, number: int) -> str | int:
        return self.proposals[number] if self.proposals and number >= 0 else int(number)

    def halves(self, value: int) -> list[list[int]]:
        """The one or two sets of voters of a configuration."""
        return [[self._rows[name] for name in half] for half in halves_of(self.text(value))]

    @cached_property
    def _rows(self) -> dict[str, int]:
        return {name: row for row, name in enumerate(self.nodes)}

    def fields(self, row: int) -> dict[str, Any]:
        """What an event says, by the names of its attributes."""
        said: dict[str, Any] = {}
        for name, column in EVENTS[Kind(self.kind[row])].fields.items():
            if (number := int(getattr(self, column)[row])) >= 0:
                spelt = {"peer": self.name, "value": self.text}.get(column)
                said[name] = spelt(number) if spelt else self.number(number)
        return said

    def taken(self, rows: slice | Int64) -> Journal:
        """These events alone; `cause` still counts the rows of the whole."""
        return replace(self, **{name: getattr(self, name)[rows] for name in STORED})


class _Numbered(dict[Any, int]):
    """Things → their numbers, by first appearance; None is −1."""

    def __init__(self) -> None:
        super().__init__({None: -1})
        self.things: list[Any] = []

    def __missing__(self, thing: Hashable) -> int:
        self[thing] = len(self.things)
        self.things.append(thing)
        return self[thing]


class Writer:
    """Rows in the order of `Journal`'s columns; `nodes[name]` and `values[value]` number things."""

    def __init__(self) -> None:
        self.rows: list[Row] = []
        self.nodes, self.values = _Numbered(), _Numbered()

    def add(
        self,
        kind: Kind,
        node: str | None,
        said: Mapping[str, Any],
        place: int,
        time: int = 0,
        cause: int = -1,
    ) -> None:
        """An event by the names of its attributes. Raises ValueError for one that is unusable."""
        event, row = EVENTS[kind], dict.fromkeys(COLUMNS, -1)
        for nth, (name, column) in enumerate(event.fields.items()):
            given = said.get(name)
            if given is None:
                if nth < event.n_required:
                    raise ValueError(f"the event {kind.name.lower()} has no field {name}")
            elif column == "peer":
                row[column] = self.nodes[str(given)]
            elif name == "voters" and isinstance(given, list | tuple):
                row[column] = self.values[voters_text(tuple(given))]
            elif column == "value":
                row[column] = self.values[text_of(given)]
            else:
                row[column] = whole(given, name, TERM_MAX if kind in _OF_RAFT else NUMBER_MAX)
        term, index, peer, mark, value = row.values()
        self.rows.append(
            (kind, self.nodes[node], term, index, peer, mark, value, cause, place, time)
        )

    def journal(self, n_records: int, **about: Any) -> Journal:
        """Raises TraceError where numbers are too large, LimitError for too many nodes."""
        columns, large = _to_columns(self.rows)
        changed = columns["value"][columns["kind"] == Kind.CONFIGURATION_CHANGED]
        for value in dict.fromkeys(changed[changed >= 0].tolist()):
            for name in chain(*halves_of(str(self.values.things[value]))):
                _ = self.nodes[name]
        if len(self.nodes.things) > NODES_MAX:
            raise LimitError(
                f"{len(self.nodes.things):,} nodes, over the limit of {NODES_MAX:,} in one cluster",
                hint="check one cluster at a time",
            )
        return Journal(
            **columns,
            nodes=self.nodes.things,
            values=self.values.things,
            n_records=n_records,
            large=large,
            **about,
        )


def _to_columns(rows: list[Row]) -> tuple[dict[str, Any], list[int]]:
    """The columns of a journal, and its `large`."""
    table: Any
    try:
        table = np.fromiter(chain.from_iterable(rows), np.int64, len(rows) * len(STORED))
    except OverflowError:
        table = np.array(rows, object)
    except (TypeError, ValueError):
        raise TraceError("a term or an index is not a 64-bit integer") from None
    columns = dict(zip(STORED, table.reshape(-1, len(STORED)).T.copy(), strict=True))
    found = set()
    for name in NUMBERS:
        for row in np.flatnonzero((columns[name] < -1) | (columns[name] > NUMBER_MAX)).tolist():
            number, kind = int(columns[name][row]), columns["kind"][row]
            most = TERM_MAX if kind in _OF_RAFT else NUMBER_MAX
            if not 0 <= number <= most:
                message = f"{number} is not a term or an index (0 to {_BOUNDS[most]})"
                raise TraceError(message, f"line {columns['place'][row]}")
            found |= {number - 1, number, number + 1}
    large = sorted(found - {NUMBER_MAX})
    stored = {number: at for at, number in enumerate(large, NUMBER_MAX + 1)}
    for name in NUMBERS if large else ():
        columns[name][:] = [stored.get(number, number) for number in columns[name].tolist()]
    try:
        return {name: np.asarray(column, np.int64) for name, column in columns.items()}, large
    except OverflowError:
        raise TraceError("a time is not a 64-bit integer") from None


def text_of(value: Any) -> str:
    """Equal JSON values get equal texts."""
    return json.dumps(value, sort_keys=True) if isinstance(value, dict | list) else str(value)


def whole(given: Any, name: str, most: int = NUMBER_MAX) -> int:
    """A term, an index or a proposal number, from a number or its digits. Raises ValueError."""
    if isinstance(given, str) and given.isascii() and given.isdecimal() and len(given) <= 20:
        given = int(given)
    if type(given) is float and given.is_integer() and given <= NUMBER_MAX:  # else it is rounded
        given = int(given)
    if type(given) is not int or not 0 <= given <= most:
        raise ValueError(f"{name} is {given!r:.40}, not a whole number from 0 to {_BOUNDS[most]}")
    return given
