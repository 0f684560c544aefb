"""The spans and events of the concurrency vocabulary as one list.

Decides which rows of a trace tell of threads and what they share, and which process they were
in. Refuses to know what an operation means.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import cached_property
from typing import Any, Final, NamedTuple

import numpy as np
import pyarrow as pa

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.errors import TraceError
from spanproof.execution.attributes import NONE, Attributes, which
from spanproof.execution.restarts import count_restarts, find_pairs
from spanproof.table import Table, views
from spanproof.table.identity import Identity
from spanproof.table.instances import Instance, identify_instances
from spanproof.table.values import python_value
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.attributes import SDK_LANGUAGE

EVENTS: Final = (
    names.MEMORY_ACCESS,
    names.CONDITION_NOTIFY,
    names.CHANNEL_CLOSE,
    names.CHANNEL_SUBSCRIBE,
    names.CHANNEL_UNSUBSCRIBE,
)
SPANS: Final = (
    names.LOCK_ACQUIRE,
    names.LOCK_RELEASE,
    names.CONDITION_WAIT,
    names.TASK_RUN,
    names.TASK_JOIN,
    names.CHANNEL_SEND,
    names.CHANNEL_RECV,
    names.CHANNEL_SELECT,
    names.ACTOR_HANDLE,
    names.ACTOR_ASK,
    names.ACTOR_SIGNAL,
    names.SPANS_DROPPED,
)
_KINDS: Final = (*EVENTS, *SPANS)  # where no span records, a span has an event's name


class Offer(NamedTuple):
    """An alternative of a select."""

    record: int
    way: str  # "send" or "recv"
    channel: str  # its id


class Records:
    """n operations as they were recorded: spans first, then events; made once per table.

    Others that a task numbered (an actor's) are among them, so that gaps can be seen.

    span        int32[n]  row of the span, or of the span that an event belongs to
    start, end  int64[n]  Unix time in ns; an event has no length; an open span ends at 0
    process     int32[n]  the life of a process: row of `lives` and of `instances`, their names
    offers                what the selects that still wait would take
    is_window             operations may be missing without a trace, where none are numbered
    """

    def __init__(self, identity: Identity, *, is_window: bool = False) -> None:
        self.table = table = identity.table
        self.is_window = is_window
        self._identity = identity
        kinds = _kinds(table, "spans", _KINDS), _kinds(table, "events", EVENTS)
        if not kinds[0].size and not kinds[1].size:
            self.span = np.zeros(0, np.int32)
            return
        spans, span_kinds = _chosen(table, "spans", kinds[0])
        events, event_kinds = _chosen(table, "events", kinds[1])
        self._kind = np.concatenate([span_kinds, event_kinds])
        above = table.numbers("events", "parent_id")[events]
        time = table.numbers("events", "time_unix_nano")[events]
        self.span = np.concatenate([spans, above]).astype(np.int32)
        self.start, self.end = (
            np.concatenate([table.numbers("spans", f"{side}_time_unix_nano")[spans], time])
            for side in ("start", "end")
        )
        hung = self.named(names.CHANNEL_SELECT) & (self.end == 0)
        self.offers = _offers(table, self.span, np.flatnonzero(hung))
        channels = views.strings(offer.channel for offer in self.offers)
        self._attributes = Attributes(table, spans, events, channels)
        self._codes: dict[str, Int32] = {}
        self._numbers: dict[str, Int64] = {}
        self.process = self.process_of(self.span)
        self.instances = [life.name for life in self.lives]

    def __len__(self) -> int:
        """How many records."""
        return int(self.span.size)

    def named(self, name: str) -> Mask:
        """bool[n]: the spans and events of that name."""
        return self._kind == _KINDS.index(name)

    def kinds(self, rows: Integers) -> list[str]:
        """The names of these records, which are in the vocabulary."""
        return [_KINDS[kind] for kind in self._kind[rows].tolist()]

    def process_of(self, spans: Integers) -> Int32:
        """The life of a process in which any rows of the table ran."""
        return self._lives[0][spans]

    def are_python(self, rows: Integers) -> Mask:
        """Whether a Python program made each of these records."""
        languages = self.table.attribute("resources", SDK_LANGUAGE)
        is_python = np.array([language == "python" for language in languages], np.bool_)
        return is_python[self._identity.resource[self.span[rows]]]

    @property
    def lives(self) -> list[Instance]:
        """Processes, each from its start to its end: threads and locks are never shared."""
        return self._lives[1]

    @property
    def repeats_numbers(self) -> bool:
        """Whether a counter has a number twice, so that its process may have restarted."""
        instance = identify_instances(self.table)[0][self._identity.resource]
        return bool(len(self) and find_pairs(self, instance)[0].size)

    @cached_property
    def _lives(self) -> tuple[Int32, list[Instance]]:
        of_resource, instances = identify_instances(self.table)
        instance = of_resource[self._identity.resource]
        restarts = count_restarts(self._identity, self, instance) if len(self) else None
        if restarts is None:
            return instance, _name_apart(instances)
        n_lives = np.ones(len(instances), np.int32)
        np.maximum.at(n_lives, instance, restarts + 1)
        lives = [
            each._replace(one_life=each.one_life or n > 1)
            for each, n in zip(instances, n_lives.tolist(), strict=True)
            for _ in range(n)
        ]
        first = np.cumsum(n_lives, dtype=np.int32) - n_lives
        return first[instance] + restarts, _name_apart(lives)

    @property
    def known(self) -> Mask:
        """bool[n]: those whose name is in the vocabulary."""
        return self._kind >= 0

    def numbers(self, key: str) -> Int64:
        """int64[n]: a count, −1 where there is none; true is 1. O(attributes), once."""
        if key not in self._numbers:
            self._numbers[key] = self._attributes.numbers(key)
        return self._numbers[key]

    def codes(self, key: str) -> Int32:
        """int32[n]: number of the text among `texts`, −1 for none. O(attributes), once."""
        if key not in self._codes:
            self._codes[key] = self._attributes.codes(key)
        return self._codes[key]

    @property
    def texts(self) -> pa.StringArray:
        """Every text that `codes` may tell, each once."""
        return self._attributes.texts

    def has(self, key: str, text: str) -> Mask:
        """bool[n]: where the attribute is that text."""
        code = views.code_of(self.texts, text)
        return self.codes(key) == (code if code >= 0 else NONE - 1)


def _kinds(table: Table, batch: str, wanted: Sequence[str]) -> Int32:
    """int32[rows]: which of `_KINDS` each row's name is, −1 for others; empty where all are."""
    codes, texts = table.codes(batch, "name")
    kind_of = which(texts, wanted)
    return kind_of[codes] if (kind_of >= 0).any() else np.zeros(0, np.int32)


def _chosen(table: Table, batch: str, kinds: Int32) -> tuple[Int64, Int32]:
    """(rows of a known kind or with a number in their task, their kinds)."""
    chosen = np.zeros(getattr(table, batch).num_rows, np.bool_)
    chosen[: kinds.size] = kinds >= 0
    keys, texts = table.codes(f"{batch[:-1]}_attributes", "key")
    counts = keys == views.code_of(texts, names.SEQ)
    chosen[table.numbers(f"{batch[:-1]}_attributes", "parent_id")[counts]] = True
    rows = np.flatnonzero(chosen)
    return rows, kinds[rows] if kinds.size else np.full(rows.size, NONE, np.int32)


def _name_apart(lives: list[Instance]) -> list[Instance]:
    """Lives that share a name get a number: "shop web-1 (process 2)"."""
    total, seen, named = Counter(life.name for life in lives), Counter[str](), []
    for life in lives:
        seen[life.name] += 1
        number = f" (process {seen[life.name]})" * (total[life.name] > 1)
        named.append(life._replace(name=life.name + number))
    return named


def _offers(table: Table, span: Int32, selects: Int64) -> list[Offer]:
    """What the selects in these records offer: few, for each of them hangs."""
    if not selects.size:
        return []
    offered = table.attribute("spans", names.CHANNEL_OFFERED)
    found = []
    for record in selects.tolist():
        for end in _listed(offered[span[record]]):
            way, colon, channel = str(end).partition(":")
            if colon and way in ("send", "recv"):
                found.append(Offer(record, way, channel))
    return found


def _listed(value: object) -> list[Any]:
    """The elements of an attribute that is a list; none of any other."""
    try:
        elements = python_value(value) if isinstance(value, bytes) else None
    except TraceError:  # bytes that are no encoding: the value itself was bytes
        return []
    return elements if isinstance(elements, list) else []
