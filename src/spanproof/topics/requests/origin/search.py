"""Where errors began: spans that report one while no span below them does, grouped."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from operator import add
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Integers, Mask, distinct, is_among
from spanproof.calls.accounts import merge_samples
from spanproof.calls.attributes import SERVER_ERROR
from spanproof.calls.database_errors import DEADLOCK, are_errors_of, find_pool_errors
from spanproof.calls.endings import find_expired
from spanproof.calls.errors import Logged, read_errors, select_logged
from spanproof.calls.failing import FailingCall, sample_failing_calls
from spanproof.calls.lifetimes import Outside, add_work, are_outside, list_work
from spanproof.calls.logged_errors import read_error_events
from spanproof.calls.operation import Operation
from spanproof.calls.proxies import count_flags
from spanproof.calls.rates import RequestCounter, find_entering
from spanproof.calls.reasons import CANCELLED, reason_of, without_particulars
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.findings import Harm
from spanproof.findings.cases import CaseColumns, Cases, add_cases
from spanproof.findings.rates import Entered, Route
from spanproof.table.facts import has_start
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.identity import Identity
from spanproof.table.texts import Texts, combine_texts, encode_texts
from spanproof.topics.requests.origin.driver import find_retried_by_driver
from spanproof.topics.requests.origin.outcomes import (
    Outcome,
    are_handled_violations,
    find_outcomes,
)
from spanproof.topics.requests.origin.signs import OF_REQUESTS, Clues, Sign, Signs, read_clues
from spanproof.topics.requests.origin.silent import NO_STATUS
from spanproof.topics.requests.origin.unanswered import NO_ANSWER
from spanproof.vocabulary.otlp import SpanKind, StatusCode

_FEW: Final = 64  # spans that are followed upwards one by one


class Failure(NamedTuple):
    """`reason` says why the callee was not reached, or is ""."""

    service: str
    operation: str
    callee: str
    message: str
    reason: str

    @property
    def key(self) -> tuple[str, ...]:
        *place, message, _reason = self
        return *place, without_particulars(message), reason_of(message)


class Moment(NamedTuple):
    """The start of a span. Its position in the input orders equal starts."""

    start_ns: int
    position: int


class WorstSpan(NamedTuple):
    """The first span with the worst harm. Of several, the least is the worst."""

    harm: Harm
    start_ns: int
    position: int
    outcome: Outcome


class Crash(NamedTuple):
    """A request that gets 500 or more, or no response, because of the application's exception."""

    route: str
    status: int  # 0 without a response


RequestsByHarm = Counter[tuple[int, Route]]  # by harm and route


class Origin(NamedTuple):
    """Errors of one operation that are alike, as plain data that adds up over parts."""

    failure: Failure  # that of the first span of the input
    position: int  # of that span
    n_spans: int
    earliest: Moment
    last_ns: int
    is_timed: bool  # whether the earliest start is a time
    stack_trace: str  # of the worst span
    cases: Cases
    worst: WorstSpan
    n_by_harm: Counter[int]  # of spans
    requests: RequestsByHarm  # those that fail or handle the error
    entered: dict[Harm, Entered]  # the same, where they entered the system
    calls: tuple[FailingCall, ...]  # a sample
    entries: frozenset[str]  # the span names of the jobs that these errors fail
    is_lone: bool  # each span that fails its root is a call that is that root
    crash: Crash | None = None  # of the worst span's request
    is_deadlock: bool = False  # all are queries that a deadlock aborted
    lacks_connection: bool = False  # some have waited in vain for one of a pool
    is_unanswered: bool = False  # the span of `failure` reports no error (unanswered.py)
    funnels: frozenset[tuple[str, int]] = frozenset()  # the lines that its stack trace may skip
    clues: Clues = Clues()  # of the worst span
    after: frozenset[Failure] = frozenset()  # if all are expired calls: those that had waited
    outside: Outside = {}  # noqa: RUF012 - never changed
    phase: Outcome | None = None  # if all belong to a server's start, or to its end (phases.py)
    flags: Counter[str] = Counter()  # noqa: RUF012 - never changed; spans by their flag of Envoy

    @property
    def key(self) -> tuple[str, ...]:
        return self.failure.key

    def plus(self, other: Origin) -> Origin:
        early = min(self, other, key=lambda origin: origin.earliest)
        return min(self, other, key=lambda origin: origin.position)._replace(
            n_spans=self.n_spans + other.n_spans,
            earliest=early.earliest,
            last_ns=max(self.last_ns, other.last_ns),
            is_timed=early.is_timed,
            stack_trace=min(self, other, key=lambda origin: origin.worst).stack_trace,
            crash=min(self, other, key=lambda origin: origin.worst).crash,
            clues=min(self, other, key=lambda origin: origin.worst).clues,
            after=self.after | other.after if self.after and other.after else frozenset(),
            outside=add_work(self.outside, other.outside),
            worst=min(self.worst, other.worst),
            n_by_harm=self.n_by_harm + other.n_by_harm,
            flags=self.flags + other.flags,
            requests=self.requests + other.requests,
            entered={
                harm: Entered.add((own, other.entered[harm])) for harm, own in self.entered.items()
            },
            calls=merge_samples((*self.calls, *other.calls)),
            entries=self.entries | other.entries,
            is_deadlock=self.is_deadlock and other.is_deadlock,
            lacks_connection=self.lacks_connection or other.lacks_connection,
            is_lone=self.is_lone and other.is_lone,
            cases=add_cases((self.cases, other.cases)),
        )


Origins = dict[tuple[str, ...], Origin]


def add_origins(known: Origins, origins: Iterable[Origin]) -> Origins:
    """Add these to the known ones, which are changed and returned."""
    for origin in origins:
        key = origin.key
        known[key] = known[key].plus(origin) if key in known else origin
    return known


def find_failures(requests: Requests) -> Mask:
    """bool[n]: spans in error, and requests and calls that fail although their status is unset.

    Not work that was cancelled because its caller gave up: the caller's error came first. Nor the
    span in which ASGI sends a failed request's response: it only repeats the request's status. Nor
    what a database's driver retries by itself.
    """
    table = requests.identity.table
    status, kind = table.numbers("spans", "status_code"), requests.kind
    remote = (kind == SpanKind.SERVER) | (kind == SpanKind.CLIENT)
    unmarked = remote & (status == StatusCode.UNSET) & requests.attributes.failed
    failed: Mask = (status == StatusCode.ERROR) | unmarked | requests.attributes.ends_in_exception
    if failed.any():
        failed &= ~requests.attributes.is_postponed
        failed &= ~(requests.under(failed) & requests.attributes.sends_status)
        failed[find_retried_by_driver(requests, failed)] = False
    rows = rows_where(failed & requests.timed)
    rows = rows[Texts(*table.codes("spans", "status_message")).take(rows).matches(CANCELLED.search)]
    if rows.size:
        entry = requests.entry[rows]
        caller = requests.parent[entry]
        lasted = 10 * requests.duration[entry] >= 9 * requests.duration[caller]
        failed[rows[(kind[entry] == SpanKind.SERVER) & (caller >= 0) & failed[caller] & lasted]] = (
            False
        )
    return failed


def find_above(
    identity: Identity, failed: Mask, seeds: Integers | None = None, leaked: Int32 | None = None
) -> Mask:
    """The rows with a failed one below them; `seeds` are known to have one. O(spans).

    The failure of a `leaked` request does not reach its parent.
    """
    parent, above = find_callers(identity), np.zeros(failed.size, np.bool_)
    if leaked is not None and leaked.size:
        parent = parent.copy()
        parent[leaked] = -1
    if seeds is not None:
        above[seeds] = True
    front = np.flatnonzero((failed | above) & (parent != np.arange(parent.size)))
    while front.size > _FEW:
        up = parent[front]
        front = distinct(up[(up >= 0) & ~above[up.clip(0)]])
        above[front] = True
    for start in front.tolist():
        row = start
        while (row := int(parent[row])) >= 0 and not above[row]:
            above[row] = True
    return above


def find_callers(identity: Identity) -> Int32:
    """The parents; for a root that starts within a span of its service and links to it, that span.

    Servers begin a new trace so where they do not trust the caller's.
    """
    table, target = identity.table, identity.target
    root = table.numbers("links", "parent_id")[target >= 0]
    if not root.size:
        return identity.parent
    target = target[target >= 0]
    start, end = (table.numbers("spans", f"{side}_time_unix_nano") for side in ("start", "end"))
    within = (start[target] <= start[root]) & (start[root] <= end[target]) & (root != target)
    within &= (identity.parent[root] < 0) & (identity.service[root] == identity.service[target])
    parent = identity.parent.copy()
    parent[root[within]] = target[within]
    return parent


def list_origins(
    requests: Requests, failed: Mask, signs: Signs, rows: Int32, logged: Logged
) -> Iterator[Origin]:
    """Those rows by service, operation, callee and message; messages lose their numbers and ids."""
    if not (rows := rows[~are_handled_violations(requests, failed, rows)]).size:
        return
    table, timed = (
        requests.identity.table.keep(mask_of(rows, len(requests))),
        has_start(requests.identity.table)[rows],
    )
    positions, start, name = (
        requests.positions[rows],
        requests.start[rows],
        requests.attributes.name.take(rows),
    )
    errors = read_errors(table, select_logged(logged, positions.tolist()))
    is_marked = requests.attributes.failed[rows]
    is_unanswered = ~is_marked & (signs[rows] == Sign.NONE)
    for text, chosen in ((NO_ANSWER, is_unanswered), (NO_STATUS, signs[rows] == Sign.NO_STATUS)):
        stand_in = encode_texts([text]).take(np.zeros(rows.size, np.int32))
        errors = errors._replace(message=_replace_texts(errors.message, chosen, stand_in))
    if (is_request := is_among(signs[rows], OF_REQUESTS)).any():
        # Such a span may be called only "GET", since it gets its route with the response.
        name = _replace_texts(name, is_request, name_requests(requests, rows))
    events = read_error_events(table)
    remarks = events.join().only(~errors.message.present) if events else None
    kinds = (
        combine_texts(simplify, errors.message).codes
        for simplify in (without_particulars, reason_of)
    )
    service = requests.service.codes[rows]
    alike = Groups.by(np.arange(rows.size), service, name.codes, errors.callee.codes, *kinds)
    outcomes = find_outcomes(requests, failed, signs, rows, errors.message)
    is_deadlock = are_errors_of(DEADLOCK, requests, rows)
    lacks_connection = np.isin(rows, find_pool_errors(requests).rows)
    is_first = outcomes.failed_root >= 0
    counter = RequestCounter(requests, outcomes.counted)
    # A request whose jobs fail for several reasons counts for the first, so that the counts add up.
    failing = rows_where(is_first)
    is_repeat = is_first.copy()
    if failing.size:
        failing = failing[np.lexsort((requests.tiebreak[rows[failing]], start[failing]))]
        entering = requests.remember(find_entering)[outcomes.failed_root[failing]]
        is_repeat[Groups.by(failing, entering).first] = False
    members = [*map(alike.members, range(len(alike)))]
    matters = (outcomes.harm < Harm.MINOR) | outcomes.is_hidden
    matters &= is_marked | is_unanswered  # the others would read as timeouts
    waited_in = requests.remember(find_expired)[rows]
    calls = sample_failing_calls(requests, [rows[own[matters[own]]] for own in members])
    entry = requests.entry[rows]
    job = requests.attributes.name.take(entry).only(
        failed[entry] & (requests.kind[entry] == SpanKind.CONSUMER)
    )
    is_outside, end = are_outside(requests, rows), requests.end[rows]
    funnels = frozenset(frame[:2] for frame in requests.attributes.funnels)

    def describe_wait(row: int) -> Failure:
        """With no more than its name, unless it is an origin."""
        failure = Failure(requests.service.at(row), requests.attributes.name.at(row), "", "", "")
        if (at := int(np.searchsorted(rows, row))) == rows.size or rows[at] != row:
            return failure
        return failure._replace(callee=errors.callee.at(at), message=errors.message.at(at))

    for own, sample in zip(members, calls, strict=True):
        at, first = int(own[0]), int(own[start[own].argmin()])
        span = Operation(requests, rows[at])
        is_call = requests.kind[span.row] in (SpanKind.CLIENT, SpanKind.PRODUCER)
        message = errors.message.at(at)
        reason = reason_of(message) if is_call else ""
        failure = Failure(span.service, name.at(at), errors.callee.at(at), message, reason)
        harm = outcomes.harm[own]
        worst = int(own[np.lexsort((start[own], harm))[0]])
        waits = np.unique(waited_in[own])
        affected = (
            (Harm.FAILURE, own[is_first[own]]),
            (Harm.HYGIENE, own[harm == Harm.HYGIENE]),
            (Harm.MINOR, own[outcomes.is_hidden[own]]),
        )
        yield Origin(
            failure=failure,
            position=int(positions[at]),
            n_spans=int(own.size),
            earliest=Moment(int(start[first]), int(positions[first])),
            last_ns=int(start[own].max()),
            is_timed=bool(timed[first]),
            stack_trace=errors.stack_trace.at(worst),
            cases=Cases.of(CaseColumns(start, positions, positions).take(own)).with_tests(
                counter.name_tests(own)
            ),
            worst=WorstSpan(
                Harm(outcomes.harm[worst]),
                int(start[worst]),
                int(positions[worst]),
                Outcome(outcomes.outcome[worst]),
            ),
            n_by_harm=Counter(harm.tolist()),
            flags=count_flags(requests, rows[own]),
            requests=Counter(
                {
                    (int(kind), key): n
                    for kind, at in affected
                    for key, n in counter.count(at).items()
                }
            ),
            entered={kind: counter.list_entered(at[~is_repeat[at]]) for kind, at in affected},
            calls=sample,
            entries=frozenset(filter(None, job.take(own).to_list())),
            is_lone=bool(outcomes.is_lone_call[own[harm == Harm.FAILURE]].all()),
            is_deadlock=bool(is_deadlock[own].all()),
            lacks_connection=bool(lacks_connection[own].any()),
            is_unanswered=bool(is_unanswered[at]),
            crash=_find_crash(requests, rows[worst], signs, errors.stack_trace.at(worst)),
            funnels=funnels,
            clues=read_clues(
                requests,
                int(rows[worst]),
                Sign(outcomes.sign[worst]),
                remarks.at(worst) if remarks else "",
            ),
            after=frozenset(map(describe_wait, waits.tolist() if waits.min() >= 0 else ())),
            outside=list_work(requests, rows[own], end[own]) if is_outside[own].all() else {},
        )


def _replace_texts(texts: Texts, chosen: Mask, others: Texts) -> Texts:
    return combine_texts(add, texts.only(~chosen), others.only(chosen)) if chosen.any() else texts


def _find_crash(requests: Requests, row: int, signs: Signs, stack_trace: str) -> Crash | None:
    """A failed call is about its callee, unless it has the line of the application that made it."""
    span = Operation(requests, row)
    if signs[row] == Sign.NO_RESPONSE:
        return Crash(span.request, 0)
    if not stack_trace:
        return None
    status = int(requests.attributes.http_status[span.entry])
    is_own = not requests.is_call[row] or requests.attributes.read_source(row)
    is_crash = is_own and requests.is_served[span.entry] and status >= SERVER_ERROR
    return Crash(span.request, status) if is_crash else None
