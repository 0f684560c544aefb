"""A pool times out. The request that fails is only the victim, so the finding names the holders.

    GET /stream   BEGIN ━━━━━━━━━━━━━━━━━━━━━━ ROLLBACK
    GET /stream     BEGIN ━━━━━━━━━━━━━━━━━━━━━━ ROLLBACK
    GET /people           ━━━━━━━━━━✕ timeout

The probe records the holders at the timeout. Without that record, they are the requests of the
victim's process that have a transaction open at that moment. One victim stands for its service.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from operator import add
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls.database_errors import find_pool_errors
from spanproof.calls.operation import Operation
from spanproof.calls.outgoing import find_calls
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.transactions import Role, find_control
from spanproof.findings import ROWS_MAX, Finding
from spanproof.findings.durations import plural, roughly
from spanproof.findings.frames import label_place, parse_place
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, collect
from spanproof.rules.searches import Across, Rule, describe_each
from spanproof.rules.tallies import Example, Tally, Total, find_worst, merge_tallies, tally
from spanproof.table.grouping import Groups, rows_where
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.pooling import Misuse, SkipFunnels, name_function, tally_checkouts
from spanproof.topics.requests.wording import name_first_wait, name_holder, name_pool_errors

if TYPE_CHECKING:
    from spanproof.calls.checkouts import Checkout

_HOLDERS_MAX: Final = 5
# The victim's service; the route and `file:line` of the BEGIN; its age; its request's position.
_Open = tuple[str, str, str, int, int]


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
        for h in checkout.holders[:_HOLDERS_MAX]
    ]
    first, facts = checkout.holders[0], {"known_by": "checkouts", "holders": holders}
    place, name = skip_funnels(first.place, first.stack), name_function(first.place, first.request)
    return Misuse(place, name, facts, cost_ns=checkout.ms * 10**6)


def _search_transactions() -> Steps[tuple[Tally, dict[str, int]]]:
    if not (victims := (yield from collect(_tally_victims, merge_tallies))):
        return {}, {}
    by_rank = sorted(victims.values(), key=lambda total: total.rank)
    moments = {total.worst.key[0]: total.worst.facts["moment"] for total in by_rank}
    every = yield from collect(partial(_list_open, moments), add)
    return {
        name: _add_holders(total, own)
        for name, total in victims.items()
        if (own := [one for one in every if one[0] == name[0]])
    }, {}


def _tally_victims(part: Recording) -> Tally:
    """By service and route. A case is a request; its cost, the time of its first failed span."""
    requests = part.requests
    if not (rows := find_pool_errors(requests)).size:
        return {}
    entries = requests.entry[rows]
    rows = rows[~requests.attributes.checkouts.take(entries).may_contain([b'"holders"'])]
    rows = find_worst(Groups.by(rows, requests.entry[rows]), [-requests.end, requests.start])

    def describe(case: int) -> Example:
        victim = Operation(requests, rows[case])
        process = int(requests.hashes.of_processes(rows[case : case + 1])[0])
        facts = {"service": victim.service, "operation": victim.request}
        moment = {"moment": (process, int(requests.end[victim.row]))}
        return Example((victim.service,), [victim.entry], facts | moment, route=victim.request)

    keys = requests.service.codes[rows], name_requests(requests, rows).codes
    # The earliest is the example: when the last ones fail, the holders may be gone.
    earliness, cost = -requests.end[rows], requests.duration[rows]
    return tally(requests, requests.entry[rows], keys, describe, sizes=(earliness,), cost_ns=cost)


def _list_open(moments: dict[str, tuple[int, int]], part: Recording) -> list[_Open]:
    requests, entries, found = part.requests, part.requests.list_entries(), list[_Open]()
    for service, (process, time) in moments.items():
        running = entries[(requests.start[entries] < time) & (time <= requests.busy_until[entries])]
        running = running[requests.hashes.of_processes(running) == process]
        for row in _find_begins(requests, running, time) if running.size else ():
            begin, age = Operation(requests, row), time - int(requests.start[row])
            position = int(requests.positions[begin.entry])
            found.append((service, begin.request, str(begin.source or ""), age, position))
    return found


def _find_begins(requests: Requests, entries: Int32, time: int) -> Iterator[int]:
    """Those of these requests that no COMMIT or ROLLBACK has ended by that time."""
    calls = find_calls(requests, entries)[0]
    calls = calls[requests.end[calls] < time]
    calls = calls[np.argsort(requests.start[calls], kind="stable")]
    role, connection = (
        find_control(requests, calls),
        requests.attributes.identify_connections(calls),
    )
    stacks: dict[tuple[int, int], list[int]] = {}  # connections without a number share one
    for at in rows_where(role > 0).tolist():
        stack = stacks.setdefault((requests.entry[calls[at]], connection[at]), [])
        if role[at] == Role.BEGIN:
            stack.append(int(calls[at]))
        elif role[at] in (Role.COMMIT, Role.ROLLBACK):
            del stack[-1:]
    return (row for stack in stacks.values() for row in stack)


def _add_holders(total: Total, transactions: list[_Open]) -> Total:
    ages: dict[tuple[str, str], list[int]] = {}
    for _service, request, place, age, _position in sorted(transactions):
        ages.setdefault((request, place), []).append(age)
    holders: list[dict[str, Any]] = [
        {"request": request, "at": place, "n": len(own), "held_ns": max(own), "ended": False}
        for (request, place), own in sorted(ages.items(), key=lambda item: -sum(item[1]))
    ]
    worst, oldest_first = total.worst, sorted(transactions, key=lambda one: (-one[3], one))
    rows = [*dict.fromkeys([*worst.rows, *(one[4] for one in oldest_first)])][:ROWS_MAX]
    facts = {key: worst.facts[key] for key in ("service", "operation")}
    worst = worst._replace(
        rows=tuple(rows),
        roles=("gets no connection", *["holds a connection"] * (len(rows) - 1)),
        facts=facts | {"known_by": "transactions", "holders": holders[:_HOLDERS_MAX]},
        source=parse_place(holders[0]["at"]),
    )
    return total._replace(worst=worst)


def _describe_holder(holder: dict[str, Any]) -> str:
    connections = plural(holder["n"], "connection")
    if holder["ended"]:
        return f"{holder['request']} has ended without returning {connections}"
    return f"{holder['request'] or 'code outside requests'} holds {connections}"


def _describe(total: Total) -> Finding:
    facts = total.worst.facts
    service, [first, *others] = facts["service"], facts["holders"]
    holding = " · ".join(filter(None, (service, _describe_holder(first))))
    details = [f"At that time, it had held the oldest one for {roughly(first['held_ns'])}."]
    details += (f"Also, {_describe_holder(h)}{h['at'] and ', taken at '}{h['at']}" for h in others)
    if facts["known_by"] == "transactions":
        details.append("These are the open transactions; other holders are not recorded.")
    advice = "close the session or connection on every path, as a `with` block does"
    finding = total.finding(
        CODES,
        "pattern.pool_timeout",
        f"{holding}, so {facts['operation']} gets none ({plural(total.n_cases, 'request')})",
        {"holder": first["request"], "requests": total.n_cases},
        details=tuple(details),
        advice=advice if first["ended"] else "",
        frames=label_place(first["at"], "takes the connections that are held"),
    )
    operations = (
        name_holder(service, first["request"], first.get("recorded_at", first["at"])),
        name_pool_errors(service),
        name_first_wait(service, facts["operation"]),
    )
    return replace(finding, operations=frozenset(operations))


RULE: Final = Rule(
    {
        "probed": partial(tally_checkouts, field="holders", judge=_judge),
        "transactions": Across("the holders of connections", _search_transactions),
    },
    describe_each(_describe),
)
