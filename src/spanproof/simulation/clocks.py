"""`TimedSystem`: the transition system in which timers are punctual and messages are not late.

Time passes in ticks. A timer fires within a window, from its least delay by the fastest clock to
its greatest by the slowest, and time cannot pass the window's end. A message arrives within the
delay, or is lost. States hold only the ticks that are left, so a run can repeat a state.

All these bounds are closed and are rounded outwards to whole ticks. A system of such constraints
that has a solution has one in whole ticks, so every order of events in continuous time is found.
Orders that need the rounding are found too; `timetables` rejects them.

Nodes that read their clocks see more than the order of events. For them, a state also holds the
time, and each clock runs at its slowest or fastest rate. A clock is read only at whole ticks and
when a timer is due, so what a node would do with other readings is not covered.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from itertools import product
from math import gcd, prod
from typing import Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.protocols import Node
from spanproof.simulation.draws import Delay, Outcomes, outcomes_of
from spanproof.simulation.faults import PPM
from spanproof.simulation.host import TIMER, origin_ns
from spanproof.simulation.setup import Setup
from spanproof.simulation.snapshots import frozen
from spanproof.simulation.states import CRASH, DOWN, Collect, Machines, Outcome

TICKS_MAX: Final = 1000  # in the delay of a message
_PARTS_MAX: Final = 20  # into which a default tick divides the shorter of a timer and the delay
_ROOTS_MAX: Final = 4096


class Timing(NamedTuple):
    """The bounds on time. A `horizon_ns` of 0 is none, and a `tick_ns` of 0 is chosen to fit."""

    delay_ns: int
    drift_ppm: int = 0
    horizon_ns: int = 0
    tick_ns: int = 0


class Grid(NamedTuple):
    """How time is represented, which depends on what the nodes turn out to do."""

    tick_ns: int
    reads_clocks: bool = False


class RegridError(Exception):
    """The search must start again with this grid."""

    def __init__(self, grid: Grid) -> None:
        super().__init__(grid)
        self.grid = grid


class _Window(NamedTuple):
    """The ticks until a timer may and must fire. If clocks are read, also when it is due."""

    may: int
    must: int
    due_ns: int = 0


class _Timed(NamedTuple):
    """`now_ns`: what a clock that is read shows. It is ahead of the `ticks` after a timer that was
    due within the current tick."""

    local: int
    windows: tuple[_Window, ...] = ()
    ticks: int = 0
    now_ns: int = 0
    drift_ppm: int = 0


def real_ns(local_ns: int, drift_ppm: int) -> int:
    """How long a clock with this drift takes to advance so far."""
    return -(-local_ns * PPM // (PPM + drift_ppm))


class TimedSystem:
    """`starts`: for each root, the outcome of each node's start. `is_sample`: as in `Outcomes`."""

    def __init__(
        self, setup: Setup, timing: Timing, grid: Grid, *, crashes: int, stops: int
    ) -> None:
        self.machines = Machines(setup, (lambda _node, disk: frozen(disk)) if crashes else None)
        self.timing, self.grid, self.is_sample = timing, grid, False
        self.lifetime = -(-timing.delay_ns // grid.tick_ns)
        self.timer_moves: list[tuple[int, ...]] = [()]
        self._locals = [_Timed(DOWN)]
        self._numbers: dict[_Timed, int] = {}
        self._untimed: dict[tuple[int, ...], Outcomes] = {}
        choices = [self._starts(node) for node in self.machines.ids]
        if not 0 < prod(map(len, choices)) <= _ROOTS_MAX:
            raise UsageError(
                f"the nodes can start in over {_ROOTS_MAX:,} ways",
                "use fewer nodes, or draw fewer random numbers in on_start",
            )
        self.starts, requests = list(product(*choices)), self.machines.requests()
        self.roots = [
            self.machines.first_state(starts, requests, crashes, stops) for starts in self.starts
        ]

    def nodes(self, locals_: Iterable[int]) -> list[Node]:
        """Those that are up."""
        untimed = self.machines.locals
        return [untimed[self._locals[local].local].node for local in locals_ if local != DOWN]

    def drift_of(self, local: int) -> int:
        """The drift of a clock that is read, in parts per million."""
        return self._locals[local].drift_ppm

    def aged(self, local: int) -> int | None:
        """The local state a tick later, or None if a timer must fire first."""
        untimed, windows, ticks, now_ns, drift_ppm = self._locals[local]
        if any(window.must == 0 for window in windows):
            return None
        later = tuple(_Window(max(may - 1, 0), must - 1, due_ns) for may, must, due_ns in windows)
        if self.grid.reads_clocks and local != DOWN:
            ticks += 1
            elapsed_ns = ticks * self.grid.tick_ns * (PPM + drift_ppm) // PPM
            now_ns = max(now_ns, origin_ns(self.machines.locals[untimed].node.id) + elapsed_ns)
        return self._number(_Timed(untimed, later, ticks, now_ns, drift_ppm))

    def outcomes(self, local: int, move: int) -> list[Outcome]:
        """Those that change something. Raises RegridError."""
        if local == DOWN:
            return []
        old, source = self._locals[local], self.machines.moves[move].source
        if source == TIMER:
            window = old.windows[self.machines.timer_moves[old.local].index(move)]
            old = old._replace(now_ns=max(old.now_ns, window.due_ns))
        key, now_ns = (old.local, move), old.now_ns
        found = self._untimed.get(key) or self._untimed.get((*key, now_ns))
        if found is None:
            found = self._run(partial(self.machines.step, *key), now_ns)
            self._untimed[(*key, now_ns) if found.reads_clock else key] = found
        timed = [self._with_time(old, outcome) for outcome in found.each]
        return [each for each in timed if each[:3] != (local, (), ()) or source == CRASH]

    def _starts(self, node: int) -> list[Outcome]:
        most = self.timing.drift_ppm if self.grid.reads_clocks else 0
        found = self._run(partial(self.machines.start, node), origin_ns(node))
        return [
            self._with_time(_Timed(DOWN, now_ns=origin_ns(node), drift_ppm=drift_ppm), outcome)
            for drift_ppm in sorted({-most, most})
            for outcome in found.each
        ]

    def _run(self, step: Callable[[Collect], Outcome], now_ns: int) -> Outcomes:
        found, grid = outcomes_of(step, now_ns), self.grid
        self.is_sample |= found.is_sample
        if found.reads_clock and not grid.reads_clocks:
            if not self.timing.horizon_ns:
                raise UsageError(
                    "the nodes read their clocks, so the search would never end",
                    "add --horizon TIME, a few times the longest timeout",
                )
            grid = Grid(self._finer(grid.tick_ns, self.timing.delay_ns // 2), reads_clocks=True)
        is_irregular = found.reads_clock and self.timing.drift_ppm  # no tick divides its delays
        for delay in [d for each in found.each for _, d in each.timers if d and not is_irregular]:
            widest_ns = delay.scale * (delay.n - (abs(delay.scale) > 1))
            for duration_ns in (delay.base_ns, delay.base_ns + widest_ns):
                grid = grid._replace(tick_ns=self._finer(grid.tick_ns, duration_ns))
        if grid != self.grid:
            raise RegridError(grid)
        return found

    def _finer(self, tick_ns: int, duration_ns: int) -> int:
        """A tick that also divides the duration, unless that would be tiny."""
        delay_ns = self.timing.delay_ns
        if self.timing.tick_ns or duration_ns <= 0:
            return tick_ns
        least_ns = max(min(delay_ns, duration_ns) / _PARTS_MAX, delay_ns / TICKS_MAX)
        common = (gcd(tick_ns, duration_ns), gcd(tick_ns, delay_ns // 10))
        return next((each for each in common if each >= least_ns), tick_ns)

    def _with_time(self, old: _Timed, outcome: Outcome) -> Outcome:
        names = self.machines.locals[old.local].timers
        windows = dict(zip(names, old.windows, strict=True))
        windows |= {name: self._window(d, old) for name, d in outcome.timers if d}
        kept = tuple(windows[name] for name in self.machines.locals[outcome.local].timers)
        return outcome._replace(local=self._number(_Timed(outcome.local, kept, *old[2:])))

    def _window(self, delay: Delay, local: _Timed) -> _Window:
        (least_ns, most_ns), tick_ns = delay.range_ns, self.grid.tick_ns
        slow_ppm, fast_ppm, due_ns = -self.timing.drift_ppm, self.timing.drift_ppm, 0
        if self.grid.reads_clocks:
            slow_ppm, fast_ppm, due_ns = local.drift_ppm, local.drift_ppm, local.now_ns + least_ns
        may = least_ns * PPM // (PPM + fast_ppm) // tick_ns
        return _Window(may, -(-real_ns(most_ns, slow_ppm) // tick_ns), due_ns)

    def _number(self, local: _Timed) -> int:
        if local.local == DOWN:
            return DOWN
        number = self._numbers.setdefault(local, len(self._locals))
        if number == len(self._locals):
            self._locals.append(local)
            timers = zip(self.machines.timer_moves[local.local], local.windows, strict=True)
            self.timer_moves.append(tuple(move for move, window in timers if window.may == 0))
        return number
