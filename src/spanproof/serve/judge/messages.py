"""What the judge's process tells the server, as lines of JSON."""

from __future__ import annotations

from typing import NamedTuple, TypeAlias

import msgspec

from spanproof.page.documents.findings import Change
from spanproof.serve.faults.findings import StoredFinding


class Unchecked(NamedTuple):
    """Spans on which a check gave no answer. `check` is "all" if none did."""

    check: str
    reason: str
    spans: int


class Progress(msgspec.Struct, frozen=True, tag=True):
    """`due_since` is when the oldest work that is left is or was due, in ns since the epoch."""

    due_since: int | None = None
    spans_checked: int = 0
    spans_waiting: int = 0
    unchecked: list[Unchecked] = []
    position: int = 0  # the next that it reads
    has_set_aside: bool = False  # findings that could not be read


class Checking(msgspec.Struct, frozen=True, tag=True):
    """The number of the window whose checks begin now, or None when they have ended."""

    window: int | None


class NewFinding(msgspec.Struct, frozen=True, tag=True):
    finding: StoredFinding


class NewState(msgspec.Struct, frozen=True, tag=True):
    finding: StoredFinding


class Served(msgspec.Struct, frozen=True, tag=True):
    """A checked request under `dev`. It has the `faults`, and has decided the `changes`.

    Without a name, it is a replay that has decided them, or other requests have changed the advice.
    """

    name: str
    route: str
    status: int
    has_failed: bool
    n_queries: int
    duration_ns: int
    version: int
    change: Change
    remark: str
    faults: list[str]
    changes: dict[str, Change]
    is_fully_checked: bool = True


class Notice(msgspec.Struct, frozen=True, tag=True):
    """A line for the user."""

    text: str


class Damage(msgspec.Struct, frozen=True, tag=True):
    """What reading the store has met."""

    line: str


Message: TypeAlias = Damage | Progress | Checking | NewFinding | NewState | Served | Notice
