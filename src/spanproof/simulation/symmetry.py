"""One key for states that differ only in the names of exchangeable nodes (Ip & Dill 1996).

"sorted" sorts the nodes by their own states (Bošnački, Dams & Holenderski 2002): that is sound, and
leaves some twins apart. "exact" also tries every order of equal ones, and gives each orbit one key.
"""

from __future__ import annotations

from collections.abc import Hashable
from functools import cache, lru_cache
from itertools import chain, groupby, permutations, product
from typing import Any, Final

from spanproof.errors import UsageError
from spanproof.simulation.bounds import Bounds
from spanproof.simulation.snapshots import renamed
from spanproof.simulation.states import Machines

EXACT_MAX: Final = 7  # nodes
_CACHED_MAX: Final = 1 << 15


class Symmetry:
    def __init__(self, system: Machines, bounds: Bounds) -> None:
        protocol, how = system.setup.protocol, bounds.symmetry
        if not (exchangeable := protocol.space.symmetric(system.ids)):
            raise UsageError(
                f"the nodes of {protocol.name} are not interchangeable", "remove --symmetry"
            )
        if how == "sorted" and bounds.depth:
            raise UsageError(
                "--symmetry sorted cannot be combined with a depth bound", "use --symmetry exact"
            )
        if how == "exact" and len(exchangeable) > EXACT_MAX:
            raise UsageError(
                f"exact symmetry supports at most {EXACT_MAX} nodes, not {len(exchangeable)}",
                "use --symmetry sorted",
            )
        self._system, self._exact = system, how == "exact"
        self._places = tuple(system.ids.index(node) for node in exchangeable)
        self._numbers: dict[Hashable, int] = {}
        self._local, self._move, self._rank = (
            cache(self._renamed_local),
            cache(self._renamed_move),
            cache(self._own_state),
        )
        self._least = lru_cache(_CACHED_MAX)(self._least_locals)

    def key(self, row: list[int]) -> list[int]:
        """Of a packed state, and laid out as one."""
        n = len(self._system.ids)
        least, orders = self._least(tuple(row[1 : n + 1]))
        flying = row[n + 3 :]
        network = min([sorted([self._move(move, order) for move in flying]) for order in orders])
        return [row[0], *least, *row[n + 1 : n + 3], *network]

    def _least_locals(self, locals_: tuple[int, ...]) -> tuple[list[int], list[tuple[int, ...]]]:
        """The least renaming of the local states, and the orders of the nodes that give it."""
        places = self._places
        ranks = {place: self._rank(locals_[place]) for place in places}
        ranked = sorted(places, key=ranks.__getitem__)
        alike = (permutations(group) for _rank, group in groupby(ranked, key=ranks.__getitem__))
        orders = (
            [tuple(chain(*parts)) for parts in product(*alike)] if self._exact else [tuple(ranked)]
        )
        variants = []
        for order in orders:
            moved = list(locals_)
            for place, old in zip(places, order, strict=True):
                moved[place] = locals_[old]
            variants.append(([self._local(local, order) for local in moved], order))
        least = min(variants)[0]
        return least, [order for each, order in variants if each == least]

    def _number(self, snapshot: Hashable, order: tuple[int, ...]) -> int:
        ids = self._system.ids
        names = {int(ids[old]): int(ids[new]) for new, old in zip(self._places, order, strict=True)}
        return self._numbers.setdefault(renamed(snapshot, names), len(self._numbers))

    def _renamed_local(self, local: int, order: tuple[int, ...]) -> int:
        return self._number(self._system.snapshots[local], order)

    def _renamed_move(self, move: int, order: tuple[int, ...]) -> int:
        return self._number(self._system.keys[move], order)

    def _own_state(self, local: int) -> str:
        return _text(
            renamed(self._system.snapshots[local], dict.fromkeys(map(int, self._system.ids), 0))
        )


def _text(snapshot: Any) -> str:
    """The same in every process, whatever order its sets are in."""
    if isinstance(snapshot, tuple | frozenset):
        parts = map(_text, snapshot)
        return f"({' '.join(parts if isinstance(snapshot, tuple) else sorted(parts))})"
    return repr(snapshot)
