"""Ids in names: span names that differ only in an id.

    GET /grants/48213
    GET /grants/48214      one operation: GET /grants/{id}
    GET /grants/90211

There may be as many such names as spans. Equal names meet in one group and are counted there, and
only the few spans that a finding shows are sent on.
"""

from __future__ import annotations

from functools import partial
from operator import add
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, is_in
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.findings import Finding
from spanproof.findings.cases import Cases, merge_cases
from spanproof.findings.templates import SPANS, Sums, Template
from spanproof.recording import Recording
from spanproof.recording.steps import (
    Columns,
    Sent,
    Steps,
    collect,
    reduce_groups,
    regroup,
    scatter,
    together,
)
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    take_rows,
    tally_rows,
)
from spanproof.rules.searches import Across, Rule, describe_each
from spanproof.rules.tallies import (
    Tally,
    Total,
    find_worst,
    list_cases,
    merge_tallies,
)
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.texts import MASK
from spanproof.topics.requests.codes import CODES
from spanproof.vocabulary.thresholds import Threshold, Thresholds

NAMES: Final = Threshold("id-names", 5, "span names that differ only in an id", 2)

_SHOWN: Final = 5


def search_names() -> Steps[tuple[Tally, dict[str, int]]]:
    """By service and name without ids. A case is a distinct name."""
    rows, limits = yield from scatter(_send_names)
    rows, n_rows = yield from regroup(rows, _count_names, add)
    if not n_rows:
        return {}, {}
    found = yield from reduce_groups(rows, partial(_tally_names, limits), merge_tallies)
    if not found:
        return {}, {}
    groups = np.array([int(group) for group, _route in found], np.int64)
    listing = collect(partial(_list_spans, groups), merge_cases)
    named, cases = yield from together([describe_cases(found, _name_span), listing])
    return {key: total._replace(cases=cases[total.worst.key]) for key, total in named.items()}, {}


def _find_spans(requests: Requests) -> Int32:
    has_id = requests.masked_name.matches(lambda text: MASK in text)
    return rows_where(has_id & ~requests.attributes.own)


def _hash_groups(requests: Requests, rows: Int32) -> Int64:
    keys = requests.hashes
    return hash_columns(keys.of_services(rows), keys.of_texts(requests.masked_name.take(rows)))


def _list_spans(groups: Int64, part: Recording) -> dict[tuple[str, ...], Cases]:
    """Every span of these groups, by the group's names."""
    requests = part.requests
    rows = requests.remember(_find_spans)
    alike = Groups.by(rows, requests.service.codes[rows], requests.masked_name.codes[rows])
    cases: dict[tuple[str, ...], Cases] = {}
    for group in rows_where(is_in(_hash_groups(requests, alike.first), groups)).tolist():
        members = alike.members(group)
        key = _name_span(requests, Operation(requests, members[0]), {}).key
        merge_cases(cases, {key: Cases.of(list_cases(requests, members))})
    return cases


def _send_names(part: Recording) -> Sent:
    """A row for each name with an id in each service."""
    requests, keys = part.requests, part.requests.hashes
    name, rows = requests.attributes.name, requests.remember(_find_spans)
    named = Groups.by(rows, requests.service.codes[rows], name.codes[rows])
    rows = find_worst(named, [requests.tiebreak])
    group = _hash_groups(requests, rows)
    columns = identify_spans(requests, rows)
    columns |= {"group": group, "n_spans": named.sizes}
    columns["name"] = hash_columns(group, keys.of_texts(name.take(rows)))
    return Sent(columns["name"], columns, part.thresholds)


def _count_names(rows: Columns) -> Sent:
    named = group_rows(rows["name"])
    names = take_rows(rows, find_worst(named, [rows["id"], rows["position"]]))
    names |= {"n_spans": named.sum(rows["n_spans"][named.rows]), "n_names": np.ones(len(named))}
    names, alike = _add_names(names)
    shown = take_rows(names, alike.rows)
    return Sent(shown["group"], shown, alike.rows.size)


def _add_names(names: Columns) -> tuple[Columns, Groups]:
    """The rows to show for each group, of which the last has the counts of the whole group."""
    alike = group_rows(names["group"]).sort(names["id"], names["position"], names["position"])
    sums = {name: np.zeros(alike.rows.size) for name in ("n_spans", "n_names")}
    for name, column in sums.items():
        column[alike.last] = alike.sum(names[name][alike.rows])
    return names | sums, alike.only(alike.position >= alike.sizes[alike.number] - _SHOWN)


def _tally_names(limits: Thresholds, rows: Columns) -> Tally:
    names, alike = _add_names(rows)
    alike = alike.keep(names["n_names"][alike.last] >= limits[NAMES])
    cases = take_rows(names, alike.last)

    def describe(case: int) -> tuple[Int64, Facts]:
        return names["position"][alike.members(case)[::-1]], {}

    return tally_rows(
        cases,
        describe,
        lambda _members: Cases(0),
        n_cases=cases["n_names"],
        n_spans=cases["n_spans"],
    )


def _name_span(requests: Requests, span: Operation, _facts: Facts) -> Description:
    template = requests.masked_name.at(span.row).replace(MASK, "{id}")  # a wrapper's own
    facts = {
        "service": span.service,
        "template": template,
        "example": requests.attributes.name.at(span.row),
    }
    return Description(facts, (span.service, template))


def _describe(total: Total) -> Finding:
    from spanproof.calls.label_words import shorten

    facts, n = total.worst.facts, total.n_cases
    service = f" of {facts['service']}" if facts["service"] else ""
    message = f"{n:,} span names{service} differ only in an id: {shorten(facts['template'])}"
    evidence = {"names": n, "spans": total.n_spans}
    details = (f"One is {shorten(facts['example'])}.",)
    # Two windows may have the same names, so only their spans add up.
    many = f"{SPANS:,} spans{service} have an id in their name: {shorten(facts['template'])}"
    template = Template(many, Sums(total.n_spans, total.n_spans))
    return total.finding(
        CODES, "convention.id_in_name", message, evidence, details=details, template=template
    )


RULE: Final = Rule(
    {"names": Across("ids in names", search_names)}, describe_each(_describe), (NAMES,)
)
