"""A pool times out. The request that fails is only the victim, so the finding names the holders.

    GET /stream   BEGIN ━━━━━━━━━━━━━━━━━━━━━━ ROLLBACK
    GET /stream     BEGIN ━━━━━━━━━━━━━━━━━━━━━━ ROLLBACK
    GET /people           ━━━━━━━━━━✕ timeout

The probe records the holders at the timeout. Without that record, pool_holders.py looks for them
in the spans of the victim's process. Victims with the same holder are one finding.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from spanproof.findings import Finding
from spanproof.findings.durations import plural, roughly
from spanproof.findings.frames import label_place
from spanproof.rules.searches import Across, Rule
from spanproof.rules.tallies import Tally, Total, join_names, join_routes
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.pool_holders import HOLDERS_MAX, name_holding, search_holders
from spanproof.topics.requests.pooling import Misuse, SkipFunnels, name_function, tally_checkouts
from spanproof.topics.requests.wording import (
    name_errors,
    name_first_wait,
    name_holder,
    name_pool_errors,
)
from spanproof.vocabulary.thresholds import Thresholds

if TYPE_CHECKING:
    from spanproof.calls.checkouts import Checkout

_EVIDENCE: Final = {
    "transactions": "These are the open transactions; other holders are not recorded.",
    "connections": "These are the holders that the spans show; others are not recorded.",
    "rows": "The rows of its queries were never closed: the spans that end with them are missing.",
    "unended": "Its transactions have a BEGIN, but neither a COMMIT nor a ROLLBACK.",
    "open rows": "The rows of its queries stay open until the request ends.",
}


def _judge(checkout: Checkout, skip_funnels: SkipFunnels) -> Misuse | None:
    if not checkout.holders:
        return None
    holders = [
        {
            "request": h.request,
            "at": skip_funnels(h.place, h.stack),
            "recorded_at": h.place,
            "n": h.n,
            "held_ns": h.ms * 10**6,
            "ended": h.has_ended,
        }
        for h in checkout.holders[:HOLDERS_MAX]
    ]
    first, facts = checkout.holders[0], {"known_by": "checkouts", "holders": holders}
    place, name = skip_funnels(first.place, first.stack), name_function(first.place, first.request)
    return Misuse(place, name, facts, cost_ns=checkout.ms * 10**6)


def _describe_holder(holder: dict[str, Any]) -> str:
    connections = plural(holder["n"], "connection")
    if holder["ended"]:
        return f"{holder['request']} has ended without returning {connections}"
    return f"{holder['request'] or 'code outside requests'} holds {connections}"


def _advise(facts: dict[str, Any], language: str) -> str:
    if facts["known_by"] == "unended":
        means = (
            "put `defer tx.Rollback(ctx)` after Begin"
            if language == "go"
            else "roll back in a `finally` block unless it has committed"
        )
        return f"end the transaction on every path: {means}"
    if facts["known_by"] in ("rows", "open rows"):
        return "close the rows on every path: put `defer rows.Close()` after each query"
    if facts["holders"][0]["ended"]:
        return "close the session or connection on every path, as a `with` block does"
    if "asks_again" in facts:
        return (
            "do the second query or transaction on the first connection, or after that is "
            "returned; if it must commit by itself, give it a pool of its own"
        )
    if facts["known_by"] == "connections":
        return (
            "make the holders return their connection before they stream or wait; enlarge the "
            "pool only if they are busy with queries"
        )
    return ""


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    service, [first, *others] = facts["service"], facts["holders"]
    holding = " · ".join(filter(None, (service, _describe_holder(first))))
    details = [f"At that time, it had held the oldest one for {roughly(first['held_ns'])}."]
    details += (f"Also, {_describe_holder(h)}{h['at'] and ', taken at '}{h['at']}" for h in others)
    if "asks_again" in facts:
        details.append("Its requests wait for a second connection while they hold their first.")
    if "silent_span" in facts:
        details.append("No span shows the wait, but that process begins no query meanwhile.")
    details += filter(None, [_EVIDENCE.get(facts["known_by"])])
    finding = total.finding(
        CODES,
        "pattern.pool_timeout",
        f"{holding}, so {facts['operation']} gets none ({plural(total.n_cases, 'request')})",
        {"holder": first["request"], "requests": total.n_cases},
        details=tuple(details),
        advice=_advise(facts, total.language),
        frames=label_place(first["at"], "takes the connections that are held"),
    )
    operations = [
        name_holder(service, first["request"], first.get("recorded_at", first["at"])),
        name_pool_errors(service),
        name_first_wait(service, facts["operation"]),
    ]
    if "asks_again" in facts and first["request"] == facts["operation"]:
        operations += total.worst.operations  # that wait is a gap in the middle of the request
    if "silent_span" in facts:  # its error says nothing of a pool
        operations.append(name_errors(service, facts["silent_span"]))
    return replace(finding, operations=frozenset(operations))


def _list_findings(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    yield from join_routes(found["probed"], _describe)
    by_holder: dict[tuple[str, str], Tally] = {}
    for name, total in sorted(
        found["transactions"].items(), key=lambda item: item[1].rank, reverse=True
    ):
        by_holder.setdefault((name[0], name_holding(total)), {})[name] = total
    services: set[str] = set()
    for names, totals in by_holder.items():
        for finding in join_routes(totals, _describe):
            # The earliest is known by its service alone. The server would join the others to it.
            is_later = names[0] in services
            yield replace(finding, common_identity=join_names(names)) if is_later else finding
        services.add(names[0])


RULE: Final = Rule(
    {
        "probed": partial(tally_checkouts, field="holders", judge=_judge),
        "transactions": Across("the holders of connections", search_holders),
    },
    _list_findings,
)
