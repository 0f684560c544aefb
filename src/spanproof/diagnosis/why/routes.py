"""How many queries and other calls the requests of each route make, in both periods.

A query is known by its verb and its tables, so a rewritten one is still the same. Transaction
control, pings, connections, retries and failed requests are not counted, since their number depends
on the machine.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Mask
from spanproof.calls.keys import Basis
from spanproof.calls.outgoing import find_calls
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.statements import is_bookkeeping
from spanproof.diagnosis.why.changes import BEFORE, DURING, MOST, Split
from spanproof.diagnosis.why.model import Counts, Route
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.diagnosis.why.storms import find_retries
from spanproof.findings.credentials import hide_credentials
from spanproof.findings.durations import plural
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.texts import Texts
from spanproof.vocabulary.otlp import SpanKind

QUERIES, CALLS = 0, 1
_NOUNS: Final = ("query", "call")
_DETAILS_MAX: Final = 2
_DETAIL_SHARE: Final = 0.25  # of the greatest change, for a second one to be named
_WARM_MIN: Final = 3  # requests
_TABLES_MAX: Final = 3
_CONTROL: Final = ("BEGIN", "COMMIT", "ROLLBACK", "PING", "CLIENT", "HELLO", "AUTH")


class Outgoing(NamedTuple):
    """`calls` are grouped by the row of their entry."""

    entries: Int32
    route: Texts  # by entry
    calls: Groups
    counts: Int64  # [QUERIES or CALLS, row of the entry]


def list_outgoing(requests: Requests) -> Outgoing:
    """Count each request's queries, and its other calls and sent messages."""
    attributes, entries = requests.attributes, requests.list_entries()
    entries = entries[requests.kind[entries] != SpanKind.CLIENT]
    rows, keys = find_calls(requests, entries)
    is_query = attributes.is_database[rows]
    is_control = keys.text.matches(lambda text: is_bookkeeping(text) and _is_control(text))
    is_control |= keys.text.only(keys.basis == Basis.NONE).matches(
        lambda text: "connect" in text.lower()
    )
    # A message counts once, as its outer PRODUCER span; the calls below that only carry it.
    sends = requests.of_kind(SpanKind.PRODUCER)
    rows = rows[~(is_query & is_control) & ~requests.under(sends)[rows] & ~requests.connects[rows]]
    rows = np.append(
        rows, rows_where(sends & ~requests.under(sends) & (requests.local_parent >= 0))
    )
    rows = rows[~requests.remember(find_retries)[rows]]
    entry, n = requests.entry[rows], len(requests)
    category = np.where(attributes.is_database[rows], QUERIES, CALLS)
    counts = np.bincount(category * n + entry, minlength=2 * n).reshape(2, n)
    return Outgoing(
        entries, name_requests(requests, entries), Groups.numbered(rows, entry, n), counts
    )


def _is_control(text: str) -> bool:
    """A single word is bookkeeping only if it is a known one: memcached's `get` has no more."""
    return " " in text.strip() or text.strip("; ").upper() in _CONTROL


class RouteRequests:
    """The requests of one route, with each period's counts in ascending order."""

    def __init__(self, split: Split, outgoing: Outgoing, name: str, entries: Int32) -> None:
        self.split, self._outgoing, self.name = split, outgoing, hide_credentials(name)
        self.service, self.peers = int(split.scene.service[entries[0]]), entries
        self.before, self.during = split.divide(entries)

    @cached_property
    def counts(self) -> list[tuple[Int64, Int64]]:
        """The ascending counts of the requests, indexed by [QUERIES or CALLS][BEFORE or DURING]."""
        return [(np.sort(n[self.before]), np.sort(n[self.during])) for n in self._outgoing.counts]

    def drop_first(self) -> RouteRequests:
        """Drop the first request of each period, which may fill caches, if enough remain."""
        if min(self.before.size, self.during.size) < _WARM_MIN:
            return self
        start = self.split.scene.recorded_start
        first = [own[start[own].argmin()] for own in (self.before, self.during)]
        return RouteRequests(
            self.split, self._outgoing, self.name, self.peers[~np.isin(self.peers, first)]
        )

    def measure_shift(self, category: int) -> tuple[int, float]:
        """Return +1 or −1 if the periods' middle halves lie apart, else 0; and the surprise."""
        for sign, (fewer, more) in ((1, self.counts[category]), (-1, self.counts[category][::-1])):
            if (low := more[more.size // 4]) > fewer[-1 - fewer.size // 4]:
                k0, k1 = int((fewer >= low).sum()), int((more >= low).sum())
                return sign, fisher_surprise(k0, fewer.size, k1, more.size)
        return 0, 0.0

    def choose_requests(self, category: int, share: float = 0.5) -> tuple[int, int]:
        """The entry of each period whose count is at this quantile."""
        counts = self._outgoing.counts[category]
        before, during = (
            int(own[np.argsort(counts[own], kind="stable")[int(share * (own.size - 1) + 1e-9)]])
            for own in (self.before, self.during)
        )
        return before, during

    def count_added(self, category: int, pair: tuple[int, int]) -> int:
        before, during = self._outgoing.counts[category, list(pair)].tolist()
        return int(during - before)

    def list_calls(self, category: int, entry: int) -> dict[str, Int32]:
        """The queries or other calls of one request, by what they ask for."""
        scene, rows = self.split.scene, self._outgoing.calls.members(entry)
        rows = rows[scene.attributes.is_database[rows] == (category == QUERIES)]
        by_name: dict[str, list[int]] = {}
        for row, operation in zip(rows.tolist(), scene.operation[rows].tolist(), strict=True):
            by_name.setdefault(self._name_call(operation), []).append(row)
        return {name: np.array(own, np.int32) for name, own in by_name.items()}

    def _name_call(self, operation: int) -> str:
        scene = self.split.scene
        if not (query := scene.operations.read_query(operation)) or not query.tables:
            return scene.operations.name(operation)
        tables = ", ".join(query.tables[:_TABLES_MAX])
        if len(query.tables) > _TABLES_MAX:
            tables += ", …"
        verb = "SELECT … FROM" if query.verb == "SELECT" else query.verb
        return f"{verb} {tables}"

    def compare_requests(
        self, category: int, pair: tuple[int, int]
    ) -> list[tuple[str, Int32, Int32]]:
        """Return the calls whose number moved the same way as the total, the largest move first.

        Each has its name, its rows in the pair's first request, and those in the second.
        """
        before, during = (self.list_calls(category, entry) for entry in pair)
        none, sign = np.zeros(0, np.int32), np.sign(self.count_added(category, pair))
        calls = [(name, before.get(name, none), during.get(name, none)) for name in before | during]
        calls = [each for each in calls if sign * (each[2].size - each[1].size) > 0]
        return sorted(calls, key=lambda each: (-abs(each[2].size - each[1].size), each[0]))

    def describe(self, category: int, pair: tuple[int, int], form: str = "{was} → {now}") -> str:
        """As in "12 → 32 queries, 20 of them at views.py:41 (SELECT … FROM groups)"."""
        was, now = self._outgoing.counts[category, list(pair)].tolist()
        moved = self.compare_requests(category, pair)[:_DETAILS_MAX]
        sizes = [abs(during.size - before.size) for _name, before, during in moved]
        details = [
            self._describe_calls(*calls)
            for calls, size in zip(moved, sizes, strict=True)
            if size >= _DETAIL_SHARE * sizes[0]
        ]
        totals = form.format(was=f"{was:,}", now=plural(now, _NOUNS[category]))
        higher = self.counts[category][DURING if now > was else BEFORE]
        n_like = int((higher >= max(was, now)).sum())
        if n_like <= MOST * higher.size:
            totals += f" in {n_like:,} of {higher.size:,} requests"
        return f"{totals}, {' and '.join(details)}" if details else totals

    def _describe_calls(self, name: str, before: Int32, during: Int32) -> str:
        """Name the added or removed calls, by their statement and line if most share one."""
        scene, n = self.split.scene, abs(during.size - before.size)
        fewer, more = (
            Counter(
                zip(
                    map(scene.attributes.read_source, rows.tolist()),
                    scene.operation[rows].tolist(),
                    strict=True,
                )
            )
            for rows in sorted((before, during), key=len)
        )
        (source, operation), n_same = (more - fewer).most_common(1)[0]
        is_new = not before.size
        if n_same > MOST * n:
            name = (
                f"at {source} ({scene.operations.name(operation)})"
                if source
                else scene.operations.name(operation)
            )
            n, is_new = min(n, n_same), (source, operation) not in fewer
        how = "fewer" if during.size < before.size else "of them" if is_new else "more"
        return f"{n:,} {how} {name}"

    def summarise(self, changes: list[tuple[int, tuple[int, int]]]) -> Route:
        """`changes` has QUERIES or CALLS, each with the two requests that show its change."""
        pairs = [
            dict(changes).get(category) or self.choose_requests(category)
            for category in (QUERIES, CALLS)
        ]
        queries, calls = (
            self._outgoing.counts[category, list(pairs[category])].tolist()
            for category in (QUERIES, CALLS)
        )
        moves = [np.sign(self.count_added(category, pair)) for category, pair in changes]
        return Route(
            service=self.split.scene.places.services[self.service],
            route=self.name,
            before=Counts(self.before.size, queries[0], calls[0]),
            during=Counts(self.during.size, queries[1], calls[1]),
            change="more" if 1 in moves else "fewer" if moves else "",
            text="; ".join(self.describe(category, pair) for category, pair in changes),
        )


def list_routes(split: Split, eligible: Mask) -> Iterator[RouteRequests]:
    """Each route that has an eligible request in either period. `eligible` is by row."""
    outgoing = split.scene.requests.remember(list_outgoing)
    places = rows_where((eligible & split.is_compared)[outgoing.entries])
    entries = outgoing.entries[places]
    groups = Groups.by(places, split.scene.service[entries], outgoing.route.codes[places])
    names = outgoing.route.take(groups.first).to_list()
    for number in sorted(range(len(groups)), key=names.__getitem__):
        yield RouteRequests(
            split, outgoing, names[number], outgoing.entries[groups.members(number)]
        )
