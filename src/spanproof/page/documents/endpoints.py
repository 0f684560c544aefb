"""The endpoints of a period: the requests of one service that have one label."""

from __future__ import annotations

from typing import Literal

from msgspec import Struct

from spanproof.page.documents.services import Traffic

Kind = Literal["internal", "server", "client", "producer", "consumer"]


class EndpointRow(Struct, frozen=True):
    """`kind` is that of most of its spans.

    - `roots`: the requests that have no parent in the store, so that no traced service sent them.
    - `is_waiting`: a long poll, a stream or a heartbeat, whose duration is no latency.
    - `queries_per_request`: the mean of the queries that its own service makes for a request.
    """

    service: str
    operation: str
    kind: Kind
    traffic: Traffic
    roots: int
    is_waiting: bool
    queries_per_request: float = 0


class Endpoints(Struct, frozen=True):
    """Entry points first, then what other services call, then root calls, and waits last.

    Within each of these, the most frequent come first. Without spans, there is no period.
    """

    start_us: int | None
    end_us: int | None
    endpoints: list[EndpointRow]
    notes: list[str]


class Step(Struct, frozen=True):
    """The requests that started from `start_us` up to `end_us`."""

    start_us: int
    end_us: int
    traffic: Traffic


class TimeShare(Struct, frozen=True):
    """An operation's own time on the critical paths of the sample; `share` is from 0 to 1."""

    service: str
    operation: str
    share: float
    ns_per_request: int


class OutgoingCall(Struct, frozen=True):
    """A query, a call or a message that the requests of the sample send themselves."""

    operation: str
    is_query: bool
    calls_per_request: float
    most_in_a_request: int
    ns_per_request: int


class Endpoint(Struct, frozen=True):
    """`steps` count every request. `time` and `calls` come from `sampled_requests` of them.

    `findings` have a case in a trace with such a request, and the worst come first.
    """

    endpoint: EndpointRow
    steps: list[Step]
    sampled_requests: int
    time: list[TimeShare]
    calls: list[OutgoingCall]
    findings: list[str]
    notes: list[str]
