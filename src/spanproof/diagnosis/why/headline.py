"""The first line: what the users of the system saw, and where it comes from."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from spanproof.calls.label_words import shorten
from spanproof.diagnosis.why.model import FindingLine, Kind, Period, Route, Suspect, Symptom
from spanproof.findings.durations import plural, roughly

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


class Wording(NamedTuple):
    """`place` names the suspect's instance or service. `when` is empty or begins with a space."""

    place: str
    when: str
    is_direct: bool  # nearly all of the added time is in the suspect's own spans
    is_quoted: bool  # its evidence names the mechanism, which its place alone would hide
    spread: str  # how its harm reaches other requests, or ""
    condition: str  # of the resource, if that is the cause: "CPU is at its limit"


class Headline(NamedTuple):
    """If it `quotes_cause`, it has the first suspect's first evidence, so no line repeats that."""

    text: str
    quotes_cause: bool = False

    def plus(self, ending: str) -> Headline:
        return self._replace(text=self.text + ending)


def state_cause(symptom: Symptom | None, suspect: Suspect, wording: Wording) -> Headline:
    origin = _state_origin(symptom, suspect, wording)
    return origin.plus(f"; meanwhile {wording.spread}") if wording.spread else origin


def _state_origin(symptom: Symptom | None, suspect: Suspect, wording: Wording) -> Headline:
    evidence, when = suspect.evidence[0].text, wording.when
    failing = _describe_failures(symptom, when) if symptom else ""
    slower = _describe_latency(symptom, when) if symptom else ""
    if suspect.service is None:
        harm = failing or slower
        return Headline(f"{harm}; {evidence}" if harm else f"{evidence}{when}", quotes_cause=True)
    if failing and suspect.failure_share >= _SHARE_MIN:
        return _blame_for_failures(failing, suspect, wording)
    if slower and suspect.time_share >= _SHARE_MIN:
        return _blame_for_time(slower, suspect, wording)
    return Headline(f"{wording.place} changed{when}: {evidence}", quotes_cause=True)


def _blame_for_failures(failing: str, suspect: Suspect, wording: Wording) -> Headline:
    start = f"{failing}; {write_share(suspect.failure_share)} of the added failures"
    if suspect.kind is Kind.SILENT:
        return Headline(f"{start} are calls to {wording.place}, which does not answer")
    if suspect.kind in (Kind.ERRORS, Kind.RESOURCE) and not wording.is_quoted:
        return Headline(f"{start} begin in {_name_origin(suspect, wording)}")
    evidence = suspect.evidence[0].text
    return Headline(f"{start} come from {wording.place}: {evidence}", quotes_cause=True)


def _blame_for_time(slower: str, suspect: Suspect, wording: Wording) -> Headline:
    start = f"{slower}; {write_share(suspect.time_share)} of the added time"
    kind, origin = suspect.kind, _name_origin(suspect, wording)
    if kind in _WHERE and wording.is_direct and not wording.is_quoted:
        return Headline(f"{start} {_WHERE[kind].format(origin)}")
    if kind in (Kind.OWN_TIME, Kind.RESOURCE) and not wording.is_quoted:
        return Headline(f"{start} comes from {origin}")
    evidence = suspect.evidence[0].text
    return Headline(f"{start} comes from {wording.place}: {evidence}", quotes_cause=True)


def _name_origin(suspect: Suspect, wording: Wording) -> str:
    """Name the place and the operation, with the resource or the attribute that sets it apart."""
    place = wording.place
    where = f"{place} · {shorten(suspect.operation)}" if suspect.operation else place
    if suspect.kind is Kind.RESOURCE:
        return f"{where}, whose {wording.condition}"
    if suspect.attribute:
        return f"{where}, with {suspect.attribute.key}={suspect.attribute.value}"
    return where


def state_symptom(symptom: Symptom, general: str, when: str) -> str:
    """`general` says how all requests together got worse, if no single kind shows it."""
    what = (
        f"{general}{when}"
        if general
        else _describe_failures(symptom, when) or _describe_latency(symptom, when)
    )
    return f"{what or f'{symptom.operation} got worse{when}'}; no single place explains it"


def _describe_latency(symptom: Symptom, when: str) -> str:
    """Say how the median or the tail rose, or that the request is new; otherwise return ""."""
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


def state_no_change(
    before: Period, during: Period, routes: Sequence[Route], *, by_attribute: bool
) -> str:
    which, others = (f" with {during.name}", "others") if by_attribute else ("", "before")
    return (
        f"nothing changed for the worse in {plural(during.requests, 'request')}{which}, "
        f"compared with {before.requests:,} {others}{state_repair(routes)}"
    )


def state_repair(routes: Sequence[Route]) -> str:
    """Return a clause on the routes that make fewer queries or calls, to end a sentence; or ""."""
    fewer = [route for route in routes if route.change == "fewer"]
    if not fewer:
        return ""
    best = fewer[0]
    others = f", and {plural(len(fewer) - 1, 'other route')} too" if len(fewer) > 1 else ""
    is_of_queries = best.during.queries < best.before.queries
    was, now = (
        each.queries if is_of_queries else each.calls for each in (best.before, best.during)
    )
    amount = plural(now, "query" if is_of_queries else "call")
    return f"; {shorten(best.route)} improved from {was:,} to {amount}{others}"


def state_finding(finding: FindingLine) -> str:
    return f"{finding.code}: {describe_finding(finding)}"


def describe_finding(finding: FindingLine) -> str:
    place = f" (at {finding.location})" if finding.location not in finding.message else ""
    doubt = f". {finding.absent_route} did not run again, so this may not be fixed."
    return finding.message + place + (doubt if finding.absent_route else "")


def describe_rejoining(caller: str) -> str:
    return f"no longer starts traces of its own: it is now part of {caller}"


def write_share(share: float) -> str:
    return f"{100 * share:.0f} %"
