"""Warnings that every window would have, because they only say that some span is not there."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from spanproof.findings import Code, Judgement
from spanproof.findings.durations import plural


def assume_outside(judgement: Judgement, codes: Mapping[str, Code]) -> Judgement:
    """With an assumption in place of each such code. Errors are the concern of their checks."""
    absences = {code: about.absence for code, about in codes.items() if about.absence}
    assumed = (
        f"{plural(n, noun)} {'is' if n == 1 else 'are'} {where}"
        for code, (noun, where) in absences.items()
        if (n := judgement.counts.get(code))
    )
    return replace(
        judgement,
        findings=tuple(f for f in judgement.findings if f.code not in absences),
        counts={code: n for code, n in judgement.counts.items() if code not in absences},
        assumed=(*judgement.assumed, *assumed),
    )
