"""Phrases that several rules share."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from spanproof.findings.durations import plural, roughly
from spanproof.findings.lists import join_first
from spanproof.rules.tallies import Example, Total
from spanproof.vocabulary.otlp import SpanKind

PAGES: Final = {
    "django": "slice the queryset, as in [:50], or use a Paginator",
    **dict.fromkeys(("sqlalchemy", "kysely", "knex", "lucid", "objection"), "add .limit(50)"),
    "drizzle": "add .limit(50), or limit: 50 in findMany()",
    **dict.fromkeys(("prisma", "typeorm"), "add take: 50"),
    **dict.fromkeys(("sequelize", "mikro-orm"), "add limit: 50"),
    "bookshelf": "call fetchPage({ pageSize: 50 })",
}


def name_place(total: Total) -> str:
    """ "service · operation" of the worst case."""
    facts = total.worst.facts
    return " · ".join(filter(None, (facts["service"], facts["operation"]))) or "a span"


def name_unit(total: Total) -> str:
    """Outside requests, as in a test, the probe makes a trace of one run of a function."""
    is_job = total.source and all(kind == SpanKind.INTERNAL for (_, kind, _), _ in total.requests)
    return "run" if is_job else "request"


def join_route_names(routes: Sequence[str], n_max: int = 5) -> str:
    return join_first(routes, n_max)


def name_timeout(caller: str, name: str, callee: str) -> tuple[str, ...]:
    """The operation of calls that ran out of time, which two rules know."""
    return "timeout", caller, name, callee


def name_late_calls(caller: str, callee: str, route: str) -> tuple[str, ...]:
    """The operation of calls that lose their time outside the span of their callee."""
    return "late calls", caller, callee, route


def name_errors(service: str, name: str) -> tuple[str, ...]:
    """The operation of spans that fail, which two rules know."""
    return "errors", service, name


def name_deadlocks(service: str) -> tuple[str, ...]:
    """The operation of queries that a deadlock aborted, which two rules know."""
    return "deadlocks", service


def name_pool_errors(service: str) -> tuple[str, ...]:
    """The operation of spans that got no connection, which two rules know."""
    return "pool errors", service


def name_holder(service: str, route: str, place: str) -> tuple[str, ...]:
    """The operation of requests that keep a connection which they took at this place."""
    return "holder", service, route, place


def name_loops(service: str, route: str, lines: Iterable[str]) -> set[tuple[str, ...]]:
    """The operations of the calls that these lines make for each item, which two rules know."""
    return {("loop", service, route, line) for line in lines}


def list_loop_lines(lead: Example, *others: Example) -> list[str]:
    """The lines that run for each item, but for those that a finding names anyway."""
    lines = [*lead.facts.get("in_loops", ())]
    lines += [line for one in (lead, *others) for line in one.facts.get("all_loops", ())]
    named = {str(lead.source), lead.facts.get("outer_loop") or lead.facts.get("loop")}
    named |= {str(line) for one in (lead, *others) for line, _n_calls in one.n_by_line}
    return [line for line in dict.fromkeys(lines) if line not in named]


def label_loops(lines: Iterable[str]) -> list[tuple[str, str]]:
    return [(line, "makes such calls for each item") for line in lines]


def describe_loops(lines: Sequence[str]) -> list[str]:
    """A report shows this sentence only if it cannot show the lines, as without their files."""
    return [f"Such calls are made for each item at {', '.join(lines)}."] if lines else []


def name_first_wait(service: str, route: str) -> tuple[str, ...]:
    """The operation of the time before a request's first call."""
    return "first wait", service, route


def name_result(operation: tuple[str, ...]) -> tuple[str, ...]:
    """The operation of making a query's result, and of handling it in the time that follows."""
    return "result", *operation


def describe_cost(total: Total, noun: str) -> str:
    """The time on critical paths, and how many cases there are."""
    cases = f" over {plural(total.n_cases, noun)}" if total.n_cases > 1 else ""
    if total.cost_ns:
        return f"; this costs {roughly(total.cost_ns)}{cases}"
    return f"; seen{cases}" if cases else ""


def advise(general: str, by_name: Mapping[str, str], total: Total) -> str:
    """The general advice, and then that for the span's library, or else for its SDK's language."""
    special = by_name.get(total.worst.facts.get("library", "")) or by_name.get(total.language)
    return ": ".join(filter(None, (general, special)))
