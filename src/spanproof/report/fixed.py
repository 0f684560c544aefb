"""Leaves out the findings whose fixes `dev` has confirmed, before any verdict is formed."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from dataclasses import replace

from spanproof.diagnosis.causes import fold_causes
from spanproof.findings import Finding, Judgement
from spanproof.findings.faults import NamedFinding
from spanproof.report.plan import Plan


def leave_out_fixed(
    judgements: Sequence[Judgement],
    plan: Plan,
    name: Callable[[Finding], NamedFinding],
    key: Callable[[Finding], Hashable],
) -> tuple[Sequence[Judgement], list[NamedFinding]]:
    """Return the judgements of the latest code, and the findings and series that it lacks.

    A finding has the same `key` before and after its cause is marked.
    """
    if (is_fixed := plan.is_fixed) is None:
        return judgements, []
    findings, _explained = fold_causes(judgements, plan.registry, is_local=True)
    by_key = {key(finding): finding for finding in findings}
    fixed: list[NamedFinding] = []

    def is_gone(part: Finding, cause: int | None) -> bool:
        """An effect that was never seen alone goes with its cause."""
        answer = is_fixed(name(part))
        if answer is None and cause is not None:
            return is_gone(findings[cause], findings[cause].cause)
        return bool(answer)

    def find_rest(finding: Finding) -> Finding | None:
        """The series of a finding with a fix end together, and any others one by one."""
        parts = (finding,) if finding.fix else finding.series or (finding,)
        cause, rest = by_key[key(finding)].cause, []
        for part in parts:
            if is_gone(part, cause):
                fixed.append(name(part))
            else:
                rest.append(part)
        if len(rest) == len(parts):
            return finding
        return replace(rest[0], series=tuple(rest)) if rest else None

    def keep_rest(judgement: Judgement) -> Judgement:
        kept = tuple(filter(None, map(find_rest, judgement.findings)))
        counts = Counter(judgement.counts) + Counter(one.code for one in kept)
        counts -= Counter(one.code for one in judgement.findings)
        return replace(judgement, findings=kept, counts=dict(counts))

    return [*map(keep_rest, judgements)], fixed
