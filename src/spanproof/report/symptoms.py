"""What happened to the user's system, in a few words: it stands in a report's first line."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from spanproof.findings import Harm, Judgement
from spanproof.findings.durations import plural
from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.printable import printable
from spanproof.findings.rates import Entered, Rate, measure_rate
from spanproof.report.model import Report
from spanproof.topics.registry import Registry
from spanproof.vocabulary.otlp import SpanKind

_NAME_MAX: Final = 50
_BRIEF_MAX: Final = 200
_ROOM: Final = 100  # characters after which further symptoms are only named
_SYMPTOMS_MAX: Final = 4


def outline_unlisted(judgements: Iterable[Judgement], registry: Registry) -> Iterator[NamedFinding]:
    """The findings beyond the limit of a list, with only what their symptom is made of."""
    for finding in (finding for each in judgements for finding in each.unlisted):
        if (about := registry.about(finding.code)).symptom:
            yield NamedFinding(
                code=finding.code,
                severity=finding.severity,
                message="",
                trace_id="",
                spans=(),
                evidence={},
                about=about,
                impact=finding.impact,
                blamed=finding.services,
                place=finding.place,
                callee=finding.callee,
                tests=tuple(finding.cases.tests) if finding.cases else (),
            )


def describe_symptoms(faults: Sequence[Fault], report: Report) -> str:
    """ "3 % of 2,400 requests fail in calls to cart; N+1 calls in web", worst first."""
    by_code = _group_by_code(faults, report.unlisted)
    # What users see comes first, although the retries around a failure do more harm.
    kinds = sorted(by_code, key=lambda alike: not any(map(_fails_requests, alike)))
    named: list[str] = []
    for findings in kinds[:_SYMPTOMS_MAX]:
        has_room = sum(map(len, named)) < _ROOM
        named.append(_describe(findings, report, is_first=not named, has_room=has_room))
    return "; ".join(named) + ("; …" if len(kinds) > _SYMPTOMS_MAX else "")


def _group_by_code(
    faults: Sequence[Fault], unlisted: Sequence[NamedFinding]
) -> list[list[NamedFinding]]:
    """For each code that has a symptom, all findings with its worst harm, listed or not."""
    by_code: dict[str, list[NamedFinding]] = {}
    for fault in faults:
        example = fault.example
        if example.about.symptom and example.harm is not Harm.MINOR:
            alike = by_code.setdefault(example.code, [])
            if not alike or alike[0].harm is example.harm:
                alike += fault.own
    kinds = {(f.code, f.harm, f.impact.is_later) for alike in by_code.values() for f in alike}
    for finding in unlisted:
        if (finding.code, finding.harm, finding.impact.is_later) in kinds:
            by_code[finding.code].append(finding)
    return list(by_code.values())


def _fails_requests(finding: NamedFinding) -> bool:
    """Not only queued and background work, for which no user waits."""
    if finding.harm is not Harm.FAILURE or finding.impact.is_background:
        return False
    receivers = (receiver for (receiver, _route), _n in finding.impact.requests)
    return any(is_root and kind != SpanKind.CONSUMER for _service, kind, is_root in receivers)


def _measure_together(findings: list[NamedFinding], report: Report) -> Rate | None:
    """A request that fails is counted under only one finding. Others may have several."""
    join = Entered.add if findings[0].harm is Harm.FAILURE else Entered.unite
    return measure_rate(join(one.impact.entered for one in findings), dict(report.requests))


def _describe(
    findings: list[NamedFinding], report: Report, *, is_first: bool, has_room: bool
) -> str:
    worst, places = findings[0], _name_places(findings)
    symptom = worst.about.symptom.format(places)
    brief = _add_brief(findings) if has_room else ""
    if all(one.tests for one in findings):  # how many requests a suite makes means nothing
        tests = plural(len({test for one in findings for test in one.tests}), "test")
        return f"{symptom}, in {tests}{brief}" if is_first else symptom + brief
    if any(map(_fails_requests, findings)):
        return _describe_failed_requests(findings, report)
    if worst.harm is Harm.FAILURE:
        what = _name_jobs(findings) if any(one.impact.requests for one in findings) else "requests"
        symptom = f"{what} fail in {places}"
    is_counted = is_first and all(one.impact.entered for one in findings)
    if is_counted and (rate := _measure_together(findings, report)) and rate.n_requests > 1:
        symptom += f", in {rate}"
    return symptom + brief


def _describe_failed_requests(findings: list[NamedFinding], report: Report) -> str:
    of_jobs = [f for f in findings if f.impact.requests and not _fails_requests(f)]
    of_users = [f for f in findings if not f.impact.requests or _fails_requests(f)]
    if not (rate := _measure_together(of_users, report)):
        return f"errors in {_name_places(findings)}{_add_brief(findings)}"
    verb = "fails" if rate.n_affected == 1 and "%" not in str(rate) else "fail"
    symptom = f"{rate} {verb} in {_name_places(of_users)}"
    jobs = [f"{_name_jobs(of_jobs)} fail in {_name_places(of_jobs)}"] if of_jobs else []
    return "; ".join([symptom + _add_brief(of_users), *jobs])


def _name_jobs(findings: list[NamedFinding]) -> str:
    return "background tasks" if all(one.impact.is_background for one in findings) else "jobs"


def _add_brief(findings: list[NamedFinding]) -> str:
    """What happens in the first of them, which is the worst."""
    brief = findings[0].brief
    is_one_of_several = any(one.brief != brief for one in findings)
    return brief and f"{', for example' * is_one_of_several}: {printable(brief, _BRIEF_MAX)}"


def _name_places(findings: list[NamedFinding]) -> str:
    """Name one or two places. A service and the calls to it count as one."""
    by_service: dict[str, NamedFinding] = {}
    for finding in findings:
        by_service.setdefault(finding.callee or _find_place(finding), finding)
    first, *others = by_service.values()
    if not others:
        return _name_place(first)
    if len(others) > 1:
        return f"{_name_place(first)} and {len(others):,} more services"
    (second,) = others
    if first.callee and second.callee:  # "in calls to cart and mail"
        room = _NAME_MAX - len(second.place) + len(second.callee)
        return f"{_name_place(first)} and {printable(second.callee, room)}"
    if first.callee:  # without "in", the second would read as a callee too
        return f"{_name_place(first)} and in {_name_place(second)}"
    return f"{_name_place(first)} and {_name_place(second)}"


def _find_place(finding: NamedFinding) -> str:
    return finding.place or next(iter(finding.services), "")


def _name_place(finding: NamedFinding) -> str:
    return printable(_find_place(finding), _NAME_MAX) or "a service"
