"""The server's banner: what was found in how much, and all that was not stored or not checked."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

from spanproof.findings.durations import plural, roughly
from spanproof.findings.printable import label, printable
from spanproof.findings.skipped import describe_skipped
from spanproof.page.documents.findings import MESSAGE_MAX, Card, Caveat, Findings
from spanproof.page.documents.pictures import Tone
from spanproof.serve.status import LEFT_OUT, Status, Unchecked

ACTIVE: Final = ("open", "regressed")
_LAG_S_MAX: Final = 10
_RECENT_US: Final = 15 * 60 * 10**6
_DAMAGE_MAX: Final = 20
# A window numbers its runs and spans for itself. The end of a long reason may be cut off.
_WINDOW_NUMBERS: Final = re.compile(
    r" \(runs? \d+(?: to \d+)?\)(?=: )| \([runs to\d]*\)?:?(?=…$)|^span \d+: "
)
_BETWEEN_REASONS: Final = re.compile(r"; (?![^()]*\))")
_Row = tuple[Tone, str, str]


class Listing(NamedTuple):
    """The worst cards. `n_faults` are to be fixed, and `settled` counts the others by state.

    The other counts are of faults that have no card here.
    """

    cards: list[Card]
    n_faults: int = 0
    n_ignored: int = 0
    n_explained: int = 0
    problem: str = ""  # why they cannot be read
    n_minor: int = 0  # of `n_faults`
    hides_minor: bool = False
    settled: Mapping[str, int] = MappingProxyType({})


def describe_outcome(listing: Listing, status: Status) -> Findings:
    rows = [*_list_unlisted(listing), *_list_unstored(status), *_list_unchecked(status)]
    stored, checking = status.stored, status.checking
    has_data = any(
        (*listing, stored.bytes, stored.evicted_until, *status.received.accepted.values())
    )
    if stored.shown_since and stored.later_spans is None:
        has_data = bool(listing.cards or listing.problem)
    n_spans = _count_checked(status)
    tone: Tone = "passed"
    if serious := _list_serious(listing.cards):
        tone = "error" if any(card.severity == "error" for card in serious) else "warning"
    elif not has_data:
        tone = "plain"
    elif not n_spans or any(row[0] != "plain" for row in rows):
        tone = "unknown"
    title, summary = _write_title(listing, status), _write_summary(status)
    basis = f"Checked: {plural(n_spans, 'span')}. {summary}"
    if lead := choose_lead(listing.cards, status):
        title, summary = printable(lead.message), f"{title}. {summary}"
    return Findings(
        tone=tone,
        title=title,
        summary=summary,
        caveats=[Caveat(own, word, printable(text, MESSAGE_MAX)) for own, word, text in rows],
        cards=listing.cards,
        left_out=_describe_left_out(listing),
        is_empty=not has_data,
        hides_minor=listing.hides_minor,
        basis=basis,
        shown_since=stored.shown_since,
        project=status.project * (status.mode == "dev"),
        is_pending=bool(checking and checking.spans_waiting),
    )


def _count_checked(status: Status) -> int:
    """Without those that a user has hidden or deleted, whose findings are gone too."""
    stored, checking = status.stored, status.checking
    if not checking or not stored.shown_since:
        return checking.spans_checked if checking else 0
    return min(max((stored.later_spans or 0) - checking.spans_waiting, 0), checking.spans_checked)


def _list_serious(cards: list[Card]) -> list[Card]:
    return [card for card in cards if card.severity != "note" and card.state in ACTIVE]


def choose_lead(cards: list[Card], status: Status) -> Card | None:
    """Return the card whose message is the title, if any.

    That is an incident or a broken guarantee; or else the worst of the faults that were seen last.
    """
    if status.checking is None:  # the title has to say that
        return None
    serious = _list_serious(cards)
    since_us = max((card.last_seen_us or 0 for card in serious), default=0) - _RECENT_US

    def rank(card: Card) -> tuple[bool, bool]:
        return card.harm != "error", (card.last_seen_us or 0) < since_us

    return min(serious, key=rank, default=None)


def _write_title(listing: Listing, status: Status) -> str:
    checking = status.checking
    amount = "No open findings" if listing.settled else "No findings"
    amount = "Only minor findings" if listing.n_minor else amount
    if n := listing.n_faults - listing.n_minor:
        amount = plural(n, "finding")
    if listing.problem:
        return "The findings cannot be read"
    if checking is None:
        return "This server stores telemetry, but does not check it"
    if n_spans := _count_checked(status):
        return f"{amount} in {plural(n_spans, 'checked span')}"
    if listing.n_faults:
        return amount
    if checking.spans_waiting:
        return "Waiting for traces to be complete"
    return "No spans checked yet"


def _write_summary(status: Status) -> str:
    nouns = {"traces": "span", "metrics": "data point", "logs": "log record"}
    spans, points, records = (
        plural(status.received.accepted.get(signal, 0), noun) for signal, noun in nouns.items()
    )
    summary = f"Since the server started: {spans}, {points} and {records} received."
    if status.mode == "file":
        summary = f"The file has {spans}, {points} and {records}."
    if status.checking and (n := status.checking.spans_waiting):
        summary += f" Not yet checked: {plural(n, 'span')}."
    return summary


def _describe_left_out(listing: Listing) -> str:
    parts = []
    if n := listing.n_faults + sum(listing.settled.values()) - len(listing.cards):
        parts.append(plural(n, "more finding"))
    if listing.n_explained and not any(card.explains for card in listing.cards):
        parts.append(f"{plural(listing.n_explained, 'finding')} that others explain")
    return f"Not shown: {' and '.join(parts)}; /api/findings lists them." if parts else ""


def _list_unlisted(listing: Listing) -> Iterator[_Row]:
    if listing.problem:
        yield "error", "unreadable", listing.problem
    for state, n in sorted(listing.settled.items()):
        yield "plain", label(state), f"{plural(n, 'finding')}, listed last"
    if listing.n_ignored:
        yield "plain", "ignored", f"the settings hide {plural(listing.n_ignored, 'stored finding')}"
    elif listing.n_explained and not (listing.n_faults or listing.settled):
        yield (
            "unknown",
            "unknown",
            f"the cause of {plural(listing.n_explained, 'finding')} is not decided",
        )


def _list_unstored(status: Status) -> Iterator[_Row]:
    stored, received = status.stored, status.received
    if stored.problem:
        yield "error", "not stored", f"telemetry cannot be stored: {stored.problem}"
    for line in stored.damage[:_DAMAGE_MAX]:
        yield "warning", "damaged", line
    if rest := stored.damage[_DAMAGE_MAX:]:
        yield "warning", "damaged", f"{plural(len(rest), 'more place')}; /api/status lists them"
    if n := sum(received.rejected.values()):
        yield "warning", "rejected", f"{plural(n, 'item')} with an invalid id or value"
    if n := received.repaired_values.get(LEFT_OUT, 0):
        yield "warning", "left out", plural(n, "unreadable value")
    for sentence in describe_skipped(received.repaired_values):
        yield "plain", "repaired", sentence
    for gap in received.import_gaps:
        yield "unknown", "partly checked", gap
    for reason, n in sorted(received.refused_requests.items()):
        if n:
            yield "warning", "refused", f"{plural(n, 'request')}: {label(reason)}"
    if stored.evicted_until:
        spans = plural(stored.evicted_spans, "span")
        yield (
            "plain",
            "evicted",
            f"retention deleted {spans}, received until {stored.evicted_until[:19]}Z",
        )


def _list_unchecked(status: Status) -> Iterator[_Row]:
    checking = status.checking
    if checking is None or not checking.running:
        yield "unknown", "not checked", "the checks are not running"
    if checking is None:
        return
    if checking.lag_seconds >= _LAG_S_MAX:
        yield (
            "unknown",
            "not checked",
            f"the checks are {roughly(round(checking.lag_seconds) * 10**9)} behind",
        )
    yield from _list_reasons(checking.unchecked)


def _list_reasons(gaps: list[Unchecked]) -> Iterator[_Row]:
    """One row for each reason, however many checks, windows and runs have it."""
    spans_by_reason: dict[str, Counter[str]] = defaultdict(Counter)
    for gap in gaps:
        check = "all checks" if gap.check == "all" else gap.check
        spans_by_reason[_simplify_reason(gap.reason)][check] += gap.spans
    for reason, spans in spans_by_reason.items():
        counts = set(spans.values())
        amount = f" on {'up to ' * (len(counts) > 1)}{plural(max(counts), 'span')}" * any(counts)
        yield "unknown", "unknown", f"{', '.join(spans)}{amount}: {reason}"


def _simplify_reason(reason: str) -> str:
    """Without the numbers of a window, and without the parts that then repeat an earlier one."""
    parts: list[str] = []
    for part in _BETWEEN_REASONS.split(_WINDOW_NUMBERS.sub("", reason)):
        is_cut, start = part.endswith("…"), part.rstrip(" …")
        if not any(each.startswith(start) if is_cut else each == part for each in parts):
            parts.append(part)
    return "; ".join(parts)
