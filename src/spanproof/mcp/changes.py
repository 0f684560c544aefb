"""What became of a server's findings between two answers.

A restart of `dev` forgets them, unless it has `--data`. So the route of each finding's example is
kept here, and the clean requests to it are counted on.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, Literal, NamedTuple

from msgspec.structs import replace

from spanproof.findings.printable import label
from spanproof.mcp.findings import name_card, outline_card
from spanproof.page.documents.findings import Card, Change, Findings
from spanproof.page.documents.search import Hit
from spanproof.serve.faults.outcome import ACTIVE
from spanproof.serve.faults.states import WORDS

_ONE_ROUTE: Final = "If it occurred at other routes too, request those as well."


class Known(NamedTuple):
    """`route` is the label of its example's request, or ""."""

    card: Card
    route: str
    is_forgotten: bool = False


class Update(NamedTuple):
    """What to say of one finding. It `persists` if new requests have shown it again."""

    lines: list[str]
    persists: bool = False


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
) -> Iterator[Update]:
    """Yield whole findings if they are new or back, then the others in brief."""
    cards = [*findings.cards, *(followed.card for followed in forgotten)]
    brief: list[Update] = []
    minor: list[Update] = []
    for card in cards:
        before = known[card.id].card if card.id in known else None
        if news := _find_news(card, before):
            update = _describe_fully(card, news, findings)
            if card.harm == "minor":  # such as the slowness of a first request
                minor.append(update)
            else:
                yield update
        elif before and card.state in ACTIVE:
            has_recurred = card.last_seen_us != before.last_seen_us or card.n_cases > before.n_cases
            word = "occurred again" if has_recurred else "no new case"
            brief.append(Update(_describe_briefly(card, word), persists=has_recurred))
        elif before and card.state != before.state:
            brief.insert(0, Update(_describe_briefly(card, label(card.state))))
    yield from brief
    if not findings.left_out:  # else a missing card may only have had no room
        yield from _list_vanished(known, {card.id for card in cards})
    yield from minor


def _find_news(card: Card, before: Card | None) -> Change | Literal["new"]:
    """Return why the whole finding is worth reading, or "". An edit changes its advice."""
    if before is None:
        return "new"
    if card.state in ACTIVE and before.state not in ACTIVE:
        return "back"
    is_decided = card.state in ("muted", "resolved")
    return card.change if card.state_reason != before.state_reason and not is_decided else ""


def _describe_fully(card: Card, news: Change | Literal["new"], findings: Findings) -> Update:
    head, *rest = outline_card(card, findings)
    if card.state in ACTIVE:  # else the head begins with its state
        head = f"{WORDS.get(news, news)}: {head}"
    return Update(["", head, *rest], persists=news == "same")


def _describe_briefly(card: Card, word: str) -> list[str]:
    place = f" at {card.location}" if card.location else ""
    lines = [f"  {line}" for line in (card.message, card.state_reason) if line]
    return ["", f"{word}: {name_card(card)}{place}", *lines]


def _list_vanished(known: Mapping[str, Known], listed: set[str]) -> Iterator[Update]:
    reason = "Later spans refuted it, a newer finding replaced it, or the data was cleared."
    for card, _route, _is_forgotten in known.values():
        if card.id not in listed and card.state in ACTIVE:
            yield Update(_describe_briefly(replace(card, state_reason=reason), "no longer listed"))


def find_fix(known: Mapping[str, Known], findings: Findings) -> int:
    """Just after the last case of a finding that has had further clean requests, in ns; or 0."""
    ends = [
        card.last_seen_us + 1
        for card in findings.cards
        if card.id in known and card.last_seen_us and known[card.id].card.state in ACTIVE
        if card.clean_requests > known[card.id].card.clean_requests
    ]
    return max(ends, default=0) * 1000
