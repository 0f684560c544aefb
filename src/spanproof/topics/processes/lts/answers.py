"""The answer to a comparison of two processes, with its evidence."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from spanproof.findings.verdicts import Verdict

Question = Literal["equivalence", "preorder"]
Side = Literal["left", "right"]


class Related(NamedTuple):
    """The relation behind a "yes", checked against its definition.

    `rows()` gives states of the left and of the right system, by number or as terms. For a
    (bi)simulation each state is related to each of the other side; for traces and failures
    the set as a whole is.
    """

    summary: str  # "a bisimulation with 12 classes"
    rows: Callable[[], Iterable[tuple[Sequence[int | str], Sequence[int | str]]]]


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer:
    """The result of comparing two processes, `left` and `right`, with its evidence.

    For a preorder, the question is whether `right` allows everything that `left` does. The evidence
    depends on `verdict`:

    - Holds: `related` is the relation between the states that proves it.
    - Violated: the process `side` satisfies `formula`, or it can perform `trace` and then refuse
      all events in `refusal` or diverge. The other process cannot.
    - Unknown: `reason` names the limit that was reached.

    With the first two verdicts, a `reason` explains why the evidence is missing.
    """

    question: Question
    relation: str
    verdict: Verdict
    side: Side | None = None
    formula: str | None = None
    trace: tuple[str, ...] | None = None
    refusal: tuple[str, ...] | None = None
    divergence: bool = False
    related: Related | None = None
    reason: str = ""
