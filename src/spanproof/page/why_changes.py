"""What got better or worse between two periods, and whether requests fail."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from spanproof.diagnosis.why.figures import WORSE
from spanproof.diagnosis.why.model import (
    Diagnosis,
    FindingLine,
    Kind,
    OperationRow,
    Route,
    Step,
    Suspect,
)
from spanproof.findings.durations import plural, roughly
from spanproof.page.documents.pictures import Tone
from spanproof.page.documents.why import Difference
from spanproof.page.figures import place_name

_SAME_FACTOR: Final = 1.25  # between two rates that count as equal
_FASTER_FACTOR: Final = 2
_SAVED_MIN_NS: Final = 5 * 10**6
_EXPECTED_MIN: Final = 3  # failures at the earlier rate, for their absence to mean something
_REPAIRED: Final = (
    "lost context was repaired: calls that began traces of their own are now in their requests"
)


def list_better(diagnosis: Diagnosis) -> Iterator[Difference]:
    """A finding is not called fixed if its operation no longer ran."""
    gone = [row for row in diagnosis.operations if row.change == "gone"]
    untested = []
    for finding in diagnosis.vanished:
        if row := next((row for row in gone if _is_named(row, finding)), None):
            remark = f". {place_name(*row[:2])} did not run again, so this may not be fixed."
            untested.append(_describe_finding("plain", "not seen", finding, remark))
        else:
            yield _describe_finding("passed", "vanished", finding)
    yield from (_describe_route("passed", r) for r in diagnosis.routes if _is_leaner(r, diagnosis))
    before, during = diagnosis.before, diagnosis.during
    if before.failed and during.requests and not during.failed:
        counts = f"{before.failed:,} of {before.requests:,} → 0 of {during.requests:,}"
        is_clear = before.failed * during.requests >= _EXPECTED_MIN * before.requests
        yield Difference(
            "passed" if is_clear else "plain", "no failures", "Failed requests", counts
        )
    for row in diagnosis.operations:
        if is_faster(row, diagnosis):
            times = (roughly(each.p50_ns or 0) for each in (row.before, row.during))
            yield Difference("passed", "faster", place_name(*row[:2]), "p50 " + " → ".join(times))
    yield from untested


def is_faster(row: OperationRow, diagnosis: Diagnosis) -> bool:
    """Enough to be worth a mention, and not perhaps because requests fail early."""
    before, during = row.before.p50_ns or 0, row.during.p50_ns or 0
    is_clear = before >= max(_FASTER_FACTOR * during, during + _SAVED_MIN_NS)
    return row.change == "faster" and is_clear and not fails_more(diagnosis)


def find_tone(suspect: Suspect) -> Tone:
    """Red only if requests fail because of it."""
    return "error" if suspect.failure_share > 0 or suspect.kind is Kind.ERRORS else "warning"


def fails_more(diagnosis: Diagnosis) -> bool:
    if diagnosis.suspects:
        return "error" in map(find_tone, diagnosis.suspects)
    before, during = diagnosis.before, diagnosis.during
    was, now = before.failed * during.requests, during.failed * before.requests
    return diagnosis.changed and now > _SAME_FACTOR * was


def list_worse(diagnosis: Diagnosis) -> Iterator[Difference]:
    """A finding is red if it is evidence against a suspect that makes requests fail."""
    failing = [each for each in diagnosis.suspects if find_tone(each) == "error"]
    codes = {item.text.partition(":")[0] for each in failing for item in each.evidence}
    for finding in diagnosis.appeared:
        yield _describe_finding(
            "error" if finding.code in codes else "warning", "appeared", finding
        )
    for route in diagnosis.routes:
        if not _is_leaner(route, diagnosis):
            yield _describe_route("warning", route)


def discount_repairs(diagnosis: Diagnosis) -> tuple[Diagnosis, list[Difference]]:
    """(the diagnosis without what only follows from the repair of lost context; those repairs).

    After such a repair, a route seems to make more calls, and a kind of request seems to stop.
    """
    rejoined = dict(_find_rejoined(diagnosis))
    if not rejoined:
        return diagnosis, []
    repairs = [
        Difference(
            "passed",
            "repaired",
            place_name(*call),
            f"no longer starts traces of its own: it is now part of {place_name(*caller)}",
        )
        for call, caller in rejoined
    ]
    added = Counter[Step]()
    for (_, caller), n_calls in rejoined.items():
        added[caller] += round(n_calls)
    routes = [r for r in diagnosis.routes if not 0 < _count_rise(r) <= added[Step(*r[:2])]]
    callers = {Step(*route[:2]) for route in diagnosis.routes if route not in routes}
    names = {call.operation for call, _ in rejoined}

    def follows(suspect: Suspect) -> bool:
        if suspect.kind is Kind.MIX:
            return suspect.operation in names
        is_of_calls = all(each.kind is Kind.CALLS for each in suspect.evidence)
        return is_of_calls and (suspect.service, suspect.operation) in callers

    suspects = tuple(each for each in diagnosis.suspects if not follows(each))
    notes = [f"not a suspect, since it follows from a repair: {each.summary}"
             for each in diagnosis.suspects if follows(each)]  # fmt: skip
    headline, n_worse = diagnosis.headline, sum(row.change in WORSE for row in diagnosis.operations)
    if suspects[:1] != diagnosis.suspects[:1]:
        headline = suspects[0].summary if suspects else _REPAIRED
        headline += (
            f"; {plural(n_worse, 'operation')} got worse" if n_worse and not suspects else ""
        )
    changed = bool(suspects or n_worse) if diagnosis.suspects else diagnosis.changed
    return replace(
        diagnosis, changed=changed, headline=headline, suspects=suspects, routes=tuple(routes),
        notes=(*notes, *diagnosis.notes),
    ), repairs  # fmt: skip


def _find_rejoined(diagnosis: Diagnosis) -> Iterator[tuple[tuple[Step, Step], float]]:
    """((an operation that was a root, its caller now), its calls per call of that caller)."""
    frames, rows = diagnosis.frames, {Step(*row[:2]): row for row in diagnosis.operations}
    steps = [Step(frame.service, frame.operation) for frame in frames]
    roots = [(step, frame) for step, frame in zip(steps, frames, strict=True) if frame.caller < 0]
    former = {step for step, frame in roots if frame.own_before_ns and not frame.own_during_ns}
    for step, frame in zip(steps, frames, strict=True):
        if step in former and frame.caller >= 0 and not frame.own_before_ns:
            call, caller = rows.get(step), rows.get(steps[frame.caller])
            if call and caller and caller.before.calls and caller.during.calls:
                was = call.before.calls / caller.before.calls
                now = call.during.calls / caller.during.calls
                if was / _SAME_FACTOR <= now <= was * _SAME_FACTOR:
                    yield (step, steps[frame.caller]), now


def _is_leaner(route: Route, diagnosis: Diagnosis) -> bool:
    """It makes fewer calls, and not because it fails or skips its work."""
    is_suspect = any((each.service, each.operation) == route[:2] for each in diagnosis.suspects)
    return route.change == "fewer" and not is_suspect and not fails_more(diagnosis)


def _count_rise(route: Route) -> int:
    return route.during.queries + route.during.calls - route.before.queries - route.before.calls


def _is_named(row: OperationRow, finding: FindingLine) -> bool:
    name = re.escape(f"{row.service} · {row.operation}")
    return bool(re.search(rf"(?<!\S){name}(?![^\s,;:])", finding.message))


def _describe_finding(tone: Tone, word: str, finding: FindingLine, remark: str = "") -> Difference:
    place = f" (at {finding.location})" if finding.location not in finding.message else ""
    return Difference(tone, word, finding.code, finding.message + place + remark)


def _describe_route(tone: Tone, route: Route) -> Difference:
    word = f"{route.change or 'other'} calls"
    return Difference(tone, word, place_name(route.service, route.route), route.text)
