"""The laws of scaling, each as a sum of terms whose weights are never negative.

Decides what a law says and what its parameters are called. With X the speed-up or the throughput
on N workers, and w the weights:

    N / X = w · terms      what each unit of work costs all workers together: Amdahl, USL
    X     = w · terms      Gustafson

A weight that may not be negative is a parameter that stays in its bounds: Amdahl's serial part in
0 to 1, the USL's contention in 0 to 1 and its coherency at 0 or more. All have a scale γ, the value
on one worker, since what hands tasks out costs something there too. Refuses to know data.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Float64


class Law(NamedTuple):
    """A row of the table; `parameters` gives one column for each name, from weights in rows."""

    title: str
    formula: str
    terms: Callable[[Float64], Float64]  # of N; a row each
    reciprocal: bool
    names: tuple[str, ...]
    parameters: Callable[[Float64], Float64]
    counts_min: int  # of different N without which nothing can be said
    source: str

    def value(self, weights: Float64, n: Float64) -> Float64:
        """X on each of n workers, a row for each row of weights."""
        told = weights @ self.terms(n)
        if not self.reciprocal:
            return told
        return np.divide(n, told, out=np.full(told.shape, np.inf), where=told > 0)


def _usl(w: Float64) -> Float64:
    whole = w[:, 0] + w[:, 1]
    return np.stack([w[:, 1] / whole, w[:, 2] / whole], axis=1)


def _share(w: Float64) -> Float64:
    return (w[:, 1] / (w[:, 0] + w[:, 1]))[:, None]


LAWS: Final = {
    "linear": Law(
        "Linear",
        "γN",
        lambda n: np.stack([np.ones_like(n)]),
        True,
        (),
        lambda w: np.zeros((len(w), 0)),
        2,
        "what perfect scaling is",
    ),
    "amdahl": Law(
        "Amdahl",
        "γ / (s + (1 − s)/N)",
        lambda n: np.stack([np.ones_like(n), n]),
        True,
        ("serial",),
        _share,
        3,
        "Amdahl 1967, Validity of the single processor approach",
    ),
    "usl": Law(
        "USL",
        "γN / (1 + α(N − 1) + βN(N − 1))",
        lambda n: np.stack([np.ones_like(n), n, n * (n - 1)]),
        True,
        ("contention", "coherency"),
        _usl,
        4,
        "Gunther 2007, Guerrilla Capacity Planning, ch. 4",
    ),
    "gustafson": Law(
        "Gustafson",
        "γ(N − s′(N − 1))",
        lambda n: np.stack([n, np.ones_like(n)]),
        False,
        ("serial",),
        _share,
        3,
        "Gustafson 1988, Reevaluating Amdahl's law",
    ),
}
"""Of work that stays the same, all but the last; of work that grows with the workers, the last."""
