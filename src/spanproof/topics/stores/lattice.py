"""What one level's answer says of the others: whatever is stronger is weaker as well.

Decides nothing but implications. Refuses to let two answers contradict each other: that would be
a mistake of ours, and is raised as one.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace

from spanproof.findings import Verdict
from spanproof.topics.stores.decision import Answer
from spanproof.vocabulary.consistency import Edge
from spanproof.walks import reach


class ContradictionError(AssertionError):
    """A level holds and one that it implies does not. Never anybody's data."""


def settled(answers: Iterable[Answer], edges: Sequence[Edge]) -> dict[str, Answer]:
    """The answers, and those that follow from them, by level.

    "holds" goes to what is weaker, "violated" to what is stronger; an unknown gives way to
    either. Raises ContradictionError. O(levels · edges).
    """
    found = {answer.level: answer for answer in answers}
    changed = True
    while changed:
        changed = False
        for stronger, weaker, _source in edges:
            for giver, taker, verdict in (
                (stronger, weaker, Verdict.HOLDS),
                (weaker, stronger, Verdict.VIOLATED),
            ):
                given, taken = found.get(giver), found.get(taker)
                if given is None or given.verdict is not verdict:
                    continue
                if taken is None or taken.verdict is Verdict.UNKNOWN:
                    found[taker] = _imply(given, taker)
                    changed = True
                elif taken.verdict is not verdict:
                    raise ContradictionError(
                        f"{stronger} holds ({found[stronger].algorithm}) and {weaker} does not "
                        f"({found[weaker].algorithm}: {found[weaker].reason})"
                    )
    return found


def with_weaker(levels: Iterable[str], edges: Sequence[Edge]) -> set[str]:
    """These levels and all that they imply."""
    return set(reach(levels, lambda level: (e.weaker for e in edges if e.stronger == level)))


def strongest(answers: Mapping[str, Answer], edges: Sequence[Edge]) -> list[str]:
    """Levels that hold and that no other level that holds implies."""
    held = [level for level, answer in answers.items() if answer.verdict is Verdict.HOLDS]
    above = {level: {e.stronger for e in edges if e.weaker == level} for level in held}
    below = {level: {e.weaker for e in edges if e.stronger == level} for level in held}
    return [x for x in held if not (above[x] - below[x]) & set(held)]


def _imply(answer: Answer, level: str) -> Answer:
    """Return the answer as that of another level, naming the one that was decided, and how."""
    if answer.implied_by:
        return replace(answer, level=level)
    algorithm = f"implied by {answer.level} ({answer.algorithm})"
    return replace(answer, level=level, algorithm=algorithm, implied_by=answer.level)
