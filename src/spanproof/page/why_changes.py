"""What got better or worse between two periods, and whether requests fail."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from spanproof.diagnosis.why.headline import describe_finding, describe_rejoining
from spanproof.diagnosis.why.model import Diagnosis, FindingLine, Kind, OperationRow, Route, Suspect
from spanproof.findings.durations import roughly
from spanproof.page.documents.pictures import Tone
from spanproof.page.documents.why import Difference
from spanproof.page.figures import place_name

_SAME_FACTOR: Final = 1.25  # between two rates that count as equal
_FASTER_FACTOR: Final = 2
_SAVED_MIN_NS: Final = 5 * 10**6
_EXPECTED_MIN: Final = 3  # failures at the earlier rate, for their absence to mean something


def list_better(diagnosis: Diagnosis) -> Iterator[Difference]:
    """A finding is not called fixed if its route no longer ran."""
    for call, caller in diagnosis.repairs:
        text = describe_rejoining(place_name(*caller))
        yield Difference("passed", "repaired", place_name(*call), text)
    for finding in diagnosis.vanished:
        if not finding.absent_route:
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
    for finding in diagnosis.vanished:
        if finding.absent_route:
            yield _describe_finding("plain", "not seen", finding)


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


def _is_leaner(route: Route, diagnosis: Diagnosis) -> bool:
    """It makes fewer calls, and not because it fails or skips its work."""
    is_suspect = any((each.service, each.operation) == route[:2] for each in diagnosis.suspects)
    return route.change == "fewer" and not is_suspect and not fails_more(diagnosis)


def _describe_finding(tone: Tone, word: str, finding: FindingLine) -> Difference:
    return Difference(tone, word, finding.code, describe_finding(finding))


def _describe_route(tone: Tone, route: Route) -> Difference:
    word = f"{route.change or 'other'} calls"
    return Difference(tone, word, place_name(route.service, route.route), route.text)
