"""What happened to the user's system, in a few words: it leads a report without errors."""

from __future__ import annotations

from collections.abc import Sequence
from operator import add
from typing import Final

from spanproof.findings import Harm
from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.harm import Rate, unite
from spanproof.findings.printable import printable
from spanproof.report.model import Report

_NAME_MAX: Final = 50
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
    named = [
        _describe(findings, report, is_first=not nth)
        for nth, findings in enumerate([*by_code.values()][:_SYMPTOMS_MAX])
    ]
    return "; ".join(named) + ("; …" if len(by_code) > _SYMPTOMS_MAX else "")


def _describe(findings: list[NamedFinding], report: Report, *, is_first: bool) -> str:
    worst, places = findings[0], _name_places(findings)
    requests, listed = dict(report.requests), [f for f in report.findings if f.code == worst.code]
    is_cut = len(listed) < report.counts.get(worst.code, 0) and listed[-1].harm is worst.harm
    affected = [dict(finding.impact.requests) for finding in findings]
    if worst.harm is Harm.FAILURE and not any(affected):
        return f"requests fail in {places}"
    if worst.harm is Harm.FAILURE:  # each request counts for one finding
        rate = Rate.of(unite(affected, add), requests)
        is_one = rate.n_affected == 1 and "%" not in str(rate)
        return f"{'at least ' * is_cut}{rate} fail{'s' * is_one} in {places}"
    symptom, united = worst.about.symptom.format(places), unite(affected)
    rate, services = Rate.of(united, requests), {receiver[0] for receiver, _route in united}
    # A request that passes through two services would count twice.
    has_rate = is_first and all(affected) and len(services) == 1 and rate.n_requests > 1
    return f"{symptom}, in {'at least ' * is_cut}{rate}" if has_rate else symptom


def _name_places(findings: list[NamedFinding]) -> str:
    by_service: dict[str, str] = {}
    for finding in findings:
        place = finding.place or next(iter(finding.services), "")
        by_service.setdefault(place.removeprefix("calls to "), place)
    first, *others = [printable(name, _NAME_MAX) or "a service" for name in by_service.values()]
    if len(others) > 1:
        return f"{first} and {len(others):,} more services"
    if first.startswith("calls to ") and others:
        is_call = others[0].startswith("calls to ")
        return (
            f"{first} and {others[0].removeprefix('calls to ') if is_call else f'in {others[0]}'}"
        )
    return " and ".join([first, *others])
