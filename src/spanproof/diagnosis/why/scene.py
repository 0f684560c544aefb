"""The spans of both periods, with what each did itself. Nothing here depends on the periods.

An *answer* is a span that another process began for its parent, and a *call* is a parent that only
waits for answers. The *own time* of a call is its gap: its duration less that of its answers.
A proxy's only span is both an answer and a call.

No timestamps of two processes are compared here. Each answer is moved to the middle of its parent,
with all that is below it, so the results are the same for any offsets between the clocks.
"""

from __future__ import annotations

import re
from dataclasses import replace
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Float64, Int32, Int64, Integers, Mask, is_among
from spanproof.calls.deliveries import find_deliveries
from spanproof.calls.forests import find_tops
from spanproof.calls.messages import are_replies, pair_messages, present_as_calls
from spanproof.calls.paths import paths_without_waits
from spanproof.calls.routes import find_own_routes, find_routes
from spanproof.calls.trees import calls_of
from spanproof.diagnosis.why.operations import Operations
from spanproof.diagnosis.why.places import Places
from spanproof.order.recorded import followers
from spanproof.recording import Recording
from spanproof.table import views
from spanproof.table.grouping import Groups, mask_of, number_keys, rows_where
from spanproof.table.texts import Style
from spanproof.vocabulary.otlp import SpanKind

_GENERIC: Final = re.compile(
    r"(?:HTTPS? ?)?[A-Z]*(?: ?/?\*+)?"
)  # a gateway's name for every request
_PARALLEL_SHARE: Final = 0.05
_PROXY_SHARE: Final = 0.9  # of a service's spans with children, that only pass a request on
_PROXIES_MAX: Final = 3  # in a row
_WRAPPED_SHARE: Final = 0.8  # of a span without children, spent beside one sibling


class Scene:
    """Arrays are by row of the spans, and −1 stands for none.

    parent     int32  without cycles, and among spans that have both times
    is_answer  bool   it is an answer, or the SERVER of a CLIENT or the CONSUMER of a PRODUCER
    is_entry   bool   it is such an answer, or has no parent
    is_message bool   it is such an answer, and its parent does not wait for it
    sender     int32  of queued work that nobody waits for: the span that sent it
    operation  int32  numbers a service and a label; `operations` has their names
    answer     int32  of a call or a producer: the row of its longest answer
    callee     int32  of the same: the answer's operation, or the usual one if there is no answer
    is_missed  bool   it has a callee, but no span there
    own_ns     int64  the duration without that of the children
    path_ns    int64  own time on the critical path of its request
    is_work    bool   it has both times, and does not just wait for a message or a client
    root       int32  by trace: the request's first span; none if the trace only waits
    """

    def __init__(self, recording: Recording) -> None:
        self.identity, self.attributes = recording.identity, recording.call_attributes
        self.table, self.trace = self.identity.table, self.identity.trace
        self.places = Places()
        self.instance = self.places.register(self.table, of_spans=True)[self.identity.resource]
        self.service = self.places.service_of(self.instance)
        # ASGI's `http send` span only repeats the status of its parent.
        self.failed = self.attributes.failed & ~self.attributes.is_asgi_event
        self.recorded_start = self.table.numbers("spans", "start_time_unix_nano")
        self.requests = requests = recording.requests
        self.is_timed = requests.timed & (self.trace >= 0)
        self.duration = np.where(self.is_timed, requests.duration, 0)
        self._pair_messages()
        self.n_children = np.bincount(self.parent + 1, minlength=len(self) + 1)[1:]
        self.operation = number_keys(self.service, recording.labels.code)
        example = np.zeros(int(self.operation.max(initial=-1)) + 1, np.int32)
        example[self.operation] = np.arange(len(self), dtype=np.int32)
        self.service_of_operation = self.service[example]
        self._find_calls()
        is_traced = mask_of(self.operation[self.callee >= 0], example.size)
        self.operations = Operations(recording.labels, example, is_traced)
        self._align_clocks()
        self._measure_times()

    def __len__(self) -> int:
        return len(self.table)

    def _pair_messages(self) -> None:
        """Set `parent` and `kind` so that a consumer is below its send, and replies are calls."""
        requests = self.requests
        parent, self.kind = present_as_calls(requests, requests.parent)
        self.parent = np.where(self.is_timed, parent, np.int32(-1))
        consumer, send, waiter = requests.remember(pair_messages)
        above = self.parent[consumer]
        is_near = (above >= 0) & (requests.entry[above] == requests.entry[send])
        self.parent[consumer[is_near & (waiter < 0)]] = send[is_near & (waiter < 0)]
        self.sender = requests.scheduler.copy()
        self.sender[consumer] = np.where(waiter < 0, send, -1)
        # A reply is the end of its call, and often has a name that never repeats.
        rows = rows_where(is_among(self.kind, (SpanKind.PRODUCER, SpanKind.CONSUMER)))
        rows = rows[~np.isin(rows, consumer)]  # a work queue may be named like one of replies
        rows = rows[are_replies(requests, rows) & (requests.n_children[rows] == 0)]
        self._replies = rows[~self.failed[rows]] if (waiter >= 0).any() else rows[:0]
        if self._replies.size:
            self.kind[self._replies], self.sender[self._replies] = SpanKind.INTERNAL, -1

    def _find_calls(self) -> None:
        """Pair the calls with their answers, and find the calls whose answer is missing."""
        parent, kind = self.parent, self.kind
        above = kind[parent]
        handed_over = (kind == SpanKind.CONSUMER) | (above == SpanKind.PRODUCER)
        served = (kind == SpanKind.SERVER) & (above == SpanKind.CLIENT)
        served |= (kind == SpanKind.CONSUMER) & (above == SpanKind.PRODUCER)
        elsewhere = self.instance != self.instance[parent]
        self.is_answer = (parent >= 0) & (elsewhere | served)
        self.is_entry = self.is_answer | (parent < 0)
        self.is_message = self.is_answer & (handed_over | followers(self.table))
        answers = rows_where(self.is_answer)
        # Any other parent of an answer works too, so its own time must not be taken for a gap.
        may_call = (kind == SpanKind.CLIENT) | (kind == SpanKind.PRODUCER)
        may_call |= (kind == SpanKind.UNSPECIFIED) & ~self.is_entry
        self._is_proxy = self._find_proxies()
        may_call |= self._is_proxy
        answers = answers[may_call[parent[answers]]]
        answers = answers[np.argsort(self.duration[answers], kind="stable")]
        self.answer = np.full(len(self), -1, np.int32)
        self.answer[parent[answers]] = answers  # the last one stays, which is the longest
        self.callee = np.where(self.answer >= 0, self.operation[self.answer], np.int32(-1))
        # A consumer with only a link or the message's id is no answer, but shows that it arrived.
        linked = rows_where((self.sender >= 0) & (self.sender != parent))
        self.callee[self.sender[linked]] = self.operation[linked]
        # A producer's children carry its message to the broker, or are a second span for it.
        sends = kind == SpanKind.PRODUCER
        sends &= ~mask_of(parent[sends & (parent >= 0)], len(self))
        has_no_step = (self.requests.n_steps == 0) | sends
        unanswered = may_call & self.is_timed & has_no_step & (self.callee < 0)
        self._presume_callees(unanswered)
        # A call to a system that never has spans, such as a database, has no callee and misses
        # none.
        self.is_missed = unanswered & (self.callee >= 0)

    def excuse_linked_callees(self) -> None:
        """In a sample: a consumer that runs in a trace of its own may just not have been chosen."""
        owner = self.table.numbers("links", "parent_id")
        owner = owner[self.identity.link_trace != self.trace[owner]]
        by_id = rows_where((self.sender >= 0) & (self.trace[self.sender] != self.trace))
        consumers = self.operation[np.append(owner[self.kind[owner] == SpanKind.CONSUMER], by_id)]
        self.is_missed &= ~np.isin(self.callee, consumers)

    def _find_proxies(self) -> Mask:
        """The spans of services that have no CLIENT span for the requests that they pass on."""
        is_server = self.kind == SpanKind.SERVER
        passes_on = self.requests.is_call & is_server
        if not passes_on.any():
            return passes_on
        # An application has routes of its own, and calls other paths or several at once.
        rows = rows_where(passes_on & (self.requests.answer >= 0))
        paths = self.attributes.read_paths(np.append(rows, self.requests.answer[rows])).codes
        rows = rows[np.equal(*paths.reshape(2, -1)) | ~self.attributes.route.take(rows).present]
        n_passing, n_parents = (
            np.bincount(self.service[each], minlength=len(self.places.services))
            for each in (rows, self.n_children > 0)
        )
        is_proxy = (n_passing > 0) & (n_passing >= _PROXY_SHARE * n_parents)
        return np.asarray(is_proxy[self.service] & (passes_on | is_server & (self.n_children == 0)))

    def _presume_callees(self, unanswered: Mask) -> None:
        """A call without an answer goes where most similar calls go, if those have answers."""
        rows = rows_where(unanswered | (self.callee >= 0))
        attributes, parent = self.attributes, self.parent[rows]
        caller, name = self.service[rows], attributes.name.take(rows).templates(Style.NAME).codes
        peer = attributes.peer.take(rows).codes
        urls = attributes.read_urls(rows).templates(Style.PATH)
        url, shape = urls.codes, urls.templates(Style.URL).codes
        within = np.where(parent >= 0, self.operation[parent], -1)
        is_database = attributes.statement.take(rows).present
        callee = known = self.callee[rows]
        # The narrowest sense of "similar" is tried first, and the others fill in what is left. Only
        # recorded callees vote, so one guess never supports another. Arrays are aligned with
        # `rows`.
        for keys, usable in (
            ((caller, name, peer, url, within), ~is_database),
            ((caller, name, peer, url), ~is_database & (peer >= 0)),
            ((self.operation[rows], shape), ~is_database & (shape >= 0)),
        ):
            similar = number_keys(*keys)
            usual = _find_usual(similar, known, self.failed[rows], self.service_of_operation)[
                similar
            ]
            callee = np.where((callee < 0) & usable, usual, callee)
        self.callee[rows] = callee

    def _align_clocks(self) -> None:
        """Set `start` and `end`: an answer is centred in its parent, and a message follows it."""
        rows = rows_where(self.is_answer)
        parent, start = self.parent[rows], self.recorded_start
        offset = ((self.duration[parent] - self.duration[rows]) // 2).clip(0)
        offset = np.where(self.is_message[rows], self.duration[parent], offset)
        # Only differences within a process are summed, so the whole trace has the root's clock.
        step = np.where(self.parent >= 0, start - start[self.parent], start)
        step[rows] = offset
        self.start = sum_over_ancestors(self.parent, step)
        self.end = self.start + self.duration

    def _measure_times(self) -> None:
        """Find the critical paths on the aligned clocks, and each span's own time."""
        ends = np.where(self.is_timed, self.end, 0)
        times = {"start_time_unix_nano": self.start, "end_time_unix_nano": ends}
        table = self.table.with_columns("spans", {k: views.column(v) for k, v in times.items()})
        calls = calls_of(self.identity.with_table(table))
        wrappers, beside_ns = self._find_wrappers()
        calls = replace(calls, parent=np.where(mask_of(wrappers, len(self)), -1, calls.parent))
        paths, waits, _n_waiting = paths_without_waits(calls)
        if not paths.traces.size:
            paths, waits, _n_waiting = paths_without_waits(calls, keep_waits=True)
        self.root, self.is_work = paths.begin, self.is_timed & (waits.reason < 0)
        self.is_work[self.requests.remember(find_deliveries)] = True  # pika names them `receive`
        self.is_work[self._replies] = False
        self.path_ns = np.bincount(paths.row, paths.high - paths.low, len(self)).astype(np.int64)
        self.own_ns = self.duration - self._cover_children()
        self.own_ns[wrappers] -= beside_ns
        self.own_ns = self.own_ns.clip(0)

    def _cover_children(self) -> Int64:
        """The union of the local children's intervals, plus the durations of the answers."""
        covered = self._cover_answers()
        rows = rows_where((self.parent >= 0) & ~self.is_answer)
        siblings = Groups.numbered(rows, self.parent[rows], len(self))
        rows = siblings.sort(self.start, self.start, self.start).rows
        parent = self.parent[rows]
        # Parents are laid end to end on one axis, where a running maximum needs no groups.
        length = np.where(siblings.sizes > 0, self.duration, 0).astype(np.float64)
        base, first, length = (
            (np.cumsum(length) - length)[parent],
            self.start[parent],
            length[parent],
        )
        low = (self.start[rows] - first).clip(0, length) + base
        high = (self.end[rows] - first).clip(0, length) + base
        # A child adds only what lies beyond the latest end of the children before it.
        reach = np.maximum.accumulate(np.append(0, high))[:-1]
        covered += np.bincount(parent, (high - np.maximum(low, reach)).clip(0), len(self))
        return covered.astype(np.int64)

    def _cover_answers(self) -> Float64:
        """Return, by row, the time for which the span waited for its answers.

        Their clocks cannot show whether they overlap. So it is their sum, unless that often exceeds
        the parent's duration in this operation: then they run in parallel, and the longest counts.
        """
        rows = rows_where(self.is_answer & ~self.is_message)
        parent, durations = self.parent[rows], self.duration[rows]
        total = np.bincount(parent, durations, len(self)).astype(np.float64)
        several = rows_where(np.bincount(parent, minlength=len(self)) > 1)
        if several.size:
            longest, operation = np.zeros(len(self), np.int64), self.operation[several]
            np.maximum.at(longest, parent, durations)
            n_overlapping = np.bincount(operation, total[several] > self.duration[several])
            parallel = several[
                (n_overlapping > _PARALLEL_SHARE * np.bincount(operation))[operation]
            ]
            total[parallel] = longest[parallel]
        return total

    def _find_wrappers(self) -> tuple[Int32, Int64]:
        """Return the internal spans that only wait for the work beside them, and for how long.

        Such a span has no children, and nearly coincides with its longest sibling that calls or has
        children. It would otherwise be blamed for that sibling's time.
        """
        local = (self.parent >= 0) & ~self.is_answer
        rows = rows_where(local & (self.n_children == 0) & (self.kind <= SpanKind.INTERNAL))
        is_busy = local & (
            (self.n_children > 0) | (self.kind == SpanKind.CLIENT) | (self.callee >= 0)
        )
        rows = rows[~is_busy[rows]]
        busy = rows_where(is_busy & mask_of(self.parent[rows], len(self))[self.parent])
        busy = busy[np.argsort(self.duration[busy], kind="stable")]
        longest = np.full(len(self), -1, np.int32)
        longest[self.parent[busy]] = busy
        sibling = longest[self.parent[rows]]
        low = np.maximum(self.start[rows], self.start[sibling])
        beside = np.minimum(self.end[rows], self.end[sibling]) - low
        longer = np.maximum(self.duration[rows], self.duration[sibling])
        waits = (sibling >= 0) & (beside > _WRAPPED_SHARE * longer)
        return rows[waits], beside[waits]

    @cached_property
    def request(self) -> Int32:
        """By trace: the operation that names it. That of a proxy or gateway is its last callee."""
        traces = rows_where(self.root >= 0)
        request, named = np.full(self.root.size, -1, np.int32), self.root[traces]
        request[traces] = self.operation[named]
        is_generic = np.array([bool(_GENERIC.fullmatch(n)) for n in self.operations], np.bool_)
        own, inherited = (self.requests.remember(each) for each in (find_own_routes, find_routes))
        is_generic[self.operation[self._is_proxy | (inherited.present & ~own.present)]] = True
        calls = rows_where((self.callee >= 0) & is_generic[self.operation[self.entry]])
        last = np.full(len(self), -1, np.int32)
        calls = calls[np.argsort(self.start[calls], kind="stable")]
        last[self.entry[calls]] = calls
        # `last` is by row: the last call of an entry with a generic name. Each pass follows it one
        # hop; `named` is aligned with `traces`, and has the span that names each so far.
        for _ in range(_PROXIES_MAX):
            goes_on = (named >= 0) & (last[named] >= 0)
            traces, calls = traces[goes_on], last[named[goes_on]]
            request[traces], named = self.callee[calls], self.answer[calls]
        return request

    @cached_property
    def entry(self) -> Int32:
        """By row: the span with which its process began the work."""
        return find_tops(np.where(self.is_entry, np.int32(-1), self.parent))[0]

    @cached_property
    def is_background(self) -> Mask:
        """By trace: it is a single database call, such as a worker's poll of its broker."""
        is_single = self.attributes.is_database & (self.n_children == 0)
        is_single = np.append(is_single & (self.kind == SpanKind.CLIENT), False)[self.root]
        has_other_requests = (~is_single & (self.root >= 0)).any()  # else these are the requests
        return np.asarray(is_single & has_other_requests)

    @cached_property
    def request_ns(self) -> Int64:
        """By trace: the duration of its critical path."""
        total = np.bincount(self.trace + 1, self.path_ns, self.root.size + 1)
        return total[1:].astype(np.int64)

    @cached_property
    def request_failed(self) -> Mask:
        """By trace: whether its root failed."""
        return np.append(self.failed, False)[self.root]

    def count_traces(self, rows: Integers) -> int:
        return int(np.count_nonzero(mask_of(self.trace[rows], self.root.size)))

    def service_name(self, operation: int) -> str:
        return self.places.services[self.service_of_operation[operation]]

    def title(self, operation: int) -> str:
        """ "service · operation"."""
        return f"{self.service_name(operation)} · {self.operations.name(operation)}"


def sum_over_ancestors(parent: Int32, values: Int64) -> Int64:
    """For each row of a forest, its value plus those of its ancestors. O(n log depth)."""
    sums, above = values.copy(), parent.copy()
    rows = np.flatnonzero(above >= 0)
    while rows.size:
        up = above[rows]
        sums[rows] += sums[up]
        above[rows] = up = above[up]
        rows = rows[up >= 0]
    return sums


def _find_usual(group: Int32, callee: Int32, failed: Mask, service_of: Int32) -> Int32:
    """By group: its most frequent callee, if nearly all of its answers come from that service."""
    n_groups = int(group.max(initial=-1)) + 1
    known = rows_where(callee >= 0)
    pairs = Groups.by(known, group[known], callee[known])
    # The pairs are written from the rarest on, so each group keeps its most frequent callee.
    first = pairs.first[np.lexsort((callee[pairs.first], pairs.sizes))]
    usual = np.full(n_groups, -1, np.int32)
    usual[group[first]] = callee[first]
    agrees = service_of[callee[known]] == service_of[usual[group[known]]]
    n_known = np.bincount(group[known], minlength=n_groups)
    is_clear = np.bincount(group[known], agrees, n_groups) >= 0.9 * n_known
    # If calls that succeed hardly ever have an answer, a missing one means nothing.
    is_usual = n_known >= 0.1 * np.bincount(group[~failed], minlength=n_groups)
    return np.where(is_clear & is_usual, usual, np.int32(-1))
