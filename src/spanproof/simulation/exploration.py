"""All interleavings of a small configuration, by a search that remembers states.

Sound and complete within its bounds. *Always* must hold in every state, *sometimes* in one.
*Eventually* fails on a fair run that never gets there. This module holds the question and the
answer, and repeats the `search` until the assumptions of `reduction`, `twins` or `clocks` hold.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from spanproof.errors import UsageError
from spanproof.simulation.bounds import STATES_MAX, Bounds, Counterexample, Exploration
from spanproof.simulation.clocks import TICKS_MAX, Grid, RegridError, TimedSystem, Timing
from spanproof.simulation.draws import VALUES_MAX
from spanproof.simulation.outside import Outside
from spanproof.simulation.reduction import Reduction
from spanproof.simulation.search import Search
from spanproof.simulation.setup import Setup
from spanproof.simulation.states import System
from spanproof.simulation.timed_search import TimedSearch
from spanproof.simulation.twins import compare_twins
from spanproof.simulation.views import Goal, Views

__all__ = ["STATES_MAX", "Bounds", "Counterexample", "Exploration", "explored"]
_AMPLE_NODES_MAX: Final = 62  # the bits of a word
_REFINEMENTS_MAX: Final = 3  # of the tick, where rounding leaves a property open


def explored(setup: Setup, bounds: Bounds, progress: Callable[[int], None]) -> Exploration:
    """Breadth first, so that a counterexample is a shortest one, or with clocks an earliest one;
    with sorted symmetry depth first, as Stateright does. O(transitions). Raises UsageError."""
    space = setup.protocol.space
    goals = [Goal("sometimes", *each, sought=True) for each in space.sometimes.items()]
    goals += [Goal("always", *each, sought=False) for each in space.always.items()]
    outside = Outside(setup)
    if bounds.timing:
        found = _explore_with_clocks(setup, bounds, bounds.timing, goals, progress)
    else:
        found = _explore_without_clocks(setup, bounds, goals, progress)
    found.changed_outside = outside.find_change()
    return found


def _explore_without_clocks(
    setup: Setup, bounds: Bounds, goals: list[Goal], progress: Callable[[int], None]
) -> Exploration:
    keeps_details = keeps_disks = False
    while True:
        system = System(
            setup,
            crashes=bounds.crashes,
            stops=bounds.stops,
            duplicating=bounds.is_duplicating,
            keeps_details=keeps_details,
            keeps_disks=keeps_disks,
        )
        search, found = _search(system, bounds, goals, progress)
        if not (found.finished or found.counterexample):
            return found
        twins = compare_twins(system, partial(search.seen_by_all, goals))
        is_finer = (twins.details_matter > keeps_details) or (twins.disks_matter > keeps_disks)
        if not is_finer:
            found.n_records = twins.n_records
            found.has_fixed_choices = system.least_draw <= VALUES_MAX  # more only spread timers
            search.check_eventually()
            return found
        keeps_details |= twins.details_matter
        keeps_disks |= twins.disks_matter
        del search  # before the next one takes its memory


def _search(
    system: System, bounds: Bounds, goals: list[Goal], progress: Callable[[int], None]
) -> tuple[Search, Exploration]:
    views, reduction = Views(system, goals), None
    if bounds.reduce and not bounds.symmetry:
        postpones = not obstacle_to_reordering(system.setup, bounds)
        reduction = Reduction(system, views, postpones=postpones)
    reached: set[str] = set()
    while True:
        search = Search(system, bounds, views, reduction, progress)
        found = search.run()
        found.reached = reached = reached | found.reached
        if not (reduction and found.finished) or reduction.confirm():
            return search, found
        del search  # before the next one takes its memory


def obstacle_to_reordering(setup: Setup, bounds: Bounds) -> str:
    """What depends on the order of independent steps, and so rules out ample sets; or ""."""
    obstacles = {
        "the bound on messages": bounds.messages,
        "the bound on steps": bounds.depth,
        "an eventually property": setup.protocol.space.eventually,
        "the number of nodes": len(setup.ids) > _AMPLE_NODES_MAX,
    }
    return next((name for name, applies in obstacles.items() if applies), "")


def _explore_with_clocks(
    setup: Setup, bounds: Bounds, timing: Timing, goals: list[Goal], progress: Callable[[int], None]
) -> Exploration:
    if bounds.symmetry:
        raise UsageError("--delay cannot be combined with --symmetry", "remove --symmetry")
    if bounds.depth:
        raise UsageError("--delay cannot be combined with --depth", "use --horizon TIME instead")
    grid = Grid(timing.tick_ns or timing.delay_ns)
    n_refinements = 0 if timing.tick_ns else _REFINEMENTS_MAX
    while True:
        try:
            system = TimedSystem(setup, timing, grid, crashes=bounds.crashes, stops=bounds.stops)
            found = TimedSearch(system, bounds, Views(system, goals), progress).run()
        except RegridError as error:
            grid = error.grid
            continue
        parts = [n for n in (2, 5) if grid.tick_ns % n == 0 and system.lifetime * n <= TICKS_MAX]
        is_open = found.unconfirmed and not found.counterexample and found.n_states <= bounds.states
        if not (is_open and parts and n_refinements):
            return found
        grid = grid._replace(tick_ns=grid.tick_ns // parts[0], is_divided=True)
        n_refinements -= 1
