"""Tallies the series. The calls of one may belong to several origins, and so to several fixes."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.calls import released, statements
from spanproof.calls.costs import are_on_critical_path
from spanproof.calls.keys import REDACTED_ID, Basis, Keys
from spanproof.calls.operation import SENTENCE_ROOM, Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.tables import read_query
from spanproof.calls.timeline import Timeline
from spanproof.findings import ROWS_MAX
from spanproof.recording import Recording
from spanproof.rules.tallies import Example, Tally, find_worst, merge_tallies, tally
from spanproof.table.grouping import Groups, number_keys, rows_where
from spanproof.topics.requests.n_plus_one.advice import classify_statement
from spanproof.topics.requests.n_plus_one.demands import Usage, Use
from spanproof.topics.requests.n_plus_one.limits import CALLS, IN_TESTS
from spanproof.topics.requests.n_plus_one.series import find_revisions, find_series

_SOURCES_MAX: Final = 4  # lines that a series names
_SHARE_MIN: Final = 3  # calls of a series that give their origin a finding
_Version = tuple[str, str, int, tuple[int, int]]  # a service, an origin, and where its call stands


class Loops(NamedTuple):
    """The `part` of a series names its origin. `uses` has the routes that run each line."""

    series: Tally
    usages: dict[_Version, Usage]
    uses: frozenset[Use]

    def plus(self, other: Loops) -> Loops:
        usages = _add_usages((*self.usages.items(), *other.usages.items()))
        return Loops(merge_tallies(self.series, other.series), usages, self.uses | other.uses)


def _add_usages(usages: Iterable[tuple[_Version, Usage]]) -> dict[_Version, Usage]:
    sums: dict[_Version, Usage] = {}
    for key, usage in usages:
        sums[key] = sums[key].plus(usage) if key in sums else usage
    return sums


def tally_loops(part: Recording) -> Loops:
    requests, (series, keys) = part.requests, find_series(part)
    if not requests.attributes.has_orm:
        return Loops(_tally_series(part, series, keys, {}), {}, frozenset())
    from spanproof.topics.requests.n_plus_one.loads import list_usages
    from spanproof.topics.requests.n_plus_one.uses import list_uses

    found = [*list_usages(requests, requests.entry[series.first])]
    origins = {row: name for name, _usage, rows in found for row in rows}
    usages = _add_usages(
        ((requests.service.at(rows[0]), name, site.line, site.end), usage)
        for name, usage, rows in found
        for site in [usage.worst.place.site]
    )
    return Loops(_tally_series(part, series, keys, origins), usages, frozenset(list_uses(requests)))


def _split_series(
    series: Groups, origins: dict[int, str], n_min: int
) -> tuple[Groups, Int32, list[str]]:
    """Return the shares of the origins, and for each its series and its origin's name, or "".

    A share that is too small to be a loop is counted with the largest.
    """
    if not origins:
        return series, np.arange(len(series), dtype=np.int32), [""] * len(series)
    numbers: dict[tuple[int, str], int] = {}
    shares: list[int] = []
    for nth in range(len(series)):
        names = [origins.get(row, "") for row in series.members(nth).tolist()]
        sizes = Counter(names)
        largest = sizes.most_common(1)[0][0]
        for name in names:
            is_loop = sizes[name] >= (n_min if name else CALLS.default)
            shares.append(numbers.setdefault((nth, name if is_loop else largest), len(numbers)))
    split = Groups.numbered(series.rows, np.array(shares), len(numbers))
    return split, np.array([nth for nth, _ in numbers], np.int32), [name for _, name in numbers]


def _tally_series(part: Recording, whole: Groups, keys: Keys, origins: dict[int, str]) -> Tally:
    """By service, key, route and origin. A case is a request; its cost, the critical time."""
    if not len(whole):
        return {}
    requests = part.requests
    revisions = find_revisions(requests, whole, keys, part.thresholds)
    n_min = 2 if part.thresholds[IN_TESTS] == 2 else _SHARE_MIN
    series, of_whole, parts = _split_series(whole, origins, n_min)
    keys, entries = keys.take(of_whole), requests.entry[series.first]
    time = requests.duration[series.rows] + requests.attributes.prepared.preparing_ns[series.rows]
    cost = series.sum(time * are_on_critical_path(requests, series.rows))
    overlap = 2 * requests.cover(series)[1] <= series.sizes

    relations = _name_relations(part, series)

    def spell(case: int) -> str:
        return keys.spell(case) + f" for {relations[case]}" * bool(relations[case])

    def describe(case: int) -> Example:
        calls, basis = series.members(case), Basis(keys.basis[case])
        request = Operation(requests, entries[case])
        counted = _choose_calls(requests, calls)
        call, *others = counted
        facts = {
            "service": request.service,
            "operation": route.at(case),
            "call": _name_call(call, basis, keys.text.at(case)),
            "shape": max(basis, Basis.NAME).name.lower(),
            "calls": int(calls.size),
            "worst_cost_ns": int(cost[case]),
            "request_ns": int(requests.duration[request.row]),
            **_read_code(requests, call.row),
        }
        if basis is Basis.URL and overlap[case]:
            facts["at_once"] = True
        if basis is Basis.NONE and requests.attributes.is_database[call.row]:
            facts["lacks_statement"] = True
        if basis is Basis.NAME and not requests.is_call[call.row] and requests.answer[call.row] < 0:
            facts["is_internal"] = True
        if basis >= Basis.OPERATION and (kind := classify_statement(keys.text.at(case))):
            facts["query_kind"] = kind
        if n_distinct := _count_distinct_reads(requests, calls, basis):
            facts["distinct_calls"] = n_distinct
        if 0 < n_distinct < calls.size and _is_written_meanwhile(requests, calls):
            facts["has_writes"] = True
        if others:
            facts["other_sources"] = [str(one.source) for one in others]
        first = int(whole.first[of_whole[case]])
        entry = released.find_entry(requests, first)
        subject = *released.name_span(requests, entry), *released.name_call(requests, first)
        rows = [entry if requests.entry[entry] == request.row else request.row, *calls[:ROWS_MAX]]
        key = request.service, spell(case)
        example = Example(key, rows, facts, subject, route.at(case), call.source, culprit=1)
        return example._replace(
            operations=frozenset({call.in_route}),
            part=parts[case],
            n_by_line=tuple((one.source, n) for one, n in counted.items() if one.source),
        )

    route = name_requests(requests, entries)
    named = (np.unique(names, return_inverse=True)[1] for names in (parts, relations))
    number = number_keys(requests.service.codes[entries], keys.number, route.codes, *named)
    found = tally(
        requests,
        entries,
        (number,),
        describe,
        marked=(series.first, entries),
        sizes=(series.sizes, cost),
        n_spans=series.sizes,
        cost_ns=cost,
        revisions=revisions[of_whole],
        located=_find_busiest_lines(requests, series),
    )
    partners: dict[tuple[str, ...], set[str]] = defaultdict(set)
    is_free = np.array([not name for name in parts])
    free = rows_where(is_free)
    pairs = _pair_series(requests, series.keep(is_free), number[free]) if free.size else ()
    for one, other in (free[[*pair]].tolist() for pair in pairs):
        name = requests.service.at(entries[one]), spell(one), route.at(one)
        partners[name].add(spell(other))
    return {name: own._replace(partners=frozenset(partners[name])) for name, own in found.items()}


def _name_relations(part: Recording, series: Groups) -> list[str]:
    """For each series: its only relation, if that is to be part of its identity; or "".

    `post.author` and `post.editor` have the same statement, and a baseline that knows one must not
    hide the other. Older baselines lack the relation, so this takes the threshold for tests.
    """
    if part.thresholds[IN_TESTS] < 2:
        return [""] * len(series)
    attributes, entries = part.requests.attributes, part.requests.entry[series.first]
    is_single = series.count_distinct(attributes.relation.codes[series.rows]) == 1
    names = attributes.relation.take(series.first).only(
        is_single & attributes.test.present[entries]
    )
    return [*map(names.at, range(len(series)))]


def _read_code(requests: Requests, row: int) -> dict[str, Any]:
    """Return the facts about the code that makes a call."""
    attributes = requests.attributes
    relation, fix = attributes.read_lazy_load(row)
    loop, caller = attributes.read_loop(row)
    facts: dict[str, Any] = {
        "source": str(attributes.read_source(row) or ""),
        "loop": loop,
        "called_at": caller,
        "orm": attributes.orm.at(row),
        "relation": fix and relation,
        "fix": fix,
        "declaration": attributes.declaration.at(row),
    }
    if not loop and attributes.identify_connections(np.array([row]))[0] >= 0:  # a probe saw it
        facts["has_no_orm"] = not facts["orm"]
        facts["in_graphql"] = bool(attributes.graphql_operation.at(requests.entry[row]))
    if facts["orm"]:
        from spanproof.topics.requests.n_plus_one.loads import has_place

        facts["has_origin"] = has_place(requests, row)
    return {key: value for key, value in facts.items() if value}


def _is_written_meanwhile(requests: Requests, calls: Int32) -> bool:
    """Whether their request writes to one of their tables between the first and the last."""
    statement, start = requests.attributes.statement, requests.start
    entries, writes = requests.remember(_list_writes)
    entry = requests.entry[calls[0]]
    own = writes[slice(*np.searchsorted(entries, [entry, entry + 1]))]
    own = own[(start[own] > start[calls[0]]) & (start[own] < start[calls[-1]])]
    read = set(read_query(statement.at(calls[0])).tables)
    return bool(statement.take(own).matches(lambda t: read & {*read_query(t).tables[:1]}).any())


def _list_writes(requests: Requests) -> tuple[Int32, Int32]:
    """Return the ascending entries of all statements that may write, and their rows."""
    words = [b"insert ", b"update ", b"delete "]
    statement = requests.attributes.statement
    rows = rows_where(statement.only(statement.may_contain(words)).matches(statements.is_write))
    rows = rows[np.argsort(requests.entry[rows], kind="stable")]
    return requests.entry[rows], rows


def _find_busiest_lines(requests: Requests, series: Groups) -> Int32:
    """For each series: its first call from the line that makes most of them."""
    attributes = requests.attributes
    files = attributes.source_file.codes[series.rows]
    if files.max() < 0:
        return series.first
    line = number_keys(series.number, files, attributes.source_line[series.rows])
    ranks = np.bincount(line)[line] * (files >= 0), -series.position
    return series.rows[find_worst(series.places, ranks)]


def _pair_series(requests: Requests, series: Groups, number: Int32) -> Iterator[tuple[int, int]]:
    """Series that overlap in one request; one example for each pair of numbers."""
    times = Timeline(
        requests.start[series.first], requests.start[series.last], requests.tiebreak[series.first]
    )
    alike = times.by_start(Groups.by(np.arange(len(series)), requests.entry[series.first]))
    later, earlier = alike.rows, np.roll(alike.find_leaders(times.end[alike.rows]), 1)
    overlap = (alike.position > 0) & (times.start[later] < times.end[earlier])
    later, earlier = later[overlap], earlier[overlap]
    examples = Groups.by(np.arange(later.size), number[later], number[earlier]).first
    return zip(later[examples].tolist(), earlier[examples].tolist(), strict=True)


def _choose_calls(requests: Requests, calls: Int32) -> dict[Operation, int]:
    """The first one from the source line that made most of them, then from others that repeat.

    Each has the number of calls at its line.
    """
    attributes = requests.attributes
    located = calls[attributes.source_file.codes[calls] >= 0]
    if not located.size:
        return {Operation(requests, calls[0]): calls.size}
    line = number_keys(attributes.source_file.codes[located], attributes.source_line[located])
    _, first, counts = np.unique(line, return_index=True, return_counts=True)
    most, *others = np.lexsort((first, -counts))[:_SOURCES_MAX]
    chosen = [most, *(nth for nth in others if counts[nth] >= CALLS.default)]
    return {Operation(requests, located[first[nth]]): int(counts[nth]) for nth in chosen}


def _name_call(call: Operation, basis: Basis, text: str) -> str:
    if basis is Basis.NONE or (basis is Basis.STATEMENT and statements.is_sql(text)):
        return call.label
    if basis is Basis.URL:
        return (
            REDACTED_ID.sub("{id}", call.label) + "".join(text.partition("?")[1:])[:SENTENCE_ROOM]
        )
    return statements.summarise_statement(text, SENTENCE_ROOM)


def _count_distinct_reads(requests: Requests, calls: Int32, basis: Basis) -> int:
    """How many of a series' reads differ; 0 for writes, and where the spans omit the arguments."""
    attributes = requests.attributes
    if basis is Basis.URL and attributes.are_gets(calls[:1])[0]:
        texts = attributes.read_urls(calls)
    else:
        texts = attributes.statement.take(calls)
        if not statements.is_read(texts.at(0)):
            return 0
        if (hashes := attributes.hash_query_values(calls)).min() >= 0:
            return len(set(zip(hashes, *attributes.identify_databases(calls), strict=True)))
        if not statements.shows_values(texts.at(0)):
            return 0
    n_distinct = len(set(texts.codes.tolist()))
    return n_distinct if n_distinct > 1 else 0  # a single text may have had its values removed
