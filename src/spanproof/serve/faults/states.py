"""The state of a fault, from the requests that could have shown it and from a user's decision.

If one request in g had the fault, a run of g · (4 + ln k) clean ones after its kth case comes by
chance with a probability of about 2 % / k. So it is seldom taken for fixed while it goes on.
Under `dev`, one request after an edit can decide sooner (`serve/edits/`).
"""

from __future__ import annotations

import math
from typing import Final, Literal, NamedTuple, get_args

import msgspec

from spanproof.findings.durations import plural
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import Change, State
from spanproof.report.known import BaselineEntry
from spanproof.serve.edits.records import RouteState, join_routes
from spanproof.serve.faults.summaries import Summary

Choice = Literal["resolved", "muted"]
CLEAN_REQUESTS_MIN: Final = 10
WORDS: Final[dict[str, str]] = {one: one for one in get_args(Change)} | {
    "same": "unchanged",
    "unconfirmed": "fix not confirmed",
}
_STATES: Final[dict[Change, State]] = {
    "fixed": "not_seen",
    "replaced": "not_seen",
    "ignored": "muted",
    "back": "regressed",
}
_NAMED_MAX: Final = 3
_NO_REQUESTS: Final = "No request is known that could show whether it is fixed."


def count_needed(n_affected: int, n_requests: int) -> int:
    """The clean requests after which a fault is not seen, if it had so many of so many."""
    spacing = n_requests / n_affected
    return max(math.ceil(spacing * (4 + math.log(n_affected))), CLEAN_REQUESTS_MIN)


class Exposure(msgspec.Struct, frozen=True):
    """The requests that could show a fault.

    endpoints   such a request is to the last of one of these, in a trace that has all of them
    may_fail    whether failed ones count too
    n_affected  of the `n_requests` up to its last case; `n_clean` have come since
    """

    endpoints: list[tuple[str, ...]]
    may_fail: bool = False
    n_affected: int = 0
    n_requests: int = 0
    n_clean: int = 0

    @property
    def n_needed(self) -> int:
        return count_needed(max(self.n_affected, 1), self.n_requests)

    def name_requests(self) -> str:
        names = [*dict.fromkeys(printable(each[-1]) for each in self.endpoints)]
        more = plural(len(names) - _NAMED_MAX, "more endpoint")
        return ", ".join(names[:_NAMED_MAX]) + f" and {more}" * (len(names) > _NAMED_MAX)


class Watch(msgspec.Struct, frozen=True):
    """A fault that is known by its routes has an exposure for each, since each needs its own fix.

    `clean_at` is the position of its last case when it was last taken for not seen, or −1.
    Only `dev` has `routes`.
    """

    exposures: list[Exposure] = []
    clean_at: int = -1
    routes: dict[str, RouteState] = {}

    @property
    def is_edited(self) -> bool:
        """Whether it has been through an edit, so that only its newest figures hold."""
        return any(state.position for state in self.routes.values())

    @property
    def is_clean(self) -> bool:
        return bool(self.exposures) and all(one.n_clean >= one.n_needed for one in self.exposures)


class Decision(msgspec.Struct, frozen=True, omit_defaults=True):
    """`position` is the end of the store when it was made. `entries` are what it covers.

    `origin` is the identity of its fault if that has a fix, since two of those can share entries.
    """

    state: Choice
    position: int
    entries: list[BaselineEntry]
    origin: str = ""

    def covers(self, summary: Summary) -> bool:
        """As with a baseline, a fault is new if any of its series is.

        An earlier release lost a fault's entries if one of its effects had the same names.
        """
        if self.entries and all(one.code != summary.description.code for one in self.entries):
            return True
        known = {one.identity or one.fingerprint for one in self.entries}
        own = (one for one in summary.entries if one.code == summary.description.code)
        return all(one.identity in known or one.fingerprint in known for one in own)


class FaultState(NamedTuple):
    """The fields of `StoredFinding` that its state consists of."""

    state: State
    state_reason: str
    clean_requests: int
    clean_requests_needed: int
    change: Change = ""


def find_state(summary: Summary, watch: Watch, decision: Decision | None) -> FaultState:
    last, exposures = summary.last.position, watch.exposures
    behind = min(exposures, key=lambda one: one.n_clean / one.n_needed, default=None)
    n_clean, n_needed = (behind.n_clean, behind.n_needed) if behind else (0, 0)
    is_clean = watch.is_clean and last <= watch.clean_at
    reason = _NO_REQUESTS
    if behind and is_clean:
        others = f", nor at {plural(len(exposures) - 1, 'other endpoint')}" * (len(exposures) > 1)
        reason = f"Not seen in the last {n_clean:,} requests to {behind.name_requests()}{others}."
    elif behind:
        n_clean = min(n_clean, n_needed - 1)  # the last waits for a check of its whole window
        reason = (
            f"No fix is confirmed yet. That takes {n_needed:,} requests to "
            f"{behind.name_requests()} without it; so far: {n_clean:,}."
        )
    state: State = "not_seen" if is_clean else "open"
    change, text, lacks_rows = join_routes(watch.routes, last)
    if change in _STATES and not (is_clean and change == "back"):
        state = _STATES[change]
    elif is_clean and not lacks_rows:
        is_awaited = change == "unconfirmed" and any(
            s.is_intermittent for s in watch.routes.values()
        )
        change, text = (
            "fixed" if is_awaited else "",
            f"the last {n_clean:,} requests did not have it",
        )
    elif watch.routes:
        state = "open"
        reason = f"Not fixed yet. Edit the code, and request {next(reversed(watch.routes))} again."
    if change:
        reason = f"{WORDS[change].capitalize()}: {text}."
    if decision and decision.state == "muted":
        if decision.covers(summary):
            state = "muted"
        else:
            reason = f"It was muted, but now occurs in another place too. {reason}"
    elif decision and last < decision.position:
        state = "resolved"
    if state == "open" and decision and decision.state == "resolved":
        state, reason = "regressed", f"It came back after it was resolved. {reason}"
    elif state == "open" and 0 <= watch.clean_at < last and not change:
        state, reason = "regressed", f"It came back after it was not seen. {reason}"
    return FaultState(state, reason, n_clean, n_needed, change)
