"""Queues: work that waits for one of k servers, seen in the times alone.

    inside   query ━━━━          before   task ━━━━ ━━━━ ━━━━
             query ····━━━━               task ━━━━━ ━━━ ━━━━━
             query  ·······━━━━

Where the wait is *inside* the spans, they overlap but end one service time after the k-th before
them. Where it is *before* them, at most k run at once and each starts as another ends. Where
the spans show both the wait and the work, each wait ends as another request frees a *slot*. What
the servers are (a lock, connections, threads) is not in the data.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial, reduce
from typing import Final

from spanproof.calls.turns import Form
from spanproof.findings import Finding, Harm
from spanproof.findings.durations import roughly
from spanproof.findings.harm import Impact
from spanproof.rules.searches import Across, Rule
from spanproof.rules.tallies import Tally, Total, describe_with_template, join_routes
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.queue import handovers, lines, pools, sizes
from spanproof.topics.requests.wording import advise, describe_cost, join_route_names, name_place
from spanproof.vocabulary.thresholds import MS, Thresholds

_NOTICEABLE_NS: Final = 10 * MS  # that a pool of tasks costs a request
_SIDES: Final = {
    "inside": "They wait inside {0}; the spans do not show for what",
    "caller": "They wait before {1} takes them: in the connection pool of {0}, or to be accepted",
    "callee": "They wait inside {1}",
    "unknown": "They wait in a pool of {0} or inside the callee, which has no spans",
}
_POOLS: Final = {
    "python": "max_workers, a Semaphore, SQLAlchemy's pool_size",
    "java": "an executor's threads, the maximum size of the connection pool",
    "dotnet": "a SemaphoreSlim, Max Pool Size, MaxConnectionsPerServer",
    "nodejs": "a pool's max, an agent's maxSockets, UV_THREADPOOL_SIZE",
    "go": "SetMaxOpenConns, MaxConnsPerHost, a buffered channel",
}


def list_queues(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    """One finding for each queue, though several searches or forms may show it."""
    listed = [
        *join_routes(found["inside"], _describe_queue),
        *join_routes(found["before"], _describe_pool),
    ]
    for slots in _list_slots(found["slot"]):
        same = [at for at, other in enumerate(listed) if _is_same_queue(other, slots)]
        for at in same:
            listed[at] = replace(listed[at], operations=listed[at].operations | slots.operations)
        if not same:
            listed.append(slots)
        elif all(listed[at].evidence["servers"] != slots.evidence["servers"] for at in same):
            listed[same[0]] = _take_over(listed[same[0]], slots)
    yield from listed


def _take_over(line: Finding, slots: Finding) -> Finding:
    """The slots show the size that a line could not. Baselines know the queue by the line."""
    return replace(
        slots,
        subject=line.subject,
        identity=line.identity,
        evidence=line.evidence | slots.evidence,
        operations=line.operations,
    )


def _is_same_queue(listed: Finding, slots: Finding) -> bool:
    first, second = listed.evidence, slots.evidence
    if first.get("form") == second["form"]:
        return False
    has_size = first["servers"] == second["servers"] or first["how"] == "inside"
    return has_size and bool(listed.operations & slots.operations)


def _list_slots(found: Tally) -> Iterator[Finding]:
    """Each with all its routes, in the order of the forms."""
    groups: dict[tuple[str, ...], list[Total]] = {}
    for total in sorted(found.values(), key=_read_form):
        groups.setdefault(total.worst.key[:-1], []).append(total)
    for (service, name, _form), totals in groups.items():
        whole = reduce(Total.plus, totals)
        operations = frozenset().union(*(one.worst.operations for one in totals))
        worst = whole.worst._replace(key=(service, name, "slots"), operations=operations)
        describe = partial(_describe_slots, routes=[one.worst.key[-1] for one in totals])
        yield describe_with_template(describe, whole._replace(worst=worst))


def _read_form(total: Total) -> Form:
    return Form[total.worst.facts["form"].upper()]


def _describe_slots(total: Total, routes: list[str]) -> Finding:
    facts, form, k = total.worst.facts, _read_form(total), total.worst.facts["servers"]
    service = facts["service"] or "a service"
    if form <= Form.AFTER_WAIT:
        waiting = f"spans of {facts['waits_in']} only wait"
        where = f" in {facts['waits_in'].removeprefix(f'{service} · ')}"
    elif form is Form.AFTER_GAP:
        waiting = f"spans of {name_place(total)} start late, after a wait"
        where = f" before {facts['operation']}"
    else:
        waiting = f"{'calls from' if form is Form.CALL else 'requests to'} {service} wait"
        where = " for a slot"
    message = (
        f"{total.n_spans:,} {waiting} for a slot: the work runs {k:,} at a time; "
        f"they lose {roughly(total.cost_ns)} in all"
    )
    detail = (
        f"Each wait ends when other work does. A slot is held for {roughly(facts['served_ns'])} "
        f"on average; the longest wait is {roughly(facts['wait_ns'])}. "
        f"The waits belong to {join_route_names(routes)}."
    )
    advice = _advise_limit(total)
    if form >= Form.REQUEST:
        advice = f"look for a limit of {k:,} on the workers of {service}, or on connections to it"
    return total.finding(
        CODES,
        "pattern.queue",
        message,
        {"waiting": total.n_spans},
        details=(detail,),
        advice=advice,
        brief=f"requests wait up to {roughly(facts['wait_ns'])}{where}, and run {k:,} at a time",
    )


def _advise_limit(total: Total) -> str:
    if (k := total.worst.facts["servers"]) == 1:
        return "look for a lock, or a single connection or worker, and hold it for less time"
    limit = f"them to {k:,} at a time" if k else "how many run at a time"
    return advise(f"find what limits {limit}, and raise it", _POOLS, total)


def _describe_queue(total: Total) -> Finding:
    facts, k = total.worst.facts, total.worst.facts["servers"]
    size = f", {k:,} at a time" if k else ""
    message = (
        f"{total.n_spans:,} spans of {name_place(total)} wait their turn{size}; "
        f"they lose {roughly(total.cost_ns)} in all"
    )
    example = "" if facts["example"] == facts["operation"] else f", of {facts['example']}"
    where = _SIDES[facts["side"]].format(
        facts["service"] or "the caller", facts.get("callee") or "the callee"
    )
    if waits_in := facts.get("waits_in"):
        where = f"Most of it is in {waits_in}"
    detail = (
        f"Without waiting, one takes {'about ' * (not k)}{roughly(facts['served_ns'])}; "
        f"the longest wait is {roughly(facts['wait_ns'])}{example}. {where}."
    )
    return total.finding(
        CODES,
        "pattern.queue",
        message,
        {"waiting": total.n_spans},
        details=(detail,),
        advice=_advise_limit(total),
        brief=f"{facts['example']} waits up to {roughly(facts['wait_ns'])} for its turn{size}",
    )


def _describe_pool(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{facts['tasks']:,} spans of {name_place(total)} under {facts['parent']} run "
        f"{facts['servers']:,} at a time{describe_cost(total, 'request')}"
    )
    detail = "Each starts when another ends. The spans do not show what limits them."
    advice = f"look for a pool or limit of {facts['servers']:,}; raise it if the work allows"
    return total.finding(
        CODES,
        "pattern.queue",
        message,
        {"requests": total.n_cases},
        details=(detail,),
        advice=advise(advice, _POOLS, total),
        impact=Impact(Harm.MINOR if total.cost_ns < _NOTICEABLE_NS * total.n_cases else None),
        is_of_worst_case=True,
    )


RULE: Final = Rule(
    {
        "inside": Across("queues", lines.search_queues),
        "before": pools.tally_pools,
        "slot": Across("waits for a slot", handovers.search_handovers),
    },
    list_queues,
    (
        lines.SPANS,
        lines.WAITING,
        lines.WAIT_SHARE,
        lines.STEADY_SHARE,
        lines.FACTOR,
        lines.SERVERS,
        sizes.CORRELATION,
        pools.TASKS,
        pools.ROUNDS,
        pools.DELAY_SHARE,
        handovers.TIME,
        handovers.SHARE,
    ),
)
