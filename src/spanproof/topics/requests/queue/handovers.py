"""The search for waits that end when another request releases a slot (calls/slots.py).

The first round sends only the long waits, which are few. The groups in which those crowd together
then send all their turns.
"""

from __future__ import annotations

from functools import partial
from operator import or_
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.calls.costs import are_delayed, are_idle, are_long_polls
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.slots import Demands, find_limit, find_single_slot
from spanproof.calls.turns import N_RELEASES, Form, Siblings, hash_groups, list_long_waits
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, reduce_groups, scatter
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
from spanproof.rules.tallies import Tally, add_tallies, merge_tallies
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.indexing import take
from spanproof.topics.requests.queue.lines import WAITING
from spanproof.vocabulary.instrumentations import STEPS, Instrumentation
from spanproof.vocabulary.thresholds import MS, Threshold, Thresholds

TIME: Final = Threshold("slot-wait-ms", 25.0, "time for which a request waits for a slot", 1)
SHARE: Final = Threshold(
    "slot-wait-share", 0.25, "those waits as a share of waiting for and holding the slots", most=1
)
_CROWDED: Final = 0.45  # of the long waits
_RELEASES: Final = [f"released_{nth}" for nth in range(N_RELEASES)]


class _Group(NamedTuple):
    form: Form
    process: int
    key: int


def read_demands(limits: Thresholds) -> Demands:
    return Demands(int(limits[TIME] * MS), limits[WAITING], limits[SHARE])


def search_handovers() -> Steps[tuple[Tally, dict[str, int]]]:
    """By service, name, form and route. A case is a wait, and costs its length."""
    rows, n_min = yield from scatter(_send_long_waits)
    wanted = yield from reduce_groups(rows, partial(_find_crowded, n_min), or_)
    if not wanted:
        return {}, {}
    members = partial(_find_members, wanted=wanted)
    stretches = yield from survey_groups(members, _take_all)
    rows, _ = yield from scatter(partial(_send_turns, stretches, members, wanted))
    found = yield from reduce_groups(rows, partial(_tally_all, stretches.limits), merge_tallies)
    found = yield from describe_cases(found, _describe_turn, (0, _describe_waiter))
    return {key: total for key, total in found.items() if "waits_in" in total.worst.facts}, {}


def _send_long_waits(part: Recording) -> Sent:
    requests, demands, tables = part.requests, read_demands(part.thresholds), []
    for waits in list_long_waits(requests, demands.wait_ns):
        turns = waits.only(~are_delayed(requests, waits.rows))  # they queue for a processor
        process = requests.hashes.of_processes(turns.rows)
        columns: Columns = {
            "form": np.full(process.size, turns.form, np.int8),
            "process": process,
            "group": hash_groups(requests, turns.form, turns.rows, process),
            "request": take(requests.positions, take(requests.entry, turns.rows)),
            "granted": turns.find_grants(requests),
            "wait_ns": turns.wait_ns,
        }
        tables.append(columns)
    columns = stack_rows(*tables)
    return Sent(columns["group"], columns, demands.n_waits)


def _find_crowded(n_min: int, rows: Columns) -> frozenset[_Group]:
    """The groups in which enough requests wait, and often the next does so before one is done."""
    groups, granted, wait = group_rows(rows["group"]), rows["granted"], rows["wait_ns"]
    if not len(groups := groups.keep(groups.sizes >= n_min)):
        return frozenset()
    asked = granted - wait
    groups = groups.sort(asked, granted, granted)
    # With just one client too many, a wait begins soon after the one before it ends.
    is_followed = np.roll(asked[groups.rows], -1) <= (granted + wait // 4)[groups.rows]
    is_followed[groups.bounds[1:] - 1] = False
    groups = groups.keep(groups.sum(is_followed) >= _CROWDED * groups.sizes)
    first = groups.first[groups.count_distinct(number_rows(rows["request"][groups.rows])) >= n_min]
    return frozenset(
        _Group(Form(rows["form"][at]), int(rows["process"][at]), int(rows["group"][at]))
        for at in first
    )


def _find_members(requests: Requests, wanted: frozenset[_Group]) -> Members:
    """The spans that may belong to these groups, and their siblings, by process."""

    def survey(some: Int32) -> Columns:
        return {"group": hash_columns(requests.hashes.of_processes(some))}

    # One span stands for all that are alike, since hashing them all is slow.
    process = requests.hashes.of_processes(_pick_examples(requests.process))
    has_group = np.isin(process, [one.process for one in wanted])
    rows = rows_where(take(has_group, requests.process) & requests.ordinary)
    keys = requests.process, requests.masked_name.codes, requests.attributes.library.codes
    number = number_keys(
        *(take(key, rows) for key in keys), requests.local_parent[rows].clip(max=0)
    )
    examples = rows[_pick_examples(number)]
    process, is_wanted = requests.hashes.of_processes(examples), np.zeros(examples.size, np.bool_)
    for form in {one.form for one in wanted}:
        own = [one for one in wanted if one.form is form]
        if form >= Form.REQUEST:
            is_entry = requests.local_parent[examples] < 0
            is_wanted |= is_entry & np.isin(process, [one.process for one in own])
        else:
            groups = hash_groups(requests, form, examples, process)
            is_wanted |= np.isin(groups, [one.key for one in own])
    rows, n = rows[take(is_wanted, number)], len(requests)
    is_sibling = requests.under(mask_of(requests.local_parent[rows], n + 1)[:-1])
    rows = rows_where(mask_of(rows, n) | is_sibling)
    return Members.of(rows, number_keys(requests.process[rows]), requests.start, survey)


def _pick_examples(number: Int32) -> Int32:
    """A place of each number; 0 for one that does not occur."""
    places = np.zeros(number.max(initial=-1) + 1, np.int32)
    places[number] = np.arange(number.size, dtype=np.int32)
    return places


def _take_all(processes: Groups, _classes: Columns, _limits: Thresholds) -> Mask:
    return np.ones(len(processes), np.bool_)


def _send_turns(
    stretches: Stretches, find_members: partial[Members], wanted: frozenset[_Group], part: Recording
) -> Sent:
    requests, least_ns, tables = part.requests, read_demands(part.thresholds).wait_ns, []
    members, of_member = stretches.select(requests.remember(find_members))
    siblings, hashes = Siblings(requests, mask_of(members.rows, len(requests))), requests.hashes
    stretch = np.zeros(len(requests), np.int64)
    stretch[members.rows] = of_member
    for form in sorted({one.form for one in wanted}):
        turns = siblings.list_turns(form)
        group = hash_groups(requests, form, turns.rows, hashes.of_processes(turns.rows))
        chosen = np.isin(group, [one.key for one in wanted if one.form is form])
        turns = turns.only(chosen)
        route, is_long = np.zeros(turns.rows.size, np.int64), turns.wait_ns >= least_ns
        route[is_long] = hashes.of_texts(name_requests(requests, turns.rows[is_long]))
        columns: Columns = {
            **identify_spans(requests, turns.rows),
            "stretch": hash_columns(stretch[turns.rows], group[chosen]),
            "group": hash_columns(group[chosen], route),
            "form": np.full(turns.rows.size, form, np.int8),
            "has_steps": requests.attributes.spellings.find(_has_steps)[turns.rows],
            "waiter": requests.positions[turns.waiter],
            "granted": turns.find_grants(requests),
            "wait_ns": turns.wait_ns,
        }
        tables.append(columns | dict(zip(_RELEASES, siblings.list_releases(turns), strict=True)))
    columns = stack_rows(*tables)
    return Sent(columns["stretch"], columns)


def _has_steps(library: Instrumentation) -> bool:
    return any(role in library.spans for role in STEPS)


def _tally_all(limits: Thresholds, rows: Columns) -> Tally:
    stretches = group_rows(rows["stretch"]).sort(rows["granted"], rows["wait_ns"], rows["id"])
    demands = read_demands(limits)
    return add_tallies(
        _tally_stretch(demands, rows, stretches.members(nth)) for nth in range(len(stretches))
    )


def _tally_stretch(demands: Demands, rows: Columns, own: Int32) -> Tally:
    granted = rows["granted"][own]
    asked = granted - rows["wait_ns"][own]
    limit = find_limit(asked, granted, (rows[name][own] for name in _RELEASES), demands)
    # Only where a library records all parts of a query do the spans show the true releases.
    if limit is None and rows["form"][own[0]] == Form.CALL and rows["has_steps"][own].all():
        limit = find_single_slot(asked, granted, rows[_RELEASES[0]][own], demands)
    if limit is None:
        return {}
    waits = rows_where(limit.wait_ns > 0)
    cases, lost = take_rows(rows, own[waits]), limit.wait_ns[waits]
    ahead = rows["position"][own[limit.ahead[waits]]]
    columns = CaseColumns(asked[waits], cases["waiter"], cases["position"])
    facts = {
        "form": Form(int(cases["form"][0])).name.lower(),
        "servers": limit.slots,
        "served_ns": int((limit.released - granted).mean()),
    }
    return tally_rows(
        cases,
        lambda case: (
            (cases["waiter"][case], cases["position"][case], ahead[case]),
            facts | {"wait_ns": int(lost[case])},
        ),
        lambda members: Cases.of(columns.take(members)),
        sizes=(lost,),
        cost_ns=lost,
    )


def _describe_turn(_requests: Requests, span: Operation, facts: Facts) -> Description:
    name = span.name if Form[facts["form"].upper()] <= Form.AFTER_GAP else ""
    facts = {"how": "slot", "service": span.service, "operation": span.label, **facts}
    key = span.service, name, facts["form"], span.request
    return Description(facts, key, operations=frozenset({span.in_request, span.in_route}))


def _describe_waiter(requests: Requests, span: Operation, _facts: Facts) -> Description:
    """Workers that take turns at polling a queue wait too, but delay no request."""
    rows = np.array([span.row, span.entry], np.int32)
    is_idle = (are_idle(requests, rows) | are_long_polls(requests, rows)).any()
    facts = {} if is_idle else {"waits_in": span.title}
    return Description(facts, operations=frozenset({span.in_route}))
