"""Adds up the loops that series.py finds, and describes the worst case of each.

    series   the calls of one key, such as one statement, in one request
    origin   the query that selected the objects for which an ORM loads a relation lazily
    share    the calls of a series that have one origin, and so one fix; usually the whole series

    GET /books   ━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━━
      books       ━━              drafts ━━            two origins
      author         ━  ━  ━  ━             ━  ━  ━    one series, in two shares

A *total* adds up the shares of all requests that have the same service, key, route and origin. Its
name in the tally is made of those, without the origin if that is unknown. A large input is checked
in *parts*, each of which has whole traces.

Arrays have one of four indices, which their comments name. A *row* is a span of the part. A
*series* or a *share* is the number of its group in a `Groups`. A *place* is an index into
`Groups.rows`, which lists the calls of all groups, each group in the order of their starts. By
place, `Groups.number` is the group of a call, and `Groups.position` is 0 for its first call.

`tally_loops` is the entry. `_tally_shares` has the steps, and `facts.py` the facts.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable
from functools import partial
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32, Mask
from spanproof.calls.costs import are_on_critical_path
from spanproof.calls.keys import Basis, Keys
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.timeline import Timeline
from spanproof.findings import ROWS_MAX
from spanproof.recording import Recording
from spanproof.rules.tallies import Example, Tally, find_worst, merge_tallies, tally
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.table.texts import Texts
from spanproof.topics.requests.n_plus_one.demands import Usage, Use
from spanproof.topics.requests.n_plus_one.facts import (
    Line,
    choose_lines,
    classify_call,
    describe_repeats,
    name_call,
    read_code,
)
from spanproof.topics.requests.n_plus_one.limits import CALLS, IN_TESTS
from spanproof.topics.requests.n_plus_one.lookups import describe_lookup
from spanproof.topics.requests.n_plus_one.mappers import describe_mapping
from spanproof.topics.requests.n_plus_one.rounds import describe_nesting, locate_loops
from spanproof.topics.requests.n_plus_one.series import find_revisions, find_series
from spanproof.topics.requests.n_plus_one.widgets import describe_widgets
from spanproof.topics.requests.wording import name_loops

_SHARE_MIN: Final = 3  # calls of a series that give their origin a finding


class Version(NamedTuple):
    """An origin, and where its call stands in the source. An edit during the run may move it."""

    service: str
    origin: str
    line: int
    end: tuple[int, int]


class Loops(NamedTuple):
    """The loops of a part of the input, as plain data that adds up over parts."""

    series: Tally  # the origin of a total is in `Example.part`
    usages: dict[Version, Usage]  # what is loaded for the objects of each origin
    uses: frozenset[Use]  # the routes that run each line

    def plus(self, other: Loops) -> Loops:
        usages = _add_usages((*self.usages.items(), *other.usages.items()))
        return Loops(merge_tallies(self.series, other.series), usages, self.uses | other.uses)


class _Shares(NamedTuple):
    """Columns by share."""

    calls: Groups
    series: Int32  # of which it is a share
    request: Int32  # the row of the span that received its request
    route: Texts
    keys: Keys
    origin: list[str]  # its name, or ""
    relation: list[str]  # if that is part of its identity; else ""
    cost_ns: Float64
    is_at_once: Mask

    def spell_key(self, share: int) -> str:
        """Return its key, as identities have it."""
        key, relation = self.keys.spell(share), self.relation[share]
        return f"{key} for {relation}" if relation else key


def tally_loops(part: Recording) -> Loops:
    """Return the loops of this part, and what the probe knows about their origins."""
    requests = part.requests
    series, keys = find_series(part)
    if not requests.attributes.has_orm:  # only the probe records origins, so skip their imports
        return Loops(_tally_shares(part, series, keys, {}), {}, frozenset())
    from spanproof.topics.requests.n_plus_one.loads import list_usages
    from spanproof.topics.requests.n_plus_one.uses import list_uses

    origin_by_row: dict[int, str] = {}
    usages = []
    for origin, usage, rows in list_usages(requests, requests.entry[series.first]):
        origin_by_row.update(dict.fromkeys(rows, origin))
        site = usage.worst.place.site
        usages.append((Version(requests.service.at(rows[0]), origin, site.line, site.end), usage))
    totals = _tally_shares(part, series, keys, origin_by_row)
    return Loops(totals, _add_usages(usages), frozenset(list_uses(requests)))


def _add_usages(usages: Iterable[tuple[Version, Usage]]) -> dict[Version, Usage]:
    sums: dict[Version, Usage] = {}
    for version, usage in usages:
        sums[version] = sums[version].plus(usage) if version in sums else usage
    return sums


def _tally_shares(
    part: Recording, series: Groups, keys: Keys, origin_by_row: dict[int, str]
) -> Tally:
    """Return a total for each service, key, route, origin and relation. Each share is a case."""
    if not len(series):
        return {}
    requests = part.requests
    shares = _find_shares(part, series, keys, origin_by_row)
    calls, total_of_share = shares.calls, _number_totals(requests, shares)
    totals = tally(  # each column is by share
        requests,
        spans=shares.request,  # by these, a total counts the requests that it affects
        keys=(total_of_share,),  # shares that are equal in this are added up
        describe=partial(_describe_share, requests, shares),
        marked=(calls.first, shares.request),  # the spans that the page marks for each case
        sizes=(calls.sizes, shares.cost_ns),  # the worst case has most calls, and then most cost
        n_spans=calls.sizes,
        cost_ns=shares.cost_ns,
        revisions=find_revisions(part, series)[shares.series],
        located=_find_busiest_lines(requests, calls),  # each share's cost goes to that call's line
    )
    partners = _find_partners(requests, shares, total_of_share)
    return {
        name: total._replace(partners=frozenset(partners[name])) for name, total in totals.items()
    }


def _find_shares(
    part: Recording, series: Groups, keys: Keys, origin_by_row: dict[int, str]
) -> _Shares:
    """Split the series by origin, and return what is known of each share."""
    requests = part.requests
    # Where two rows are a loop, each origin needs no more than that.
    is_in_test = requests.attributes.test.present[requests.entry[series.first]]  # by series
    n_min = np.where(is_in_test & (part.thresholds[IN_TESTS] == 2), 2, _SHARE_MIN).tolist()
    calls, series_of_share, origins = _split_series(series, origin_by_row, n_min)
    request = requests.entry[calls.first]
    return _Shares(
        calls=calls,
        series=series_of_share,
        request=request,
        route=name_requests(requests, request),
        keys=keys.take(series_of_share),
        origin=origins,
        relation=_name_relations(requests, calls),
        cost_ns=_measure_costs(requests, calls),
        is_at_once=_are_at_once(requests, calls),
    )


def _split_series(
    series: Groups, origin_by_row: dict[int, str], n_min: list[int]
) -> tuple[Groups, Int32, list[str]]:
    """Return the calls of each share, its series, and the name of its origin or ""."""
    if not origin_by_row:  # each series is one share, and the loop below is slow
        return series, np.arange(len(series), dtype=np.int32), [""] * len(series)
    shares: dict[tuple[int, str], int] = {}  # their numbers, by series and origin
    share_by_place: list[int] = []
    for number in range(len(series)):
        origins = [origin_by_row.get(row, "") for row in series.members(number).tolist()]
        origins = _absorb_small_shares(origins, n_min[number])
        share_by_place += [shares.setdefault((number, origin), len(shares)) for origin in origins]
    calls = Groups.numbered(series.rows, np.array(share_by_place), len(shares))
    series_of_share, origin_of_share = zip(*shares, strict=True)
    return calls, np.array(series_of_share, np.int32), list(origin_of_share)


def _absorb_small_shares(origins: list[str], n_min: int) -> list[str]:
    """Return the origin under which each call of one series is counted. "" is an unknown one.

    A share that is too small to be a loop is counted with the largest; of equal ones, the first.
    """
    sizes = Counter(origins)
    largest = max(sizes, key=sizes.__getitem__)
    # Without an origin, only their number shows that calls are a loop, so it takes the usual 5.
    loops = {origin for origin, n in sizes.items() if n >= (n_min if origin else CALLS.default)}
    return [origin if origin in loops else largest for origin in origins]


def _name_relations(requests: Requests, calls: Groups) -> list[str]:
    """Return, by share, the relation that is to be part of its identity, or "".

    `post.author` and `post.editor` have the same statement, and a baseline that knows one must not
    hide the other. So a share in a test is named by its relation, if it loads only one.
    """
    attributes = requests.attributes
    has_one_relation = calls.count_distinct(attributes.relation.codes[calls.rows]) == 1
    is_in_test = attributes.test.present[requests.entry[calls.first]]
    relations = attributes.relation.take(calls.first).only(has_one_relation & is_in_test)
    return [*map(relations.at, range(len(calls)))]


def _measure_costs(requests: Requests, calls: Groups) -> Float64:
    """Return, by share, the time of its calls on the critical path, with their preparation."""
    rows = calls.rows  # by place
    time_ns = requests.duration[rows] + requests.attributes.prepared.preparing_ns[rows]
    return calls.sum(np.where(are_on_critical_path(requests, rows), time_ns, 0))


def _are_at_once(requests: Requests, calls: Groups) -> Mask:
    """Return, by share, whether at most half of its calls run one after another."""
    _starts, n_in_turn = requests.cover(calls)
    return 2 * n_in_turn <= calls.sizes


def _number_totals(requests: Requests, shares: _Shares) -> Int32:
    """Return, by share, a number that is equal for the shares that are added up."""
    _origins, origin = np.unique(shares.origin, return_inverse=True)
    _relations, relation = np.unique(shares.relation, return_inverse=True)
    service = requests.service.codes[shares.request]
    return number_keys(service, shares.keys.number, shares.route.codes, origin, relation)


def _find_busiest_lines(requests: Requests, calls: Groups) -> Int32:
    """Return, by share, the row of its first call from the line that makes most of its calls."""
    file = requests.attributes.source_file.codes[calls.rows]  # by place, as all below; or −1
    if file.max() < 0:  # no call names its line, as is usual without the probe
        return calls.first
    # Calls of one share from one line get the same number.
    line = number_keys(calls.number, file, requests.attributes.source_line[calls.rows])
    n_calls_from_line = np.bincount(line)[line]
    n_calls_from_line[file < 0] = 0  # calls without a line lose against any other
    # By share, the place whose line has most calls; of equal ones, the earliest in the share.
    best_place = find_worst(calls.places, ranks=(n_calls_from_line, -calls.position))
    return calls.rows[best_place]


def _find_partners(
    requests: Requests, shares: _Shares, total_of_share: Int32
) -> dict[tuple[str, ...], set[str]]:
    """Return, by the name of a total, the keys of those that take turns with it in one loop.

    A loop that loads the author and the cover of each book has two series, which overlap in time.
    Such partners become one finding. Shares with an origin need none, since that joins them.
    """
    partners: dict[tuple[str, ...], set[str]] = defaultdict(set)
    later, earlier = _pair_shares_without_origin(requests, shares)
    # Many requests repeat each pair, and spelling is slow: one example of each is enough.
    pairs = Groups.by(np.arange(later.size), total_of_share[later], total_of_share[earlier]).first
    for share, partner in zip(later[pairs].tolist(), earlier[pairs].tolist(), strict=True):
        service = requests.service.at(shares.request[share])
        name = service, shares.spell_key(share), shares.route.at(share)  # it has no origin
        partners[name].add(shares.spell_key(partner))
    return partners


def _pair_shares_without_origin(requests: Requests, shares: _Shares) -> tuple[Int32, Int32]:
    """Return the pairs of such shares that overlap: the later of each, and the earlier of each."""
    lacks_origin = np.array([not origin for origin in shares.origin])  # by share
    later, earlier = _pair_overlapping(requests, shares.calls.keep(lacks_origin))
    share_of_kept = rows_where(lacks_origin)  # `keep` has numbered them anew
    return share_of_kept[later], share_of_kept[earlier]


def _pair_overlapping(requests: Requests, calls: Groups) -> tuple[Int32, Int32]:
    """Return each share that begins during an earlier one of its request, and that earlier one.

        P  ━━━━━━━━━━━━        Q begins during P. R begins during both, and is paired with
        Q     ━━━━━            P, which ends last. That is enough to connect all three.
        R        ━━━━━━━━      The result is [Q, R], [P, P].

    A share lasts from the start of its first call to the start of its last. If all are started at
    once, the next step of the first item begins only afterwards, but before the others have ended.
    """
    start, end = requests.start[calls.first], requests.start[calls.last]  # by share
    # Only a probe's clock is exact enough for that. Others round a start down to a millisecond.
    is_exact = requests.attributes.identify_connections(calls.first) >= 0
    end = np.where(is_exact, calls.max(requests.end[calls.rows]), end)
    # Here the shares are the members of groups, one group for each request, sorted by start.
    by_request = Groups.by(np.arange(len(calls)), requests.entry[calls.first])
    by_request = Timeline(start, end, requests.tiebreak[calls.first]).by_start(by_request)
    # The arrays below are aligned with this one. Their values for the drawing are at the right.
    share = by_request.rows  # P Q R
    last_to_end = by_request.find_leaders(end[share])  # P P R: of it and those before it
    earlier = np.roll(last_to_end, 1)  # - P P: of those before it alone
    is_first_of_request = by_request.position == 0  # it has nothing before it
    overlaps = ~is_first_of_request & (start[share] < end[earlier])
    return share[overlaps], earlier[overlaps]


def _describe_share(requests: Requests, shares: _Shares, share: int) -> Example:
    """Return a share as the example of its total. Only the worst case of each is described."""
    calls, request = shares.calls.members(share), Operation(requests, shares.request[share])
    lines = choose_lines(requests, calls)
    call = lines[0].example
    facts, route = _collect_facts(requests, shares, share, lines), shares.route.at(share)
    loops = name_loops(request.service, route, facts.get("in_loops", ()))
    return Example(
        key=(request.service, shares.spell_key(share)),
        rows=[request.row, *calls[:ROWS_MAX]],  # the spans that the finding shows
        culprit=1 + _find_culprit(requests, calls[:ROWS_MAX], call.row),  # an index into those
        facts=facts,
        route=route,
        source=call.source,
        operations=frozenset(
            {call.in_route, *loops}
        ),  # by which other rules name it as their cause
        part=shares.origin[share],  # totals that differ only in this stay apart
        n_by_line=tuple((example.source, n) for example, n in lines if example.source),
    )


def _find_culprit(requests: Requests, calls: Int32, example: int) -> int:
    """Return the index of the first call with the example's callers, which the finding shows."""
    number = requests.attributes.number_stacks
    return int((number(calls) == number(np.array([example]))).argmax())


def _collect_facts(
    requests: Requests, shares: _Shares, share: int, lines: list[Line]
) -> dict[str, Any]:
    """Return the evidence of a share, from which its message and its advice are worded."""
    calls, request = shares.calls.members(share), Operation(requests, shares.request[share])
    call = lines[0].example
    # `basis` says what the key is made of, such as a statement or a URL. NONE is a name like `GET`.
    basis, text = Basis(shares.keys.basis[share]), shares.keys.text.at(share)
    facts = {
        "service": request.service,
        "operation": shares.route.at(share),
        "call": name_call(call, basis, text),
        "shape": "name" if basis is Basis.NONE else basis.name.lower(),
        "calls": int(calls.size),
        "worst_cost_ns": int(shares.cost_ns[share]),
        "request_ns": int(requests.duration[request.row]),
    }
    if_known = {
        **read_code(requests, call.row),
        "in_loops": requests.attributes.read_lines_in_loops(calls, call.row),
        "all_loops": [] if shares.origin[share] else locate_loops(requests, calls),
        **describe_nesting(requests, calls, call.row),
        **describe_lookup(requests, calls, call.row),
        **describe_widgets(requests, calls),
        "at_once": basis is Basis.URL and bool(shares.is_at_once[share]),
        **describe_mapping(requests, calls, text),
        **classify_call(requests, call.row, basis, text),
        **describe_repeats(requests, calls, basis),
        "other_sources": [str(line.example.source) for line in lines[1:]],
    }
    return facts | {name: value for name, value in if_known.items() if value}
