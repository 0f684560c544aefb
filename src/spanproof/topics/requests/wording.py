"""Phrases that several rules share."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from spanproof.findings.durations import plural, roughly
from spanproof.rules.tallies import Total


def name_place(total: Total) -> str:
    """ "service · operation" of the worst case."""
    facts = total.worst.facts
    return " · ".join(filter(None, (facts["service"], facts["operation"]))) or "a span"


def join_route_names(routes: Sequence[str], n_max: int = 5) -> str:
    n_more = len(routes) - n_max
    return ", ".join(routes[:n_max]) + f" and {n_more:,} more" * (n_more > 0)


def name_timeout(caller: str, name: str, callee: str) -> tuple[str, ...]:
    """The operation of calls that ran out of time, which two rules know."""
    return "timeout", caller, name, callee


def name_errors(service: str, name: str) -> tuple[str, ...]:
    """The operation of spans that fail, which two rules know."""
    return "errors", service, name


def name_deadlocks(service: str) -> tuple[str, ...]:
    """The operation of queries that a deadlock aborted, which two rules know."""
    return "deadlocks", service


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
