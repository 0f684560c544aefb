"""The scale of findings: harm orders a report, and the severity that follows decides the run."""

from __future__ import annotations

from enum import IntEnum
from typing import Final, NamedTuple

from spanproof.findings.rates import Entered, Route
from spanproof.vocabulary.thresholds import Threshold

RARE_CASES: Final = Threshold(
    "rare-cases",
    3,
    "cases below which a gap, a slow or duplicate query or a handled error is minor",
    1,
)
RARE_REQUESTS: Final = Threshold(
    "rare-requests", 20, "requests in which events can be rare, and minor findings are not listed"
)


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
    requests    how many it affects, by the service and route in which it occurs
    rare_below  with fewer cases it is minor, if there were enough requests to tell
    is_rare     whether that is so; only the whole input shows it, so the report sets it
    revision    the revision of its rule that added it, if the last release could not find it
    is_later    whether the baseline is older than that revision; the report sets it
    entered     the requests by which those entered the system; its rate counts these
    n_repeats   of a loop or a duplicate query: how many calls it makes in its worst request
    is_cached   whether those are commands of a cache, which cost far less than queries
    is_background  whether work fails that its requests do not wait for, while those succeed
    is_occasional  of a slow query: whether at least half of its runs are fast
    """

    harm: Harm | None = None
    cost_ns: int = 0
    requests: tuple[tuple[Route, int], ...] = ()
    rare_below: int = 0
    is_rare: bool = False
    revision: int = 1
    is_later: bool = False
    entered: Entered = Entered()
    n_repeats: int = 0
    is_cached: bool = False
    is_background: bool = False
    is_occasional: bool = False
