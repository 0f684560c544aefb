"""The first line: what the users of the system saw, and where it comes from."""

from __future__ import annotations

from typing import Final

from spanproof.diagnosis.why.model import Kind, Period, Suspect, Symptom
from spanproof.findings.durations import moment, plural, roughly

_SLOWER_MIN: Final = 1.2
_SHARE_MIN: Final = 0.1
_WHERE: Final = {
    Kind.OWN_TIME: "is time inside {}",
    Kind.GAP: "is the gap between call and answer at {}",
    Kind.QUEUE: "is spent in a queue at {}",
    Kind.SILENT: "is spent waiting for {}, which does not answer",
    Kind.RESOURCE: "is time inside {}",
}


def state_cause(symptom: Symptom | None, suspect: Suspect, place: str, when: str) -> str:
    """`place` names the suspect's instance or service. `when` is empty or begins with a space."""
    text = suspect.evidence[0].text
    if suspect.kind is Kind.MIX:
        slower = describe_latency(symptom) if symptom else ""
        return f"{text}{when}" + (f"; {slower}" if slower else "")
    where = f"{place} · {suspect.operation}" if suspect.operation else place
    tail = f", whose {text.removeprefix('its ').partition(':')[0]}" * (
        suspect.kind is Kind.RESOURCE
    )
    failing = describe_failures(symptom) if symptom else ""
    if failing and suspect.failure_share >= _SHARE_MIN:
        share = f"{write_share(suspect.failure_share)} of the added failures"
        if suspect.kind is Kind.SILENT:
            return f"{failing}{when}; {share} are calls to {place}, which does not answer"
        if suspect.kind is Kind.ERRORS:
            return f"{failing}{when}; {share} begin in {where}"
        return f"{failing}{when}; {share} come from {place}, where {text}"
    slower = describe_latency(symptom) if symptom else ""
    if slower and suspect.time_share >= _SHARE_MIN:
        share = f"{write_share(suspect.time_share)} of the added time"
        if suspect.kind in _WHERE:
            return f"{slower}{when}; {share} {_WHERE[suspect.kind].format(where)}{tail}"
        return f"{slower}{when}; {share} comes from {place}, where {text}"
    return f"{place} changed{when}: {text}"


def describe_latency(symptom: Symptom) -> str:
    """Empty unless the median or the tail rose clearly."""
    before, during = symptom.before, symptom.during
    for name, was, now in (
        (symptom.operation, before.p50_ns, during.p50_ns),
        (f"the p99 of {symptom.operation}", before.p99_ns, during.p99_ns),
    ):
        if was is not None and now is not None and now >= _SLOWER_MIN * was:
            return f"{name} went from {roughly(was)} to {roughly(now)}"
    return ""


def describe_failures(symptom: Symptom) -> str:
    before, during = symptom.before, symptom.during
    if not during.errors or during.errors * before.calls < 2 * before.errors * during.calls:
        return ""
    earlier = f"{before.errors:,} of {before.calls:,}" if before.calls else "none"
    return (
        f"failures of {symptom.operation} went from {earlier} "
        f"to {during.errors:,} of {plural(during.calls, 'request')}"
    )


def state_no_change(before: Period, during: Period) -> str:
    sizes = (
        f"{plural(during.requests, 'request')} {during.name} and {before.requests:,} {before.name}"
    )
    if before.name != "before":
        sizes = f"{plural(during.requests, 'request')} with {during.name} and {before.requests:,} others"
    return f"nothing changed for the worse: {sizes} are alike"


def write_share(share: float) -> str:
    return f"{100 * share:.0f} %"


def write_time_of_day(time_ns: int) -> str:
    return f"{moment(time_ns)[11:19]} UTC"
