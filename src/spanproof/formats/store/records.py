"""What a store holds: one record for each request."""

from __future__ import annotations

from typing import Final, NamedTuple

SIGNALS: Final = ("traces", "metrics", "logs")
POSITIONS_PER_FILE: Final = 2**24  # file n has the positions from n times this on


class Record(NamedTuple):
    """One request. Positions grow, may have gaps, and are never used again, even after a crash."""

    position: int
    signal: str
    arrival: int  # ns since the epoch
    data: bytes  # the protobuf of an Export…ServiceRequest


class Summary(NamedTuple):
    """The totals of a file's records."""

    records: int = 0
    spans: int = 0
    first: int = 0  # position
    end: int = 0  # one past the last position
    oldest_arrival: int = 0
    newest_arrival: int = 0
    earliest_start: int = 2**64 - 1  # of a span
    latest_start: int = 0
