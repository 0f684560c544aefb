"""The paper's model, section 2: a configuration is each process's state and the messages for it.

A step is a process taking a message, its input, or nothing but a timer. Two kinds of step are left
out, since they change no valence: a message that can never have an effect is gone at once, and one
that a process would only keep for later waits in the buffer. Everything is numbered as it is found,
and a node's code runs once for each state and event.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from copy import copy
from functools import cache
from typing import Any, Final, Generic, NamedTuple, TypeVar

from spanproof.errors import UsageError
from spanproof.protocols import Binary, Use
from spanproof.simulation.host import REQUEST, TIMER
from spanproof.simulation.setup import Setup
from spanproof.simulation.snapshots import SHARED, frozen
from spanproof.simulation.states import Collector, Local
from spanproof.simulation.world import LOCAL_MAX

T = TypeVar("T")
Configuration = tuple[int, ...]
"""The number of each process."""
OUTSIDE: Final = -1  # in place of a renumbering: the rounds are further apart than the window
_FLOOR: Final = 64  # the lowest current round, about; older ones are ranked below it
_FLIPS_MAX: Final = 8


class Event(NamedTuple):
    """`source` is a node, TIMER or REQUEST."""

    source: int
    what: Any


class Process(NamedTuple):
    state: int
    buffer: tuple[int, ...]  # events, sorted


class Step(NamedTuple):
    """`sent`: for each process, the number of the events that it is sent."""

    event: int
    coins: tuple[int, ...]
    state: int
    sent: tuple[int, ...]


class Numbered(Generic[T]):
    def __init__(self) -> None:
        self.things: list[T] = []
        self._numbers: dict[Hashable, int] = {}

    def number(self, thing: T, key: Hashable = None) -> int:
        found = self._numbers.setdefault(thing if key is None else key, len(self.things))
        if found == len(self.things):
            self.things.append(thing)
        return found

    def __getitem__(self, number: int) -> T:
        return self.things[number]


class _Flipping(Collector):
    def __init__(self, timers: tuple[str, ...], coins: tuple[int, ...]) -> None:
        super().__init__(Local(None, timers, ()))
        self._coins, self.n_flips = coins, 0

    def random(self, n: int) -> int:
        self.n_flips += n == 2
        return self._coins[self.n_flips - 1] if n == 2 and self.n_flips <= len(self._coins) else 0


class Processes:
    """Configurations count as one if they differ by a shift of all rounds. Rounds that every
    process has left behind are only compared, so their order is all that is kept of them."""

    def __init__(self, setup: Setup, binary: Binary, window: int) -> None:
        self._setup, self.binary, self._window, self.ids = setup, binary, window, setup.ids
        self.states, self.events = Numbered[Local](), Numbered[Event]()
        self.processes, self.batches = Numbered[Process](), Numbered[tuple[int, ...]]()
        self._rounds = Numbered[tuple[int, frozenset[int]]]()
        self._renumberings = Numbered[dict[int, int]]()
        for name in _REMEMBERED:
            setattr(self, name, cache(getattr(self, name)))

    def initial(self, inputs: Sequence[int]) -> Configuration:
        given = dict(zip(self.binary.proposers(self.ids), inputs, strict=True))
        processes, sent = [], []
        for node in self.ids:
            made = self._setup.maker(node, self.ids, self._setup.settings)
            state, batches = self._ran(made, _Flipping((), ()), "on_start")
            asked = [self._event(Event(REQUEST, ("propose", given[node])))] if node in given else []
            processes.append(self._process(state, asked))
            sent.append(batches)
        for batches in sent:
            processes = list(map(self.received, processes, batches))
        return tuple(processes)

    def decision(self, process: int) -> int | None:
        node = self.states[self.processes[process].state].node
        if (value := self.binary.decision(node)) not in (None, 0, 1):
            raise UsageError(
                f"node {node.id} decides {value!r:.40}", "a decision must be 0, 1 or None"
            )
        return value

    # -- steps

    def pending(self, process: int) -> tuple[int, ...]:
        """Its buffer, and its timers."""
        state, buffer = self.processes[process]
        return (*buffer, *(self._event(Event(TIMER, name)) for name in self.states[state].timers))

    def steps(self, process: int) -> list[tuple[Step, int]]:
        """Each with what the process is afterwards."""
        state, buffer = self.processes[process]
        found = []
        for event in dict.fromkeys(self.pending(process)):
            rest = list(buffer)
            if event in rest:
                rest.remove(event)
            if self.use(state, event) is Use.NOW:
                found += [(s, self._process(s.state, rest)) for s in self._results(state, event)]
        return found

    def received(self, process: int, batch: int) -> int:
        state, buffer = self.processes[process]
        return self._process(state, (*buffer, *self.batches[batch]))

    def successors(self, configuration: Configuration) -> Iterator[tuple[int, Step, Configuration]]:
        """(the place of the process that steps, its step, the configuration afterwards)."""
        for place, process in enumerate(configuration):
            for step, after in self.steps(process):
                others = (*configuration[:place], after, *configuration[place + 1 :])
                yield place, step, tuple(map(self.received, others, step.sent))

    def use(self, state: int, event: int) -> Use:
        source, what = self.events[event]
        return self.binary.use(self.states[state].node, what) if source >= 0 else Use.NOW

    def _process(self, state: int, events: Iterable[int]) -> int:
        kept = sorted(event for event in events if self.use(state, event) is not Use.NEVER)
        return self.processes.number(Process(state, tuple(kept)))

    def _event(self, event: Event) -> int:
        return self.events.number(event, frozen(event))

    def _state(self, node: Any, timers: Iterable[str]) -> int:
        names = tuple(sorted(timers))
        return self.states.number(Local(node, names, ()), (frozen(node), names))

    def _results(self, state: int, event: int) -> list[Step]:
        """One for each way in which its coins can fall."""
        (node, timers, _disk), (source, what) = self.states[state], self.events[event]
        left = tuple(name for name in timers if (source, name) != (TIMER, what))
        handler = {TIMER: "on_timer", REQUEST: "on_request"}.get(source, "on_message")
        found, tapes = [], deque[tuple[int, ...]]([()])
        while tapes:
            io = _Flipping(left, coins := tapes.popleft())
            arguments = (source, what) if source >= 0 else (what,)
            after = self._ran(self._mapped(node, int), io, handler, *arguments)
            if io.n_flips > _FLIPS_MAX:
                raise UsageError(f"node {node.id} flips over {_FLIPS_MAX} coins in one step")
            if io.n_flips > len(coins):
                tapes += [(*coins, 0), (*coins, 1)]
            else:
                found.append(Step(event, coins, *after))
        return found

    def _ran(
        self, node: Any, io: Collector, handler: str, *arguments: Any
    ) -> tuple[int, tuple[int, ...]]:
        sent: dict[int, list[int]] = {each: [] for each in self.ids}
        getattr(node, handler)(io, *arguments)
        for nth, (to, message) in enumerate(io.sent):  # it grows as the node answers itself
            if to not in sent or nth > LOCAL_MAX:
                raise UsageError(
                    f"node {node.id} keeps sending to itself, or sends to a node that does "
                    "not exist",
                    "fix the protocol's code",
                )
            if to == node.id:
                node.on_message(io, to, message)
            else:
                sent[to].append(self._event(Event(node.id, message)))
        batches = tuple(self.batches.number(tuple(events)) for events in sent.values())
        return self._state(node, io.timers), batches

    # -- rounds

    def _mapped(self, value: Any, change: Callable[[int], int], name: str = "") -> Any:
        """A copy, with each number of a round changed."""
        if type(value) is int:
            return change(value) if value and name in self.binary.fields else value
        if hasattr(value, "_fields"):
            return value._make(map(self._mapped, value, [change] * len(value), value._fields))
        if isinstance(value, dict):
            other = copy(value)
            other.clear()
            other.update(
                (self._mapped(k, change), self._mapped(v, change)) for k, v in value.items()
            )
            return other
        if isinstance(value, list | tuple | set | frozenset | deque):
            return type(value)(self._mapped(each, change, name) for each in value)
        if not hasattr(value, "__dict__") or name in SHARED or callable(value):
            return value
        other = copy(value)
        vars(other).update((k, self._mapped(v, change, k)) for k, v in vars(value).items())
        return other

    def _numbers_in(self, value: Any) -> frozenset[int]:
        numbers: set[int] = set()

        def noted(number: int) -> int:
            numbers.add(number)
            return number

        self._mapped(value, noted)
        return frozenset(numbers)

    def _rounds_of_state(self, state: int) -> tuple[int, frozenset[int]]:
        node = self.states[state].node
        return self.binary.round(node), self._numbers_in(node)

    def _rounds_of_event(self, event: int) -> frozenset[int]:
        return self._numbers_in(self.events[event].what)

    def rounds(self, process: int) -> int:
        """Stands for its round, and for all numbers of rounds that it and its buffer hold."""
        state, buffer = self.processes[process]
        current, numbers = self._rounds_of_state(state)
        return self._rounds.number((current, numbers.union(*map(self._rounds_of_event, buffer))))

    def renumbering(self, *rounds: int) -> int:
        """How a configuration with these `rounds` gets its normal form; or OUTSIDE."""
        currents, numbers = zip(*map(self._rounds.__getitem__, rounds), strict=True)
        lowest, stride, period = min(currents), self.binary.stride, self.binary.period(len(rounds))
        if max(currents) > max(lowest, 1) + self._window:
            return OUTSIDE
        shift = (_FLOOR // period - lowest // period) * period if lowest else 0
        new = {
            number: number + shift * stride if number // stride >= lowest else rank
            for rank, number in enumerate(sorted(frozenset().union(*numbers)), 1)
        }
        changed = {old: number for old, number in new.items() if old != number}
        return self._renumberings.number(changed, tuple(changed.items()))

    def renumbered(self, process: int, renumbering: int) -> int:
        if not self._renumberings[renumbering]:
            return process
        state, buffer = self.processes[process]
        events = (self.renumbered_event(event, renumbering) for event in buffer)
        return self._process(self._renumbered_state(state, renumbering), events)

    def renumbered_event(self, event: int, renumbering: int) -> int:
        new = self._renumberings[renumbering]
        return self._event(self._mapped(self.events[event], lambda n: new.get(n, n)))

    def _renumbered_state(self, state: int, renumbering: int) -> int:
        (node, timers, _disk), new = self.states[state], self._renumberings[renumbering]
        return self._state(self._mapped(node, lambda n: new.get(n, n)), timers)


_REMEMBERED: Final = (
    "decision", "pending", "steps", "received", "use", "_results", "_rounds_of_state",
    "_rounds_of_event", "rounds", "renumbering", "renumbered", "renumbered_event",
    "_renumbered_state",
)  # fmt: skip
