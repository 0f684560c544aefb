"""The scale of findings: harm orders a report, and the severity that follows decides the run."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from enum import IntEnum
from typing import Final, NamedTuple, TypeVar

from spanproof.findings.durations import plural
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import Threshold

K = TypeVar("K")
RARE_CASES: Final = Threshold(
    "rare-cases",
    3,
    "cases below which a gap, a slow or duplicate query or a handled error is minor",
    1,
)
RARE_REQUESTS: Final = Threshold(
    "rare-requests", 20, "requests in which events can be rare, and minor findings are not listed"
)
_PERCENT_FROM: Final = 20  # requests

Receiver = tuple[str, int, bool]
"""What a request is counted under: its entry's service and kind, and whether that is a root."""
Affected = tuple[tuple[tuple[Receiver, str], int], ...]
"""Numbers of requests by receiver and route. Findings in different routes share no request."""


def unite(affected: Iterable[Mapping[K, int]], join: Callable[[int, int], int] = max) -> Counter[K]:
    """The least number of requests that these can be together; with `add`, of separate ones."""
    united = Counter[K]()
    for key, n in (item for counts in affected for item in counts.items()):
        united[key] = join(united[key], n)
    return united


class Severity(IntEnum):
    """Whether a finding fails a run: by default, errors and warnings do.

    - `ERROR`: users or data suffer.
    - `WARNING`: something is wasted or hidden, and worth fixing.
    - `NOTE`: it does not fail the run.

    The members ascend, so they can be compared with a threshold.
    """

    NOTE = 1
    WARNING = 2
    ERROR = 3

    @property
    def label(self) -> str:
        """The name in lower case."""
        return self.name.lower()


class Harm(IntEnum):
    """How much a finding hurts the users of the system. The members go from worst to least.

    - `ERROR`: an error that the data proves, such as a deadlock or a stale read; or an incident.
    - `DAMAGE`: work is multiplied, wasted or at risk, as in a retry storm.
    - `FAILURE`: requests fail.
    - `BROKEN_TRACE`: traces mislead, because of lost context or clock skew, for example.
    - `TIME_LOST`: requests are slower than they need to be.
    - `HYGIENE`: a convention is broken, or calls fail while their requests succeed.
    - `MINOR`: an expected error, a rare event, or a habit of an instrumentation.
    """

    ERROR = 1
    DAMAGE = 2
    FAILURE = 3
    BROKEN_TRACE = 4
    TIME_LOST = 5
    HYGIENE = 6
    MINOR = 7

    @property
    def label(self) -> str:
        """The name in lower case."""
        return self.name.lower()

    @property
    def severity(self) -> Severity:
        """The severity of a built-in finding with this harm."""
        if self is Harm.MINOR:
            return Severity.NOTE
        return Severity.ERROR if self <= Harm.FAILURE else Severity.WARNING


class Impact(NamedTuple):
    """What a check knows of a finding's harm.

    harm        if it is not that of its code
    cost_ns     the time lost over all requests
    requests    how many it affects
    rare_below  with fewer cases it is minor, if there were enough requests to tell
    is_rare     whether that is so; only the whole input shows it, so the report sets it
    revision    the first revision of its rule that finds it (report/revisions.py)
    is_later    whether the baseline is older than that revision; the report sets it
    entered     how many of the requests that entered the system lead to `requests`, if known
    n_repeats   of a loop or a duplicate query: how many calls it makes in its worst request
    is_cached   whether those are commands of a cache, which cost far less than queries
    is_background  whether work fails that its requests do not wait for, while those succeed
    """

    harm: Harm | None = None
    cost_ns: int = 0
    requests: Affected = ()
    rare_below: int = 0
    is_rare: bool = False
    revision: int = 1
    is_later: bool = False
    entered: Affected = ()
    n_repeats: int = 0
    is_cached: bool = False
    is_background: bool = False


class Rate(NamedTuple):
    """So many of the requests that the same services received are affected."""

    n_affected: int
    n_requests: int

    @staticmethod
    def of(affected: Mapping[tuple[Receiver, str], int], received: Mapping[Receiver, int]) -> Rate:
        receivers = {receiver for receiver, _route in affected}
        return Rate(sum(affected.values()), sum(received.get(one, 0) for one in receivers))

    def __str__(self) -> str:
        return self.spell("request")

    def spell(self, noun: str) -> str:
        """ "3 % of 2,400 requests", "2 of 5 requests". Only all of them are 100 %."""
        n, whole = self
        if whole < _PERCENT_FROM:
            return plural(n, noun) if whole == 1 else f"{n} of {plural(whole, noun)}"
        percent = 100 * n / whole
        if percent >= 1:
            return f"{min(round(percent), 99 + (n == whole))} % of {plural(whole, noun)}"
        return f"{f'{percent:.1g} %' if percent >= 0.01 else f'{n:,}'} of {plural(whole, noun)}"


def find_share(
    entered: Mapping[tuple[Receiver, str], int], received: Mapping[Receiver, int]
) -> tuple[Rate, str]:
    """Return the rate among the users' requests if any is affected, and a noun for what it counts.

    What a server begins by itself is no request. Without a server, the roots are all there is.
    """

    def name(receiver: Receiver) -> str:
        service, kind, _is_root = receiver
        if kind == SpanKind.CONSUMER:
            return "delivery"
        is_own = kind != SpanKind.SERVER and (service, SpanKind.SERVER, True) in received
        return "background task" if is_own else "request"

    nouns = {name(receiver) for receiver, _route in entered}
    noun = "request" if "request" in nouns else min(nouns, default="request")
    return Rate.of({key: n for key, n in entered.items() if name(key[0]) == noun}, received), noun


def describe_share(
    entered: Mapping[tuple[Receiver, str], int], received: Mapping[Receiver, int]
) -> str:
    """ "3 % of 2,400 requests", or "" unless there are several."""
    rate, noun = find_share(entered, received)
    return rate.spell(noun) if rate.n_requests > 1 else ""
