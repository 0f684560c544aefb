"""What became of a server's findings between two answers.

A restart of `dev` forgets them, unless it has `--data`. So the route of each finding's example is
kept here, and the clean requests to it are counted on.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from msgspec.structs import replace

from spanproof.findings.printable import label
from spanproof.mcp.findings import name_card, outline_card
from spanproof.page.documents.findings import Card, Findings
from spanproof.page.documents.search import Hit
from spanproof.serve.faults.outcome import ACTIVE
from spanproof.serve.faults.states import WORDS

_ONE_ROUTE: Final = "If it occurred at other routes too, request those as well."


class Known(NamedTuple):
    """`route` is the label of its example's request, or ""."""

    card: Card
    route: str
    is_forgotten: bool = False


def follow_forgotten(
    known: Mapping[str, Known], findings: Findings, hits: Sequence[Hit], *, has_forgotten: bool
) -> list[Known]:
    """Those that the server no longer has, with the new requests counted."""
    listed = {card.id for card in findings.cards}
    clean = Counter(hit.name for hit in hits if not hit.failed and not _is_refused(hit))
    followed = []
    for card, route, is_forgotten in known.values():
        if card.id in listed or card.state not in ACTIVE or not (is_forgotten or has_forgotten):
            continue
        n, needed = card.clean_requests * is_forgotten + clean[route], card.clean_requests_needed
        reason = "The restart forgot it, and no request is known that could show a fix."
        if route and needed:
            reason = (
                f"No fix is confirmed yet. That takes {needed:,} requests to {route} without it; "
                f"since the restart: {n:,}."
            )
        is_fixed = bool(route) and 0 < needed <= n and not findings.is_pending
        if is_fixed:
            reason = f"Not seen in {n:,} requests to {route} since the restart. {_ONE_ROUTE}"
        state = "not_seen" if is_fixed else card.state
        later = replace(card, state=state, state_reason=reason, clean_requests=n, change="")
        followed.append(Known(later, route, is_forgotten=True))
    return followed


def _is_refused(hit: Hit) -> bool:
    return hit.summary is not None and hit.summary.http_status >= 400


def list_changes(
    known: Mapping[str, Known], findings: Findings, forgotten: Sequence[Known]
) -> Iterator[tuple[str, list[str]]]:
    """(a word, lines): whole findings if they are new or back, then the others in brief."""
    cards = [*findings.cards, *(one.card for one in forgotten)]
    later, minor = [], []
    for card in cards:
        before = known[card.id].card if card.id in known else None
        if word := _name_news(card, before):
            head, *rest = outline_card(card, findings)
            lines = ["", f"{word}: {head}" if card.state in ACTIVE else head, *rest]
            if card.harm == "minor":  # such as the slowness of a first request
                minor.append((word, lines))
            else:
                yield word, lines
        elif before and card.state in ACTIVE:
            has_recurred = card.last_seen_us != before.last_seen_us or card.n_cases > before.n_cases
            word = "occurred again" if has_recurred else "no new case"
            later.append((word, card))
        elif before and card.state != before.state:
            later.insert(0, (label(card.state), card))
    listed = {card.id for card in cards}
    for card, _route, _is_forgotten in () if findings.left_out else known.values():
        if card.id not in listed and card.state in ACTIVE:
            reason = "Later spans refuted it, a newer finding replaced it, or the data was cleared."
            later.append(("no longer listed", replace(card, state_reason=reason)))
    for word, card in later:
        place = f" at {card.location}" * bool(card.location)
        lines = [f"  {line}" for line in (card.message, card.state_reason) if line]
        yield word, ["", f"{word}: {name_card(card)}{place}", *lines]
    yield from minor


def _name_news(card: Card, before: Card | None) -> str:
    """Return a word if the whole finding is worth reading, since an edit changes its advice."""
    if before is None:
        return "new"
    if card.state in ACTIVE and before.state not in ACTIVE:
        return "back"
    is_decided = card.state in ("muted", "resolved")
    return WORDS[card.change] if card.state_reason != before.state_reason and not is_decided else ""


def find_fix(known: Mapping[str, Known], findings: Findings) -> int:
    """Just after the last case of a finding that has had further clean requests, in ns; or 0."""
    ends = [
        card.last_seen_us + 1
        for card in findings.cards
        if card.id in known and card.last_seen_us and known[card.id].card.state in ACTIVE
        if card.clean_requests > known[card.id].card.clean_requests
    ]
    return max(ends, default=0) * 1000
