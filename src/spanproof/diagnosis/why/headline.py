"""The first line: what the users of the system saw, and where it comes from."""

from __future__ import annotations

from typing import Final

from spanproof.calls.label_words import shorten
from spanproof.diagnosis.why.model import Kind, Period, Suspect, Symptom
from spanproof.findings.durations import moment, plural, roughly

_SLOWER_MIN: Final = 1.2
_TAIL_SLOWER_MIN: Final = 1.5
_PERCENTILE_CALLS_MIN: Final = 100
_SHARE_MIN: Final = 0.1
_WHERE: Final = {
    Kind.OWN_TIME: "is spent inside {}",
    Kind.GAP: "is the gap between call and answer at {}",
    Kind.QUEUE: "is spent in a queue at {}",
    Kind.SILENT: "is spent waiting for {}, which does not answer",
    Kind.RESOURCE: "is spent at {}",
}


def state_cause(
    symptom: Symptom | None, suspect: Suspect, place: str, when: str, *, is_direct: bool
) -> str:
    """`place` names the suspect's instance or service. `when` is empty or begins with a space."""
    text, kind = suspect.evidence[0].text, suspect.kind
    where = f"{place} · {shorten(suspect.operation)}" if suspect.operation else place
    if kind is Kind.RESOURCE:
        where += f", whose {text.removeprefix('its ').partition(':')[0]}"
    failing = _describe_failures(symptom, when) if symptom else ""
    if failing and suspect.failure_share >= _SHARE_MIN:
        share = f"{write_share(suspect.failure_share)} of the added failures"
        if kind is Kind.SILENT:
            return f"{failing}; {share} are calls to {place}, which does not answer"
        if kind in (Kind.ERRORS, Kind.RESOURCE):
            return f"{failing}; {share} begin in {where}"
        return f"{failing}; {share} come from {place}: {text}"
    slower = _describe_latency(symptom, when) if symptom else ""
    if slower and suspect.time_share >= _SHARE_MIN:
        share = f"{write_share(suspect.time_share)} of the added time"
        if kind in _WHERE and is_direct:
            return f"{slower}; {share} {_WHERE[kind].format(where)}"
        if kind in (Kind.OWN_TIME, Kind.RESOURCE):
            return f"{slower}; {share} comes from {where}"
        return f"{slower}; {share} comes from {place}: {text}"
    return f"{place} changed{when}: {text}"


def state_symptom(symptom: Symptom, when: str) -> str:
    what = _describe_failures(symptom, when) or _describe_latency(symptom, when)
    return f"{what or f'{symptom.operation} got worse{when}'}; no single place explains it"


def _describe_latency(symptom: Symptom, when: str) -> str:
    """Empty unless the median or the tail rose clearly."""
    before, during, name = symptom.before, symptom.during, shorten(symptom.operation)
    if before.p50_ns is None and during.p50_ns is not None:
        return f"{name} is new and takes {roughly(during.p50_ns)}{when}"
    tail = "the p99 of" if during.calls >= _PERCENTILE_CALLS_MIN else "the slowest"
    for subject, was, now, factor in (
        (name, before.p50_ns, during.p50_ns, _SLOWER_MIN),
        (f"{tail} {name}", before.p99_ns, during.p99_ns, _TAIL_SLOWER_MIN),
    ):
        if was is not None and now is not None and now >= factor * was:
            return f"{subject} went from {roughly(was)} to {roughly(now)}{when}"
    return ""


def _describe_failures(symptom: Symptom, when: str) -> str:
    before, during = symptom.before, symptom.during
    if (
        not during.errors
        or during.errors * before.calls < _SLOWER_MIN * before.errors * during.calls
    ):
        return ""
    verb = "began to fail more often" if before.errors else "began to fail"
    earlier = f", against {before.errors:,} of {before.calls:,}" if before.errors else ""
    return (
        f"{shorten(symptom.operation)} {verb}{when}, "
        f"in {during.errors:,} of {plural(during.calls, 'request')}{earlier}"
    )


def state_no_change(before: Period, during: Period, *, by_attribute: bool) -> str:
    which, others = (f" with {during.name}", "others") if by_attribute else ("", "before")
    return (
        f"nothing changed for the worse in {plural(during.requests, 'request')}{which}, "
        f"compared with {before.requests:,} {others}"
    )


def write_share(share: float) -> str:
    return f"{100 * share:.0f} %"


def write_time_of_day(time_ns: int) -> str:
    return f"{moment(time_ns)[11:19]} UTC"
