"""Context lost within a process: calls without a parent that belong to its requests.

A timer's calls are roots by right, and some start inside a request by chance. So roots count only
if chance does not explain how many do; enclosures.py decides that, and followers.py tests the rest.
Each stretch of a process that is cut is tested as a process of its own, and counts as one more try
for chance. In a program that serves nothing, such as a script or an agent, INTERNAL spans stand for
requests.
"""

from __future__ import annotations

from functools import partial
from itertools import product
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Mask, is_in
from spanproof.calls.attributes import WEBSOCKET
from spanproof.calls.keys import (
    may_be_probes,
)
from spanproof.calls.operation import Operation
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.calls.statements import is_bookkeeping
from spanproof.calls.transactions import Act, find_control
from spanproof.findings import ROWS_MAX
from spanproof.findings.cases import CaseColumns, Cases
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent, Steps, collect, reduce_groups, scatter
from spanproof.rules.cases import (
    Description,
    Facts,
    describe_cases,
    group_rows,
    identify_spans,
    number_rows,
    sort_rows,
    stack_rows,
    take_rows,
    tally_rows,
)
from spanproof.rules.stretches import Members, Stretches, survey_groups
from spanproof.rules.tallies import Tally, merge_tallies
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.table.texts import Style
from spanproof.topics.requests.lost.advice import name_task_library
from spanproof.topics.requests.lost.enclosures import (
    REQUESTS,
    Handlers,
    Processes,
    find_enclosed,
)
from spanproof.topics.requests.lost.followers import ROOTS_MAX, find_bursts, find_followers
from spanproof.topics.requests.lost.joining import Doubt, join_roots
from spanproof.vocabulary.instrumentations import STEPS, Role
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import Thresholds

_LIFETIME: Final = 0  # the roles of rows; this one spans all spans of a stretch in one part
_ROOT: Final = 1
_HANDLER: Final = 2
_PARTS: Final = (*STEPS, Role.CONNECT, Role.ACQUIRE, Role.HOLD)  # of a query
_CONTROL: Final = (Role.BEGIN, Role.COMMIT, Role.ROLLBACK)
_REVISION_OF_CROWDS: Final = 3


def search_processes() -> Steps[tuple[Tally, dict[str, int]]]:
    """Calls, or tasks with calls, that lack a parent and start with requests of their process."""
    calling, serving = yield from collect(_list_processes, _unite)
    if not calling:
        return {}, {}
    scripts = tuple(sorted(calling - serving))
    members = partial(_find_members, scripts=scripts)
    stretches = yield from survey_groups(members, _have_roots_and_handlers)
    if not stretches.wanted:
        return {}, {}
    rows, _ = yield from scatter(partial(_send_spans, stretches, scripts))
    found = yield from reduce_groups(rows, partial(_tally_lost, stretches.limits), merge_tallies)
    found = yield from describe_cases(found, _describe_root, (0, _describe_request))
    return join_roots(found), {}


def _list_processes(part: Recording) -> tuple[frozenset[int], frozenset[int]]:
    """(those with roots that make calls, those with spans that serve)."""
    requests = part.requests
    calling, serving = (
        frozenset(
            requests.hashes.of_processes(Groups.by(rows, requests.process[rows]).first).tolist()
        )
        for rows in map(rows_where, requests.remember(_find_roles, ()))
    )
    return calling, serving


def _unite(
    first: tuple[frozenset[int], frozenset[int]], second: tuple[frozenset[int], frozenset[int]]
) -> tuple[frozenset[int], frozenset[int]]:
    return first[0] | second[0], first[1] | second[1]


def _find_roles(requests: Requests, scripts: tuple[int, ...]) -> tuple[Mask, Mask]:
    """By row: (the roots that make calls, the spans that serve).

    `scripts` are processes without SERVER or CONSUMER spans. Their INTERNAL spans stand for those.
    """
    outgoing = requests.of_kind(SpanKind.CLIENT) | requests.of_kind(SpanKind.PRODUCER)
    inner = requests.of_kind(SpanKind.INTERNAL)
    if (spellings := requests.attributes.spellings).has_role(*_PARTS):
        # Without a context, each part of a query is a root too. It counts only with a query below.
        is_part = spellings.are(*_PARTS)
        has_query = mask_of(requests.entry[outgoing & ~is_part], len(requests))
        outgoing = outgoing & (~is_part | (has_query & spellings.are(Role.HOLD)))
    calling = mask_of(requests.entry[outgoing], len(requests)) & inner
    serves = requests.of_kind(SpanKind.SERVER) | requests.of_kind(SpanKind.CONSUMER)
    if scripts:
        rows = rows_where(
            inner & requests.ordinary & ~outgoing[requests.entry] & ~requests.connects
        )
        rows = rows[is_in(requests.hashes.of_processes(rows), np.array(scripts))]
        calling[rows], serves[rows] = False, True
    return (outgoing | calling) & requests.roots & requests.ordinary, serves


def _hash_processes(requests: Requests, rows: Int32) -> Columns:
    return {"group": hash_columns(requests.hashes.of_processes(rows))}


def _find_members(requests: Requests, scripts: tuple[int, ...]) -> Members:
    is_root, serves = requests.remember(_find_roles, scripts)
    rows = rows_where(is_root | serves)
    number = number_keys(requests.process[rows], is_root[rows].view(np.int8))
    return Members.of(
        rows,
        number,
        requests.start,
        lambda some: _hash_processes(requests, some) | {"is_root": is_root[some]},
    )


def _have_roots_and_handlers(processes: Groups, classes: Columns, limits: Thresholds) -> Mask:
    n, is_root = classes["n"][processes.rows], classes["is_root"][processes.rows]
    fewer = np.minimum(processes.sum(n * is_root), processes.sum(n * ~is_root))
    return np.asarray(fewer >= limits[REQUESTS])


def _send_spans(stretches: Stretches, scripts: tuple[int, ...], part: Recording) -> Sent:
    requests, timed = part.requests, rows_where(part.requests.timed)
    number = number_keys(requests.process[timed])
    every = Members.of(timed, number, requests.start, partial(_hash_processes, requests))
    members, stretch = stretches.select(every)
    rows, (is_root, serves) = members.rows, requests.remember(_find_roles, scripts)
    roots, handlers = rows_where(is_root[rows]), rows_where(serves[rows])
    handlers = handlers[_handle_requests(requests, rows[handlers], is_root)]

    def narrow(places: Int32, role: int) -> Columns:
        own = rows[places]
        return identify_spans(requests, own) | {
            "role": np.full(own.size, role, np.int8),
            "stretch": stretch[places],
            "start": requests.start[own],
            "end": requests.end[own],
            "name": requests.hashes.of_texts(requests.masked_name.take(requests.wrapped[own])),
        }

    of_roots = narrow(roots, _ROOT)
    of_roots |= {
        "may_follow": ~_are_bookkeeping(requests, requests.wrapped[rows[roots]]),
        "group": hash_columns(requests.hashes.of_services(rows[roots]), of_roots["name"]),
        "target": _hash_targets(requests, requests.wrapped[rows[roots]]),
        "n_stretches": stretches.count_in(members.classes["group"])[members.number[roots]],
    }
    alike = group_rows(stretch)
    lifetimes = narrow(alike.first, _LIFETIME) | {
        "start": -alike.max(-requests.start[rows[alike.rows]]),
        "end": alike.max(requests.end[rows[alike.rows]]),
    }
    of_handlers = narrow(handlers, _HANDLER) | {
        "route": requests.hashes.of_texts(name_requests(requests, rows[handlers])),
        "may_lead": _answer_clients(requests, rows[handlers]),
    }
    columns = stack_rows(of_roots, of_handlers, lifetimes)
    return Sent(columns["stretch"], columns)


def _handle_requests(requests: Requests, rows: Int32, is_root: Mask) -> Mask:
    """For these spans that serve: whether a root may have lost their context."""
    # A load generator's calls also start inside the requests that it sends to its own process.
    process, sender = requests.process, requests.entry[requests.parent[rows]]
    chosen = (requests.parent[rows] < 0) | ~is_root[sender] | (process[sender] != process[rows])
    # A timer may tick in step with health checks, or only while a WebSocket is open.
    chosen &= ~may_be_probes(requests, rows) & (requests.attributes.http_status[rows] != WEBSOCKET)
    return np.asarray(chosen)


def _answer_clients(requests: Requests, rows: Int32) -> Mask:
    """After a job, a worker confirms it and asks for the next one. Those are roots by right."""
    attributes = requests.attributes
    is_addressed = attributes.method.present[rows] | attributes.rpc_method.present[rows]
    return np.asarray(requests.of_kind(SpanKind.SERVER)[rows] & is_addressed)


def _are_bookkeeping(requests: Requests, roots: Int32) -> Mask:
    """A pool resets or checks a connection when a request has returned it."""
    attributes = requests.attributes
    shape = attributes.statement.take(roots).templates(Style.SHAPE)
    return np.asarray(shape.matches(is_bookkeeping) | attributes.spellings.are(*_CONTROL)[roots])


def _hash_targets(requests: Requests, roots: Int32) -> Int64:
    url = requests.attributes.url.take(roots).templates(Style.URL)
    statement = requests.attributes.statement.take(roots).templates(Style.SHAPE)
    return hash_columns(requests.hashes.of_texts(url), requests.hashes.of_texts(statement))


def _tally_lost(limits: Thresholds, rows: Columns) -> Tally:
    if not ((rows["role"] == _ROOT).any() and (rows["role"] == _HANDLER).any()):
        return {}
    rows = sort_rows(rows)
    spans = Processes(rows["start"], rows["end"], rows["id"], number_rows(rows["stretch"]))
    holder = _find_holders(spans, rows, limits)
    is_inside = holder >= 0
    holder = _add_followers(spans, rows, holder, limits)
    roots = rows_where(holder >= 0)
    in_request = spans.by_start(Groups.numbered(roots, holder[roots], len(spans)))
    is_crowded = in_request.sizes[holder[roots]] >= ROOTS_MAX
    doubts = np.select([is_inside[roots], is_crowded], [Doubt.INSIDE, Doubt.CROWDED], Doubt.FOLLOWS)

    def describe(case: int) -> tuple[Int64, Facts]:
        request = int(holder[roots[case]])
        return rows["position"][[request, *in_request.members(request)[: ROWS_MAX - 1]]], {}

    cases = take_rows(rows, roots)
    cases["group"] = hash_columns(cases["group"], rows["route"][holder[roots]])
    columns = CaseColumns(cases["start"], cases["position"], rows["position"][holder[roots]])
    return tally_rows(
        cases,
        describe,
        lambda members: Cases.of(columns.take(members)),
        sizes=(spans.duration[roots],),
        revisions=np.where(doubts == Doubt.CROWDED, _REVISION_OF_CROWDS, 1),
        doubts=doubts,
    )


def _find_holders(spans: Processes, rows: Columns, limits: Thresholds) -> Int32:
    """By row: the request whose context a root has lost, or −1."""
    left, serving = rows_where(rows["role"] == _ROOT), rows_where(rows["role"] == _HANDLER)
    name = number_rows(spans.process, rows["name"])
    named = Groups.by(serving, name[serving])
    by_name = Handlers(spans, _order_by_id(spans, named.keep(named.sizes >= limits[REQUESTS])))
    every = Handlers(spans, Groups.by(serving, spans.process[serving]))
    holder = np.full(len(spans), -1, np.int32)
    # Other calls may share the name `GET`, and several routes may share a thread pool.
    for by_target, handlers in ((False, by_name), (True, by_name), (False, every)):
        label, n_tries = _label_roots(rows, name, left, by_target=by_target)
        lost, around = find_enclosed(left, label, n_tries, handlers, every, limits)
        holder[lost] = around
        if (left := left[holder[left] < 0]).size < limits[REQUESTS]:
            break
    return holder


def _add_followers(spans: Processes, rows: Columns, holder: Int32, limits: Thresholds) -> Int32:
    """Return the holders with those of the remaining roots that follow the requests of a route."""
    leaders, name = rows_where(rows["may_lead"]), number_rows(spans.process, rows["name"])
    routes = Groups.by(leaders, number_rows(spans.process[leaders], rows["route"][leaders]))
    others = rows_where((rows["role"] == _HANDLER) & ~rows["may_lead"])
    jobs = Groups.by(others, spans.process[others])
    for is_late, by_target in product((False, True), repeat=2):
        if (left := rows_where(rows["may_follow"] & (holder < 0))).size < limits[REQUESTS]:
            break
        label, n_tries = _label_roots(rows, name, left, by_target=by_target)
        if is_late:
            found = find_bursts(spans, left, label, n_tries, routes, jobs, limits)
        else:
            found = find_followers(spans, left, label, n_tries, routes, limits)
        holder = np.maximum(holder, found)
    return holder


def _label_roots(
    rows: Columns, name: Int32, roots: Int32, *, by_target: bool
) -> tuple[Int32, Int64]:
    """For these roots: (which are tested together, how many tests their name gets)."""
    label = number_rows(name[roots], rows["target"][roots] * by_target)
    alike = group_rows(name[roots])
    n_tries = rows["n_stretches"][roots].astype(np.int64)
    n_tries[alike.rows] *= alike.count_distinct(label[alike.rows])[alike.number]
    return label, n_tries


def _order_by_id(spans: Processes, groups: Groups) -> Groups:
    """So that the choice between equally likely groups does not depend on how they are numbered."""
    order = np.lexsort((groups.first, groups.max(spans.tiebreak[groups.rows])))
    return Groups.numbered(groups.rows, np.argsort(order)[groups.number], len(groups))


def _describe_root(requests: Requests, root: Operation, _facts: Facts) -> Description:
    attributes, call = requests.attributes, requests.wrapped[[root.row]]
    line = attributes.read_source(root.row)
    is_task = line and requests.is_wrapper[root.row]  # the application named it, at that line
    facts: Facts = {
        "service": root.service,
        "operation": attributes.name.at(root.row) if is_task else root.label,
        "new_trace_id": root.trace_id,
        "how": "process",
        "source": line or root.source,
        **name_task_library(requests, root.row),
    }
    if attributes.is_database[call[0]] or attributes.spellings.are(*_CONTROL)[call[0]]:
        facts["query"] = _classify_query(requests, call, is_bare=call[0] == root.row)
    facts["is_task"] = bool(call[0] != root.row)
    return Description(facts, (root.service, root.name))


def _classify_query(requests: Requests, call: Int32, *, is_bare: bool) -> str:
    if is_bare and find_control(requests, call)[0] == Act.BEGIN:
        return "begin"
    return "control" if _are_bookkeeping(requests, call)[0] else "statement"


def _describe_request(_requests: Requests, request: Operation, _facts: Facts) -> Description:
    return Description({"request": request.label}, (request.request,))
