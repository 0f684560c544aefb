"""What `dev --races` stores of its replays: a span for each `Record`, which has it as JSON.

The check `replay` makes its findings of these, so a stored run gives them again.
"""

from __future__ import annotations

from typing import Final, Literal

from msgspec import Struct, json, to_builtins

from spanproof.findings.lists import join_first

SPAN: Final = "spanproof.replay"  # it has no parent, but must not count as a request
RECORD: Final = "spanproof.replay.record"
FORMAT: Final = 1  # raise it for a change that an older version would misread
REVISION: Final = 3  # of the races that the last release could miss (report/revisions.py)

Verdict = Literal["fixed", "replaced", "unconfirmed"]
Extent = Literal["", "part", "pair"]

_NAMED_MAX: Final = 8  # routes that were skipped for one reason
_SKIPPED: Final = {"": "not raced", "part": "raced only in part", "pair": "not tried together"}


class Row(Struct, frozen=True, omit_defaults=True):
    """A step of a schedule. `role` marks the stale read, and the write that acts on it.

    If its line only calls a helper, `inner` has the helper's path, line and function.
    """

    request: Literal["A", "B"]
    text: str
    path: str = ""
    line: int = 0
    function: str = ""
    role: Literal["", "read", "write"] = ""
    inner: tuple[str, int, str] | None = None


class Proof(Struct, frozen=True, omit_defaults=True):
    """A race that has happened twice. All its texts are short, and have no secrets.

    key         the same for the same stale write, whatever its partner and its line
    schedule    the steps that matter; if `n_hidden` are left out, `steps` has all
    requests    A and B, each as its method and its path; `routes` has their routes
    outcomes    sentences on how it ends, and on how the serial orders do
    database    the systems of those that it uses; without any, it is in a cache
    handler     the view, if the race is in another file: its path and its line
    is_at_read  the write itself is right, and only acts on old data
    is_before_lock  the code takes a lock, but only after the stale read
    revision    as in `Impact`

    Stored proofs may have further fields, which are ignored.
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
    is_before_lock: bool = False
    n_hidden: int = 0
    steps: list[Row] = []
    revision: int = 1


class Record(Struct, frozen=True, omit_defaults=True):
    """News of one `route`, or of the whole run. `version` is that of the code that ran.

    decided  a code, a key, what the newer code does with that race, and why
    skipped  why something was not raced
    extent   what that concerns: all of the route, a "part" of it, or only a "pair" of two routes
    tried    how many requests, pairs and schedules; only the run's last record has it
    n_limited  with `tried`: the routes of which a limit has left out further pairs
    """

    route: str = ""
    version: int = 0
    proof: Proof | None = None
    decided: tuple[str, str, Verdict, str] | None = None
    skipped: str = ""
    tried: tuple[int, int, int] | None = None
    extent: Extent = ""
    n_limited: int = 0


class Format(Struct, frozen=True):
    """The field of a record's JSON that says how to read the others. The first records lack it."""

    format: int = 1


def describe_skip(routes: list[str], extent: Extent, reason: str) -> str:
    """Return one sentence. Without any route, the reason is about the whole run.

    The reason comes before a list of routes, since a long line may be cut.
    """
    if not routes:
        return reason
    if len(routes) == 1:
        return f"{routes[0]} {'were' if extent == 'pair' else 'was'} {_SKIPPED[extent]}: {reason}"
    what = f"{len(routes):,} {'pairs' if extent == 'pair' else 'routes'} were {_SKIPPED[extent]}"
    return f"{what}: {reason}. They are {join_first(routes, _NAMED_MAX)}"


def encode_record(record: Record) -> str:
    return json.encode({"format": FORMAT, **to_builtins(record)}).decode()
