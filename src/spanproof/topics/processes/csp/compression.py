"""The compression functions of CSPm, each computed once for all systems of the same shape.

Each preserves traces, stable failures and divergences, so it is sound inside every CSP operator.
A shape is a network with its events numbered. Replicas that differ by a one-to-one renaming
therefore share a result. So do the levels of a recursion that doubles a network, once its
compressed halves repeat.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from typing import Final

import numpy as np

from spanproof.topics.processes.bisimulation.quotients import quotient
from spanproof.topics.processes.csp.formats import Rule
from spanproof.topics.processes.csp.machines import terminating
from spanproof.topics.processes.lts.bounds import Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU, TICK
from spanproof.topics.processes.refinement import compressions

_Pass = Callable[[Lts, Bounds], Lts]


def _modulo(relation: str) -> _Pass:
    return lambda lts, bounds: quotient(lts, relation, bounds)[0]


AUTOMATIC: Final = "dp-branching"
PASSES: Final[dict[str, Sequence[_Pass]]] = {
    AUTOMATIC: [_modulo(AUTOMATIC)],
    "explicate": [],
    "sbisim": [_modulo("strong")],
    "dbisim": [_modulo("dp-delay")],
    "wbisim": [_modulo("dp-weak")],
    "tau_loop_factor": [compressions.tau_loop_factor],
    "diamond": [compressions.diamond],
    "sbdia": [compressions.diamond, _modulo("strong")],
    "normal": [compressions.normal],
    "model_compress": [compressions.model_compress],
}


class Compressor:
    """Remembers its results by shape. They are `terminating`, and use all their labels."""

    def __init__(self, bounds: Bounds) -> None:
        self._bounds = bounds
        self._results: dict[Hashable, tuple[Lts, list[int]]] = {}

    def system(self, function: str, lts: Lts) -> Lts:
        """A transition system, compressed."""
        return self._once(function, _shape(lts), lts.ids, lambda: lts)

    def network(
        self,
        function: str,
        components: Sequence[Lts],
        rules: Sequence[Rule],
        explore: Callable[[], Lts],
    ) -> Lts:
        """A network, compressed. It is explored only if its shape is new."""
        ids, numbers = [component.ids for component in components], {TAU: 0}
        numbered = [
            (numbers.setdefault(rule.label, len(numbers)), *[(c, ids[c][a]) for c, a in rule.parts])
            for rule in rules
        ]
        return self._once(function, (*map(_shape, components), *numbered), numbers, explore)

    def _once(
        self, function: str, shape: Hashable, numbers: dict[str, int], explore: Callable[[], Lts]
    ) -> Lts:
        key, labels = (function, shape, numbers.get(TICK)), list(numbers)
        if (result := self._results.get(key)) is None:
            lts = explore()
            for compress in PASSES[function]:
                lts = compress(lts, self._bounds)
            lts = terminating(lts.over(labels))
            used = np.bincount(lts.label, minlength=1) > 0
            used[0] = True
            dense = (np.cumsum(used) - 1).astype(np.int32)[lts.label]
            result = Lts((), lts.offsets, dense, lts.target), np.flatnonzero(used).tolist()
            self._results[key] = result
        lts, kept = result
        return Lts(tuple([labels[i] for i in kept]), lts.offsets, lts.label, lts.target)


def _shape(lts: Lts) -> Hashable:
    return lts.initial, lts.offsets.tobytes(), lts.label.tobytes(), lts.target.tobytes()
