"""Tallies: for each group of like cases, counts and the worst one. They add up over parts.

A rule finds its cases as columns and returns a tally; its findings are worded from the tally alone.
Groups are keyed by names. Worst cases are chosen by size, span id and position, never by a clock or
a dictionary code, so the sum of any parts' tallies is exactly the tally of the whole.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial, reduce
from itertools import islice
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers, Mask, Numbers
from spanproof.calls.keys import find_keys
from spanproof.calls.lifetimes import Outside, add_work, are_outside, list_work
from spanproof.calls.operation import Operation
from spanproof.calls.rates import RequestCounter
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings import ROWS_MAX, Code, Finding
from spanproof.findings.cases import CaseColumns, Cases, add_cases
from spanproof.findings.durations import plural
from spanproof.findings.harm import Harm, Impact
from spanproof.findings.lists import keep_first
from spanproof.findings.rates import Entered, Route, unite_counts
from spanproof.findings.spans import SourceLine
from spanproof.findings.templates import CASES, COST_NS, SPANS, Sums, Template
from spanproof.table.grouping import Groups, number_keys

UNCLEAR: Final = "machine_was_busy"  # in the evidence
_WHY_UNCLEAR: Final = "The machine was busy, which alone can explain this time."
_WHY_AT_START: Final = "It happens only while the server starts, or while it imports a module."
_ADDRESS: Final = re.compile(r"\b\d{1,3}(?:\.\d{1,3}){3}\b|(?<=:)\d{4,5}\b")  # differs between runs
_IPV6: Final = r"(?<!\S)\[?(?:[\da-f]{0,4}:){2,7}[\da-f]{0,4}\]?(?!\S)"
_ROUTES_MAX: Final = 5  # in a sentence
_HALF: Final = 2**22


class Example(NamedTuple):
    """One case: the names of its group, its spans, and plain facts for sentences and evidence.

    `key` and `route` make the identity of its finding. `source` is the line to fix. A rule gives
    its spans as rows. In a tally they are positions. `culprit`, `roles` and `operations` are those
    of `Finding`. `part` tells groups apart that have one identity, but different fixes.
    `n_by_line` counts its calls at each of its lines.
    """

    key: tuple[str, ...]
    rows: Sequence[int] | Int32
    facts: dict[str, Any]
    route: str = ""
    source: SourceLine | None = None
    culprit: int = 0
    roles: Sequence[str] = ()
    operations: frozenset[tuple[str, ...]] = frozenset()
    part: str = ""
    n_by_line: tuple[tuple[SourceLine, int], ...] = ()

    @property
    def name(self) -> tuple[str, ...]:
        """That of its group in a tally."""
        return *self.key, self.route, *filter(None, [self.part])


class Total(NamedTuple):
    """A group of cases.

    `rank` orders worst cases, and ends with the position of the span where the fix
    belongs. `language` is that of this span's SDK. `cases` are what a page counts and marks.
    `partners` are keys of other groups that belong to the same finding. `requests` are those with a
    case, if the rule can count them. `n_expected` of the cases do no harm. `revision` is the first
    revision of the rule that finds any of them. `lines` has the cost of the cases at each line.
    `entered` are the requests by which `requests` entered the system. A busy machine may explain
    `n_unclear` of the cases, and `n_at_start` are part of a server's start. `outside` has their
    times if all are outside any request, by which starts.py finds a start that nothing marks.
    Tests have caused `n_in_tests` of them. If a rule accepts weaker signs too, `doubt` says how
    weak the sign of the clearest case is; 0 is the strongest.
    """

    n_cases: int
    n_spans: int
    cost_ns: int
    rank: tuple[int, ...]
    worst: Example
    language: str
    cases: Cases
    partners: frozenset[str] = frozenset()
    requests: Counter[Route] = Counter()  # noqa: RUF012 - never changed
    n_expected: int = 0
    revision: int = 1
    lines: Counter[SourceLine] = Counter()  # noqa: RUF012 - never changed
    entered: Entered = Entered()
    n_unclear: int = 0
    n_at_start: int = 0
    n_in_tests: int = 0
    doubt: int = 0
    outside: Outside = {}  # noqa: RUF012 - never changed

    @property
    def source(self) -> SourceLine | None:
        """The line with the greatest sum of cost. The worst case may be a rare one elsewhere."""
        own = self.worst.source
        return max(
            sorted(self.lines), key=lambda line: (self.lines[line], line == own), default=own
        )

    def plus(self, other: Total) -> Total:
        worse = max(self, other, key=lambda total: (total.rank, total.worst.rows))
        return worse._replace(
            n_cases=self.n_cases + other.n_cases,
            n_spans=self.n_spans + other.n_spans,
            cost_ns=self.cost_ns + other.cost_ns,
            cases=add_cases((self.cases, other.cases)),
            partners=self.partners | other.partners,
            requests=self.requests + other.requests,
            entered=Entered.add((self.entered, other.entered)),
            n_expected=self.n_expected + other.n_expected,
            n_unclear=self.n_unclear + other.n_unclear,
            n_at_start=self.n_at_start + other.n_at_start,
            n_in_tests=self.n_in_tests + other.n_in_tests,
            outside=add_work(self.outside, other.outside),
            revision=min(self.revision, other.revision),
            doubt=min(self.doubt, other.doubt),
            lines=self.lines + other.lines,
        )

    def finding(
        self,
        codes: Mapping[str, Code],
        code: str,
        message: str,
        evidence: dict[str, Any],
        *,
        excuse_in_tests: str = "",
        **more: Any,
    ) -> Finding:
        """With the worst case's spans and facts; known in later runs by its group's names.

        With the sentence `excuse_in_tests`, it is minor if tests have caused all its cases.
        """
        cost = {"cost_ns": self.cost_ns} if self.cost_ns else {}
        worst = self.worst
        roles = dict(zip(worst.rows, worst.roles, strict=False))
        impact = more.pop("impact", Impact())._replace(
            cost_ns=self.cost_ns,
            requests=tuple(sorted(self.requests.items())),
            entered=self.entered if self.requests else Entered(),
            revision=self.revision,
        )
        if worst.source and worst.source != self.source:
            more["details"] = *more.get("details", ()), f"The worst case is at {worst.source}."
        if self.n_unclear >= self.n_cases:
            impact, evidence = impact._replace(harm=Harm.MINOR), evidence | {UNCLEAR: True}
            more["details"] = *more.get("details", ()), _WHY_UNCLEAR
        elif self.n_at_start >= self.n_cases:
            impact = impact._replace(harm=Harm.MINOR)
            more["details"] = *more.get("details", ()), _WHY_AT_START
        elif excuse_in_tests and self.n_in_tests >= self.n_cases:
            impact = impact._replace(harm=Harm.MINOR)
            more["details"] = *more.get("details", ()), excuse_in_tests
        names = re.sub(_IPV6, "#", join_names((*worst.key, worst.route)))
        return Finding.of(
            codes,
            code,
            message,
            tuple(dict.fromkeys(worst.rows)),
            worst.facts | evidence | cost,
            subject=names,
            identity=names,
            source=self.source,
            cases=self.cases,
            impact=impact,
            place=worst.facts.get("service", ""),
            culprit=worst.culprit,
            roles=tuple(roles.values()),
            operations=worst.operations,
            **more,
        )


Tally = dict[tuple[str, ...], Total]


def join_names(names: Iterable[str]) -> str:
    """As one text, without addresses."""
    return _ADDRESS.sub("#", " ".join(names)).strip()


def unite_totals(totals: Sequence[Total]) -> Total:
    """Their sum, if one request may have cases in several of them."""
    bare = (total._replace(requests=Counter(), entered=Entered()) for total in totals)
    return reduce(Total.plus, bare)._replace(
        requests=unite_counts(total.requests for total in totals),
        entered=Entered.unite(total.entered for total in totals),
    )


def join_routes(
    found: Tally, describe: Callable[[Total], Finding], n_names: int | None = None
) -> Iterator[Finding]:
    """A finding for each key, or for its first `n_names`. Each of several routes is a series."""
    by_key: dict[tuple[str, ...], list[Total]] = {}
    for total in found.values():
        by_key.setdefault(total.worst.key[:n_names], []).append(total)
    for key, totals in by_key.items():
        whole = unite_totals(totals)
        finding = describe_with_template(describe, whole, key if whole.worst.route else ())
        if len(totals) > 1:
            totals.sort(key=lambda total: total.rank, reverse=True)
            routes = [*dict.fromkeys(total.worst.route for total in totals)]
            named = ", ".join(keep_first(routes, _ROUTES_MAX))
            detail = f"It occurs in {plural(len(routes), 'route')}: {named}."
            series = tuple(map(describe, totals))
            finding = join_series(finding, series, detail)
        yield finding


def describe_with_template(
    describe: Callable[[Total], Finding], total: Total, common_names: Iterable[str] = ()
) -> Finding:
    """`common_names` are what the findings of several routes share if the rule joins them."""
    finding = describe(total)
    common_identity = re.sub(_IPV6, "#", join_names(common_names))
    if finding.template:
        return replace(finding, common_identity=common_identity)
    many = total._replace(n_cases=CASES, n_spans=SPANS, cost_ns=total.cost_ns and COST_NS)
    sums = Sums(total.n_cases, total.n_spans, total.cost_ns)
    template = Template(describe(many).message, sums, total.rank)
    return replace(finding, template=template, common_identity=common_identity)


def join_series(finding: Finding, series: Sequence[Finding], *details: str) -> Finding:
    """The finding that stands for these, with more details."""
    operations = frozenset().union(*(one.operations for one in series))
    return replace(
        finding, details=(*finding.details, *details), series=tuple(series), operations=operations
    )


def number_operations(requests: Requests, rows: Int32) -> Int32:
    """A key for `tally`: equal only for spans with the same service, key and route."""
    if not rows.size:
        return rows
    route = name_requests(requests, rows).codes
    return number_keys(requests.service.codes[rows], find_keys(requests, rows).number, route)


def describe_outgoing(call: Operation, rows: Iterable[int], facts: dict[str, Any]) -> Example:
    """A case that is known by a call's service, key and route. `rows` follow its request's."""
    facts = {"service": call.service, "operation": call.request, "call": call.label, **facts}
    return Example(
        (call.service, call.key),
        [call.entry, *islice(rows, ROWS_MAX)],
        facts,
        route=call.request,
        source=call.source,
        culprit=1,
        operations=frozenset({call.in_route}),
    )


def describe_call(caller: Operation, server: Operation, facts: dict[str, Any]) -> Example:
    """A case that is known by the calling service and the operation that it called."""
    key = caller.service, server.service, server.key
    rows, operations = [caller.row, server.row], frozenset({("answer", *key)})
    return Example(key, rows, facts, server.request, operations=operations)


def tally(
    requests: Requests,
    spans: Integers,
    keys: Sequence[Integers],
    describe: Callable[[int], Example],
    *,
    marked: tuple[Integers, Integers] | None = None,
    sizes: Sequence[Numbers] = (),
    n_spans: Numbers | None = None,
    cost_ns: Numbers | None = None,
    revisions: Integers | None = None,
    located: Integers | None = None,
    unclear: Mask | None = None,
) -> Tally:
    """Of cases, each with a span where the fix belongs and a value in every other column.

    `keys` group them; the worst has the greatest `sizes`, and only it is described, by its place.
    `marked` has each case's span at fault and a second span, if not just that of `spans`.
    `revisions` has the first revision of the rule that finds each case (report/revisions.py).
    `located` has the span whose source line bears each case's cost, or −1.
    `unclear` has the cases that a busy machine may explain; if all are, the finding is minor.
    """
    if not spans.size:
        return {}

    def locate(case: int) -> tuple[Example, str]:
        example = describe(case)
        positions = requests.positions[np.asarray(example.rows[:ROWS_MAX], np.intp)]
        return example._replace(rows=tuple(positions.tolist())), Operation(
            requests, spans[case]
        ).language

    groups = Groups.by(np.arange(spans.size), *keys)
    ranks = [*sizes, requests.tiebreak[spans], requests.positions[spans]]
    columns = list_cases(requests, *marked or (spans,))
    return sum_cases(
        groups,
        ranks,
        locate,
        lambda members: Cases.of(columns.take(members)),
        n_spans=n_spans,
        cost_ns=cost_ns,
        revisions=revisions,
        unclear=unclear,
        at_start=_are_at_start(requests, marked[0] if marked else spans),
        in_tests=requests.in_tests[spans],
        counter=RequestCounter(requests, spans),
        sum_lines=partial(_sum_lines, requests, located, cost_ns),
        list_outside=lambda members: _list_outside(requests, spans[members]),
    )


def _are_at_start(requests: Requests, rows: Integers) -> Mask:
    is_marked = requests.attributes.is_start_up
    return np.asarray(is_marked[rows] | is_marked[requests.entry[rows]])


def _list_outside(requests: Requests, rows: Integers) -> Outside:
    """A case lasts as long as its root, with all work below that."""
    if not are_outside(requests, rows).all():
        return {}
    roots = requests.entry[rows]
    return list_work(requests, roots, requests.busy_until[roots])


def _sum_lines(
    requests: Requests, located: Integers | None, cost_ns: Numbers | None, cases: Int32
) -> Counter[SourceLine]:
    attributes, lines = requests.attributes, Counter[SourceLine]()
    if located is None or cost_ns is None:
        return lines
    cases = cases[located[cases] >= 0]
    if (cases := cases[attributes.source_file.codes[located[cases]] >= 0]).size:
        rows = located[cases]
        alike = Groups.by(cases, attributes.source_file.codes[rows], attributes.source_line[rows])
        for row, cost in zip(located[alike.first], _sum_exactly(alike, cost_ns), strict=True):
            if cost > 0 and (line := attributes.read_source(row)):
                lines[line] += cost
    return lines


def list_cases(requests: Requests, spans: Integers, others: Integers | None = None) -> CaseColumns:
    """Of the rows of the spans at fault, and of a second span of each case."""
    own = requests.positions[spans]
    return CaseColumns(
        requests.start[spans], own, own if others is None else requests.positions[others]
    )


def sum_cases(
    groups: Groups,
    ranks: Sequence[Numbers],
    describe: Callable[[int], tuple[Example, str]],
    gather: Callable[[Int32], Cases],
    *,
    n_cases: Numbers | None = None,
    n_spans: Numbers | None = None,
    cost_ns: Numbers | None = None,
    revisions: Integers | None = None,
    doubts: Integers | None = None,
    unclear: Mask | None = None,
    at_start: Mask | None = None,
    in_tests: Mask | None = None,
    counter: RequestCounter | None = None,
    sum_lines: Callable[[Int32], Counter[SourceLine]] = lambda _members: Counter(),
    list_outside: Callable[[Int32], Outside] = lambda _members: {},
) -> Tally:
    """Of grouped cases, each of which may stand for `n_cases`. `describe` also gives a language.

    `gather`, `counter`, `sum_lines` and `list_outside` are given the members of a group.
    """
    if not len(groups):
        return {}
    cases = groups.sizes.tolist() if n_cases is None else _sum_exactly(groups, n_cases)
    spans = cases if n_spans is None else _sum_exactly(groups, n_spans)
    costs = [0] * len(groups) if cost_ns is None else _sum_exactly(groups, cost_ns)
    totals = [
        Total(
            cases[k],
            spans[k],
            costs[k],
            tuple(int(r[case]) for r in ranks),
            *describe(case),
            gather(groups.members(k)),
            revision=1 if revisions is None else int(revisions[groups.members(k)].min()),
            doubt=0 if doubts is None else int(doubts[groups.members(k)].min()),
            lines=sum_lines(groups.members(k)),
            n_unclear=_count_chosen(unclear, groups.members(k)),
            n_at_start=_count_chosen(at_start, groups.members(k)),
            n_in_tests=_count_chosen(in_tests, groups.members(k)),
            outside=list_outside(groups.members(k)),
        )
        for k, case in enumerate(find_worst(groups, ranks).tolist())
    ]
    members: dict[tuple[str, ...], list[Int32]] = {}
    for k, total in enumerate(totals):
        members.setdefault(total.worst.name, []).append(groups.members(k))
    found = add_tallies({total.worst.name: total} for total in totals)
    if counter:
        for name, total in found.items():
            own = np.concatenate(members[name])
            found[name] = total._replace(
                requests=counter.count(own),
                entered=counter.list_entered(own),
                cases=total.cases.with_tests(counter.name_tests(own)),
            )
    return found


def _count_chosen(chosen: Mask | None, cases: Int32) -> int:
    return 0 if chosen is None else int(chosen[cases].sum())


def find_worst(groups: Groups, ranks: Sequence[Numbers | Mask]) -> Int32:
    """For each group, the row with the greatest ranks, which are by row; of equal ones the last."""
    if not len(groups):
        return groups.rows
    leading = np.ones(groups.rows.size, np.bool_)
    for rank in ranks:
        values = np.where(leading, rank[groups.rows].astype(np.int64), np.iinfo(np.int64).min)
        leading &= values == groups.max(values)[groups.number]
    return groups.max(np.where(leading, groups.rows, -1)).astype(np.int32)


def _sum_exactly(groups: Groups, values: Numbers) -> list[int]:
    """Of values by row; in two halves, since a rounded sum would depend on the parts."""
    high, low = (groups.sum(half).tolist() for half in np.divmod(values[groups.rows], _HALF))
    return [int(upper) * _HALF + int(lower) for upper, lower in zip(high, low, strict=True)]


def merge_tallies(first: Tally, second: Tally) -> Tally:
    """`add_tallies` as the merge of a step."""
    return add_tallies((first, second))


def add_tallies(tallies: Iterable[Tally]) -> Tally:
    """Those of parts as that of the whole; the costliest group first, then the largest."""
    whole: Tally = {}
    for part in tallies:
        for key, total in part.items():
            whole[key] = whole[key].plus(total) if key in whole else total
    return dict(
        sorted(whole.items(), key=lambda item: (-item[1].cost_ns, -item[1].n_spans, item[0]))
    )
