"""Every outcome of a handler that reads its clock, draws random numbers and sets timers.

A random number that only lengthens a timer stays symbolic, so that one outcome covers all its
values. Any other use of it runs the handler again for each value.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, NamedTuple, NoReturn

from spanproof.errors import UsageError
from spanproof.simulation.snapshots import frozen
from spanproof.simulation.states import DOWN, Collect, Collector, Local, Outcome

_FEW: Final = 8  # values of a draw, which are tried one by one even for a timer
VALUES_MAX: Final = 128  # of a draw; of more, only the least and the greatest are tried
_DRAWS_MAX: Final = 256  # in one step
_RUNS_MAX: Final = 4096  # of one step


class Delay(NamedTuple):
    """`base_ns` + `scale` × the step's draw number `draw`, which is below `n`."""

    base_ns: int
    scale: int = 0
    draw: int = -1
    n: int = 1

    @property
    def range_ns(self) -> tuple[int, int]:
        """The least and the greatest delay."""
        ends = (max(self.base_ns, 0), max(self.base_ns + self.scale * (self.n - 1), 0))
        return min(ends), max(ends)


class Outcomes(NamedTuple):
    """`is_sample`: some values of a draw were not tried."""

    each: list[Outcome]
    reads_clock: bool
    is_sample: bool


class _ValueNeededError(Exception):
    pass


class _Symbol:
    """A `Delay` that can be added to and multiplied by integers."""

    __slots__ = ("_io", "delay")

    def __init__(self, delay: Delay, io: _Effects) -> None:
        self.delay, self._io = delay, io

    def _linear(self, factor: Any, addend: Any) -> _Symbol:
        if type(factor) is not int or type(addend) is not int:
            self._refuse()
        base_ns, scale, draw, n = self.delay
        return _Symbol(Delay(base_ns * factor + addend, scale * factor, draw, n), self._io)

    def __add__(self, other: Any) -> _Symbol:
        return self._linear(1, other)

    def __sub__(self, other: Any) -> _Symbol:
        return self._linear(1, -other)

    def __rsub__(self, other: Any) -> _Symbol:
        return self._linear(-1, other)

    def __mul__(self, other: Any) -> _Symbol:
        return self._linear(other, 0)

    def _refuse(self, *_others: Any) -> NoReturn:
        self._io.need(self.delay.draw)

    __radd__, __rmul__ = __add__, __mul__
    __eq__ = __ne__ = __lt__ = __le__ = __gt__ = __ge__ = __bool__ = __hash__ = _refuse
    __index__ = __neg__ = __floordiv__ = __mod__ = __repr__ = __format__ = _refuse


class _Effects(Collector):
    """`tape` has the values of the first draws, or None for those that stay symbolic."""

    def __init__(self, local: Local, now_ns: int, tape: tuple[int | None, ...]) -> None:
        super().__init__(local)
        self._now_ns, self._tape = now_ns, tape
        self.delays: dict[str, Delay] = {}
        self.drawn: list[tuple[int | None, int]] = []  # value, n
        self.needed: int | None = None
        self.reads_clock = False

    @property
    def now(self) -> int:  # type: ignore[override]  # the base's is a constant
        self.reads_clock = True
        return self._now_ns

    def need(self, draw: int) -> NoReturn:
        """Abandon the run. It is marked, in case the handler catches the error."""
        self.needed = draw if self.needed is None else self.needed
        raise _ValueNeededError

    def random(self, n: Any) -> Any:
        draw, n = len(self.drawn), range(n).stop
        value = self._tape[draw] if draw < len(self._tape) else None if n > 1 else 0
        self.drawn.append((value, n))
        if value is None and (n <= _FEW or draw >= _DRAWS_MAX):
            self.need(draw)
        return _Symbol(Delay(0, 1, draw, n), self) if value is None else value

    def set_timer(self, name: str, delay_ns: Any) -> None:
        super().set_timer(name, delay_ns)
        if not isinstance(delay_ns, _Symbol | int | float):
            raise UsageError(
                f"the delay of timer {name!r:.40} is {delay_ns!r:.40}", "pass nanoseconds"
            )
        self.delays[name] = delay_ns.delay if type(delay_ns) is _Symbol else Delay(int(delay_ns))


def outcomes_of(
    run: Callable[[Collect], Outcome], now_ns: int, *, only_zero: bool = False
) -> Outcomes:
    """Run a step for all values of its draws, or with 0 for each that does more than delay a timer.

    Raises what the handler raises.
    """
    found, reads_clock, is_sample = [], False, False
    tapes: list[tuple[int | None, ...]] = [()]
    for tape in tapes:
        outcome, io = _attempt(run, now_ns, tape)
        reads_clock |= io.reads_clock
        values = tuple(value for value, _n in io.drawn)
        if io.needed is None:
            timers = tuple((name, io.delays.get(name)) for name in io.timers)
            found.append(outcome._replace(timers=timers, draws=tuple(v or 0 for v in values)))
        elif io.needed >= _DRAWS_MAX:
            is_sample = True
        else:
            n = io.drawn[io.needed][1]
            tried = (0,) if only_zero or len(tapes) > _RUNS_MAX else (0, n - 1)
            choices = range(n) if n <= VALUES_MAX and len(tried) > 1 else tried
            is_sample |= len(choices) < n
            tapes += [(*values[: io.needed], value) for value in choices]
    return Outcomes(found, reads_clock, is_sample)


def _attempt(
    run: Callable[[Collect], Outcome], now_ns: int, tape: tuple[int | None, ...]
) -> tuple[Outcome, _Effects]:
    """The outcome counts only if the effects need no value."""
    made: list[_Effects] = []

    def collect(local: Local) -> Collector:
        made.append(_Effects(local, now_ns, tape))
        return made[0]

    try:
        outcome = run(collect)
        if made and made[0].drawn:
            hash(frozen(outcome.outputs))  # fails on a symbol
    except Exception:
        symbolic = [nth for io in made for nth, (value, _n) in enumerate(io.drawn) if value is None]
        if not symbolic:
            raise
        outcome = Outcome(DOWN, (), ())
        made[0].needed = symbolic[0] if made[0].needed is None else made[0].needed
    return outcome, made[0] if made else _Effects(Local(None, (), ()), now_ns, tape)
