"""The variables that states hold, and whether the script lets one grow for ever."""

from __future__ import annotations

import math
from collections.abc import Iterable
from functools import cached_property
from typing import NamedTuple

from spanproof.topics.processes.cspm import dots, sets
from spanproof.topics.processes.cspm.flows import Effect, Flows, Use
from spanproof.topics.processes.cspm.laziness import Sequence, Value, Values
from spanproof.topics.processes.cspm.limits import ELEMENTS_MAX, Meter
from spanproof.topics.processes.cspm.scopes import Scope
from spanproof.topics.processes.cspm.syntax import Declaration, Node
from spanproof.topics.processes.cspm.tokens import Token
from spanproof.topics.processes.cspm.values import Described
from spanproof.topics.processes.lts.sources import ModelError


class Parameters:
    """The variables of one script. Its text is analysed when one of them is first asked about."""

    def __init__(self, meter: Meter) -> None:
        self.run, self._flows, self._n_added = meter.run, Flows(), 0
        self.roots: list[tuple[Node | Declaration, Scope]] = []
        self._known: dict[Token, Variable] = {}

    def find(self, at: Token) -> Variable:
        return self._known.get(at) or self._known.setdefault(at, Variable(at, self))

    @property
    def flows(self) -> Flows:
        """Raises ModelError if the script is nested too deeply."""
        for root, scope in self.roots[self._n_added :]:
            self.run(root.at, self._flows.add, root, scope)
            self._n_added += 1
        return self._flows


class _Tests(NamedTuple):
    """Beyond the size `margin`, the script tells apart only remainders by `period`, and items."""

    margin: int
    period: int
    reads_items: bool


class Variable:
    """A `growth.Parameter`, by its declaration."""

    def __init__(self, at: Token, script: Parameters) -> None:
        self._at, self._script = at, script

    @property
    def name(self) -> str:
        return self._script.flows.names.get(self._at, self._at.text)

    def size(self, value: Value, /) -> int:
        if type(value) is Sequence:
            return len(value.items) - value.start
        return value if type(value) is int else len(value)

    def is_unchecked(self, values: Values, /) -> bool:
        if len(set(map(type, values))) > 1 or (tests := self._tests) is None:
            return False
        first, second, third = map(self.size, values)
        if not (0 <= first < second < third or 0 >= first > second > third):
            return False
        if (
            abs(second) <= tests.margin
            or (second - first) % tests.period
            or (third - second) % tests.period
        ):
            return False
        return type(values[0]) is int or not tests.reads_items or _is_periodic(*values)

    def is_endless(self, value: Value, /) -> bool:
        """A set or a map can run out of new members, unless it makes them from itself."""
        needed = {int: Effect.SHIFTS, Sequence: Effect.EXTENDS}.get(type(value), Effect.WRAPS)
        own = self._script.flows.uses[self._at]
        return own in _reached(use for use in _reached([own]) if needed & use.effect)

    @cached_property
    def _tests(self) -> _Tests | None:
        """None if a bound may lie anywhere."""
        flows = self._script.flows
        uses, effects = _reached([flows.uses[self._at]]), Effect.NONE
        for use in uses:
            effects |= use.effect
        if self._at not in flows.names or Effect.OPAQUE in effects:
            return None
        if Effect.WRAPS | Effect.READS in effects or not all(map(self._fits_channel, uses)):
            return None
        compared, divisors, shifts = (
            [self._operand(use) for use in uses if effect in use.effect]
            for effect in (Effect.TESTS, Effect.DIVIDES, Effect.SHIFTS)
        )
        if not (compared or divisors):
            return _Tests(0, 1, Effect.READS in effects)
        if -1 in compared + divisors + shifts or 0 in divisors or any(map(_is_looping, uses)):
            return None
        margin = max(compared, default=0) + sum(shifts)
        return _Tests(margin, math.lcm(*divisors), Effect.READS in effects)

    def _operand(self, use: Use) -> int:
        """The size of a use's operand; -1 unless that is a constant."""
        if not isinstance(use.operand, tuple):
            return -1 if use.operand is None else use.operand
        node, closure = use.operand[0], use.operand[1].closure()

        def size() -> int:
            code = closure.code(node)
            value = code(()) if closure.is_closed else None
            if isinstance(value, Sequence | frozenset):
                return -1 if next(iter(value), None) is not None else 0
            return abs(value) if type(value) is int else -1

        try:
            return self._script.run(node.at, size)
        except ModelError:
            return -1

    def _fits_channel(self, use: Use) -> bool:
        """An output bounds nothing if its field is infinite, and no partner can choose from it."""
        if use.output is None:
            return True
        channel, index, n_fields = use.output
        try:
            fields = self._script.run(self._at, dots.fields, channel)
        except ModelError:
            return False
        if self._script.flows.mentions[channel] > 1 or len(fields) != n_fields:
            return False
        if isinstance(field := fields[index], sets.Integers):
            return len(field.ranges) == 1 and field.size > ELEMENTS_MAX
        return isinstance(field, Described) and field.operator == "Seq"


def _reached(starts: Iterable[Use], barrier: Effect = Effect.NONE) -> dict[Use, None]:
    """The uses that follow these, without those that have the `barrier` as an effect."""
    found: dict[Use, None] = {}
    pending = list(starts)
    while pending:
        for use in pending.pop().onward:
            if use not in found and not barrier & use.effect:
                found[use] = None
                pending.append(use)
    return found


def _is_looping(use: Use) -> bool:
    """Whether a recursion without events takes the value apart, and so can measure it."""
    return Effect.SHIFTS in use.effect and use in _reached([use], Effect.WAITS)


def _is_periodic(*values: Value) -> bool:
    """Whether a sequence was twice extended by the same items, at the same end."""
    if type(values[0]) is not Sequence:
        return False
    first, second, third = (value.items[value.start :] for value in values)
    n = len(second) - len(first)
    front, back = second[:n], second[-n:]
    return (second, third) in [(first + back, second + back), (front + first, front + second)]
