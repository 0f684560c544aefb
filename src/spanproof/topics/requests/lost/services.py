"""Context lost between services: a SERVER span begins a trace of its own.

Nothing records that, so it is inferred from the endpoints and times of calls in other traces. Calls
and roots are paired within a stretch of their endpoint. Whether such pairs are usual is decided
from the counts of all stretches, since among many stretches some would have them by chance.

A call usually lasts at most twice as long as its root. A *slow* caller, such as one that renders a
page meanwhile, may take any time; then nearly all of its calls must hold just one root each.
"""

from __future__ import annotations

from collections import Counter
from functools import partial
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64, Int32, Int64, Mask, join_ranges
from spanproof.calls.keys import (
    hash_endpoints,
    may_be_probes,
    number_endpoints,
)
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.timeline import Timeline
from spanproof.findings.cases import CaseColumns, Cases, add_cases, merge_cases
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, regroup, scatter
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    number_rows,
    stack_rows,
    take_rows,
    tally_rows,
)
from spanproof.rules.stretches import Members, Stretches, survey_groups
from spanproof.rules.tallies import Tally, find_worst
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.topics.requests.lost.advice import name_callee_library
from spanproof.topics.requests.lost.enclosures import REQUESTS, SHARE
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import Thresholds

_CANDIDATES_MAX: Final = 16  # calls that begin shortly before a root; among more, any fit is chance
_SEVERAL: Final = 3
_ROOT: Final = 1  # the bits of a span's role: a root may be a proxy as well
_CLIENT: Final = 2
_PROXY: Final = 4
_SLOW: Final = 8  # a client that is no probe
_SERVICES: Final = ("caller_service", "root_service")


class _Fits(NamedTuple):
    """Calls that hold a root at their endpoint, and the roots that have too many calls to tell."""

    caller: Int32
    root: Int32
    crowded: Int32

    @property
    def are_pairs(self) -> Mask:
        """Those whose call and root fit nothing else."""
        caller, root = self.caller, self.root
        return np.asarray((np.bincount(caller)[caller] == 1) & (np.bincount(root)[root] == 1))


class _Usual(NamedTuple):
    """The rows of `_add_cases`, and the pairs that were listed, by `_hash_sides`."""

    cases: Columns
    pairs: dict[int, Cases]

    def plus(self, other: _Usual) -> _Usual:
        return _Usual(_add_cases(self.cases, other.cases), merge_cases(self.pairs, other.pairs))


def search_calls() -> Steps[tuple[Tally, dict[str, int]]]:
    """SERVER roots that lie within a childless call of another service to their endpoint."""
    stretches = yield from survey_groups(_find_members, _have_foreign_callers)
    if not stretches.wanted:
        return {}, {}
    rows, (n_roots, is_whole) = yield from scatter(partial(_send_spans, stretches), _add_roots)
    pair = partial(_pair_roots, lists_pairs=is_whole)
    rows, (n_crowded, n_calls) = yield from regroup(rows, pair, _add_counts)
    cases, pairs = yield from reduce_groups(rows, _keep_usual, _Usual.plus)
    limits = stretches.limits
    of_callee = np.array([n_roots[service] for service in cases["root_service"].tolist()])
    enough = cases["n_pairs"] >= np.maximum(limits[REQUESTS], limits[SHARE] * of_callee)
    cases = take_rows(cases, rows_where(enough | (cases["caller"] != _PROXY)))
    cases = _prefer_slow(cases, n_calls, limits)
    keys = _hash_sides(cases)

    def gather(members: Int32) -> Cases:
        return add_cases(pairs.get(int(keys[k]), Cases(int(cases["n_pairs"][k]))) for k in members)

    found = tally_rows(
        cases | {"group": hash_columns(*(cases[name] for name in _SERVICES))},
        lambda case: ((cases["position"][case], cases["root"][case]), {}),
        gather,
        sizes=(cases["duration"],),
        n_cases=cases["n_pairs"],
    )
    n_crowded -= int(cases["n_crowded"].sum())
    found = yield from describe_cases(found, _describe_caller, (1, _describe_callee))
    return found, {"crowded_roots": n_crowded} if n_crowded else {}


def _prefer_slow(cases: Columns, n_calls: Counter[int], limits: Thresholds) -> Columns:
    """For each pair of services the pairs of a slow caller, if they are usual and are more."""
    is_slow, n_pairs = cases["caller"] == _SLOW, cases["n_pairs"]
    caller, both = (
        number_rows(cases["caller_service"]),
        number_rows(*(cases[name] for name in _SERVICES)),
    )
    n_all = np.array([n_calls[service] for service in cases["caller_service"].tolist()])
    is_usual = np.bincount(caller, n_pairs * is_slow)[caller] >= limits[SHARE] * n_all
    is_more = n_pairs > np.bincount(both, n_pairs * ~is_slow)[both]
    chosen = is_slow & is_usual & is_more & (n_pairs >= limits[REQUESTS])
    return take_rows(
        cases, rows_where(chosen | (~is_slow & (np.bincount(both, chosen)[both] == 0)))
    )


def _find_members(requests: Requests) -> Members:
    is_server, service = requests.of_kind(SpanKind.SERVER), requests.service.codes
    addressed = requests.attributes.method.present | requests.attributes.rpc_method.present
    childless = (requests.n_steps == 0) & requests.ordinary & addressed
    role = (is_server & requests.roots & addressed) * np.int8(_ROOT)
    clients = rows_where(requests.of_kind(SpanKind.CLIENT) & childless)
    role[clients] = np.where(may_be_probes(requests, clients), _CLIENT, _CLIENT | _SLOW)
    proxies = rows_where(is_server & childless)
    role[proxies[~may_be_probes(requests, proxies)]] |= _PROXY
    rows = rows_where(role > 0)
    endpoint = number_endpoints(requests, rows)
    rows, endpoint = rows[endpoint >= 0], endpoint[endpoint >= 0]

    def survey(some: Int32) -> Columns:
        group, services = hash_endpoints(requests, some), requests.hashes.of_services(some)
        return {"group": group, "service": services, "role": role[some]}

    number = number_keys(endpoint, service[rows], role[rows])
    return Members.of(rows, number, requests.start, survey)


def _have_foreign_callers(endpoints: Groups, classes: Columns, _limits: Thresholds) -> Mask:
    role, service = classes["role"][endpoints.rows], classes["service"][endpoints.rows]
    both = (endpoints.sum(role & _ROOT) > 0) & (endpoints.sum(role > _ROOT) > 0)
    return np.asarray(both & (endpoints.max(service) != -endpoints.max(-service)))


def _send_spans(stretches: Stretches, part: Recording) -> Sent:
    """Also counts the SERVER roots of each service, and says whether the part is the whole."""
    requests = part.requests
    members, stretch = stretches.select(requests.remember(_find_members))
    rows = members.rows
    columns = take_rows(members.classes, members.number) | identify_spans(requests, rows)
    columns |= {"start": requests.start[rows], "end": requests.end[rows], "stretch": stretch}
    columns["trace"] = requests.hashes.of_traces(rows)
    service = requests.hashes.of_services(
        rows_where(requests.of_kind(SpanKind.SERVER) & requests.roots)
    )
    roots = group_rows(service)
    n_roots = dict(zip(service[roots.first].tolist(), roots.sizes.tolist(), strict=True))
    return Sent(stretch, columns, (Counter(n_roots), not part.is_part))


def _add_roots(
    first: tuple[Counter[int], bool], second: tuple[Counter[int], bool]
) -> tuple[Counter[int], bool]:
    return first[0] + second[0], False


def _add_counts(
    first: tuple[int, Counter[int]], second: tuple[int, Counter[int]]
) -> tuple[int, Counter[int]]:
    return first[0] + second[0], first[1] + second[1]


def _pair_roots(rows: Columns, *, lists_pairs: bool) -> Sent:
    """Counts of fits, sent by endpoint. Clients come before proxies.

    The value is (how many roots were crowded, `_count_calls`). Parts list no pairs, since all of an
    endpoint would have to fit in one task.
    """
    roots, crowded = rows_where(rows["role"] & _ROOT > 0), np.zeros(rows["role"].size, np.bool_)
    spans, stretch = Timeline(rows["start"], rows["end"], rows["id"]), number_rows(rows["stretch"])
    tables = []
    for role in (_SLOW, _CLIENT, _PROXY):
        callers = rows_where(rows["role"] & role > 0)
        fits = _find_fits(spans, rows, stretch, callers, roots, is_slow=role == _SLOW)
        crowded[fits.crowded] = True
        alike, counts = _count_fits(rows, fits, crowded)
        sides = _count_side(rows, callers, 0), _count_side(rows, roots, 1)
        counts = stack_rows(counts, *sides, _list_pairs(rows, fits, fits.are_pairs & lists_pairs))
        counts["caller"] = np.full(counts["group"].size, role, np.int8)
        tables.append(counts)
        usual = alike.keep(_are_usual(counts, "stretch")[: len(alike)] & (role != _SLOW)).rows
        roots = roots[~mask_of(fits.root[usual[fits.are_pairs[usual]]], len(spans))[roots]]
    counts = stack_rows(*tables)
    return Sent(
        counts["group"], counts, (int(np.count_nonzero(crowded)), _count_calls(rows, stretch))
    )


def _count_calls(rows: Columns, stretch: Int32) -> Counter[int]:
    """By service: its calls to endpoints at which another service has roots."""
    roots, calls = (rows_where(rows["role"] & role > 0) for role in (_ROOT, _SLOW))
    own = number_rows(stretch, rows["service"])
    n_here, n_own = (np.bincount(key[roots], minlength=key.size) for key in (stretch, own))
    return Counter(rows["service"][calls[n_here[stretch[calls]] > n_own[own[calls]]]].tolist())


def _find_fits(
    spans: Timeline, rows: Columns, stretch: Int32, callers: Int32, roots: Int32, *, is_slow: bool
) -> _Fits:
    if not callers.size or not roots.size:
        return _Fits(callers[:0], roots[:0], roots[:0])
    calls = spans.by_start(Groups.numbered(callers, stretch[callers], int(stretch.max()) + 1))
    # A caller lasts at most twice as long as the root, so it starts at most that long before it.
    starts, start = spans.start[calls.rows], spans.start[roots]
    low = calls.search(starts, stretch[roots], start - spans.duration[roots])
    high = calls.search(starts, stretch[roots], start + 1)
    if is_slow:
        low = np.maximum(high - _CANDIDATES_MAX, calls.bounds[stretch[roots]])
    n = high - low
    service, trace = rows["service"], rows["trace"]
    # Calls of the root's own service are no candidates: among them alone, nothing is left open.
    services = service[calls.rows]
    changes = np.concatenate([[0], np.cumsum(services[1:] != services[:-1])])
    many = np.flatnonzero(n > _CANDIDATES_MAX)
    first, last = low[many], low[many] + n[many] - 1
    foreign = (changes[first] != changes[last]) | (services[first] != service[roots[many]])
    n[many] = 0
    root = np.repeat(roots, n)
    caller = calls.rows[join_ranges(low, n)]
    fits = spans.end[caller] >= spans.end[root]
    fits &= is_slow | (spans.duration[caller] <= 2 * spans.duration[root])
    fits &= (service[caller] != service[root]) & (trace[caller] != trace[root])
    return _Fits(caller[fits], root[fits], roots[many[foreign]])


def _count_fits(rows: Columns, fits: _Fits, crowded: Mask) -> tuple[Groups, Columns]:
    """The fits by stretch and pair of services; for each group, its counts and its worst pair."""
    caller, root, are_pairs, service = fits.caller, fits.root, fits.are_pairs, rows["service"]
    alike = group_rows(rows["stretch"][root], service[caller], service[root])
    duration = rows["end"][root] - rows["start"][root]
    worst = find_worst(alike, [are_pairs, duration, rows["id"][caller], rows["position"][caller]])
    return alike, {
        **{name: rows[name][caller[worst]] for name in ("group", "stretch", "id", "position")},
        "caller_service": service[caller[worst]],
        "root_service": service[root[worst]],
        "root": rows["position"][root[worst]],
        "duration": duration[worst],
        "n_fits": alike.sizes,
        "n_fitting_0": alike.count_distinct(caller[alike.rows]),
        "n_fitting_1": alike.count_distinct(root[alike.rows]),
        "n_pairs": alike.sum(are_pairs[alike.rows]),
        "n_crowded": alike.sum((are_pairs & crowded[root])[alike.rows]),
    }


def _list_pairs(rows: Columns, fits: _Fits, chosen: Mask) -> Columns:
    """A row for each of these fits, which adds to no count."""
    caller, root = fits.caller[chosen], fits.root[chosen]
    return {
        **{name: rows[name][caller] for name in ("group", "stretch", "position")},
        "caller_service": rows["service"][caller],
        "root_service": rows["service"][root],
        "root": rows["position"][root],
        "start": rows["start"][root],
        "is_listed": np.ones(root.size, np.bool_),
    }


def _count_side(rows: Columns, spans: Int32, side: int) -> Columns:
    """The callers (side 0) or the roots (side 1), by stretch and service."""
    alike = group_rows(rows["stretch"][spans], rows["service"][spans])
    first = spans[alike.first]
    counts = {_SERVICES[side]: rows["service"][first], f"n_all_{side}": alike.sizes}
    return counts | {name: rows[name][first] for name in ("group", "stretch")}


def _are_usual(counts: Columns, place: str) -> Mask:
    """Fits where a third of both sides have one; among several, half of either.

    Among many calls to an untraced host's `/`, a few enclose another service's `/` by chance.
    `place` is the column within whose values the counts are added up.
    """

    def add_up(name: str, *by: str) -> Float64:
        number = number_rows(*(counts[key] for key in (place, "caller", *by)))
        return np.asarray(np.bincount(number, counts[name])[number], np.float64)

    shares = [
        add_up(f"n_fitting_{side}", *_SERVICES) / add_up(f"n_all_{side}", service).clip(1)
        for side, service in enumerate(_SERVICES)
    ]
    several = (add_up("n_fits", *_SERVICES) >= _SEVERAL) & (np.maximum(*shares) >= 1 / 2)
    return np.asarray((np.minimum(*shares) >= 1 / 3) | several)


def _keep_usual(counts: Columns) -> _Usual:
    usual = _are_usual(counts, "group") | (counts["caller"] == _SLOW)
    pairs = take_rows(counts, rows_where(usual & counts["is_listed"]))
    columns = CaseColumns(pairs["start"], pairs["root"], pairs["position"])
    keys = _hash_sides(pairs)
    alike = group_rows(keys)
    return _Usual(
        _add_cases(take_rows(counts, rows_where(usual & (counts["n_pairs"] > 0)))),
        {
            key: Cases.of(columns.take(alike.members(k)))
            for k, key in enumerate(keys[alike.first].tolist())
        },
    )


def _hash_sides(rows: Columns) -> Int64:
    """Of the two services and the kind of caller."""
    return hash_columns(rows["caller"], *(rows[name] for name in _SERVICES))


def _add_cases(*tables: Columns) -> Columns:
    """A row for each pair of services and kind of caller: the worst pair, with the sums of all."""
    cases = stack_rows(*tables)
    alike = group_rows(*(cases[name] for name in ("caller", *_SERVICES)))
    worst = find_worst(alike, [cases["duration"], cases["id"], cases["position"]])
    sums = {name: alike.sum(cases[name][alike.rows]) for name in ("n_pairs", "n_crowded")}
    return take_rows(cases, worst) | sums


def _describe_caller(requests: Requests, caller: Operation, _facts: Facts) -> Description:
    is_proxy = bool(requests.of_kind(SpanKind.SERVER)[caller.row])
    facts = {"service": caller.service, "operation": caller.label, "proxy": is_proxy, "how": "call"}
    return Description(facts, (caller.service,))


def _describe_callee(requests: Requests, root: Operation, _facts: Facts) -> Description:
    facts = {"callee": root.title, "new_trace_id": root.trace_id}
    facts |= name_callee_library(requests, root.row)
    return Description(facts, (root.service,))
