"""The result of comparing two periods, as plain values. A request is a trace."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple


class Kind(StrEnum):
    """The kind of a cause."""

    OWN_TIME = "own_time"
    GAP = "gap"
    QUEUE = "queue"
    ERRORS = "errors"
    SILENT = "silent"
    CALLS = "calls"
    LOG = "log"
    RESOURCE = "resource"
    MIX = "mix"
    FINDING = "finding"


class Period(NamedTuple):
    """What one side of the comparison holds. The times are those of its first and last request."""

    name: str  # "before", "during", or with --by "service.version=1.4" and "the rest"
    start_ns: int | None
    end_ns: int | None
    requests: int
    failed: int
    spans: int
    logs: int
    metric_points: int


class Figures(NamedTuple):
    """The calls of an operation in one period. Without calls, the quantiles are None."""

    calls: int
    errors: int
    p50_ns: int | None
    p99_ns: int | None


class OperationRow(NamedTuple):
    """An operation in both periods. Durations include its calls."""

    service: str
    operation: str
    before: Figures
    during: Figures
    change: str  # "slower", "faster", "more errors", "new", "gone", "too few", or "" for none


class Histogram(NamedTuple):
    """Requests by duration. Bucket i reaches from `bounds_ns[i]` to `bounds_ns[i + 1]`."""

    bounds_ns: tuple[int, ...]  # evenly spaced on a logarithmic axis
    before: tuple[int, ...]
    during: tuple[int, ...]


class Symptom(NamedTuple):
    """The kind of request that the first suspect harmed most, or else the most frequent one."""

    service: str
    operation: str
    before: Figures
    during: Figures
    histogram: Histogram


class Step(NamedTuple):
    """An operation on the way from a request to a suspect."""

    service: str
    operation: str


class Example(NamedTuple):
    """A request that passes through a suspect."""

    trace_id: str
    span_id: str  # the suspect's span
    duration_ns: int  # of the request
    failed: bool


class Attribute(NamedTuple):
    """A value that the harmed requests have and the others lack, with the shares that have it."""

    key: str
    value: str
    share_of_bad: float
    share_of_good: float


class Evidence(NamedTuple):
    """One significant change. `surprise` is −log₁₀ p, corrected for the number of tests."""

    kind: Kind
    text: str
    requests: int  # that show it
    surprise: float | None  # None: not from a statistical test


@dataclass(frozen=True, slots=True, kw_only=True)
class Suspect:
    """A place where a change began.

    `service` is None for a change in the mix of traffic. `instance` is None if several instances
    are affected or none is named, and `operation` is None if no single one stands out.
    `time_share` and `failure_share` are its shares of the added critical-path time and of the
    added failed requests, from 0 to 1, with the harm that it caused elsewhere.
    """

    service: str | None
    instance: str | None
    operation: str | None
    kind: Kind
    summary: str
    time_share: float
    failure_share: float
    requests: int  # that it affected
    evidence: tuple[Evidence, ...]
    consequences: tuple[str, ...] = ()  # changes elsewhere that it explains
    path: tuple[Step, ...] = ()
    attribute: Attribute | None = None
    good: Example | None = None
    bad: Example | None = None
    advice: str = ""


class Link(NamedTuple):
    """The calls from one service to another. Durations and errors are those that the caller saw."""

    caller: str
    callee: str
    before: Figures
    during: Figures


class Frame(NamedTuple):
    """A calling context of the critical paths. Times are means over all requests of a period."""

    caller: int  # the index of an earlier frame, or −1
    service: str
    operation: str
    own_before_ns: int  # without the frames below it
    own_during_ns: int


class Counts(NamedTuple):
    """A route in one period: its requests, and the queries and other calls of a typical one."""

    requests: int
    queries: int
    calls: int


class Route(NamedTuple):
    """The requests of one route or task. If only some of them changed, the counts are theirs."""

    service: str
    route: str
    before: Counts
    during: Counts
    change: str  # "more", "fewer", or "" for none
    text: str  # "12 → 32 queries, 20 of them at views.py:41 (SELECT … FROM groups)"


class Repair(NamedTuple):
    """An operation that lost its context, and so began traces. It now lies below its caller."""

    call: Step
    caller: Step


class FindingLine(NamedTuple):
    """A finding of `check` that only one period has."""

    code: str
    message: str
    location: str  # "views.py:41", or ""
    absent_route: str = ""  # if it vanished with all requests of its route: "shop · GET /cart"


class Sample(NamedTuple):
    """What was compared of input that did not fit in memory. Counts are of all inputs together."""

    share: float  # of the traces and log records, the same on both sides
    memory_bytes: int
    traces: int
    input_traces: int  # an estimate
    spans: int
    input_spans: int
    logs: int
    input_logs: int
    metric_points: int
    input_metric_points: int


@dataclass(frozen=True, kw_only=True, repr=False)
class Diagnosis:
    """What changed between two periods, and where it began."""

    changed: bool
    too_few: str  # why the data cannot show whether something changed; else ""
    headline: str
    before: Period
    during: Period
    moment_ns: int | None = None  # where one recording was divided
    symptom: Symptom | None = None
    suspects: tuple[Suspect, ...] = ()  # at most three, by the harm that they explain
    operations: tuple[OperationRow, ...] = ()  # changed ones first, then by total time
    links: tuple[Link, ...] = ()
    frames: tuple[Frame, ...] = ()  # the widest few hundred; callers have the time of the rest
    by_counts: bool = False  # only the counts of routes were compared
    routes: tuple[Route, ...] = ()  # those whose counts changed, the greatest rise first
    repairs: tuple[Repair, ...] = ()
    appeared: tuple[FindingLine, ...] = ()  # compared only by counts, or if a route changed
    vanished: tuple[FindingLine, ...] = ()  # also if there is no suspect
    notes: tuple[str, ...] = ()  # what was not compared, and what was assumed
    sample: Sample | None = None
    is_partial: bool = False  # internal; not all values of an attribute were compared
    quotes_cause: bool = False  # internal; the headline has the first suspect's first evidence
