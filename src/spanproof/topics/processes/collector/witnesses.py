"""Which events and which duplicates are possible at all, each by a way with the fewest mishaps.

Exact, without listing fates: O(size of the expression × events). A witness leaves out the work of
other threads that it does not need.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.folding import fold
from spanproof.topics.processes.collector.terms import PERMANENT, Event, Thread
from spanproof.topics.processes.collector.ways import (
    NOTHING,
    Both,
    Either,
    Later,
    Possible,
    Single,
    Way,
    Ways,
    any_fault,
    parts_of,
)
from spanproof.topics.processes.lts.bounds import Bounds

_CHECK_EVERY: Final = 1024  # parts of the expression


class Witness(NamedTuple):
    mishaps: int
    way: Way


# None: any way at all. Two kinds of event stand for pairs: "twice" for two `out` of one exporter,
# "resent" for an `out` beside an answer after which the unit is sent again. It keeps the cause
# of the `out`, which has one if only a part was delivered.
_Table = dict[Event | None, Witness]
_IDLE: Final = Witness(0, NOTHING)


class Witnesses:
    def __init__(self, bounds: Bounds, possible: Possible = any_fault) -> None:
        self._bounds = replace(bounds, states=None)  # this is no search: memory bounds it
        self._ways = Ways(possible)
        self._known: dict[Way, _Table] = {}
        self._n_entries = 0

    def of(self, inlet: Thread) -> dict[Event, Witness]:
        """What can happen to a unit that enters here. Raises BoundError."""
        table = fold(self._ways.of(inlet), parts_of, self._table, self._known)
        return {event: witness for event, witness in table.items() if event}

    def _table(self, way: Way) -> _Table:
        parts = [self._known[part] for part in way.parts]
        self._n_entries += sum(map(len, parts))
        if (len(self._known) + 1) % _CHECK_EVERY == 0:
            self._bounds.check("following a unit of data", self._n_entries)
        match way:
            case Single():
                return dict.fromkeys((None, way.action.event), Witness(way.mishap, way))
            case Either():
                return _best(entry for part in parts for entry in part.items())
            case Both():
                return _best(_combined(*parts))
            case Later():
                later = {e: Witness(n, Later((w,), way.thread)) for e, (n, w) in parts[0].items()}
                return later | {None: _IDLE}
        return {None: _IDLE}


def _sent_again(event: Event) -> bool:
    """Whether the client or the receiver sends the unit once more after this."""
    return event.kind in ("refuse", "retry") and event.cause not in PERMANENT


def _combined(first: _Table, second: _Table) -> Iterator[tuple[Event | None, Witness]]:
    refusals = [witness for event, witness in second.items() if event and _sent_again(event)]
    for event, witness in first.items():
        yield event, _joined(witness, second[None])
        if event and event.kind == "out":
            if event in second:
                yield Event("twice", event.component), _joined(witness, second[event])
            for refusal in refusals:  # the receiver answers last, so never in `first`
                yield event._replace(kind="resent"), _joined(witness, refusal)
    for event, witness in second.items():
        yield event, _joined(first[None], witness)


def _joined(first: Witness, second: Witness) -> Witness:
    return Witness(first.mishaps + second.mishaps, Both((first.way, second.way)))


def _best(entries: Iterable[tuple[Event | None, Witness]]) -> _Table:
    table: _Table = {}
    for event, witness in entries:
        if witness.mishaps < table.setdefault(event, witness).mishaps:
            table[event] = witness
    return table
