"""A stored fault, as the API, the terminal and the webhook get it."""

from __future__ import annotations

import msgspec

from spanproof.page.documents.findings import Change, State


class Example(msgspec.Struct, frozen=True):
    """Spans that show a fault, by their ids in hex."""

    trace_id: str
    span_ids: list[str]


class StoredFinding(msgspec.Struct, frozen=True):
    """One fault over its whole life.

    `fingerprint` is its id, which never changes: the identity of its first finding, unless an
    earlier release stored it.

    `count` is what `check` would count. `first_seen` and `last_seen` are arrival times. `explained`
    says that other findings account for every occurrence. `identity` and `location`, as
    `file:line`, are those of its latest occurrence, or "" if they were not stored.

    `clean_requests` have come since its last case, to the endpoints that showed it. It is not seen
    once they are `clean_requests_needed`, which is 0 if no request can tell. `state_reason` says
    this in a sentence.

    `fix` says where an exact fix belongs and what to expect of it. Only `dev` has its `diff`.
    There, `change` says what the last edit did. A finding that is "fixed" is not seen at once.
    """

    fingerprint: str
    code: str
    severity: str
    message: str
    advice: str
    services: list[str]
    count: int
    first_seen: int
    last_seen: int
    examples: list[Example]
    explained: bool
    identity: str = ""
    location: str = ""
    harm: str = ""
    cases: int = 0
    cost_ns: int = 0
    state: State = "open"
    state_reason: str = ""
    clean_requests: int = 0
    clean_requests_needed: int = 0
    fix: str = ""
    diff: str = ""
    change: Change = ""
