"""Revisions of rules: an upgrade must not fail a build whose baseline is older than a rule.

A rule gets a new revision when it begins to find more than a release did. Each finding states the
first revision that makes it (`Impact.revision`), and a baseline records the revisions that wrote
it. A finding of a later revision is shown, but fails nothing until the baseline is written again.
The same holds for a finding that earlier probes could not see (former_names.py).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Final

from spanproof.findings import Finding, Judgement
from spanproof.report.former_names import was_unseen, was_unseen_later
from spanproof.report.gate import Gate
from spanproof.topics.registry import REVISIONS

_NOTICE: Final = (
    "The rule did not find this when the baseline was written, so it does not fail the check."
)


def find_outdated(recorded: Mapping[str, int]) -> dict[str, int]:
    """Return a baseline's revision of each rule that has grown since."""
    return {code: old for code, now in REVISIONS.items() if (old := recorded.get(code, 1)) < now}


def mark_later(judgement: Judgement, outdated: Mapping[str, int]) -> Judgement:
    """Mark the findings that the baseline's revisions could not make, and list them last.

    A finding that joins several series is later only if each of them is. Those that the baseline
    knows must have been taken out.
    """

    def is_later(series: Finding) -> bool:
        first = series.impact.revision
        spans = [*filter(None, (judgement.spans[row].former for row in series.rows))]
        is_unseen = was_unseen(series.code, spans) or was_unseen_later(series.code, spans, outdated)
        return is_unseen or first > outdated.get(series.code, first)

    def mark(finding: Finding) -> Finding:
        if not all(map(is_later, finding.series or (finding,))):
            return finding
        impact = finding.impact._replace(is_later=True)
        return replace(finding, impact=impact, details=(_NOTICE, *finding.details))

    findings = sorted(map(mark, judgement.findings), key=lambda finding: finding.impact.is_later)
    return replace(judgement, findings=tuple(findings))


def spare_later(gate: Gate, judgements: Iterable[Judgement]) -> Gate:
    """Return a gate that also lets a code pass if only its later findings would fail it."""
    later, failing = set(), set()
    for finding in (finding for each in judgements for finding in each.findings):
        if finding.impact.is_later:
            later.add(finding.code)
        elif gate.stops(finding.code, finding.severity):
            failing.add(finding.code)
    return gate._replace(later_codes=gate.later_codes | (later - failing))
