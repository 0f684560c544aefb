"""Queues: work that waits for one of k servers, seen in the times alone.

    inside   query ━━━━          before   task ━━━━ ━━━━ ━━━━
             query ····━━━━               task ━━━━━ ━━━ ━━━━━
             query  ·······━━━━

Where the wait is *inside* the spans, they overlap but end one service time after the k-th before
them. Where it is *before* them, at most k run at once and each starts as another ends. What the
servers are (a lock, connections, threads) is not in the data.
"""

from __future__ import annotations

from typing import Final

from spanproof.findings import Finding
from spanproof.findings.durations import roughly
from spanproof.rules.searches import Across, Rule, describe_each
from spanproof.rules.tallies import Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.queue import lines, pools, sizes
from spanproof.topics.requests.wording import advise, describe_cost, name_place

_SIDES: Final = {
    "inside": "They wait inside {0}; the spans do not show for what",
    "caller": "They wait before {1} takes them: in the connection pool of {0}, or to be accepted",
    "callee": "They wait inside {1}",
    "unknown": "They wait in a pool of {0} or inside the callee, which has no spans",
}
_POOLS: Final = {
    "python": "max_workers, a Semaphore, SQLAlchemy's pool_size",
    "java": "an executor's threads, HikariCP's maximumPoolSize",
    "dotnet": "a SemaphoreSlim, Max Pool Size, MaxConnectionsPerServer",
    "nodejs": "a pool's max, an agent's maxSockets, UV_THREADPOOL_SIZE",
    "go": "SetMaxOpenConns, MaxConnsPerHost, a buffered channel",
}


def _describe(total: Total) -> Finding:
    return (_describe_queue if total.worst.facts["how"] == "inside" else _describe_pool)(total)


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
    advice = "look for a lock, or a single connection or worker, and hold it for less time"
    if k != 1:
        limit = f"them to {k:,} at a time" if k else "how many run at a time"
        advice = advise(f"find what limits {limit}, and raise it", _POOLS, total)
    return total.finding(
        CODES,
        "pattern.queue",
        message,
        {"waiting": total.n_spans},
        details=(detail,),
        advice=advice,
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
        is_of_worst_case=True,
    )


RULE: Final = Rule(
    {"inside": Across("queues", lines.search_queues), "before": pools.tally_pools},
    describe_each(_describe),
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
    ),
)
