"""What is said of a history and of each level, in words.

Decides what comes first: the strongest level that holds. Refuses to know how text is laid out.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from spanproof.findings import Verdict
from spanproof.findings.durations import plural
from spanproof.findings.lists import join_all
from spanproof.findings.printable import printable
from spanproof.topics.stores.levels import are_adjectives
from spanproof.topics.stores.report.model import Judged, first, highest
from spanproof.topics.stores.untested import explain_untested

SIGNS: Final = {Verdict.HOLDS: "✓", Verdict.VIOLATED: "✗", Verdict.UNKNOWN: "?"}
_SENTENCE_MAX: Final = 2000
_WORD_MAX: Final = 80
_LONG_WORDS: Final = re.compile(rf"(\S{{{_WORD_MAX}}})\S+")


def headline(judged: Judged) -> str:
    """What the verdict is about, and the strongest level that holds."""
    of = {verdict: first(judged, judged.asked, verdict) for verdict in Verdict}
    if judged.verdict is Verdict.HOLDS:
        return join_all(of[Verdict.HOLDS])
    if judged.untested and not of[Verdict.VIOLATED]:
        return printable(explain_untested(judged.history).why, _SENTENCE_MAX)
    told = []
    if of[Verdict.VIOLATED]:
        provisos = {
            answer.proviso
            for answer in map(judged.answers.__getitem__, judged.asked)
            if answer.verdict is Verdict.VIOLATED
        }
        unless = printable(provisos.pop(), _SENTENCE_MAX) if len(provisos) == 1 else ""
        broken = of[Verdict.VIOLATED]
        text = (
            f"not {join_all(broken, 'or')}"
            if are_adjectives(broken)
            else f"violates {join_all(broken)}"
        )
        told.append(text + unless)
    if of[Verdict.UNKNOWN]:
        told.append(f"unknown whether {_holding(of[Verdict.UNKNOWN])}")
    if held := highest(judged):
        told.append(f"but {_holding(held)}")
    return ", ".join(told)


def _holding(levels: Sequence[str]) -> str:
    """Levels as a claim: "sequential", "prefix holds", "cm and ccv hold"."""
    verb = "" if are_adjectives(levels) else " holds" if len(levels) == 1 else " hold"
    return join_all(levels) + verb


def summary(histories: Sequence[Judged]) -> str:
    """What there is to say of one history; of several how many have which verdict."""
    if len(histories) == 1:
        return headline(histories[0])
    verdicts = [judged.verdict for judged in histories]
    counts = [f"{verdicts.count(v):,} {v.word}" for v in Verdict if v in verdicts]
    return f"{plural(len(histories), 'history')}: {', '.join(counts)}"


def overall(histories: Iterable[Judged]) -> Verdict:
    """The verdict on all histories together."""
    return Verdict.of([judged.verdict for judged in histories])


def reason(judged: Judged, level: str) -> str:
    """Why the level is violated or unknown, its anomaly first; long names are cut."""
    answer = judged.answers[level]
    told = printable(_LONG_WORDS.sub(r"\1…", answer.reason), _SENTENCE_MAX)
    told += printable(answer.proviso, _SENTENCE_MAX)
    if answer.anomaly:
        told = f"{printable(answer.anomaly)}: {told}"
    return told


def assumed(histories: Iterable[Judged]) -> list[str]:
    """A line for each assumption of these histories."""
    every = dict.fromkeys(each for judged in histories for each in judged.assumptions)
    return [f"assumed: {printable(str(each), _SENTENCE_MAX)}" for each in every]
