"""What each period holds, and what could not be compared."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.calls.label_words import shorten
from spanproof.diagnosis.why.changes import BEFORE, DURING
from spanproof.diagnosis.why.error_logs import has_baseline
from spanproof.diagnosis.why.figures import CALLS_MIN
from spanproof.diagnosis.why.model import OperationRow, Period
from spanproof.diagnosis.why.shifts import can_show_slowdown
from spanproof.diagnosis.why.telemetry import Division, Telemetry
from spanproof.findings.durations import plural, unread

REQUESTS_MIN: Final = 10
_BASELINE_MIN: Final = 3  # requests of one kind, for its usual time


def describe_period(telemetry: Telemetry, division: Division, side: int) -> Period:
    scene, requests = telemetry.scene, division.split.requests(side)
    starts = telemetry.start_ns[requests]
    return Period(
        name=division.names[side],
        start_ns=int(starts.min()) if starts.size else None,
        end_ns=int(starts.max()) if starts.size else None,
        requests=requests.size,
        failed=int(scene.request_failed[requests].sum()),
        spans=int(np.count_nonzero(division.split.side == side)),
        logs=int(np.count_nonzero(division.of_message == side)),
        metric_points=int(np.count_nonzero(division.of_point == side)),
    )


def state_unknown(division: Division, too_few: str) -> str:
    """The headline if the data cannot show that nothing changed."""
    return division.untried or f"too few requests to say: {too_few}"


def explain_too_few(telemetry: Telemetry, division: Division) -> str:
    """Why "nothing changed" cannot be the answer, or ""."""
    split, n = division.split, len(telemetry.scene.operations)
    for side in (DURING, BEFORE):
        if (size := split.requests(side).size) < REQUESTS_MIN:
            name = division.names[side]
            group = name if division.by_attribute else f"the period '{name}'"
            return f"{group} has {plural(size, 'request')}, and at least {REQUESTS_MIN} are needed"
    before, during = (
        np.bincount(split.scene.request[split.requests(side)], minlength=n)
        for side in (BEFORE, DURING)
    )
    n_comparable, n_requests = int(during[before >= _BASELINE_MIN].sum()), int(during.sum())
    if 2 * n_comparable < n_requests:
        return (
            f"only {n_comparable:,} of {n_requests:,} requests are of a kind that both sides have"
        )
    if not can_show_slowdown(split):
        return f"no test of these {plural(sum(split.n_requests), 'request')} could be significant"
    return unread(telemetry.n_unread) if telemetry.n_unread else ""


def list_skipped(telemetry: Telemetry) -> Iterator[str]:
    if telemetry.n_unread:
        yield unread(telemetry.n_unread)
    if n_traces := int(telemetry.is_unsettled.sum()):
        yield f"skipped {plural(n_traces, 'trace')} still arriving or partly evicted"
    if n_untimed := int(np.count_nonzero(~telemetry.scene.is_timed)):
        yield f"skipped {plural(n_untimed, 'span')} without a trace id, a start or an end"


def list_omissions(
    telemetry: Telemetry,
    division: Division,
    before: Period,
    during: Period,
    operations: list[OperationRow],
) -> Iterator[str]:
    yield from list_skipped(telemetry)
    if not before.requests or not during.requests:
        return
    if (before.logs and not during.logs) or not has_baseline(
        telemetry.messages, division.of_message
    ):
        yield "only one side has logs, so they were not compared"
    if bool(before.metric_points) != bool(during.metric_points):
        yield "only one side has metrics, so they were not compared"
    elif before.metric_points and not telemetry.usage.point.size:
        yield "metrics were not compared: none is the used share of a resource's limit"
    counts = Counter(row.change for row in operations)
    if new := next((row for row in operations if row.change == "new"), None):
        yield (
            f"no earlier calls to compare with for {plural(counts['new'], 'operation')}, "
            f"such as {new.service} · {shorten(new.operation)}"
        )
    if counts["too few"]:
        yield (
            f"only a large change would show in {plural(counts['too few'], 'operation')} "
            f"with fewer than {CALLS_MIN} calls on one side"
        )
