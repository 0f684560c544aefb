"""Where between two readings of its clock a handler would decide otherwise.

The handler runs once more, and `io.now` gives a number that knows its value at any later reading.
Each comparison of such a number is searched for the reading at which its result changes.
"""

from __future__ import annotations

import operator
from bisect import bisect_left
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, NamedTuple, NoReturn

from spanproof.simulation.states import Collect, Collector, Local, Outcome

_LINEAR: Final = ("add", "sub", "mul", "truediv", "floordiv")
_ORDERS: Final = ("lt", "le", "gt", "ge")


class Uses(NamedTuple):
    """`changes_ns`: how much later a reading changes a comparison. `added_ns`: the durations that
    were added to a reading. `is_opaque`: it was also used in a way that is not followed."""

    changes_ns: frozenset[int] = frozenset()
    added_ns: frozenset[int] = frozenset()
    is_opaque: bool = False


class _DoneError(Exception):
    pass


class _Probe(Collector):
    def __init__(self, local: Local, now_ns: int, span_ns: int, draws: tuple[int, ...]) -> None:
        super().__init__(local)
        self.span_ns, self.is_opaque, self._draws = span_ns, False, iter(draws)
        self.changes_ns: set[int] = set()
        self.added_ns: set[int] = set()
        self.clock = _Reading(lambda later_ns: now_ns + later_ns, self)

    @property
    def now(self) -> Any:  # type: ignore[override]  # the base's is a constant
        return self.clock

    def random(self, _n: int) -> int:
        return next(self._draws, 0)

    def finish(self) -> NoReturn:
        raise _DoneError

    def decide(self, test: Callable[[int], bool]) -> bool:
        """The result now of a test that changes at most once."""
        result = test(0)
        if test(self.span_ns) != result:
            later = range(self.span_ns + 1)
            self.changes_ns.add(bisect_left(later, True, key=lambda ns: test(ns) != result))
        return result


class _Reading:
    """A monotonic function of how much later the clock is read."""

    __slots__ = ("at", "probe")

    def __init__(self, at: Callable[[int], Any], probe: _Probe) -> None:
        self.at, self.probe = at, probe

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, int | float | _Reading):
            return False
        return all([_compared("le")(self, other), _compared("ge")(self, other)])

    def __bool__(self) -> bool:
        return self != 0

    def __hash__(self) -> int:
        return hash(self.at(0))

    def __index__(self) -> int:
        self.probe.is_opaque = True
        return int(self.at(0))

    def __neg__(self) -> _Reading:
        return _Reading(lambda ns: -self.at(ns), self.probe)

    def __abs__(self) -> _Reading:
        return -self if _compared("lt")(self, 0) else self

    def __round__(self, n_digits: int | None = None) -> _Reading:
        return _Reading(lambda ns: round(self.at(ns), n_digits), self.probe)

    def __format__(self, spec: str) -> str:
        return format(self.at(0), spec)


def _value(number: Any, later_ns: int) -> Any:
    return number.at(later_ns) if type(number) is _Reading else number


def _compared(name: str) -> Callable[[_Reading, Any], bool]:
    compare = getattr(operator, name)
    return lambda one, other: one.probe.decide(lambda ns: compare(one.at(ns), _value(other, ns)))


def _combined(name: str, *, is_reflected: bool) -> Callable[[_Reading, Any], _Reading]:
    combine = getattr(operator, name)

    def method(one: _Reading, other: Any) -> _Reading:
        if name == "add" and one is one.probe.clock and isinstance(other, int | float):
            one.probe.added_ns.add(abs(int(other)))
        left, right = (other, one) if is_reflected else (one, other)
        return _Reading(lambda ns: combine(_value(left, ns), _value(right, ns)), one.probe)

    return method


for _name in _ORDERS:
    setattr(_Reading, f"__{_name}__", _compared(_name))
for _name in _LINEAR:
    setattr(_Reading, f"__{_name}__", _combined(_name, is_reflected=False))
    setattr(_Reading, f"__r{_name}__", _combined(_name, is_reflected=True))


def uses_of(
    run: Callable[[Collect], Outcome], now_ns: int, span_ns: int, draws: tuple[int, ...]
) -> Uses:
    """Of a step with these draws, for the readings up to `span_ns` later."""
    probes: list[_Probe] = []

    def collect(local: Local) -> Collector:
        probes.append(_Probe(local, now_ns, span_ns, draws))
        return probes[0]

    try:
        with suppress(_DoneError):
            run(collect)
    except MemoryError:
        raise
    except Exception:  # noqa: BLE001 - with a plain number, the same step has returned
        return Uses(is_opaque=True)
    probe = probes[0]
    return Uses(frozenset(probe.changes_ns), frozenset(probe.added_ns), probe.is_opaque)
