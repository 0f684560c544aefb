"""What a judge of one level found, in numbers of accesses."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Numbers
from spanproof.findings import Verdict

NOBODY: Final = np.zeros(0, np.int64)


class Shown(NamedTuple):
    """`algorithm` and `evidence` as in `Answer`; `lacking`: its reason, where nobody can tell.

    order    holds: accesses in an order that explains them
    views    holds: rows of the history, by row of its processes or keys
    accused  violated: accesses that violate the level together, the likeliest first
    """

    verdict: Verdict
    algorithm: str
    order: Numbers | None = None
    views: Mapping[int, Int64] = {}
    accused: Numbers = NOBODY
    lacking: str = ""
    evidence: Mapping[str, Any] = {}


def lacking(algorithm: str, what: str) -> Shown:
    """Nobody can tell."""
    return Shown(Verdict.UNKNOWN, algorithm, lacking=what)


def accuse(algorithm: str, accesses: Numbers | list[int]) -> Shown:
    """These violate the level."""
    return Shown(Verdict.VIOLATED, algorithm, accused=np.asarray(accesses, np.int64))
