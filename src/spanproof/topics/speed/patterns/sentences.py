"""The findings of `pattern`, worded from tallies, with advice for the SDK's language."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Final

from spanproof.findings import Finding
from spanproof.findings.durations import plural, roughly
from spanproof.order.tallies import Tally, Total
from spanproof.topics.speed.patterns.codes import CODES

_EAGER_LOADING: Final = {
    "python": "select_related (Django), selectinload (SQLAlchemy)",
    "java": "JOIN FETCH, @EntityGraph or @BatchSize (JPA, Hibernate)",
    "dotnet": "Include (Entity Framework Core)",
    "nodejs": "include (Prisma, Sequelize), or a DataLoader",
    "ruby": "includes or preload (Active Record)",
    "php": "with (Eloquent), or a fetch join (Doctrine)",
    "go": "Preload (GORM)",
    "erlang": "preload (Ecto)",
}
_BACKOFF: Final = {
    "python": "Retry(total=3, backoff_factor=0.5, status_forcelist=[503]) (urllib3), or "
    "wait_random_exponential (tenacity)",
    "java": "Resilience4j's IntervalFunction.ofExponentialRandomBackoff",
    "dotnet": "Polly's DelayBackoffType.Exponential with UseJitter",
    "nodejs": "p-retry with randomize: true",
    "go": "the package cenkalti/backoff",
}
_CANCELLATION: Final = {
    "python": "a timeout on each of its queries and calls, or asyncio.timeout()",
    "java": "a timeout on each query and call; with gRPC, Context.current().isCancelled()",
    "dotnet": "pass HttpContext.RequestAborted to every call",
    "nodejs": "abort an AbortController when the response closes",
    "go": "pass r.Context() to every call",
}
_CONCURRENCY: Final = {
    "python": "asyncio.gather, or a ThreadPoolExecutor",
    "java": "CompletableFuture.allOf",
    "dotnet": "Task.WhenAll",
    "nodejs": "Promise.all",
    "webjs": "Promise.all",
    "go": "errgroup.Group",
}
_POOLS: Final = {
    "python": "max_workers, a Semaphore, SQLAlchemy's pool_size",
    "java": "an executor's threads, HikariCP's maximumPoolSize",
    "dotnet": "a SemaphoreSlim, Max Pool Size, MaxConnectionsPerServer",
    "nodejs": "a pool's max, an agent's maxSockets, UV_THREADPOOL_SIZE",
    "go": "SetMaxOpenConns, MaxConnsPerHost, a buffered channel",
}


def findings_of(tallies: Mapping[str, Tally]) -> list[Finding]:
    """Warnings first, then by cost."""
    findings = [word(total) for rule, word in _RULES.items() for total in tallies[rule].values()]
    return sorted(findings, key=lambda one: (-one.severity, -one.evidence.get("cost_ns", 0)))


def _retries(total: Total) -> Finding:
    facts = total.worst.facts
    if facts["how"] == "nested":
        inner = "is retried within each"
        advice = "retry in one of these layers only, and let the other fail at once"
        if facts["inner_is_served"]:
            inner = "is called several times for each"
            advice = "the client library or a proxy retries as well: retry in one layer only"
        what = (
            f"{_title(total)} is tried {facts['outer_attempts']:,} times, and {facts['inner']} "
            f"{inner}"
        )
    else:
        what = f"{_title(total)} is retried with {roughly(facts['pause_ns'])} between attempts"
        advice = _advice("retry a few times at most, with exponential backoff", _BACKOFF, total)
    message = f"{facts['attempts']:,} attempts for one call: {what}{_cost(total, 'such storm')}"
    return total.finding(
        CODES, "pattern.retry_storm", message, {"storms": total.n_cases}, advice=advice
    )


def _abandoned(total: Total) -> Finding:
    facts, n = total.worst.facts, total.n_cases
    message = (
        f"{facts['caller'] or 'the caller'} gave up on {plural(n, 'call')} to {_title(total)}, "
        f"which worked {roughly(total.cost_ns)} longer{' in all' if n > 1 else ''}"
    )
    advice = _advice(
        "raise the caller's timeout, or stop the callee at that deadline", _CANCELLATION, total
    )
    if (completed := facts["completed"]) > 1:
        often = "twice" if completed == 2 else f"{completed:,} times"
        message += f"; with retries, the work was done {often}"
        advice = f"if it writes, send an idempotency key with every attempt; {advice}"
    detail = (
        f"{'At worst the' if n > 1 else 'The'} caller failed after {roughly(facts['caller_ns'])}, "
        f"and the callee worked for {roughly(facts['callee_ns'])}."
    )
    return total.finding(
        CODES, "pattern.abandoned_work", message, {"calls": n}, details=(detail,), advice=advice
    )


def _repeats(total: Total) -> Finding:
    facts, is_query = total.worst.facts, total.worst.facts["shape"] == "statement"
    n_distinct = facts.get("distinct_calls", facts["calls"])
    few = f", only {n_distinct:,} distinct" if 3 * n_distinct <= 2 * facts["calls"] else ""
    message = (
        f"{facts['calls']:,} {'queries' if is_query else 'calls'} in one request{few}: "
        f"{_title(total)} repeats {facts['call']}{_cost(total, 'request')}"
    )
    advice = "send all items in one call, or make the calls at the same time"
    if is_query and facts["call"].upper().startswith("SELECT"):
        advice = _advice("load all rows with one JOIN or IN (…)", _EAGER_LOADING, total)
    elif is_query:
        advice = "send all items as one batch or pipeline"
    if few:
        advice = f"cache each result for the rest of the request, or {advice}"
    detail = (
        f"{'The worst' if total.n_cases > 1 else 'The'} request waits for them for "
        f"{roughly(facts['worst_cost_ns'])} of {roughly(facts['request_ns'])}."
    )
    evidence = {"requests": total.n_cases, "all_calls": total.n_spans}
    details = (detail,) if facts["worst_cost_ns"] else ()
    return total.finding(
        CODES, "pattern.n_plus_one", message, evidence, details=details, advice=advice
    )


def _queue(total: Total) -> Finding:
    facts, k = total.worst.facts, total.worst.facts["servers"]
    message = (
        f"{total.n_spans:,} spans of {_title(total)} wait their turn, {k:,} at a time; "
        f"they lose {roughly(total.cost_ns)} in all"
    )
    example = "" if facts["example"] == facts["operation"] else f", of {facts['example']}"
    where = facts.get("waits_in")
    where = f"Most of it is in {where}" if where else "The file does not show what they wait for"
    detail = (
        f"Without waiting, one takes {roughly(facts['served_ns'])}; the longest wait is "
        f"{roughly(facts['wait_ns'])}{example}. {where}."
    )
    advice = "look for a lock, or a single connection or worker, and hold it for less time"
    if k > 1:
        advice = _advice(f"find what limits them to {k:,} at a time, and raise it", _POOLS, total)
    return total.finding(
        CODES,
        "pattern.queue",
        message,
        {"waiting": total.n_spans},
        details=(detail,),
        advice=advice,
    )


def _pool(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{facts['tasks']:,} spans of {_title(total)} under {facts['parent']} run "
        f"{facts['servers']:,} at a time{_cost(total, 'request')}"
    )
    detail = "Each starts when another ends. The file does not show what limits them."
    advice = f"look for a pool or limit of {facts['servers']:,}; raise it if the work allows"
    return total.finding(
        CODES,
        "pattern.queue",
        message,
        {"requests": total.n_cases},
        details=(detail,),
        advice=_advice(advice, _POOLS, total),
    )


def _gap_inside(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{roughly(facts['gap_ns'])} of {roughly(facts['span_ns'])} in {_title(total)} has no "
        f"span, between {facts['before'] or 'its start'} and {facts['after']}"
    )
    message += _cost(total, "request") if total.n_cases > 1 else ""
    return total.finding(CODES, "pattern.gap", message, {"gaps": total.n_cases})


def _gap_between(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{roughly(facts['gap_ns'])} of {roughly(facts['span_ns'])} in a call from "
        f"{facts['service'] or 'a client'} to {facts['callee']} passes outside the server's span"
    )
    message += _cost(total, "call") if total.n_cases > 1 else ""
    advice = (
        "measure the caller's connection pool, DNS and TLS, the network, and the server's backlog"
    )
    return total.finding(CODES, "pattern.gap", message, {"gaps": total.n_cases}, advice=advice)


def _serial(total: Total) -> Finding:
    facts = total.worst.facts
    message = (
        f"{facts['calls']:,} slow reads in {_title(total)} run one after another; if they are "
        f"independent, running them concurrently saves up to {roughly(facts['saving_ns'])}"
    )
    if total.n_cases > 1:
        message += f" (seen in {total.n_cases:,} requests)"
    advice = _advice("make independent calls at the same time", _CONCURRENCY, total)
    return total.finding(
        CODES, "pattern.serial_calls", message, {"requests": total.n_cases}, advice=advice
    )


def _title(total: Total) -> str:
    facts = total.worst.facts
    return " · ".join(filter(None, (facts["service"], facts["operation"]))) or "a span"


def _cost(total: Total, noun: str) -> str:
    """The time on critical paths, and how many cases there are."""
    cases = f" over {plural(total.n_cases, noun)}" if total.n_cases > 1 else ""
    if total.cost_ns:
        return f"; this costs {roughly(total.cost_ns)}{cases}"
    return f"; seen{cases}" if cases else ""


def _advice(general: str, by_language: Mapping[str, str], total: Total) -> str:
    return ": ".join(filter(None, (general, by_language.get(total.language))))


_RULES: Final[dict[str, Callable[[Total], Finding]]] = {
    "retries": _retries,
    "abandoned": _abandoned,
    "repeats": _repeats,
    "queue": _queue,
    "pool": _pool,
    "gap inside": _gap_inside,
    "gap between": _gap_between,
    "serial": _serial,
}
