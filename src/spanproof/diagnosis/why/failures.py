"""Where failures begin: in a span itself, in a call that was given up, or in a silent callee."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.calls.accounts import Account
from spanproof.calls.errors import read_errors
from spanproof.calls.failing import OUTLASTS, sample_failing_calls
from spanproof.calls.forests import subtree_maxima
from spanproof.calls.proxies import count_flags, describe_flag, find_usual_flag
from spanproof.calls.stack_traces import without_stack_trace
from spanproof.diagnosis.why.changes import (
    BEFORE,
    DURING,
    MOST,
    Change,
    Split,
    find_dominant,
    find_only,
)
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.scan import Cells, Hit, Level, scan, scan_operations
from spanproof.diagnosis.why.scene import Scene
from spanproof.diagnosis.why.statistics import find_quantiles, fisher_surprise
from spanproof.findings.credentials import hide_in_message
from spanproof.findings.durations import plural, roughly
from spanproof.table.grouping import mask_of, rows_where
from spanproof.vocabulary.calls import GRPC_CODES
from spanproof.vocabulary.otlp import SpanKind

_FAILING: Final = Level(0.001, prior=0.3, baseline_min=0, traces_min=3)
_MISSING: Final = Level(0.2, baseline_min=3)  # spans get lost, and the newest have not arrived
_ABSORBED_WEIGHT: Final = 0.3  # of a request that succeeds in spite of a failure
_MISSING_WEIGHT: Final = 0.05
_UNDONE_WEIGHT: Final = 0.7  # of a request whose message is not worked on
_CONSUMER_ADVICE: Final = "check that it runs and reads this queue, and how long the queue is"
_AS_USUAL: Final = 3.0  # times the median
_LONGER_MIN: Final = 3
_UNKNOWN: Final = 2  # gRPC's status for any exception
_MESSAGE_MAX: Final = 100
_SAMPLE_MAX: Final = 200


def find_failures(split: Split) -> Iterator[Change]:
    """Yield the places where more failures begin, or more calls get no answer.

    A failure begins at a failed span that inherits none from below. Who is blamed depends on it:

        it calls no service that has spans        its own service
        it is a call, and the callee has a span   the callee, unless `blame` finds what slowed that
        it is a call, and the callee has none     the callee of similar calls, as silent
    """
    scene = split.scene
    # The masks are by row. A consumer's failure does not reach the sender, who did not wait.
    passed_on = scene.failed & (scene.parent >= 0) & ~scene.is_message
    has_failure_below = subtree_maxima(np.where(scene.is_message, -1, scene.parent), passed_on) > 0
    # A wrapper between two failed spans often has no status of its own. But an entry that did not
    # fail has answered well, whatever failed below it.
    reaches_parent = passed_on | (has_failure_below & ~scene.is_entry)
    inherits = mask_of(scene.parent[reaches_parent], len(scene))
    begins = scene.failed & ~inherits
    is_call = scene.callee >= 0
    if begins.any():
        yield from _find_errors(split, rows_where(split.is_compared & ~is_call), begins)
        answered = rows_where(split.is_compared & (scene.answer >= 0))
        yield from _find_failed_calls(split, answered, begins)
    yield from _find_silence(split, _drop_pending(split, rows_where(split.is_compared & is_call)))


def _find_errors(split: Split, rows: Int32, begins: Mask) -> Iterator[Change]:
    scene = split.scene
    for hit in scan_operations(split, rows, begins[rows].view(np.int8), [_FAILING]):
        bad, peers = rows[hit.bad], rows[hit.members]
        operation = find_dominant(scene.operation[bad])
        systems = {
            scene.operations.systems[each] for each in np.unique(scene.operation[bad]).tolist()
        }
        where = " here"
        if len(systems) == 1 and (system := systems.pop()):
            where = f" in calls to {system}"
            peers = peers[(np.array(scene.operations.systems) == system)[scene.operation[peers]]]
        where = f" in {scene.operations.name(operation)}" if operation >= 0 else where
        change = Change(
            kind=Kind.ERRORS,
            service=int(scene.service[bad[0]]),
            instance=find_only(scene.instance[peers[split.side[peers] == DURING]]),
            operation=operation,
            text=f"errors begin{where}: {_compare(split, peers, begins)}{_quote(scene, bad)}",
            surprise=hit.surprise,
            rows=bad,
            peers=peers,
            alike=peers[begins[peers]],
            excess_ns=_measure_excess(split, rows, hit, scene.operation, scene.own_ns),
            fails=True,
            weight=_ABSORBED_WEIGHT,
        )
        yield _add_account(split, change)


def _find_failed_calls(split: Split, rows: Int32, begins: Mask) -> Iterator[Change]:
    """The caller saw a failure and the callee did not: a timeout, a lost connection or a 4xx."""
    scene = split.scene
    callee = scene.instance[scene.answer[rows]]
    cells = Cells(rows, scene.callee[rows], callee)
    instances = callee[cells.example]
    # The failing calls may be those to one operation, to one instance, or to one service.
    families = [[cells.place], [instances], [scene.places.service_of(instances)]]
    for hit in scan(split, cells, begins[rows].view(np.int8), [_FAILING], families):
        bad, peers = rows[hit.bad], rows[hit.members]
        change = Change(
            kind=Kind.ERRORS,
            service=int(scene.service[scene.answer[bad[0]]]),
            instance=find_only(callee[hit.members][split.side[peers] == DURING]),
            operation=find_dominant(scene.callee[bad]),
            text="calls to it fail although its spans do not: "
            + _compare(split, peers, begins)
            + _quote(scene, bad),
            surprise=hit.surprise,
            rows=bad,
            peers=peers,
            alike=peers[begins[peers]],
            fails=True,
            weight=_ABSORBED_WEIGHT,
            waits=True,
        )
        yield _add_account(split, change)


def find_account(scene: Scene, rows: Int32) -> Account | None:
    return Account.of(*sample_failing_calls(scene.requests, [rows]))


def _add_account(split: Split, change: Change) -> Change:
    """Add the limit and the attempts. A limit that earlier calls exceeded unharmed is the cause."""
    scene = split.scene
    if not (account := find_account(scene, change.rows)):
        return change
    call, timeout = account.call, account.describe_timeout()
    described = replace(
        change, text="; ".join(filter(None, (change.text, timeout, account.describe_attempts())))
    )
    if not timeout or scene.places.services[scene.service[change.rows[0]]] != call.caller:
        return described
    before = split.divide(change.peers)[0]
    before = before[
        ~scene.failed[before] & np.isin(scene.operation[before], scene.operation[change.rows])
    ]
    longer = before[scene.duration[before] > OUTLASTS * np.median(scene.duration[change.rows])]
    during = split.divide(change.peers)[1]
    n_during = np.isin(scene.operation[during], scene.operation[change.rows]).sum()
    # The new limit must account for the failures: a similar share of calls took longer before.
    # A callee without a span may be gone, so that another limit applies, such as that to connect.
    if call.callee_ns < 0 or longer.size < max(
        _LONGER_MIN, MOST * before.size * change.rows.size / n_during
    ):
        return replace(described, waits=change.waits or not scene.requests.is_call[change.rows[0]])
    needed = roughly(int(scene.duration[longer].max()))
    return replace(
        change,
        service=int(scene.service[change.rows[0]]),
        instance=find_only(scene.instance[during]),
        operation=find_dominant(scene.operation[change.rows]),
        text=f"its time limit got shorter, so {timeout}",
        waits=False,
        advice=f"raise the timeout in {call.caller} again: these calls took up to {needed} before, "
        "and succeeded",
    )


def _drop_pending(split: Split, calls: Int32) -> Int32:
    """Drop the messages that were sent too late for their consumers to have ended in the data."""
    scene = split.scene
    if not (scene.is_missed[calls] & (scene.kind[calls] == SpanKind.PRODUCER)).any():
        return calls
    before, start = split.divide(calls)[0], scene.recorded_start
    before = before[(scene.kind[before] == SpanKind.PRODUCER) & (scene.answer[before] >= 0)]
    delays = (start + scene.duration)[scene.answer[before]] - start[before]
    _sizes, (usual,) = find_quantiles(
        scene.operation[before], delays, len(scene.operations), (0.9,)
    )
    last = np.zeros(len(scene.places.instances), np.int64)
    during = rows_where(scene.is_timed & (split.side == DURING))
    np.maximum.at(last, scene.instance[during], start[during])
    # `usual` is by operation. `last` is by instance: where its data ends, by the sender's own
    # clock.
    is_due = start[calls] + usual[scene.operation[calls]] <= last[scene.instance[calls]]
    return calls[is_due | (split.side[calls] == BEFORE)]


def _find_silence(split: Split, rows: Int32) -> Iterator[Change]:
    """Yield the callees that have no span for more of these calls than before.

    If the calls fail, the callee is down or out of reach. If they do not, it may have lost the
    trace context, stopped exporting spans, or stopped consuming, which the branches tell apart.
    """
    scene = split.scene
    unanswered = scene.is_missed
    # A call has level 1 (`_MISSING`) without an answer, and 2 (`_FAILING`) if it also failed.
    level = np.where(unanswered[rows], 1 + scene.failed[rows], 0)
    cells = Cells(rows, scene.callee[rows])
    by_service = [scene.service_of_operation[scene.callee[rows[cells.example]]]]
    by_operation = [cells.place]
    families = [by_service, by_operation]
    failing: set[int] = set()
    for hit in scan(split, cells, level, [_MISSING, _FAILING], families):
        bad, peers = rows[hit.bad], rows[hit.members]
        service = int(scene.service_of_operation[scene.callee[bad[0]]])
        fails = bool(scene.failed[bad].mean() > MOST)
        if fails:  # remembered for later hits: a proxy's span may have status 200 all the same
            failing.add(service)
        instance = _find_silent_instance(split, service)
        is_sent = bool((scene.kind[bad] == SpanKind.PRODUCER).mean() > MOST)
        weight = _ABSORBED_WEIGHT if fails else _MISSING_WEIGHT
        counts = _compare(split, peers, unanswered & scene.failed if fails else unanswered)
        text, advice = f"calls to it fail, and it has no span for them: {counts}", ""
        if not fails and _begins_traces(split, bad):
            text = f"its spans begin new traces, so calls to it lose their trace context: {counts}"
            advice = "check that its callers send the traceparent header, and that it reads it"
        elif not fails and service not in failing and _were_answered(scene, bad):
            was = int(np.median(scene.duration[split.divide(peers)[0]]))
            now = int(np.median(scene.duration[bad]))
            if now < _AS_USUAL * was:
                text = f"{scene.places.services[service]} answers as before, but its spans are "
                text += f"missing, as if its sampling had changed: {counts}"
                yield Change(kind=Kind.SILENT, service=-1, text=text, is_note=True)
                continue
            text = (
                f"it answers in {roughly(now)} instead of {roughly(was)}, and has no span: {counts}"
            )
            advice = "check whether it is too busy to export spans, or something else answers"
        elif not fails:
            what = "messages" if is_sent else "calls"
            text = f"{what} are sent to it without error, but it has no span for them: {counts}"
            if is_sent and bad.size > MOST * split.divide(peers)[1].size:
                weight, advice = _UNDONE_WEIGHT, _CONSUMER_ADVICE
        change = Change(
            kind=Kind.SILENT,
            service=service,
            instance=instance,
            operation=find_only(scene.callee[bad]) if families[hit.family] is by_operation else -1,
            text=text + _quote(scene, bad),
            surprise=hit.surprise,
            rows=bad,
            peers=peers,
            alike=peers[unanswered[peers] & (scene.failed[peers] == fails)],
            excess_ns=_measure_excess(split, rows, hit, scene.callee, scene.duration),
            fails=fails,
            weight=weight,
            waits=instance < 0 or _still_answers(split, instance, bad.size),
            advice=advice,
        )
        yield _add_account(split, change) if fails else change


def _still_answers(split: Split, instance: int, n_missed: int) -> bool:
    """Return whether it answers at least half as many calls as it misses, and may only be busy."""
    is_own = split.scene.is_answer & (split.scene.instance == instance) & (split.side == DURING)
    return bool(is_own.sum() >= MOST * n_missed)


def _were_answered(scene: Scene, calls: Int32) -> bool:
    """Whether most of these calls got a good status."""
    status = scene.attributes.http_status[calls]
    is_good = ((status > 0) & (status < 400)) | scene.attributes.read_rpc_statuses(calls).present
    return bool(is_good.mean() > MOST)


def _begins_traces(split: Split, calls: Int32) -> bool:
    """Return whether the callees gained a root span for most of these calls."""
    scene = split.scene
    roots = rows_where(split.is_compared & (scene.parent < 0))
    sides = split.side[roots[np.isin(scene.operation[roots], scene.callee[calls])]]
    return bool((sides == DURING).sum() - (sides == BEFORE).sum() > MOST * calls.size)


def _find_silent_instance(split: Split, service: int) -> int:
    """The only instance of the service, or the only one whose share of the answers collapsed."""
    scene = split.scene
    rows = rows_where(split.is_compared & scene.is_answer & (scene.service == service))
    n = len(scene.places.instances)
    before, during = (
        np.bincount(scene.instance[rows[split.side[rows] == side]], minlength=n)
        for side in (BEFORE, DURING)
    )
    known, n0, n1 = np.flatnonzero(before).tolist(), int(before.sum()), int(during.sum())
    if len(known) == 1:
        return int(known[0])
    silent = [
        instance
        for instance in known
        if 2 * during[instance] * n0 < before[instance] * n1
        and fisher_surprise(int(during[instance]), n1, int(before[instance]), n0) > 1
    ]
    return int(silent[0]) if len(silent) == 1 else -1


def _measure_excess(split: Split, rows: Int32, hit: Hit, place: Int32, values: Int64) -> Int64:
    """How much longer than usual the bad spans took."""
    peers, bad = rows[hit.members], rows[hit.bad]
    before, n_places = peers[split.side[peers] == BEFORE], len(split.scene.operations)
    _sizes, (median,) = find_quantiles(place[before], values[before], n_places, (0.5,))
    return (values[bad] - median[place[bad]]).clip(0)


def _compare(split: Split, peers: Int32, marked: Mask) -> str:
    before, during = (marked[peers[split.side[peers] == side]] for side in (BEFORE, DURING))
    return (
        f"{during.sum():,} of {plural(during.size, 'span')}, "
        f"against {before.sum():,} of {before.size:,}"
    )


def _quote(scene: Scene, rows: Int32) -> str:
    message = hide_in_message(read_message(scene, rows))
    message = message if len(message) <= _MESSAGE_MAX else message[: _MESSAGE_MAX - 1] + "…"
    quoted = f" ({message})" if message else ""
    flag = find_flag(scene, rows)
    return f"{quoted}; {describe_flag(flag)}" if flag else quoted


def find_flag(scene: Scene, rows: Int32) -> str:
    """The usual response flag of Envoy among these failed spans, or ""."""
    return find_usual_flag(count_flags(scene.requests, rows), rows.size)


def read_message(scene: Scene, rows: Int32) -> str:
    """The first line of the most frequent status message, exception or status of failed spans."""
    status = int(np.bincount(read_grpc_codes(scene, rows)).argmax())
    if status > _UNKNOWN:  # gRPC's own messages begin alike
        return GRPC_CODES[status]
    sample = mask_of(rows[:: -(-rows.size // _SAMPLE_MAX)], len(scene))
    messages = Counter(read_errors(scene.table.keep(sample), {}).message.to_list())
    message = without_stack_trace(messages.most_common(1)[0][0]).partition("\n")[0]
    return message.rpartition("(Caused by ")[2]  # as urllib3 wraps it


def read_grpc_codes(scene: Scene, rows: Int32) -> Integers:
    """For these rows: the number of gRPC's status, or 0."""
    numbers = {str(code): code for code in range(len(GRPC_CODES))}
    return scene.attributes.read_rpc_statuses(rows).evaluate(lambda text: numbers.get(text, 0))
