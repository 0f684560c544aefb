"""The state of a running server, as the page, the API and the metrics show it."""

from __future__ import annotations

from typing import Final, Literal, TypeAlias

import msgspec

ITEM_NOUNS: Final = {"traces": "span", "metrics": "data point", "logs": "log record"}
LEFT_OUT: Final = "left_out"  # in `repaired_values`: those that are lost
Mode: TypeAlias = Literal["serve", "dev", "file"]


class Received(msgspec.Struct, frozen=True):
    """Since the server started. Items are spans, data points and log records, by signal."""

    accepted: dict[str, int]
    rejected: dict[str, int]
    refused_requests: dict[str, int]  # by reason
    import_gaps: list[str] = []  # what the checks cannot cover of the latest imported files
    repaired_values: dict[str, int] = {}  # invalid_text, integer_as_double and left_out


class Stored(msgspec.Struct, frozen=True):
    """`problem` is why nothing can be written now. Times are in RFC 3339.

    `shown_since` is when a user last hid or deleted all data. Evicted data was taken by retention,
    and deleted data by a user.
    """

    bytes: int
    free_bytes: int
    segments: int
    evicted_spans: int
    evicted_bytes: int
    evicted_until: str | None
    damage: list[str]
    problem: str | None
    shown_since: str | None = None
    hidden_spans: int = 0
    deleted_spans: int = 0
    later_spans: int | None = None  # since `shown_since`; None until any signal has arrived


class Unchecked(msgspec.Struct, frozen=True):
    """Spans on which a check gave no verdict."""

    check: str
    reason: str
    spans: int


class Checking(msgspec.Struct, frozen=True):
    """`spans_waiting` are all that are stored and still to be checked."""

    running: bool
    restarts: int
    lag_seconds: float
    spans_checked: int
    spans_waiting: int
    unchecked: list[Unchecked]


class Status(msgspec.Struct, frozen=True):
    """`checking` is None if the server only stores.

    `failures` says why a part does not work: store, disk, checks or findings. The figures of
    such a part may be out of date. `mode` is "dev" if the server ends with a command that it runs,
    and "file" below the address of an open file. `started` is when it did, in RFC 3339.
    `project` is the folder in which `dev` runs, as a file URL.
    """

    received: Received
    stored: Stored
    checking: Checking | None
    failures: dict[str, str] = {}
    mode: Mode = "serve"
    started: str = ""
    project: str = ""
