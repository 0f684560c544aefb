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
- Other series are joined by their loop (`joining.py`). `advice.py` advises on them, `rounds.py`
  chooses among nested loops, `lookups.py` knows SQLAlchemy's, and `widgets.py` those of the admin.
  `mappers.py` reads the spans of Java's ORMs, and `relations.py` what our extension adds to them.
  `library_advice.py` knows Java, Go and Rust.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from spanproof.findings import Finding
from spanproof.findings.cases import add_cases
from spanproof.findings.durations import plural, roughly
from spanproof.findings.frames import label_place
from spanproof.findings.harm import Harm, Impact
from spanproof.findings.rates import Entered, unite_counts
from spanproof.findings.spans import SourceLine
from spanproof.recording.steps import Steps, collect
from spanproof.rules.searches import Across, Rule
from spanproof.rules.starts import mark_starts
from spanproof.rules.tallies import Example, Total, describe_with_template, join_names, join_series
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.n_plus_one.advice import advise_loop, has_few_values
from spanproof.topics.requests.n_plus_one.joining import (
    find_caller,
    join_loops,
    name_code,
    rank_series,
)
from spanproof.topics.requests.n_plus_one.limits import CALLS, MANY, THRESHOLDS
from spanproof.topics.requests.n_plus_one.lookups import add_fix
from spanproof.topics.requests.n_plus_one.relations import label_loads, word_loads
from spanproof.topics.requests.n_plus_one.rounds import name_loop
from spanproof.topics.requests.n_plus_one.tallying import Loops, tally_loops
from spanproof.topics.requests.n_plus_one.widgets import point_at_admin
from spanproof.topics.requests.wording import (
    describe_cost,
    describe_loops,
    join_route_names,
    label_loops,
    list_loop_lines,
    name_place,
    name_unit,
)
from spanproof.vocabulary.thresholds import Thresholds

_CACHED_READS: Final = 50  # from so many on, the reads of a cache are never minor


def search_loops() -> Steps[tuple[Loops, dict[str, int]]]:
    loops = yield from collect(tally_loops, Loops.plus)
    return loops._replace(series=(yield from mark_starts(loops.series))), {}


def list_loops(found: Mapping[str, Loops | None], _limits: Thresholds) -> Iterator[Finding]:
    if not (loops := found["loops"]):  # the search was skipped
        return
    without_origin = {name: one for name, one in loops.series.items() if not one.worst.part}
    for names, series in join_loops(without_origin).items():
        # A statement that an eager loader adds is only an effect of the one that the program wrote.
        series.sort(
            key=lambda one: ("eager_path" not in one.worst.facts, rank_series(one)), reverse=True
        )
        yield add_fix(point_at_admin(_describe_loop(series, names), series[0]), series)
    if loops.usages:
        yield from _list_origins(loops)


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
        series.sort(key=lambda one: (one.worst.route == route, rank_series(one)), reverse=True)
        loop = _describe_loop(series, name_code(series))
        loop = replace(loop, identity=join_names(name), series=loop.series or (loop,))
        loop = replace(loop, impact=loop.impact._replace(n_repeats=usages[name].worst.n_loads))
        yield describe_origin(loop, usages[name], loops.uses, name_unit(series[0]))


def _describe_loop(series: list[Total], names: tuple[str, ...]) -> Finding:
    """The lead comes first."""
    lead, *others = series
    if not others:
        return describe_with_template(_describe, lead, names)
    busiest = {one.worst.route: one for one in sorted(series, key=lambda one: one.n_cases)}
    whole = lead._replace(
        n_cases=sum(one.n_cases for one in busiest.values()),
        n_at_start=sum(one.n_at_start for one in busiest.values()),
        requests=unite_counts(one.requests for one in series),
        entered=Entered.unite(one.entered for one in series),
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
    is_alike = own.route == other.route and series.n_cases == lead.n_cases > 1
    return own.facts["shape"] == other.facts["shape"] and (is_alike or own.rows[0] == other.rows[0])


def _describe_other(series: Total, lead: Total) -> str:
    facts, source = series.worst.facts, series.worst.source
    route = "The loop" if series.worst.route == lead.worst.route else facts["operation"]
    line = f" at {source}" if source and source != lead.worst.source else ""
    lazily = f" to load {facts['relation']}" if "relation" in facts else ""
    return f"{route} also repeats {facts['call']}{lazily} ({facts['calls']:,} times{line})"


class _Request(NamedTuple):
    """The calls of a loop in its worst request."""

    examples: list[Example]
    n_calls: int
    n_by_line: Counter[SourceLine]
    noun: str


def _describe(total: Total, more: str = "", others: Iterable[Total] = ()) -> Finding:
    """Its sentences count the calls of the `others` too, if they are in the same request."""
    facts = total.worst.facts
    examples = [total.worst, *(one.worst for one in others if _shares_request(one, total))]
    request = _Request(
        examples,
        sum(one.facts["calls"] for one in examples),
        sum((Counter(dict(one.n_by_line)) for one in examples), Counter[SourceLine]()),
        "query" if facts["shape"] in ("statement", "operation") else "call",
    )
    has_frames = bool(request.n_by_line and facts.keys() & {"orm", "loop"})
    if "fetch" in facts:
        message, n_named = word_loads(total, examples), request.n_calls
    elif has_frames:
        message, n_named = _word_by_lines(total, request)
    else:
        message, n_named = _word_by_route(total, request, more), request.n_calls
    counts = ((line, plural(n, request.noun)) for line, n in request.n_by_line.items())
    labels: list[tuple[str | SourceLine, str]] = [
        *counts,
        (name_loop(facts), "the loop"),
        *label_loops(list_loop_lines(*examples)),
    ]
    if "fetch" in facts:
        labels = label_loads(examples, labels)
    finding = total.finding(
        CODES,
        "pattern.n_plus_one",
        message,
        {"requests": total.n_cases, "all_calls": total.n_spans},
        details=tuple(_list_details(total, request, has_frames=has_frames)),
        advice=advise_loop(total),
        frames=tuple(frame for line, label in labels for frame in label_place(line, label)),
        brief=f"{facts['operation']} makes {plural(request.n_calls, request.noun)}",
        impact=_weigh_loop(total, request, n_named),
        is_of_worst_case=True,
    )
    return replace(finding, source=find_caller(total) or finding.source)


def _weigh_loop(total: Total, request: _Request, n_calls: int) -> Impact:
    facts = total.worst.facts
    is_cached = "is_probed_cache" in facts
    # A few equal reads, as of a setting, are what a cache is for.
    is_cheap = is_cached and has_few_values(total) and facts["calls"] < _CACHED_READS
    # A few lines that each look up a row of one table are no loop.
    is_scattered = "orm" in facts and "loop" not in facts and "relation" not in facts
    is_scattered &= 0 < request.n_by_line.total() < CALLS.default <= n_calls < MANY.default
    harm = Harm.MINOR if is_cheap or is_scattered else None
    return Impact(harm, n_repeats=n_calls, is_cached=is_cached)


def _word_by_route(total: Total, request: _Request, more: str) -> str:
    facts, unit = total.worst.facts, name_unit(total)
    few = f", only {facts['distinct_calls']:,} distinct" if _repeats_itself(total, request) else ""
    return (
        f"{plural(request.n_calls, request.noun)} in one {unit}{few}: "
        f"{name_place(total)} repeats {facts['call']}{more and f' (and {more})'}"
        f"{describe_cost(total, unit) if total.n_cases > 1 else ''}"
    )


def _word_by_lines(total: Total, request: _Request) -> tuple[str, int]:
    """Return the message and its number of calls. The frames give each line's count."""
    examples, n_calls, n_by_line, noun = request
    n = n_by_line.total() if all(one.n_by_line for one in examples) else n_calls
    maker = "a loop makes" if len(examples) * len(n_by_line) > 1 else "one line makes"
    if n < CALLS.default <= n_calls:  # no line has enough of them to be a finding by itself
        n, maker = n_calls, "several lines make"
    message = f"{name_place(total)}: {maker} {plural(n, noun)} in one {name_unit(total)}"
    return f"{message}{', such as' if len(examples) > 1 else ':'} {total.worst.facts['call']}", n


def _repeats_itself(total: Total, request: _Request) -> bool:
    return has_few_values(total) and len(request.examples) == 1


def _list_details(total: Total, request: _Request, *, has_frames: bool) -> Iterator[str]:
    facts, nouns = total.worst.facts, "queries" if request.noun == "query" else "calls"
    outer, loop = find_caller(total), name_loop(facts)
    if loop and loop != str(outer or total.source):
        yield f"The loop is at {loop}."
    yield from describe_loops(list_loop_lines(*request.examples))
    if outer:
        yield f"The {nouns} are made at {total.source}."
    if facts["worst_cost_ns"]:
        whole_ns = facts["request_ns"]
        wait_ns = min(sum(one.facts["worst_cost_ns"] for one in request.examples), whole_ns)
        whole = f"{name_unit(total)} of {roughly(whole_ns)}"
        yield f"These {nouns} take {roughly(wait_ns)} in a {whole}."
    if has_frames and _repeats_itself(total, request):
        yield f"{facts['calls'] - facts['distinct_calls']:,} of them are exact duplicates."
    if sources := facts.get("other_sources"):
        yield f"Some of them are made at {', '.join(sources)}."


RULE: Final = Rule({"loops": Across("loops", search_loops)}, list_loops, THRESHOLDS)
