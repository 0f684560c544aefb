"""What the trace shows of the call in which an error began.

    SERVER GET /quote            ━━━━━━━━━━━━━━━━━ ✗      the path begins here
    ├ CLIENT GET /shipping        ━━━━━━ ✗                the caller's limit
    │ └ SERVER GET /shipping       ━━━━━━━━━━             the time that the callee really takes
    │   └ CLIENT SELECT rates       ━━━━━━━━              its slowest step
    └ CLIENT GET /shipping                ━━━━━━ ✗        the next attempt, after a pause

The *call* of a failed span is that span, if it calls or sends. If it timed out, it is the call that
it was waiting for. Otherwise it is the call that its request answered, if that failed too.
A call that fails at once because its deadline has passed stands for the one that met that deadline.
Only durations are compared across processes. accounts.py puts such calls into words.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import islice
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask, is_among
from spanproof.calls.costs import are_long_polls
from spanproof.calls.deliveries import find_deliveries
from spanproof.calls.endings import (
    HTTP_TIMEOUTS,
    WAIT_MIN_NS,
    count_expired,
    find_expired,
    read_endings,
)
from spanproof.calls.errors import RPC_CANCELLED, RPC_DEADLINE, read_callees
from spanproof.calls.label_words import shorten
from spanproof.calls.labels import label_alone
from spanproof.calls.messages import pair_messages, present_as_calls
from spanproof.calls.outgoing import LONG_POLL_NS, find_attempts, find_real_ends
from spanproof.calls.requests import Requests
from spanproof.calls.routes import name_requests
from spanproof.table.grouping import Groups, mask_of, rows_where
from spanproof.table.hashes import hash_columns
from spanproof.vocabulary.otlp import SpanKind
from spanproof.vocabulary.thresholds import MS

SAMPLE_MAX: Final = 31  # calls of which an account is made
OUTLASTS: Final = 1.1  # times the caller's wait, from which a callee clearly went on
KEEPS_UP: Final = 0.8  # of the caller's wait, below which the callee's span does not explain it
PAUSE_MIN_NS: Final = 10 * MS
_DEPTH_MAX: Final = 60
_SILENT_MIN_NS: Final = 50 * MS
_RPC_UNANSWERED: Final = ("0", RPC_CANCELLED, RPC_DEADLINE)
_COUNTER: Final = re.compile(
    r"(?i)(?:^|\.)(?:try|attempt|(?:retry|resend|attempt)[._]?count)$"
    r"|\.message\.delivery_(?:count|attempt)$"  # the conventions for Service Bus and Pub/Sub
)


class Step(NamedTuple):
    service: str
    operation: str

    def __str__(self) -> str:
        return " · ".join(filter(None, self))


class FailingCall(NamedTuple):
    """One call, as plain data. For a failed span without a call, it has only a rank.

    rank          orders calls as if at random, but alike in all parts of an input
    path          the entries above the call, and then the callee's entry, or else the call
    callee        the service that has a span for it, else the host or system that the call names
    database      the system, if it is a call to one
    gave_up       the caller ended it without an answer, for whatever reason
    waited_ns     how long the caller waited; if it `timed_out`, that is its limit
    callee_ns     how long the callee worked, or −1 without its span
    slowest       the deepest span that takes half of that time, if any; it takes `slowest_ns`
    attempts      of this call, or of the nearest one above it that is retried, by `retrier`
    pauses_ns     before the second attempt and before the last
    recovers      whether the last attempt succeeds
    counted       the attempt's number, if an attribute gives one
    n_expired     the attempts that start after the deadline of an earlier one (endings.py)
    """

    rank: int
    path: tuple[Step, ...] = ()
    caller: str = ""
    callee: str = ""
    database: str = ""
    gave_up: bool = False
    timed_out: bool = False
    waited_ns: int = 0
    callee_ns: int = -1
    callee_failed: bool = False
    slowest: Step | None = None
    slowest_ns: int = 0
    retrier: str = ""
    attempts: int = 1
    pauses_ns: tuple[int, int] = (0, 0)
    recovers: bool = False
    counted: int = -1
    n_expired: int = 0


def sample_failing_calls(
    requests: Requests, groups: Sequence[Int32]
) -> list[tuple[FailingCall, ...]]:
    """For each group of failed spans, the calls of those with the lowest ranks.

    So the sample of a whole input lies within the samples of its parts.
    """
    samples = [rows[np.argsort(_rank(requests, rows))[:SAMPLE_MAX]] for rows in groups]
    calls = _describe_calls(requests, np.concatenate(samples))
    return [
        tuple(
            calls.get(row) or FailingCall(rank)
            for row, rank in zip(rows.tolist(), _rank(requests, rows).tolist(), strict=True)
        )
        for rows in samples
    ]


def _rank(requests: Requests, rows: Int32) -> Int64:
    return hash_columns(requests.tiebreak[rows], requests.duration[rows])


def find_retried(requests: Requests) -> Groups:
    return find_attempts(requests, leniently=True)


def read_attempt_numbers(requests: Requests, rows: Integers) -> Int64:
    """For these rows: the number that they or their entries give their attempt, or −1.

    It shows retries that each begin a trace of their own.
    """
    if not (keys := requests.attributes.find_keys(_COUNTER.search)):
        return np.full(rows.size, -1, np.int64)
    numbers = requests.attributes.counts(keys)
    return np.asarray(np.maximum(numbers[rows], numbers[requests.entry[rows]]))


def are_answered(requests: Requests, callers: Int32, servers: Int32) -> Mask:
    """Calls that got the server's own answer; what it did afterwards was its business."""
    if not callers.size:
        return np.zeros(0, np.bool_)
    http, both = requests.attributes.http_status, np.concatenate([callers, servers])
    got = http[callers]
    answered = (got > 0) & ((got < 300) | ((got == http[servers]) & ~is_among(got, HTTP_TIMEOUTS)))
    rpc = requests.attributes.read_rpc_statuses(both)
    received, sent = rpc.codes.reshape(2, -1)
    is_error = rpc.matches(lambda status: status not in _RPC_UNANSWERED)[: callers.size]
    return np.asarray(answered | (is_error & (received == sent)))


def find_without_status(requests: Requests) -> Int32:
    """Return the HTTP calls that waited, and show neither an answer nor an error."""
    attributes, duration = requests.attributes, requests.duration
    rows = rows_where(requests.of_kind(SpanKind.CLIENT) & attributes.method.present)
    rows = rows[(attributes.http_status[rows] == 0) & ~attributes.failed[rows]]
    rows = rows[(duration[rows] >= _SILENT_MIN_NS) & (duration[rows] < 2 * LONG_POLL_NS)]
    if not (rows := rows[requests.local_parent[rows] >= 0]).size:
        return rows
    answer = requests.answer[rows]
    is_open = np.where(answer >= 0, duration[answer] > duration[rows], requests.n_steps[rows] == 0)
    # The loser of a race is cancelled just after another call of its request has its answer.
    won = rows_where(requests.is_call & (attributes.http_status // 100 == 2))
    entry = requests.entry
    rivals = Groups.numbered(won, entry[won], len(requests)).sort(*[requests.end] * 3)
    low, high = (
        rivals.search(requests.end[rivals.rows], entry[rows], requests.end[rows] + shift)
        for shift in (-duration[rows] // 10, MS)
    )
    return rows[is_open & (low == high) & ~are_long_polls(requests, rows)]


class _Trees:
    """The traces of some spans, to be walked one span at a time. Awaited messages are calls."""

    def __init__(self, requests: Requests, spans: Int32) -> None:
        self._requests, trace = requests, requests.identity.trace
        self._parent, self._kind = present_as_calls(requests, requests.parent)
        self._rows = rows_where(mask_of(trace[spans], int(trace.max()) + 2)[trace])
        self.is_call = requests.is_call | (requests.kind == SpanKind.PRODUCER)
        waiters = requests.remember(pair_messages).waiter
        self.is_call[waiters[waiters >= 0]] = True

    @cached_property
    def _longest(self) -> Int32:
        """By row: the longest child that is no queued work, or −1."""
        requests, rows = self._requests, self._rows
        rows = rows[(self._parent[rows] >= 0) & (self._kind[rows] != SpanKind.CONSUMER)]
        rows = rows[(requests.scheduler[rows] < 0) | (requests.kind[rows] == SpanKind.CONSUMER)]
        rows = rows[np.lexsort((requests.tiebreak[rows], requests.duration[rows]))]
        longest = np.full(len(requests), -1, np.int32)
        longest[self._parent[rows]] = rows  # the last one stays
        return longest

    def ascend(self, row: int) -> Iterator[int]:
        """The span and those that wait for it."""
        for _ in range(_DEPTH_MAX):
            yield row
            if self._kind[row] == SpanKind.CONSUMER or (row := int(self._parent[row])) < 0:
                return

    def descend(self, row: int, least_ns: float = 0) -> Iterator[int]:
        """Its longest child, that one's longest child and so on, while they last so long."""
        for _ in range(_DEPTH_MAX):
            if (row := int(self._longest[row])) < 0 or self._requests.duration[row] < least_ns:
                return
            yield row

    def is_entry(self, row: int) -> bool:
        return bool(self._requests.local_parent[row] < 0)

    def find_call(self, origin: int, *, timed_out: bool) -> tuple[int, int]:
        """Return the call of a failed span, and the span whose end is the caller's; or −1 twice."""
        requests = self._requests
        if self.is_call[origin]:
            return origin, origin
        for row in self.descend(origin, requests.duration[origin] / 2) if timed_out else ():
            if self.is_entry(row):  # the tracer has no span for the call
                return int(self._parent[row]), origin
            if self.is_call[row]:
                return row, origin
        for row in islice(self.ascend(int(requests.entry[origin])), 1, 2):
            if requests.attributes.failed[row]:
                return row, row
        return -1, -1

    def find_answer(self, call: int) -> int:
        """The callee's entry, also below the spans of a transport; or −1."""
        if (answer := int(self._requests.answer[call])) >= 0:
            return answer
        return next(filter(self.is_entry, self.descend(call)), -1)


def _describe_calls(requests: Requests, origins: Int32) -> dict[int, FailingCall]:
    """By the row of each of these failed spans that has a call. O(spans), and a walk for each."""
    if not (origins := origins[requests.timed[origins]]).size:
        return {}
    trees, attributes = _Trees(requests, origins), requests.attributes
    waited_in = requests.remember(find_expired)[origins]
    spans = np.where(waited_in >= 0, waited_in, origins)
    late = zip(spans.tolist(), read_endings(requests, spans)[0].tolist(), strict=True)
    found = np.array([trees.find_call(row, timed_out=is_late) for row, is_late in late], np.int32)
    origins, (calls, enders) = origins[found[:, 0] >= 0], found[found[:, 0] >= 0].T
    if not origins.size:
        return {}
    # From here on, arrays and lists are by place in `origins`.
    answers = np.array([*map(trees.find_answer, calls.tolist())], np.int32)
    waited = np.minimum(requests.end[calls], requests.end[enders]) - requests.start[calls]
    worked = np.full(calls.size, -1, np.int64)
    # Node.js ends the SERVER span when its client hangs up, and the handler goes on.
    known = answers[answers >= 0]
    worked[answers >= 0] = find_real_ends(requests, known) - requests.start[known]
    timed_out, gave_up = _find_timeouts(requests, calls, enders, answers, waited, worked)
    slowest = [
        [-1, *trees.descend(row, ns / 2)][-1] if is_cut and row >= 0 else -1
        for row, ns, is_cut in zip(answers.tolist(), worked.tolist(), gave_up, strict=True)
    ]
    paths = [
        [
            row
            for row in [*trees.ascend(call)][::-1]
            if trees.is_entry(row) and requests.kind[requests.wrapped[row]] != SpanKind.CLIENT
        ]
        + [answer if answer >= 0 else call]
        for call, answer in zip(calls.tolist(), answers.tolist(), strict=True)
    ]
    steps = _name_steps(requests, {*slowest}.union(*paths) - {-1})
    named, numbers = read_callees(attributes, calls), read_attempt_numbers(requests, calls)
    runs, ranks = requests.remember(find_retried), _rank(requests, origins).tolist()
    run_of = np.full(len(requests), -1, np.int32)
    run_of[runs.rows] = runs.number
    run_of[requests.remember(find_deliveries)] = -1  # a broker repeats those, and not the caller

    def describe(at: int) -> FailingCall:
        call, answer = int(calls[at]), int(answers[at])
        run = next((run_of[row] for row in trees.ascend(call) if run_of[row] >= 0), -1)
        tries = runs.members(run) if run >= 0 else calls[at : at + 1]
        pauses = (requests.start[tries[1:]] - requests.end[tries[:-1]]).clip(0).tolist() or [0]
        if attributes.is_database[tries[0]] and not timed_out[at] and max(pauses) < PAUSE_MIN_NS:
            tries, pauses = calls[at : at + 1], [0]  # a loop sends one statement with other values
        last = [tries[-1], requests.wrapper[tries[-1]]]
        return FailingCall(
            rank=ranks[at],
            path=tuple(steps[row] for row in dict.fromkeys(paths[at])),
            caller=requests.service.at(call),
            callee=steps[answer].service if answer >= 0 else named.at(at),
            database=attributes.db_system.at(call),
            gave_up=bool(gave_up[at]),
            timed_out=bool(timed_out[at]),
            waited_ns=int(waited[at]),
            callee_ns=int(worked[at]),
            callee_failed=answer >= 0 and bool(attributes.failed[answer]),
            slowest=steps.get(slowest[at]),
            slowest_ns=int(requests.duration[slowest[at]]) if slowest[at] >= 0 else 0,
            retrier=requests.service.at(tries[0]),
            attempts=int(tries.size),
            pauses_ns=(pauses[0], pauses[-1]),
            recovers=not attributes.failed[last].any() and attributes.http_status[last[0]] < 400,
            counted=int(numbers[at]),
            n_expired=count_expired(requests, tries),
        )

    return {origin: describe(at) for at, origin in enumerate(origins.tolist())}


def _find_timeouts(
    requests: Requests, calls: Int32, enders: Int32, answers: Int32, waited: Int64, worked: Int64
) -> tuple[Mask, Mask]:
    """Return which calls timed out, and which their callers gave up, those included.

    A call that does not say so timed out too, if it got no answer and its callee went on.
    """
    is_late, gave_up = read_endings(requests, enders)
    status = requests.attributes.http_status
    goes_on = worked >= np.where(gave_up, KEEPS_UP, OUTLASTS) * waited
    is_late |= goes_on & (status[enders] == 0)
    # A callee that answers 504 in time has met a limit of its own.
    is_passed_on = (status[enders] > 0) & (status[enders] == status[answers]) & (worked <= waited)
    is_answered = (answers >= 0) & (is_passed_on | are_answered(requests, enders, answers))
    # Any other status is an answer too. Only the callee's span shows that a 504 is a proxy's own.
    is_own_status = (answers >= 0) & (is_among(status[calls], HTTP_TIMEOUTS) | goes_on)
    is_answered |= requests.of_kind(SpanKind.CLIENT)[calls] & (status[calls] > 0) & ~is_own_status
    in_vain = ~is_answered & (waited >= WAIT_MIN_NS)
    return is_late & in_vain, (is_late | gave_up) & in_vain


def _name_steps(requests: Requests, spans: set[int]) -> dict[int, Step]:
    rows = np.array(sorted(spans), np.int32)
    routes = name_requests(requests, rows).only(requests.is_served[rows]).to_list()
    services, labels = requests.service.take(rows).to_list(), label_alone(requests, rows)
    names = zip(services, routes, labels, strict=True)
    steps = (Step(service, shorten(route or label)) for service, route, label in names)
    return dict(zip(rows.tolist(), steps, strict=True))
