"""Shrinks a failing schedule with ddmin (Zeller & Hildebrandt 2002), then simplifies its setup.

ddmin removes requests, faults and other steps; then delays, settings and nodes are dropped. The
caller decides whether a candidate still fails: the same property must fail at the same kind of
event. The result is 1-minimal, so removing any single step makes the failure disappear.

A schedule that still has more than 35 steps depends on a history that deletion cannot remove. A
guided search then looks for the same failure from the start, in simpler setups.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import combinations, islice
from typing import Final

from spanproof.protocols import Settings
from spanproof.simulation.guided import searched
from spanproof.simulation.schedules import Replay, Step
from spanproof.simulation.setup import Setup

_PHASES: Final = (("request",), ("fault",), ("deliver", "redeliver", "timer", "sync"), None)
_PAIRS_UP_TO: Final = 60  # steps, among which every two and every short stretch are tried as well
_REMOVALS_MAX: Final = 40
_SHORT, _SEARCHES = 35, 2000  # steps that are short enough; runs that look for fewer


def shrunk(
    failing: Replay, fails: Callable[[Replay], bool], progress: Callable[[int], None]
) -> Replay:
    """O(n²) replays at worst for n steps, and mostly O(n log n)."""
    best = _minimal(_Shrinker(failing, fails, progress))
    if len(best.taken) <= _SHORT or any(step.kind == "calm" for step in best.taken):
        return best
    setup = best.world.setup
    setups = [*_plainer(setup), setup]
    for found in islice(searched(lambda draw: setups[draw % len(setups)], setup.seed), _SEARCHES):
        if fails(found):
            other = _minimal(_Shrinker(found, fails, progress))
            best = min(best, other, key=lambda replay: len(replay.taken))
            if len(best.taken) <= _SHORT:
                break
    return best


def _plainer(setup: Setup) -> Iterator[Setup]:
    """On three nodes at most: with every switch off, and with every count at its least too."""
    for kinds in ((bool,), (bool, int), (bool, int)):
        choices = setup.protocol.settings
        settings = {
            name: min(choices[name]) if type(value) in kinds else value
            for name, value in vars(setup.settings).items()
        }
        fitting = (
            Settings(**settings) if setup.protocol.fits(Settings(**settings)) else setup.settings
        )
        yield replace(setup, n_nodes=min(setup.n_nodes, 3), settings=fitting)


def _minimal(shrinker: _Shrinker) -> Replay:
    before = None
    while before is not shrinker.best:
        before = shrinker.best
        shrinker.simplify()
        for kinds in _PHASES:
            shrinker.remove(kinds)
        if before is shrinker.best and len(before.taken) <= _PAIRS_UP_TO:
            shrinker.remove_together()
    return shrinker.best


class _Shrinker:
    def __init__(
        self, best: Replay, fails: Callable[[Replay], bool], progress: Callable[[int], None]
    ) -> None:
        self.best, self._fails, self._progress = best, fails, progress

    def _try(self, steps: list[Step], setup: Setup | None = None) -> bool:
        replay = Replay(setup or self.best.world.setup, steps)
        if failed := self._fails(replay):
            self.best = replay
            self._progress(len(replay.taken))
        return failed

    def remove(self, kinds: tuple[str, ...] | None) -> None:
        """Ever smaller stretches of the steps of these kinds, from the end."""

        def places() -> list[int]:
            return [
                at for at, step in enumerate(self.best.taken) if kinds is None or step.kind in kinds
            ]

        size = len(places())
        while size:
            end = len(places())
            while end > 0:
                dropped = set(places()[max(end - size, 0) : end])
                if dropped:
                    self._try(
                        [step for at, step in enumerate(self.best.taken) if at not in dropped]
                    )
                end -= size
            size //= 2

    def remove_together(self) -> None:
        """Steps that only go together, as a request and its answer, or a whole election."""
        steps = self.best.taken
        for first, last in combinations(range(len(steps)), 2):
            between = steps[first + 1 : last]
            for kept in ([], between) if between else ([],):
                if self._try([*steps[:first], *kept, *steps[last + 1 :]]):
                    return

    def simplify(self) -> None:
        """No delays, a disk that takes no time, plain settings, fewer nodes."""
        setup, steps = self.best.world.setup, self.best.taken
        if any(step.at for step in steps):
            self._try([step._replace(at=0) for step in steps])
        if setup.conditions.disk:
            self._try(self.best.taken, replace(setup, conditions=replace(setup.conditions, disk=0)))
        if any(step.kind == "calm" for step in steps):  # other settings promise less of the end
            return
        for name, value in vars(setup.settings).items():
            now = self.best.world.setup
            plain = Settings(**{**vars(now.settings), name: False})
            if (
                value is True
                and len(set(now.protocol.settings[name])) > 1
                and now.protocol.fits(plain)
            ):
                self._try(self.best.taken, replace(now, settings=plain))
        any(self._try(*fewer) for fewer in islice(self._fewer_nodes(), _REMOVALS_MAX))

    def _fewer_nodes(self) -> Iterator[tuple[list[Step], Setup]]:
        """Without two nodes, which keeps majorities alike, or without one; the rest renumbered."""
        setup, steps = self.best.world.setup, self.best.taken
        for n_gone in (2, 1):
            if setup.n_nodes - n_gone < 2:
                continue
            smaller = replace(setup, n_nodes=setup.n_nodes - n_gone)
            busy = sorted(
                setup.ids[-setup.n_nodes :], key=lambda node: sum(s.node == node for s in steps)
            )
            for gone in combinations(busy, n_gone):
                kept = [node for node in setup.ids if node not in gone]
                new = {-1: -1, **dict(zip(kept, smaller.ids, strict=True))}
                yield (
                    [_renamed(s, new) for s in steps if s.node in new and s.source in new],
                    smaller,
                )


def _renamed(step: Step, new: dict[int, int]) -> Step:
    what = step.what._replace(node=new[step.node]) if step.kind == "fault" else step.what
    return step._replace(node=new[step.node], source=new[step.source], what=what)
