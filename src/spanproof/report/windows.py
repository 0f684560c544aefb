"""Warnings that every window would have, because they only say that some span is not there."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from spanproof.findings import Judgement
from spanproof.findings.durations import plural

_ABSENCES: Final = {  # code: what is counted, and what is assumed of it
    "structure.missing_parent": ("missing parent", "outside the window"),
    "channel.starved_receiver": ("waiting receiver", "served by a task outside the window"),
    "channel.abandoned_sender": ("waiting sender", "served by a task outside the window"),
}


def assume_outside(judgement: Judgement) -> Judgement:
    """With an assumption in place of each such code. Errors are the concern of their checks."""
    assumed = (
        f"{plural(n, noun)} {'is' if n == 1 else 'are'} {where}"
        for code, (noun, where) in _ABSENCES.items()
        if (n := judgement.counts.get(code))
    )
    return replace(
        judgement,
        findings=tuple(f for f in judgement.findings if f.code not in _ABSENCES),
        counts={code: n for code, n in judgement.counts.items() if code not in _ABSENCES},
        assumed=(*judgement.assumed, *assumed),
    )
