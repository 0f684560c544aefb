"""What spans say at the places that a mapping names, span by span and as columns.

Decides how a place is read and when a condition holds. Refuses to know what it is read for.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from fnmatch import translate
from functools import cached_property
from re import compile as regex
from typing import Any, Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Bytes, Int32, Int64, Mask
from spanproof.errors import TraceError
from spanproof.execution.numbering import distinct, first_met
from spanproof.history.recorded.cells import Cells, Pool
from spanproof.history.recorded.mapping import (
    ATTRIBUTE,
    EVENT,
    RESOURCE,
    WORD,
    Condition,
    Part,
    Predicate,
    Source,
)
from spanproof.table import Table, views
from spanproof.table.identity import Identity
from spanproof.table.values import python_value
from spanproof.vocabulary.otlp import SpanKind, ValueType

_STATUS: Final = ("unset", "ok", "error")
_WORDS_MAX: Final = 1000
_FAR_NS: Final = 2**61


class Places:
    """Values of the spans of one table. Each place costs O(attributes) and a sort of its values.

    coarse_ns  int64[spans]  how coarse its times are: t stands for [t, t + coarse_ns)
    """

    def __init__(
        self, identity: Identity, coarse_ns: Int64 | None = None, within: Mask | None = None
    ) -> None:
        self.identity, self.table = identity, identity.table
        self.coarse_ns = np.ones(len(self.table), np.int64) if coarse_ns is None else coarse_ns
        self._attributes = {of: _Attributes(self.table, of) for of in ("span", "event", "resource")}
        self._tests: dict[Condition, Mask] = {}
        self._names: dict[Source, tuple[Int32, list[str]]] = {}
        self._within = np.ones(len(self.table), np.bool_) if within is None else within

    def within(self, rows: Mask) -> Places:
        """The same, but that no condition holds outside of these spans."""
        found = Places(self.identity, self.coarse_ns, rows)
        found._attributes, found._tests, found._names = self._attributes, self._tests, self._names
        return found

    def __len__(self) -> int:
        return len(self.table)

    @cached_property
    def start(self) -> Int64:
        """int64[spans]: Unix nanoseconds, of which sums and differences fit as well."""
        return np.clip(self.table.numbers("spans", "start_time_unix_nano"), 0, _FAR_NS)

    @cached_property
    def end(self) -> Int64:
        """int64[spans]: the same; 0 where the span has no end, or one before its start."""
        end = self.table.numbers("spans", "end_time_unix_nano")
        return np.where((end >= self.start) & (end < _FAR_NS), end, 0)

    def holds(self, predicate: Predicate) -> Mask:
        """bool[spans]: where all of it does."""
        found = self._within.copy()
        for condition in predicate:
            found &= self._tested(condition)
        return found

    def any_of(self, conditions: Iterable[Condition]) -> Mask:
        """bool[spans]: where one of them holds."""
        found = np.zeros(len(self), np.bool_)
        for condition in conditions:
            found |= self._tested(condition)
        return found

    def _tested(self, condition: Condition) -> Mask:
        if condition not in self._tests:
            pool = Pool("exact")
            codes, values = pool.distinct(self._part(condition.part, pool))
            accepts = _test(condition.accepted)
            fits = np.array([accepts(value) for value in values] + [False], np.bool_)
            self._tests[condition] = fits[codes]
        return self._tests[condition]

    def cells(self, source: Source, pool: Pool) -> Cells:
        """The value of each span there; of several parts their texts with a space between."""
        if len(source) == 1:
            return self._part(source[0], pool)
        codes, names = self.names(source)
        return pool.cells([*names, ...]).at(codes)

    def first(self, sources: Iterable[Source], pool: Pool) -> Cells:
        """What the first of these places says, for each span."""
        found = Cells.nothing(len(self))
        for source in sources:
            if found.there.all() and len(self):
                break
            found = found.or_else(lambda source=source: self.cells(source, pool))  # type: ignore[misc] # mypy cannot infer a lambda with a default
        return found

    def first_name(self, sources: Sequence[Source]) -> tuple[Int32, list[str]]:
        """(int32[spans], the names): what the first place that says anything says, or −1."""
        if len(sources) == 1:
            return self.names(sources[0])
        pool = Pool("exact")
        codes, values = pool.distinct(self.first(sources, pool))
        return codes, list(map(_text, values))

    def names(self, source: Source) -> tuple[Int32, list[str]]:
        """(int32[spans], the names): −1 where one of the parts is not there. Read once."""
        if source not in self._names:
            self._names[source] = self._named(source)
        return self._names[source]

    def _named(self, source: Source) -> tuple[Int32, list[str]]:
        codes, texts = np.zeros(len(self), np.int64), [""]
        for part in source:
            pool = Pool("exact")
            more, values = pool.distinct(self._part(part, pool))
            both = codes * max(len(values), 1) + more
            both[(codes < 0) | (more < 0)] = -1
            known, place = distinct(both)
            front, back = np.divmod(known, max(len(values), 1))
            joined = [
                f"{texts[a]} {_text(values[b])}".strip() if number >= 0 else ""
                for number, a, b in zip(known.tolist(), front.tolist(), back.tolist(), strict=True)
            ]
            absent = int(known.size > 0 and known[0] < 0)
            codes, texts = place - absent, joined[absent:]
        return codes.astype(np.int32), texts

    def _part(self, part: Part, pool: Pool) -> Cells:
        found = Cells.nothing(len(self))
        if part.of == ATTRIBUTE:
            rows, owners = self._attributes["span"].having(part.key)
            found.put(owners, self._attributes["span"].cells(rows, pool))
        elif part.of == EVENT:
            events = self._attributes["event"]
            rows, owners = events.having(part.key)
            codes, texts = self.table.codes("events", "name")
            mine = codes[owners] == views.code_of(texts, part.about)
            spans = self.table.numbers("events", "parent_id")[owners[mine]]
            found.put(spans, events.cells(rows[mine], pool))
        elif part.of == RESOURCE:
            of_resources = self._attributes["resource"]
            rows, owners = of_resources.having(part.key)
            told = Cells.nothing(self.table.resources.num_rows)
            told.put(owners, of_resources.cells(rows, pool))
            found = told.at(self.identity.resource)
        elif part.of == WORD:
            plain = Pool("exact")
            codes, values = plain.distinct(self._part(Part(ATTRIBUTE, part.key), plain))
            words = [_word(value, part.about) for value in values]
            found = pool.cells([*words, ...]).at(codes)
        else:
            found = self._field(part.key, pool)
        return found

    def _field(self, name: str, pool: Pool) -> Cells:
        table, identity = self.table, self.identity
        if name in ("name", "message"):
            codes, texts = table.codes("spans", "name" if name == "name" else "status_message")
            return pool.cells([text or ... for text in texts.to_pylist()] + [...]).at(codes)
        if name == "kind":
            kinds = np.minimum(table.numbers("spans", "kind").astype(np.uint32), len(SpanKind))
            return pool.cells([kind.name.lower() for kind in SpanKind] + [...]).at(kinds)
        if name == "status":
            status = views.values(table.spans.column("status_code")).astype(np.uint32)
            return pool.cells([*_STATUS, ...]).at(np.minimum(status, len(_STATUS)))
        if name == "trace":
            known, first, place = np.unique(identity.trace, return_index=True, return_inverse=True)
            ids = views.taken(table.spans.select(["trace_id"]), first).column(0).to_pylist()
            told = [
                (id_.hex() if id_ else f"trace {number}") if number >= 0 else ...
                for number, id_ in zip(known.tolist(), ids, strict=True)
            ]
            return pool.cells(told).at(place)
        parent = (identity.trace.astype(np.int64) << 32) | identity.named
        found = pool.integers(parent)
        found.kind[identity.named < 0] = 0
        return found


class _Attributes:
    """The attributes of spans, or of events."""

    def __init__(self, table: Table, of: str) -> None:
        self._table, self._name = table, f"{of}_attributes"
        self._keys, self._texts = table.codes(self._name, "key")
        self._owner = table.numbers(self._name, "parent_id")
        self._having: dict[str, tuple[Int64, Int32]] = {}

    def having(self, key: str) -> tuple[Int64, Int32]:
        """(attributes with that key, whose they are)."""
        if key not in self._having:
            rows = views.find_text(self._keys, self._texts, key)
            self._having[key] = rows, self._owner[rows]
        return self._having[key]

    @cached_property
    def _type(self) -> Bytes:
        return self._table.numbers(self._name, "type")

    @cached_property
    def _int(self) -> Int64:
        return self._table.numbers(self._name, "int")

    @cached_property
    def _text(self) -> tuple[Int32, pa.StringArray]:
        return self._table.codes(self._name, "str")

    def cells(self, rows: Int64, pool: Pool) -> Cells:
        """The values of these attributes."""
        if not rows.size:
            return Cells.nothing(0)
        found, types = Cells.nothing(rows.size), self._type[rows]
        codes, texts = self._text
        for kind in distinct(types)[0].tolist():
            mine = np.flatnonzero(types == kind)
            if kind == ValueType.INT:
                found.put(mine, pool.integers(self._int[rows[mine]]))
            elif kind == ValueType.STR:
                place, known = first_met(codes[rows[mine]])  # whatever the dictionary's order
                strings = views.taken(texts, known).to_pylist()
                found.put(mine, pool.cells(strings).at(place))
            elif kind != ValueType.MISSING:
                column = {
                    ValueType.BOOL: "bool",
                    ValueType.DOUBLE: "double",
                    ValueType.BYTES: "bytes",
                }.get(ValueType(kind), "ser")
                batch = getattr(self._table, self._name).select([column])
                values = views.taken(batch, rows[mine]).column(0).to_pylist()
                found.put(
                    mine, pool.cells(list(map(_plain, values)) if column == "ser" else values)
                )
        return found


def _plain(wire: bytes | None) -> Any:
    """A nested value; one that cannot be read is none."""
    try:
        return None if wire is None else python_value(wire)
    except TraceError:
        return ...


def _word(value: Any, which: str) -> Any:
    """A word of a command; a question mark stands for one that was taken out. Of several commands,
    a line each, nobody can tell which is meant."""
    one = isinstance(value, str) and "\n" not in value.strip()
    words = value.split(maxsplit=_WORDS_MAX) if one else []
    number = int(which.removesuffix("$"))
    if which.endswith("$") and number != len(words) - 1:
        return ...
    return words[number] if number < len(words) and words[number] != "?" else ...


def _text(value: Any) -> str:
    return value if isinstance(value, str) else str(value)


def _test(accepted: tuple[Any, ...]) -> Any:
    """value → whether it is one of these."""
    patterns = [regex(translate(text)) for text in accepted if isinstance(text, str)]
    others = [value for value in accepted if not isinstance(value, str)]

    def accepts(value: Any) -> bool:
        if any(type(value) is type(other) and value == other for other in others):
            return True
        if value is None or isinstance(value, bool):
            text = {True: "true", False: "false"}.get(value, "null")  # type: ignore[arg-type] # None takes the default
        else:
            text = str(value)
        return any(pattern.match(text) for pattern in patterns)

    return accepts
