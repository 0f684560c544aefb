"""Rates: how many of the requests that entered the system have a finding.

There is one total: all requests that entered at the same services as the affected ones. A request
counts once, however many services it reaches and however many findings it has.
"""

from __future__ import annotations

from array import array
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple, TypeVar

from spanproof.findings.durations import plural
from spanproof.vocabulary.otlp import SpanKind

K = TypeVar("K")
LISTED_MAX: Final = 10_000  # requests of one route whose positions are kept, to bound the memory
_PERCENT_FROM: Final = 20  # requests

Receiver = tuple[str, int, bool]
"""What a request is counted under: its entry's service and kind, and whether that is a root."""
Route = tuple[Receiver, str]
"""Findings in different routes share no request."""


def is_root(route: Route) -> bool:
    """Whether no other span has called its requests."""
    (_service, _kind, is_uncalled), _name = route
    return is_uncalled


def unite_counts(
    counts: Iterable[Mapping[K, int]], join: Callable[[int, int], int] = max
) -> Counter[K]:
    """The least number of requests that these can be together; with `add`, of separate ones."""
    united = Counter[K]()
    for key, n in (item for each in counts for item in each.items()):
        united[key] = join(united[key], n)
    return united


@dataclass(frozen=True, slots=True)
class Members:
    """`n` requests of one route, or more than that unless it `is_exact`.

    `positions` has an int64 for each of them, or is empty. Its order depends on the input's parts.
    """

    n: int
    positions: bytes = field(default=b"", compare=False, repr=False)
    is_exact: bool = True


def _add_members(groups: Sequence[Members]) -> Members:
    n = sum(one.n for one in groups)
    is_listed = n <= LISTED_MAX and all(one.positions for one in groups)
    positions = b"".join(one.positions for one in groups) if is_listed else b""
    return Members(n, positions, all(one.is_exact for one in groups))


def _unite_members(groups: Sequence[Members]) -> Members:
    listed = set[int]().union(*(array("q", one.positions) for one in groups))
    if not all(one.positions for one in groups):
        return Members(max(len(listed), *(one.n for one in groups)), is_exact=False)
    return Members(len(listed), array("q", listed).tobytes() if len(listed) <= LISTED_MAX else b"")


class Entered(tuple[tuple[Route, Members], ...]):
    """Some of the requests that entered the system, in the order of their routes."""

    __slots__ = ()

    @staticmethod
    def add(separate: Iterable[Iterable[tuple[Route, Members]]]) -> Entered:
        """All of these, which share no request."""
        return _join(separate, _add_members)

    @staticmethod
    def unite(overlapping: Iterable[Entered]) -> Entered:
        """All of these, with each request once."""
        return _join(overlapping, _unite_members)

    def count_by_receiver(self) -> Counter[Receiver]:
        counts = Counter[Receiver]()
        for (receiver, _route), members in self:
            counts[receiver] += members.n
        return counts

    @property
    def is_exact(self) -> bool:
        return all(members.is_exact for _route, members in self)


def _join(
    parts: Iterable[Iterable[tuple[Route, Members]]], join: Callable[[Sequence[Members]], Members]
) -> Entered:
    by_route: dict[Route, list[Members]] = {}
    for route, members in (item for part in parts for item in part):
        by_route.setdefault(route, []).append(members)
    return Entered(
        (route, join(groups) if groups[1:] else groups[0])
        for route, groups in sorted(by_route.items())
    )


class Rate(NamedTuple):
    """So many of all requests are affected, or more unless it `is_exact`.

    `noun` says what they are: a request, a delivery or a background task.
    """

    n_affected: int
    n_requests: int
    noun: str = "request"
    is_exact: bool = True

    def __str__(self) -> str:
        """ "3 % of 2,400 requests", "2 of 5 requests". Only all of them are 100 %."""
        n, whole = self.n_affected, self.n_requests
        if whole == 1:
            return plural(n, self.noun)
        percent = 100 * n / (whole or 1)
        if whole < _PERCENT_FROM or percent < 0.01:
            amount = f"{n:,}"
        elif percent < 1:
            amount = f"{percent:.1g} %"
        else:
            amount = f"{min(round(percent), 99 + (n == whole))} %"
        return f"{'' if self.is_exact else 'at least '}{amount} of {plural(whole, self.noun)}"


def find_rate(
    affected: Mapping[Receiver, int], received: Mapping[Receiver, int], *, is_exact: bool = True
) -> Rate | None:
    """Return the rate among the users' requests if any is affected, and else among other work.

    What a server begins by itself is no request. Without a server, the roots are all there is.
    """

    def name(receiver: Receiver) -> str:
        service, kind, _is_root = receiver
        if kind == SpanKind.CONSUMER:
            return "delivery"
        is_own = kind != SpanKind.SERVER and (service, SpanKind.SERVER, True) in received
        return "background task" if is_own else "request"

    # The spans of spanproof's own runtime begin no request, so they are not among the received.
    nouns = {receiver: name(receiver) for receiver in affected if received.get(receiver)}
    if not nouns:
        return None
    noun = "request" if "request" in nouns.values() else min(nouns.values())
    counted = [receiver for receiver in nouns if nouns[receiver] == noun]
    whole = sum(received[receiver] for receiver in counted)
    n = sum(min(affected[receiver], received[receiver]) for receiver in counted)
    return Rate(n, whole, noun, is_exact or n == whole)


def measure_rate(entered: Entered, received: Mapping[Receiver, int]) -> Rate | None:
    return find_rate(entered.count_by_receiver(), received, is_exact=entered.is_exact)
