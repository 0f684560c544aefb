"""What `dev --races` stores of its replays: a span for each `Record`, which has it as JSON.

The check `replay` makes its findings of these, so a stored run gives them again.
"""

from __future__ import annotations

from typing import Final, Literal

from msgspec import Struct, json, to_builtins

SPAN: Final = "spanproof.replay"  # it has no parent, but must not count as a request
RECORD: Final = "spanproof.replay.record"
FORMAT: Final = 1  # raise it for a change that an older version would misread

LASTING_DAMAGE, GUARD_PASSED_TWICE = "replay.lasting_damage", "replay.guard_passed_twice"
OVERWRITTEN_COLUMN, DEADLOCK = "replay.overwritten_column", "replay.deadlock"
WRONG_ROWS, SERVER_ERROR, HARMLESS = "replay.wrong_rows", "replay.server_error", "replay.harmless"
BY_HARM: Final = (
    LASTING_DAMAGE, GUARD_PASSED_TWICE, OVERWRITTEN_COLUMN, DEADLOCK, WRONG_ROWS, SERVER_ERROR,
    HARMLESS,
)  # fmt: skip

Verdict = Literal["fixed", "replaced", "unconfirmed"]
Extent = Literal["", "part", "pair"]

_NAMED_MAX: Final = 8  # routes that were skipped for one reason
_SKIPPED: Final = {"": "not raced", "part": "raced only in part", "pair": "not tried together"}


class Row(Struct, frozen=True, omit_defaults=True):
    """A step of a schedule. `role` marks the stale read, and the write that acts on it."""

    request: Literal["A", "B"]
    text: str
    path: str = ""
    line: int = 0
    function: str = ""
    role: Literal["", "read", "write"] = ""


class Proof(Struct, frozen=True, omit_defaults=True):
    """A race that has happened twice. All its texts are short, and have no secrets.

    key         the same for the same stale write, whatever its partner and its line
    requests    A and B, each as its method and its path; `routes` has their routes
    outcomes    sentences on how it ends, and on how the serial orders do
    handler     the view, if the race is in another file: its path and its line
    is_at_read  the write itself is right, and only acts on old data
    """

    code: str
    key: str
    kind: str
    message: str
    gist: str
    summary: str
    requests: tuple[str, str]
    routes: tuple[str, str]
    database: str
    table: str
    schedule: list[Row]
    outcomes: list[str]
    advice: str
    notes: list[str]
    test: str
    trace_id: str
    span_id: str
    handler: tuple[str, int] | None = None
    is_at_read: bool = False


class Record(Struct, frozen=True, omit_defaults=True):
    """News of one `route`, or of the whole run. `version` is that of the code that ran.

    decided  a code, a key, what the newer code does with that race, and why
    skipped  why something was not raced
    extent   what that concerns: all of the route, a "part" of it, or only a "pair" of two routes
    tried    how many requests, pairs and schedules; only the run's last record has it
    """

    route: str = ""
    version: int = 0
    proof: Proof | None = None
    decided: tuple[str, str, Verdict, str] | None = None
    skipped: str = ""
    tried: tuple[int, int, int] | None = None
    extent: Extent = ""


class Format(Struct, frozen=True):
    """The field of a record's JSON that says how to read the others. The first records lack it."""

    format: int = 1


def describe_skip(routes: list[str], extent: Extent, reason: str) -> str:
    """Return one sentence. Without any route, the reason is about the whole run."""
    if not routes:
        return reason
    n_more = len(routes) - _NAMED_MAX
    more = f" and {n_more:,} more" if n_more > 0 else ""
    verb = "were" if len(routes) > 1 or extent == "pair" else "was"
    return f"{', '.join(routes[:_NAMED_MAX])}{more} {verb} {_SKIPPED[extent]}: {reason}"


def encode_record(record: Record) -> str:
    return json.encode({"format": FORMAT, **to_builtins(record)}).decode()
