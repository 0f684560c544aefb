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
from spanproof.findings.lists import join_first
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
_CAME_BACK: Final = {
    "resolved": "It came back after it was resolved.",
    "not_seen": "It came back after it was not seen.",
}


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
        return join_first(names, _NAMED_MAX, plural(len(names) - _NAMED_MAX, "more endpoint"))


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

    @property
    def furthest_behind(self) -> Exposure | None:
        """The exposure that has the smallest share of the clean requests that it needs."""
        return min(self.exposures, key=lambda each: each.n_clean / each.n_needed, default=None)


class Decision(msgspec.Struct, frozen=True, omit_defaults=True):
    """`position` is the end of the store when it was made. `entries` are what it covers.

    `code` is that of its fault; entries with another are effects. `origin` is the identity of its
    fault if that has a fix, since two of those can share entries.
    """

    state: Choice
    position: int
    code: str
    entries: list[BaselineEntry]
    origin: str = ""

    def covers(self, summary: Summary) -> bool:
        """As with a baseline, a fault is new if any of its series is."""
        known = {one.identity for one in self.entries}
        return not any(map(known.isdisjoint, summary.identify_series()))


class FaultState(NamedTuple):
    """The fields of `StoredFinding` that its state consists of."""

    state: State
    state_reason: str
    clean_requests: int
    clean_requests_needed: int
    change: Change = ""


class Assessment(NamedTuple):
    """The state of a fault and what led to it, before it is put into words.

    change_text   what shows the `change`, if there is one
    awaits_edit   only an edit and a request after it can end the fault
    has_spread    it was muted, but has a case that the decision does not cover
    was           the state from which it has come back by itself, or None
    """

    state: State
    change: Change = ""
    change_text: str = ""
    awaits_edit: bool = False
    has_spread: bool = False
    was: Literal["resolved", "not_seen"] | None = None

    @property
    def is_due_to_change(self) -> bool:
        """Whether the change is all that there is to say about the state."""
        return bool(self.change) and not self.has_spread and self.was is None


def find_state(summary: Summary, watch: Watch, decision: Decision | None) -> FaultState:
    """Return the state of a fault with its reason in words."""
    assessment = assess_state(summary, watch, decision)
    is_clean, behind = _is_clean(summary, watch), watch.furthest_behind
    n_clean, n_needed = (behind.n_clean, behind.n_needed) if behind else (0, 0)
    if behind and not is_clean:
        n_clean = min(n_clean, n_needed - 1)  # the last waits for a check of its whole window
    if assessment.change:
        reason = f"{WORDS[assessment.change].capitalize()}: {assessment.change_text}."
    elif assessment.awaits_edit:
        reason = f"Not fixed yet. Edit the code, and request {next(reversed(watch.routes))} again."
    else:
        reason = _describe_requests(watch, n_clean, is_clean=is_clean)
    if assessment.has_spread:
        reason = f"It was muted, but now occurs in another place too. {reason}"
    if assessment.was:
        reason = f"{_CAME_BACK[assessment.was]} {reason}"
    return FaultState(assessment.state, reason, n_clean, n_needed, assessment.change)


def assess_state(summary: Summary, watch: Watch, decision: Decision | None) -> Assessment:
    """Decide the state of a fault. A user's decision goes before what the requests show."""
    found, last_case = _assess_requests(summary, watch), summary.last.position
    if decision and decision.state == "muted":
        if decision.covers(summary):
            return found._replace(state="muted")
        found = found._replace(has_spread=True)
    elif decision and last_case < decision.position:
        return found._replace(state="resolved")
    if found.state != "open":
        return found
    if decision and decision.state == "resolved":
        return found._replace(state="regressed", was="resolved")
    has_case_since_clean = 0 <= watch.clean_at < last_case
    if has_case_since_clean and not found.change:
        return found._replace(state="regressed", was="not_seen")
    return found


def _assess_requests(summary: Summary, watch: Watch) -> Assessment:
    """Decide the state from the requests alone: those after an edit, and else the clean ones."""
    is_clean = _is_clean(summary, watch)
    change, text, lacks_rows = join_routes(watch.routes, summary.last.position)
    has_gone_again = is_clean and change == "back"
    if change in _STATES and not has_gone_again:
        return Assessment(_STATES[change], change, text)
    if not is_clean or lacks_rows:  # a request without rows could not have shown the fault
        return Assessment("open", change, text, awaits_edit=bool(watch.routes))
    # One request could not confirm the fix of a fault that comes and goes, but so many can.
    is_intermittent = any(route.is_intermittent for route in watch.routes.values())
    if change == "unconfirmed" and is_intermittent and (behind := watch.furthest_behind):
        text = f"the last {behind.n_clean:,} requests did not have it"
        return Assessment("not_seen", "fixed", text)
    return Assessment("not_seen")


def _is_clean(summary: Summary, watch: Watch) -> bool:
    """Whether enough requests were without the fault, and no case has come since."""
    return watch.is_clean and summary.last.position <= watch.clean_at


def _describe_requests(watch: Watch, n_clean: int, *, is_clean: bool) -> str:
    """Say how many requests were without the fault, and how many it takes."""
    behind = watch.furthest_behind
    if behind is None:
        return _NO_REQUESTS
    if not is_clean:
        return (
            f"No fix is confirmed yet. That takes {behind.n_needed:,} requests to "
            f"{behind.name_requests()} without it; so far: {n_clean:,}."
        )
    n_others = len(watch.exposures) - 1
    others = f", nor at {plural(n_others, 'other endpoint')}" if n_others else ""
    return f"Not seen in the last {n_clean:,} requests to {behind.name_requests()}{others}."
