"""Span names that differ only in an id.

There may be as many such names as spans. Equal names meet in one group and are counted there, and
only the few spans that a finding shows are sent on.
"""

from __future__ import annotations

from functools import partial
from operator import add
from typing import Final

import numpy as np

from spanproof.arrays import Int64
from spanproof.order.requests import Requests
from spanproof.order.tallies import Tally, find_worst, merge_tallies
from spanproof.recording import Recording
from spanproof.recording.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    take_rows,
    tally_rows,
)
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, regroup, scatter
from spanproof.table.grouping import Groups, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.texts import MASK
from spanproof.vocabulary.thresholds import Thresholds

_SHOWN: Final = 5


def search_names() -> Steps[tuple[Tally, dict[str, int]]]:
    """By service and name without ids. A case is a distinct name."""
    rows, limits = yield from scatter(_send_names)
    rows, n_rows = yield from regroup(rows, _count_names, add)
    if not n_rows:
        return {}, {}
    found = yield from reduce_groups(rows, partial(_tally_names, limits), merge_tallies)
    return (yield from describe_cases(found, _describe)), {}


def _send_names(part: Recording) -> Sent:
    """A row for each name with an id in each service."""
    requests, keys = part.requests, part.requests.keys
    name, operation = requests.attributes.name, requests.operation
    rows = rows_where(operation.matches(lambda text: MASK in text) & ~requests.attributes.own)
    named = Groups.by(rows, requests.identity.service[rows], name.codes[rows])
    rows = find_worst(named, [requests.tiebreak])
    group = hash_columns(keys.of_services(rows), keys.of_texts(operation.take(rows)))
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
    alike = alike.keep(names["n_names"][alike.last] >= limits.id_names)
    cases = take_rows(names, alike.last)

    def describe(case: int) -> tuple[Int64, Facts]:
        return names["position"][alike.members(case)[::-1]], {}

    return tally_rows(cases, describe, n_cases=cases["n_names"], n_spans=cases["n_spans"])


def _describe(requests: Requests, row: int, _facts: Facts) -> Description:
    service, template = requests.service(row), requests.template(row)
    facts = {"service": service, "template": template, "example": requests.attributes.name.at(row)}
    return (service, template), facts
