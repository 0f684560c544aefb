"""An execution of STD text as spans, in the words of the concurrency vocabulary.

Decides which events make one span: a request and what it led to, a wait and its waking, a
thread's fork and its end. Accesses and notifications are events of their thread's span. STD
has no clock, so each event is a microsecond later than the one before; what never came to an
end is an open span. Read back, the spans give the same events.
Refuses to know text, and what is right. Source: docs/reference/semantic-conventions.md.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import Final

import numpy as np
import pyarrow as pa

from spanproof.arrays import Mask, Numbers
from spanproof.execution.events import Execution, Op, Operand
from spanproof.formats.std.attributes import Attributes, Text, Texts
from spanproof.formats.std.counts import LEADS_TO, NONE, counted
from spanproof.table import Table
from spanproof.table.building import batch, make_span_ids, repeat_id
from spanproof.vocabulary import concurrency as names
from spanproof.vocabulary.otlp import SpanKind

_STEP_NS: Final = 1000
_NAMES: Final = {  # what was done, or is waited for: the span or event that tells it
    Op.FORK: names.TASK_RUN,
    Op.ACQUIRE: names.LOCK_ACQUIRE,
    Op.ACQUIRE_SHARED: names.LOCK_ACQUIRE,
    Op.TAKE: names.LOCK_ACQUIRE,
    Op.RELEASE: names.LOCK_RELEASE,
    Op.RELEASE_SHARED: names.LOCK_RELEASE,
    Op.POST: names.LOCK_RELEASE,
    Op.WAKE: names.CONDITION_WAIT,
    Op.JOIN: names.TASK_JOIN,
    Op.READ: names.MEMORY_ACCESS,
    Op.WRITE: names.MEMORY_ACCESS,
    Op.NOTIFY: names.CONDITION_NOTIFY,
    Op.NOTIFY_ALL: names.CONDITION_NOTIFY,
}
_SHARED: Final = (Op.ACQUIRE_SHARED, Op.RELEASE_SHARED)


def spans_of(execution: Execution) -> Table:
    """The execution as one trace of one resource: a span for each thread, then the others.

    Raises TraceError where a thread wakes or gives up without having waited. O(n log n).
    """
    return _Writer(execution).table()


class _Writer:
    """What each event tells, and which row tells it.

    what    int64[n]  the operation that was done, or is waited for
    first   int64[n]  the event in which it was asked for; else itself
    spans   int64[s]  events with a span of their own, after those of the threads
    points  int64[p]  events that are events of their thread's span, by thread
    row     int64[n]  the row of either
    """

    def __init__(self, x: Execution) -> None:
        self.x, self.counts, self.texts = x, counted(x), Texts(x)
        self.time = x.time_ns if x.time_ns.size else (np.arange(len(x)) + 1) * _STEP_NS
        leads_to = np.arange(len(Op))
        leads_to[list(LEADS_TO)] = list(LEADS_TO.values())
        self.first = np.where(self.counts.asked >= 0, self.counts.asked, np.arange(len(x)))
        self.what = leads_to[x.op[self.first]]
        point = self._did(names.MEMORY_ACCESS, names.CONDITION_NOTIFY)
        self.forked, self.ended = self._lives()
        # Told by the thread's span, or by that of what was asked for.
        elsewhere = np.isin(x.op, list(LEADS_TO)) & ~self.counts.pending
        elsewhere[self.forked[self.forked >= 0]] = True
        elsewhere |= x.op == Op.END
        self.spans = np.flatnonzero(~point & ~elsewhere)
        points = np.flatnonzero(point)
        self.points = points[np.argsort(x.thread[points], kind="stable")]
        self.row = np.full(len(x), NONE, np.int64)
        self.row[self.spans] = len(x.threads) + np.arange(self.spans.size)
        self.row[self.points] = np.arange(self.points.size)
        self.of_spans, self.of_points = Attributes(self.texts), Attributes(self.texts)

    def _did(self, *told_by: str) -> Mask:
        return np.isin(self.what, [op for op, name in _NAMES.items() if name in told_by])

    def table(self) -> Table:
        """Everything put together."""
        x, spans, points, time = self.x, self.spans, self.points, self.time
        forked, ended = self.forked, self.ended
        self._tell_threads()
        again = x.op == Op.FORK  # of a thread that was forked before: an open span of its own
        self._tell_forks(self.row[spans[again[spans]]], spans[again[spans]])
        for attributes, rows in ((self.of_spans, spans), (self.of_points, points)):
            owner = self.row[rows]
            task = np.where(again, x.object, x.thread)[rows]
            attributes.add(names.PROC, owner, self.texts.of(Operand.THREAD, task))
            attributes.add(names.SEQ, owner, np.where(again, NONE, self.counts.seq)[rows])
            attributes.add_places(owner, x.place[self.first[rows]], x.place[rows])
        self._tell_locks()
        self._tell_conditions()
        self._tell_memory()
        begun = np.where(forked >= 0, time[forked], self._first_seen())
        done = np.where((self.counts.pending | again)[spans], 0, time[spans])
        parent = np.concatenate([np.where(forked >= 0, x.thread[forked], NONE), x.thread[spans]])
        trace_id, n = self._trace_id(), parent.size
        releases = spans[self.counts.held[spans] >= 0]
        links = self.row[self.counts.held[releases]]
        return Table.empty().replacing(
            resources=batch("resources", 1, present=True),
            scopes=batch("scopes", 1, present=True, name="std", schema_url=names.SCHEMA_URL),
            spans=batch(
                "spans",
                n,
                trace_id=repeat_id(trace_id, n),
                span_id=make_span_ids(np.arange(n)),
                parent_span_id=make_span_ids(parent),
                name=_named(np.concatenate([np.full(forked.size, Op.FORK), self.what[spans]])),
                kind=int(SpanKind.INTERNAL),
                start_time_unix_nano=np.concatenate([begun, time[self.first[spans]]]),
                end_time_unix_nano=np.concatenate([np.where(ended >= 0, time[ended], 0), done]),
            ),
            span_attributes=self.of_spans.batch("span_attributes"),
            events=batch(
                "events",
                points.size,
                parent_id=x.thread[points],
                time_unix_nano=time[points],
                name=_named(self.what[points]),
            ),
            event_attributes=self.of_points.batch("event_attributes"),
            links=batch(
                "links",
                links.size,
                parent_id=self.row[releases].astype(np.int32),
                trace_id=repeat_id(trace_id, links.size),
                span_id=make_span_ids(links),
            ),
        )

    def _lives(self) -> tuple[Numbers, Numbers]:
        """(the event that first forked each thread, the one that ended it), −1 for none."""
        found = []
        for op, of in ((Op.FORK, self.x.object), (Op.END, self.x.thread)):
            rows = np.flatnonzero(self.x.op == op)[::-1]
            event = np.full(len(self.x.threads), NONE, np.int64)
            event[of[rows]] = rows
            found.append(event)
        return found[0], found[1]

    def _first_seen(self) -> Numbers:
        """The time of each thread's first event; 1 for a thread that has none."""
        time = np.ones(len(self.x.threads), np.int64)
        time[self.x.thread[::-1]] = self.time[::-1]
        return time

    def _trace_id(self) -> bytes:
        """A hash of what was done: other executions have other ids."""
        x, digest = self.x, blake2b(digest_size=16)
        for column in (x.thread, x.op, x.object, x.lock, x.place):
            digest.update(column.tobytes())
        return digest.digest()

    # -- attributes

    def _tell_threads(self) -> None:
        """A thread's span tells its fork and its end."""
        x, add, forked, ended = self.x, self.of_spans.add, self.forked, self.ended
        every = np.arange(len(x.threads))
        add(names.PROC, every, self.texts.of(Operand.THREAD, every))
        child, end = np.flatnonzero(forked >= 0), np.flatnonzero(ended >= 0)
        self._tell_forks(child, forked[child])
        add(names.SEQ, end, self.counts.seq[ended[end]])
        known = np.flatnonzero((forked >= 0) | (ended >= 0))
        first = np.where(forked >= 0, forked, ended)[known]
        last = np.where(ended >= 0, ended, forked)[known]
        self.of_spans.add_places(known, x.place[first], x.place[last])

    def _tell_forks(self, owner: Numbers, forks: Numbers) -> None:
        parent = self.texts.of(Operand.THREAD, self.x.thread[forks])
        self.of_spans.add(names.TASK_PARENT, owner, parent)
        self.of_spans.add(names.TASK_PARENT_SEQ, owner, self.counts.seq[forks])

    def _tell_locks(self) -> None:
        """Locks; signals are told as an event that is set and waited for; joins."""
        x, add, texts = self.x, self.of_spans.add, self.texts
        shared = np.isin(self.what, _SHARED)
        kind = np.full(len(x.locks), texts.word("rlock"))
        kind[list(x.non_reentrant)] = texts.word("mutex")
        kind[x.object[shared]] = texts.word("rwlock")
        told = self._did(names.LOCK_ACQUIRE, names.LOCK_RELEASE)[self.spans]
        signal = np.isin(self.what[self.spans], (Op.TAKE, Op.POST))
        for operand, rows in (
            (Operand.LOCK, self.spans[told & ~signal]),
            (Operand.SIGNAL, self.spans[signal]),
        ):
            of, owner = x.object[self.first[rows]], self.row[rows]
            add(names.LOCK_ID, owner, texts.of(operand, of))
            add(names.LOCK_NAME, owner, texts.of(operand, of))
            event = np.full(owner.size, texts.word("event"))
            add(names.LOCK_KIND, owner, Text(kind[of] if operand is Operand.LOCK else event))
            add(names.LOCK_SEQ, owner, self.counts.turn[rows])
        rows = self.spans[shared[self.spans]]
        add(names.LOCK_MODE, self.row[rows], names.SHARED)
        rows = self.spans[x.op[self.spans] == Op.GIVE_UP]
        add(names.LOCK_OUTCOME, self.row[rows], names.TIMEOUT)
        rows = self.spans[self.what[self.spans] == Op.JOIN]
        joined = texts.of(Operand.THREAD, x.object[self.first[rows]])
        add(names.TASK_JOINED, self.row[rows], joined)

    def _tell_conditions(self) -> None:
        """Waits, with the notification that woke them; notifications."""
        x, texts = self.x, self.texts
        rows = self.spans[self.what[self.spans] == Op.WAKE]
        owner = self.row[rows]
        self.of_spans.add(names.CONDITION_ID, owner, texts.of(Operand.SIGNAL, x.object[rows]))
        self.of_spans.add(names.LOCK_ID, owner, texts.of(Operand.LOCK, x.lock[rows]))
        self.of_spans.add(names.LOCK_SEQ, owner, self.counts.turn[rows])
        self.of_spans.add(names.CONDITION_GENERATION, owner, self.counts.follows[rows])
        rows = self.points[self._did(names.CONDITION_NOTIFY)[self.points]]
        owner = self.row[rows]
        self.of_points.add(names.CONDITION_ID, owner, texts.of(Operand.SIGNAL, x.object[rows]))
        self.of_points.add(names.CONDITION_GENERATION, owner, self.counts.turn[rows])
        self.of_points.add(names.CONDITION_ALL, owner, self.what[rows] == Op.NOTIFY_ALL)

    def _tell_memory(self) -> None:
        """Reads and writes."""
        rows = self.points[self._did(names.MEMORY_ACCESS)[self.points]]
        owner, add = self.row[rows], self.of_points.add
        add(names.MEMORY_LOCATION, owner, self.texts.of(Operand.VARIABLE, self.x.object[rows]))
        words = self.texts.word("read"), self.texts.word("write")
        add(names.MEMORY_OP, owner, Text(np.where(self.what[rows] == Op.WRITE, *words[::-1])))
        add(names.MEMORY_SEQ, owner, self.counts.turn[rows])


def _named(ops: Numbers) -> pa.DictionaryArray:
    distinct = list(dict.fromkeys(_NAMES.values()))
    of_op = np.zeros(len(Op), np.int32)
    of_op[list(_NAMES)] = [distinct.index(name) for name in _NAMES.values()]
    return pa.DictionaryArray.from_arrays(of_op[ops], pa.array(distinct))
