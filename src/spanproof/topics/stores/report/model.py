"""What a report says of one history, as data: its answers, and which of them its verdict is about.

Refuses to know files, and how an answer was found.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from spanproof.findings import Verdict
from spanproof.history import History, Transactions
from spanproof.topics.stores.decision import Answer, Assumption
from spanproof.topics.stores.together import AND, PROMISE
from spanproof.vocabulary.consistency import EDGES, LEVELS, OPERATIONS, TRANSACTIONS, VERSIONS, Edge
from spanproof.walks import reach


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Judged:
    """One history and an answer for each level; what `spanproof.consistency` returns.

    id        what the file calls it; None where it holds one history without a name
    path      the file, or "history" for one that was in memory
    history   `answers` speak of its rows
    answers   by level
    asked     levels that the verdict is about: those asked for, or the strongest ones that the
              data can answer
    notes     what was read or left out to get this history, a sentence each
    assumptions  what the answers take for granted, each with the option that changes it
    untested  why nothing in the history could have contradicted a level; "" if something could
    """

    id: str | None
    path: str
    history: History | Transactions
    answers: Mapping[str, Answer]
    asked: tuple[str, ...]
    notes: tuple[str, ...] = ()
    assumptions: tuple[Assumption, ...] = ()
    untested: str = ""

    @property
    def verdict(self) -> Verdict:
        """Of the levels asked for together: violated if any is, else unknown if any is, or
        if nothing was tested."""
        verdicts = [self.answers[level].verdict for level in self.asked]
        return Verdict.of(verdicts + [Verdict.UNKNOWN] * bool(self.untested))

    @property
    def name(self) -> str:
        """What to call it: its id, else its file."""
        return self.id or self.path

    @property
    def svg(self) -> str:
        """Its pictures as a self-contained SVG document."""
        from spanproof.topics.stores.report.svg import svg

        return svg([self])

    def _repr_svg_(self) -> str:
        return self.svg

    def __str__(self) -> str:
        from spanproof.topics.stores.report.text import render

        return render([self])


def lattice_of(judged: Judged) -> str:
    """The lattice that most of the answers belong to."""
    return max(LEVELS, key=lambda lattice: len(set(LEVELS[lattice]) & set(judged.answers)))


def edges_of(judged: Judged) -> tuple[Edge, ...]:
    """Which answer implies which."""
    joint = (level for level in judged.answers if AND in level)
    parts = (
        Edge(level, part, "by the definitions") for level in joint for part in level.split(AND)
    )
    return (*EDGES[lattice_of(judged)], *parts)


def promise(level: str, judged: Judged) -> str:
    """What a client may rely on where the level holds."""
    if AND in level:
        return PROMISE
    lattices = [lattice_of(judged), *LEVELS]
    return next((LEVELS[x][level].promises for x in lattices if level in LEVELS[x]), "")


def implied(judged: Judged, level: str) -> list[str]:
    """Answered levels that have the same verdict because this one has."""
    verdict = judged.answers[level].verdict
    up = verdict is Verdict.VIOLATED
    others = {name for name, answer in judged.answers.items() if answer.verdict is not verdict}
    ways = [(e.weaker, e.stronger) if up else (e.stronger, e.weaker) for e in edges_of(judged)]
    found = reach([level], lambda at: {to for giver, to in ways if giver == at} - others)
    return [other for other in judged.answers if other in found and other != level]


def highest(judged: Judged) -> list[str]:
    """Levels that hold, without those that others of them imply."""
    return first(judged, judged.answers, Verdict.HOLDS)


def roots(judged: Judged) -> list[str]:
    """Violated levels that no weaker violated one explains: their witnesses are worth a look."""
    return first(judged, judged.answers, Verdict.VIOLATED)


def worth_telling(judged: Judged) -> list[str]:
    """Violated levels whose evidence says most: the weakest ones, and before them one that the
    verdict is about, if fewer operations are enough to show that, or another assumption would
    excuse all of those and not this one."""
    found = roots(judged)
    sizes = {level: len(answer.rows) for level, answer in judged.answers.items()}
    simple = [x for x in judged.asked if judged.answers[x].verdict is Verdict.VIOLATED and sizes[x]]
    best = min(simple, key=lambda level: sizes[level], default="")
    if not best:
        return found
    excused = not judged.answers[best].unless and all(judged.answers[x].unless for x in found)
    if excused or all(sizes[best] < sizes[level] for level in found):
        return [best, *found]
    return found


def alike(judged: Judged, levels: list[str]) -> list[list[str]]:
    """The levels in groups that have one reason and one witness."""
    found: dict[object, list[str]] = {}
    for level in levels:
        answer = judged.answers[level]
        same = (answer.reason, answer.rows, answer.unless) if answer.reason else level
        found.setdefault(same, []).append(level)
    return list(found.values())


def apart(judged: Judged) -> list[str]:
    """That levels which hold have no order in common, where none is looked for."""
    lattices = (OPERATIONS, TRANSACTIONS, VERSIONS)
    ordered = {x for lattice in lattices for x in LEVELS[lattice] if "eventual" not in x}
    levels = [x for x in first(judged, judged.asked, Verdict.HOLDS) if x in ordered or AND in x]
    if len(levels) < 2 or judged.verdict is not Verdict.HOLDS:
        return []
    return [f"{' and '.join(levels)} were checked separately: each may hold with a different order"]


def first(judged: Judged, among: Iterable[str], verdict: Verdict) -> list[str]:
    """Levels with the verdict that no other of them implies; of those that imply each other, the
    one with the shortest name."""
    levels = [level for level in among if judged.answers[level].verdict is verdict]
    of = {level: implied(judged, level) for level in levels}
    return [
        level
        for level in levels
        if not any(
            level in of[other] and (other not in of[level] or len(other) < len(level))
            for other in levels
        )
    ]


def unknown(judged: Judged) -> list[str]:
    """Levels that nobody could decide."""
    return [level for level, a in judged.answers.items() if a.verdict is Verdict.UNKNOWN]
