"""N+1: a request makes one query or call for each item of a list.

    GET /books   ━━━━━━━━━━━━━━━━━━━━━━━━
      books      ━━
      author        ━   ━   ━   ━   ━       a *series*: the calls of one key in one request
      cover           ━   ━   ━   ━   ━     series that take turns are one *loop*

A finding is one fix, with all routes that need it. Each series keeps its own identity.
`series.py` finds the series, with `operations.py` for spans that have only a name and
`fixtures.py` for those in tests. `tallying.py` adds them up, and this file
joins them into findings:

- Lazy loads are joined by their *origin*, the query that selected their objects. `places.py` finds
  its line and `loads.py` what is loaded. `eager.py` and `rewrites.py` say what to change, and
  `origins.py` words that.
- Other series are joined by their loop, and get their advice from `advice.py`.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from spanproof.findings import Finding
from spanproof.findings.cases import add_cases
from spanproof.findings.durations import plural, roughly
from spanproof.findings.frames import label_place, parse_place
from spanproof.findings.harm import unite
from spanproof.findings.spans import SourceLine
from spanproof.recording.steps import Steps, collect
from spanproof.rules.searches import Across, Rule
from spanproof.rules.tallies import Tally, Total, describe_with_template, join_names, join_series
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.n_plus_one.advice import advise_loop, has_few_values
from spanproof.topics.requests.n_plus_one.limits import CALLS, THRESHOLDS
from spanproof.topics.requests.n_plus_one.tallying import Loops, tally_loops
from spanproof.topics.requests.wording import describe_cost, join_route_names, name_place, name_unit
from spanproof.vocabulary.thresholds import Thresholds


def search_loops() -> Steps[tuple[Loops, dict[str, int]]]:
    return (yield from collect(tally_loops, Loops.plus)), {}


def list_loops(found: Mapping[str, Loops | None], _limits: Thresholds) -> Iterator[Finding]:
    """Loops of different routes are one finding if their leads are the same code."""
    if not (loops := found["loops"]):  # the search was skipped
        return
    findings: dict[tuple[str, ...], list[Total]] = defaultdict(list)
    for loop in _join_series({n: one for n, one in loops.series.items() if not one.worst.part}):
        findings[_name_code(loop)] += loop
    for names, series in findings.items():
        yield _describe_loop(sorted(series, key=_rank, reverse=True), names)
    if loops.usages:
        yield from _list_origins(loops)


def _name_code(loop: list[Total]) -> tuple[str, ...]:
    lead = max(loop, key=_rank)
    # A lookup by one column is made in many places: all else must be equal too.
    is_common = not re.search(r"(?i)\b(?:JOIN|AND|OR)\b", lead.worst.key[1])
    others = sorted({one.worst.key[1] for one in loop}) * is_common
    source = _find_caller(lead) or lead.worst.facts.get("source")
    return *lead.worst.key, *([str(source)] if source else others)


def _find_caller(series: Total) -> SourceLine | None:
    """If a helper makes the call, return the line further out at which the fix belongs.

    That is the loop. But an ORM's query is often in a method that many loops reach, and that needs
    one fix for all. A lookup by id is a helper even there, so its caller counts.
    """
    facts = series.worst.facts
    loop, caller = facts.get("loop", ""), facts.get("called_at", "")
    if not caller or "relation" in facts or series.source != series.worst.source:
        return None
    if "orm" in facts and caller != loop and facts.get("query_kind") != "lookup":
        return None
    return parse_place(caller if "orm" in facts else loop)


def _list_origins(loops: Loops) -> Iterator[Finding]:
    from spanproof.topics.requests.n_plus_one.origins import describe_origin

    # If an origin's line was edited during the run, only its last version can be fixed.
    versions = sorted(loops.usages.items(), key=lambda item: item[1].latest)
    usages = {(version.service, version.origin): usage for version, usage in versions}
    origins: dict[tuple[str, str], list[Total]] = defaultdict(list)
    for total in (total for total in loops.series.values() if total.worst.part):
        origins[total.worst.key[0], total.worst.part].append(total)
    for name, series in origins.items():
        route = usages[name].worst.route
        series.sort(key=lambda one: (one.worst.route == route, _rank(one)), reverse=True)
        loop = _describe_loop(series, _name_code(series))
        loop = replace(loop, identity=join_names(name), series=loop.series or (loop,))
        yield describe_origin(loop, usages[name], loops.uses, name_unit(series[0]))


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
        entered=unite(one.entered for one in series),
        n_spans=sum(one.n_spans for one in series),
        cost_ns=sum(one.cost_ns for one in series),
        cases=add_cases(
            one.cases if busiest[one.worst.route] is one else one.cases.uncounted for one in series
        ),
    )
    noun = "statement" if lead.worst.facts["shape"] == "statement" else "call"
    more = ((len({one.worst.key for one in series}) - 1, noun), (len(busiest) - 1, "route"))
    also = " and ".join(plural(n, f"more {word}") for n, word in more if n)
    finding = describe_with_template(partial(_describe, more=also, others=others), whole, names)
    finding = replace(finding, advice=advise_loop(*series))
    each = map(_describe, sorted(series, key=lambda one: one.rank, reverse=True))
    # A route that makes the same calls at the same lines needs no sentence of its own.
    known = {
        (s.worst.key, s.source) for s in series if s.source and s.worst.route == lead.worst.route
    }
    same = [
        s for s in others if s.worst.route != lead.worst.route and (s.worst.key, s.source) in known
    ]
    joined = {one.worst.name for one in same}
    details = [_describe_other(one, lead) for one in others if one.worst.name not in joined]
    if routes := [*dict.fromkeys(one.worst.route for one in same)]:
        details.append(f"The same calls repeat in {join_route_names(routes)}.")
    return join_series(finding, [*each], *details)


def _shares_request(series: Total, lead: Total) -> bool:
    """Requests with equally many calls are equally bad, so each series may have chosen another."""
    own, other = series.worst, lead.worst
    is_alike = own.route == other.route and series.n_cases == lead.n_cases
    return own.facts["shape"] == other.facts["shape"] and (is_alike or own.rows[0] == other.rows[0])


def _describe_other(series: Total, lead: Total) -> str:
    facts, source = series.worst.facts, series.worst.source
    route = "The loop" if series.worst.route == lead.worst.route else facts["operation"]
    line = f" at {source}" if source and source != lead.worst.source else ""
    lazily = f" to load {facts['relation']}" if "relation" in facts else ""
    return f"{route} also repeats {facts['call']}{lazily} ({facts['calls']:,} times{line})"


def _describe(total: Total, more: str = "", others: Iterable[Total] = ()) -> Finding:
    """Its sentences count the calls of the `others` too, if they are in the same request."""
    facts = total.worst.facts
    examples = [total.worst, *(one.worst for one in others if _shares_request(one, total))]
    alike = [example.facts for example in examples]
    n_calls, wait_ns = (sum(own[key] for own in alike) for key in ("calls", "worst_cost_ns"))
    wait_ns = min(wait_ns, facts["request_ns"])
    is_query = facts["shape"] in ("statement", "operation")
    few = f", only {facts['distinct_calls']:,} distinct" if has_few_values(total) else ""
    few, noun = few * (len(alike) == 1), "query" if is_query else "call"
    unit = name_unit(total)
    message = (
        f"{plural(n_calls, noun)} in one {unit}{few}: "
        f"{name_place(total)} repeats {facts['call']}{more and f' (and {more})'}"
        f"{describe_cost(total, unit) * (total.n_cases > 1)}"
    )
    detail = (
        f"These {'queries' if is_query else 'calls'} take {roughly(wait_ns)}"
        f" in a {unit} of {roughly(facts['request_ns'])}."
    )
    evidence = {"requests": total.n_cases, "all_calls": total.n_spans}
    details: tuple[str, ...] = (detail,) if facts["worst_cost_ns"] else ()
    n_by_line = sum((Counter(dict(one.n_by_line)) for one in examples), Counter[SourceLine]())
    if n_by_line and facts.keys() & {"orm", "loop"}:  # its frames give each line's count
        n = n_by_line.total() if all(one.n_by_line for one in examples) else n_calls
        maker = "a loop" if len(examples) * len(n_by_line) > 1 else "one line"
        verb = "makes"
        if n < CALLS.default <= n_calls:  # no line has enough of them to be a finding by itself
            n, maker, verb = n_calls, "several lines", "make"
        message = f"{name_place(total)}: {maker} {verb} {plural(n, noun)} in one {unit}"
        message += f"{', such as' if len(examples) > 1 else ':'} {facts['call']}"
        if few:
            n_equal = facts["calls"] - facts["distinct_calls"]
            details += (f"{n_equal:,} of them are exact duplicates.",)
    if sources := facts.get("other_sources"):
        details += (f"Some of them are made at {', '.join(sources)}.",)
    if outer := _find_caller(total):
        details = (
            f"The {'queries' if is_query else 'calls'} are made at {total.source}.",
            *details,
        )
    if (loop := facts.get("loop")) and loop != str(outer or total.source):
        details = (f"The loop is at {loop}.", *details)
    finding = total.finding(
        CODES,
        "pattern.n_plus_one",
        message,
        evidence,
        details=details,
        advice=advise_loop(total),
        frames=(
            *(f for line, n in n_by_line.items() for f in label_place(line, plural(n, noun))),
            *label_place(loop, "the loop"),
        ),
        brief=f"{facts['operation']} makes {plural(n_calls, noun)}",
        is_of_worst_case=True,
    )
    return replace(finding, source=outer) if outer else finding


RULE: Final = Rule({"loops": Across("loops", search_loops)}, list_loops, THRESHOLDS)
