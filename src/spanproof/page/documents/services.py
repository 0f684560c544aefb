"""The services of a period: who calls whom, and where the time goes."""

from __future__ import annotations

from msgspec import Struct

from spanproof.page.documents.pictures import Flame, Graph


class Traffic(Struct, frozen=True):
    """`rate` is in calls a second. Quantiles are None if no call has a duration."""

    calls: int
    errors: int
    rate: float | None
    p50_ns: int | None
    p99_ns: int | None


class ServiceRow(Struct, frozen=True):
    """The requests that a service received or began."""

    service: str
    traffic: Traffic
    findings: list[str]
    is_inferred: bool = False  # a database or host without spans, as its callers saw it


class CallRow(Struct, frozen=True):
    """Calls between two services, as the caller saw them."""

    caller: str
    callee: str
    traffic: Traffic
    findings: list[str]


class OperationRow(Struct, frozen=True):
    """`share` of the critical paths is from 0 to 1.

    `start_us` and `end_us` are the period, widened so that all its spans start within it.
    """

    service: str
    operation: str
    start_us: int
    end_us: int
    traffic: Traffic
    share: float


class Services(Struct, frozen=True):
    """`notes` name what was sampled or left out. Without spans, there is no period or picture."""

    start_us: int | None
    end_us: int | None
    graph: Graph | None
    services: list[ServiceRow]
    calls: list[CallRow]
    operations: list[OperationRow]
    flame: Flame | None
    notes: list[str]
    is_estimate: bool = False  # always: counts and rates are never those of a sample
