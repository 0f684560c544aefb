"""What happened to the user's system, in a few words: it stands in a report's first line."""

from __future__ import annotations

from collections.abc import Sequence
from operator import add
from typing import Final

from spanproof.findings import Harm
from spanproof.findings.durations import plural
from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.harm import Receiver, describe_share, find_share, unite
from spanproof.findings.printable import printable
from spanproof.report.model import Report
from spanproof.vocabulary.otlp import SpanKind

_NAME_MAX: Final = 50
_BRIEF_MAX: Final = 200
_ROOM: Final = 100  # characters after which further symptoms are only named
_SYMPTOMS_MAX: Final = 4


def describe_symptoms(faults: Sequence[Fault], report: Report) -> str:
    """ "3 % of 2,400 requests fail in calls to cart; N+1 calls in web", worst first."""
    by_code: dict[str, list[NamedFinding]] = {}
    for fault in faults:
        example = fault.example
        if example.about.symptom and example.harm is not Harm.MINOR:
            alike = by_code.setdefault(example.code, [])
            if not alike or alike[0].harm is example.harm:
                alike += fault.own
    # What users see comes first, although the retries around a failure do more harm.
    kinds = sorted(by_code.values(), key=lambda alike: not _count_failed_requests(alike))
    named: list[str] = []
    for findings in kinds[:_SYMPTOMS_MAX]:
        has_room = sum(map(len, named)) < _ROOM
        named.append(_describe(findings, report, is_first=not named, has_room=has_room))
    return "; ".join(named) + ("; …" if len(by_code) > _SYMPTOMS_MAX else "")


def _count_failed_requests(findings: list[NamedFinding]) -> dict[tuple[Receiver, str], int]:
    """Without queued and background work, for which no user waits. Each request counts once."""
    failing = (f.impact for f in findings if f.harm is Harm.FAILURE and not f.impact.is_background)
    failed = unite((dict(impact.requests) for impact in failing), add)
    return {key: n for key, n in failed.items() if key[0][2] and key[0][1] != SpanKind.CONSUMER}


def _describe(
    findings: list[NamedFinding], report: Report, *, is_first: bool, has_room: bool
) -> str:
    worst = findings[0]
    received, listed = dict(report.requests), [f for f in report.findings if f.code == worst.code]
    is_cut = len(listed) < report.counts.get(worst.code, 0) and listed[-1].harm is worst.harm
    if all(one.tests for one in findings):  # how many requests a suite makes means nothing
        tests = plural(len({test for one in findings for test in one.tests}), "test")
        share = f", in {'at least ' * is_cut}{tests}" * is_first
        symptom = worst.about.symptom.format(_name_places(findings))
        return symptom + share + _add_brief(findings) * has_room
    if failed := _count_failed_requests(findings):
        return _describe_failed_requests(findings, failed, received, is_cut=is_cut)
    symptom = worst.about.symptom.format(_name_places(findings))
    if worst.harm is Harm.FAILURE:
        what = _name_jobs(findings) if any(one.impact.requests for one in findings) else "requests"
        symptom = f"{what} fail in {_name_places(findings)}"
    entered = [dict(one.impact.entered or one.impact.requests) for one in findings]
    united = unite(entered, add if worst.harm is Harm.FAILURE else max)
    if is_first and all(entered) and (share := describe_share(united, received)):
        symptom += f", in {'at least ' * is_cut}{share}"
    return symptom + _add_brief(findings) * has_room


def _describe_failed_requests(
    findings: list[NamedFinding],
    failed: dict[tuple[Receiver, str], int],
    received: dict[Receiver, int],
    *,
    is_cut: bool,
) -> str:
    of_jobs = [f for f in findings if f.impact.requests and not _count_failed_requests([f])]
    of_users = [f for f in findings if not f.impact.requests or _count_failed_requests([f])]
    rate, noun = find_share(failed, received)
    if not rate.n_requests:  # the spans of spanproof's own runtime begin no request
        return f"errors in {_name_places(findings)}{_add_brief(findings)}"
    share = f"at least {rate.spell(noun)}" if is_cut else rate.spell(noun)
    verb = "fails" if rate.n_affected == 1 and "%" not in str(rate) else "fail"
    symptom = f"{share} {verb} in {_name_places(of_users)}"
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
