"""N+1: a request makes one query or call for each item of a list.

    GET /books   ━━━━━━━━━━━━━━━━━━━━━━━━
      books      ━━
      author        ━   ━   ━   ━   ━       a *series*: the calls of one key in one request
      cover           ━   ━   ━   ━   ━     series that take turns are one *loop*

A loop is one finding, with all routes that run it. Each series keeps its own identity.
`series.py` finds the series; this file joins them into loops, and words the findings.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Any, Final

from spanproof.findings import Finding
from spanproof.findings.cases import add_cases
from spanproof.findings.durations import plural, roughly
from spanproof.findings.harm import unite
from spanproof.rules.searches import Rule
from spanproof.rules.tallies import Tally, Total, describe_with_template, join_series
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.n_plus_one.series import THRESHOLDS, tally_series
from spanproof.topics.requests.wording import advise, describe_cost, name_place
from spanproof.vocabulary.thresholds import Thresholds

_READ_PREFETCHED: Final = (
    ", and read that attribute here, since filter() and order_by() bypass any prefetch"
)
_FIXES_MAX: Final = 3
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


def list_loops(tallies: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    """Loops of different routes are one finding if their leads are the same code."""
    findings: dict[tuple[str, ...], list[Total]] = defaultdict(list)
    for loop in _join_series(tallies["series"]):
        lead = max(loop, key=_rank)
        # A lookup by one column is made in many places: all else must be equal too.
        is_common = not re.search(r"(?i)\b(?:JOIN|AND|OR)\b", lead.worst.key[1])
        others = sorted({one.worst.key[1] for one in loop}) * is_common
        source = lead.worst.facts.get("source")
        findings[*lead.worst.key, *([source] if source else others)] += loop
    for names, series in findings.items():
        yield _describe_loop(sorted(series, key=_rank, reverse=True), names)


def _join_series(found: Tally) -> Iterable[list[Total]]:
    """The connected components of the series and their partners."""
    loops = {name: [total] for name, total in found.items()}
    for name, total in found.items():
        for key in total.partners:
            small, large = sorted((loops[name], loops[name[0], key, name[2]]), key=len)
            if small is not large:
                large += small
                loops.update((one.worst.name, large) for one in small)
    return {id(loop): loop for loop in loops.values()}.values()


def _rank(series: Total) -> tuple[Any, ...]:
    """The lead has most calls, and then the most specific statement."""
    _service, key = series.worst.key
    return series.worst.facts["calls"], len(key.split(" FROM ", 1)[-1]), key, series.worst.route


def _describe_loop(series: list[Total], names: tuple[str, ...]) -> Finding:
    """The lead comes first."""
    lead, *others = series
    if not others:
        return describe_with_template(_describe, lead, names)
    busiest = {one.worst.route: one for one in sorted(series, key=lambda one: one.n_cases)}
    whole = lead._replace(
        n_cases=sum(one.n_cases for one in busiest.values()),
        requests=unite(one.requests for one in series),
        n_spans=sum(one.n_spans for one in series),
        cost_ns=sum(one.cost_ns for one in series),
        cases=add_cases(
            one.cases if busiest[one.worst.route] is one else one.cases.uncounted for one in series
        ),
    )
    noun = "statement" if lead.worst.facts["shape"] == "statement" else "call"
    more = ((len({one.worst.key for one in series}) - 1, noun), (len(busiest) - 1, "route"))
    also = " and ".join(plural(n, f"more {word}") for n, word in more if n)
    finding = describe_with_template(partial(_describe, more=also), whole, names)
    if "relation" in lead.worst.facts:
        finding = replace(finding, advice=_advise_eager_loading(series))
    each = map(_describe, sorted(series, key=lambda one: one.rank, reverse=True))
    return join_series(finding, [*each], *(_describe_other(one, lead) for one in others))


def _describe_other(series: Total, lead: Total) -> str:
    facts, source = series.worst.facts, series.worst.source
    route = "The loop" if series.worst.route == lead.worst.route else facts["operation"]
    line = f" at {source}" if source and source != lead.worst.source else ""
    lazily = f" to load {facts['relation']}" if "relation" in facts else ""
    return f"{route} also repeats {facts['call']}{lazily} ({facts['calls']:,} times{line})"


def _advise_eager_loading(series: list[Total]) -> str:
    """For the series that load a relation lazily."""
    facts = (one.worst.facts for one in series)
    fixes = {one["relation"]: one["fix"] for one in facts if "relation" in one}
    return "; ".join(
        f"{relation} is loaded lazily: add {fix} to the query for {relation.partition('.')[0]}"
        + _READ_PREFETCHED * ("to_attr" in fix)
        for relation, fix in islice(fixes.items(), _FIXES_MAX)
    )


def _describe(total: Total, more: str = "") -> Finding:
    facts = total.worst.facts
    is_query = facts["shape"] in ("statement", "operation")
    n_distinct = facts.get("distinct_calls", facts["calls"])
    few = f", only {n_distinct:,} distinct" if 3 * n_distinct <= 2 * facts["calls"] else ""
    message = (
        f"{facts['calls']:,} {'queries' if is_query else 'calls'} in one request{few}: "
        f"{name_place(total)} repeats {facts['call']}{more and f' (and {more})'}"
        f"{describe_cost(total, 'request')}"
    )
    advice = "send all items in one call, or make the calls at the same time"
    if is_query and re.match(r"(?i)\W*(?:SELECT|WITH)\b", facts["call"]):
        advice = advise("load all rows with one JOIN or IN (…)", _EAGER_LOADING, total)
    elif is_query:
        advice = "send all items as one batch or pipeline"
    if "relation" in facts:
        advice = _advise_eager_loading([total])
    elif n_distinct == 1:
        advice = "run it once and pass the result on, or cache it for the rest of the request"
    elif few:
        advice = f"cache each result for the rest of the request, or {advice}"
    detail = (
        f"{'The worst' if total.n_cases > 1 else 'The'} request waits for "
        f"{'these calls' if more else 'them'} for "
        f"{roughly(facts['worst_cost_ns'])} of {roughly(facts['request_ns'])}."
    )
    evidence = {"requests": total.n_cases, "all_calls": total.n_spans}
    details: tuple[str, ...] = (detail,) if facts["worst_cost_ns"] else ()
    if sources := facts.get("other_sources"):
        details += (f"Some of them are made at {', '.join(sources)}.",)
    return total.finding(
        CODES,
        "pattern.n_plus_one",
        message,
        evidence,
        details=details,
        advice=advice,
        is_of_worst_case=True,
    )


RULE: Final = Rule({"series": tally_series}, list_loops, THRESHOLDS)
