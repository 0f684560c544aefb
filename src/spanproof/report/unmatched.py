"""The entries of an old baseline that match no finding, which need not mean that they are fixed."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from spanproof.findings.durations import plural
from spanproof.findings.faults import NamedFinding
from spanproof.report.model import Report
from spanproof.report.plan import Plan


def find_unmatched(plan: Plan, findings: Iterable[NamedFinding]) -> frozenset[str]:
    """Return their identities. Codes that are ignored or not chosen were not compared."""
    known = plan.known
    if not known.is_old:
        return frozenset()
    compared = (plan.codes or set(known.baseline.values())) - known.codes
    entries = frozenset(identity for identity, code in known.baseline.items() if code in compared)
    series = (one for finding in findings for one in finding.series or (finding,))
    return entries.difference(*map(known.find_entries, series))


def describe_unmatched(n: int, command: str) -> str:
    """`command` writes the baseline again."""
    return (
        f"no finding matches {plural(n, 'entry')} of the baseline; an older release wrote it, "
        f"and may have used other names, so write it again: {command}"
    )


def note_unmatched(report: Report, command: str) -> Report:
    """Return the report with a remark on them, which goes with its first input."""
    if not (report.unmatched and report.inputs):
        return report
    first, *others = report.inputs
    remarks = *first.remarks, describe_unmatched(len(report.unmatched), command)
    return replace(report, inputs=(replace(first, remarks=remarks), *others))
