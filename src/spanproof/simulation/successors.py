"""`Successors`: packs states for `kernels/protocol_steps.py`, and answers its questions."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

import numpy as np

from spanproof.kernels import protocol_steps as steps
from spanproof.protocols import Node
from spanproof.simulation.host import REQUEST, TIMER
from spanproof.simulation.rows import Column, Numbers, Offsets, Rows, with_room
from spanproof.simulation.states import CRASH, STOP, Machines, Outcome, State

if TYPE_CHECKING:
    from spanproof.simulation.reduction import Reduction

_KINDS: Final = {REQUEST: steps.REQUEST, TIMER: steps.TIMER, CRASH: steps.CRASH, STOP: steps.STOP}
_QUESTIONS_MAX: Final = 1024  # in one call of a kernel
_BATCH_ROWS: Final = 1 << 14
_BATCH_WORDS: Final = 1 << 18
_SCRATCH_WORDS: Final = 1024
_WORD_MAX: Final = 2**31 - 1
_FIELD: Final = 2**30 - 1  # of a question's key


class Model(Protocol):
    """A transition system, with clocks or without. A message arrives within `lifetime` ticks."""

    @property
    def machines(self) -> Machines: ...
    @property
    def roots(self) -> Sequence[State]: ...
    @property
    def lifetime(self) -> int: ...
    @property
    def timer_moves(self) -> Sequence[tuple[int, ...]]:
        """For each local state so far, the timers that may fire."""

    def nodes(self, locals_: Iterable[int]) -> list[Node]: ...
    def outcomes(self, local: int, move: int) -> Sequence[Outcome]: ...
    def aged(self, local: int) -> int | None:
        """The local state a tick later, or None if a timer must fire first."""


class Batch(NamedTuple):
    """The successors of the states before `end`. For each: its state, the outcome that leads to it
    (or −1, for a tick), and flags for `Rows.enter`. The next batch overwrites the arrays."""

    end: int
    words: Numbers
    starts: Offsets
    sources: Numbers
    vias: Numbers
    flags: Numbers


class Successors:
    """`room`: for so many messages in flight. A node beyond `epochs` ends a run. 0 is no bound."""

    def __init__(
        self,
        model: Model,
        reduction: Reduction | None,
        *,
        duplicating: bool,
        room: int,
        epochs: int,
    ) -> None:
        self._model, self._machines, self._reduction = model, model.machines, reduction
        self._space, self._epochs = model.machines.setup.protocol.space, epochs
        self._n_nodes, self._age_bits = len(model.machines.ids), model.lifetime.bit_length()
        reduces = (bool(reduction), bool(reduction and reduction.postpones))
        self._rules = np.array(
            [self._n_nodes, duplicating, room, self._age_bits, model.lifetime, *reduces], np.int64
        )
        self.outcomes: dict[int, tuple[int, Outcome]] = {}  # by via: the move and what it did
        self._moves, self._facts, self._new_facts = Column(), Column(), list[int]()
        self._local_at, self._is_far = np.empty(0, np.int32), dict[int, bool]()
        self._memo, self._n_asked = np.zeros(8 * _QUESTIONS_MAX, np.int64), 0
        self._questions = np.empty(_QUESTIONS_MAX, np.int64)
        self._errors: dict[int, Exception] = {}
        self._allocate(1)

    def pack(self, state: State) -> list[int]:
        """The row of a first state, whose messages were just sent."""
        locals_, flying, crashes, stops, memory = state
        moves, lifetime = self._machines.moves, self._model.lifetime
        messages = [m << self._age_bits | lifetime * (moves[m].source >= 0) for m in flying]
        for local in locals_:
            self._describe(local)
        self._flush()
        faults = (min(crashes, _WORD_MAX), min(stops, _WORD_MAX))
        return [self._machines.memory_number(memory), *locals_, *faults, *messages]

    def moves_of(self, vias: Numbers) -> Numbers:
        """The move of each outcome."""
        return self._facts.array[vias + steps.MOVE]

    def batch(self, states: Rows, first: int, last: int, *, ticks: bool = False) -> Batch:
        """The successors of state `first` and of some more before `last`: by moves, or by a tick.

        An error in the protocol's code is raised only once its state is the first, so that it does
        not hide an earlier counterexample.
        """
        counts = np.zeros(steps.N_COUNTS, np.int64)
        counts[steps.N_DONE] = first
        while True:
            given = (states.words, states.starts, last, self._rules, self._moves.array)
            written = (self._memo, self._questions, counts, *self._buffers)
            if ticks:
                status = steps.tick(*given, *written)
            else:
                facts = (self._local_at, self._facts.array)
                status = steps.expand(*given, *facts, *written, self._scratch)
            end, n_rows, n_questions, missed = counts.tolist()
            if n_questions:
                self._answer_all(self._questions[:n_questions])
            elif end > first:
                words, starts, *others = self._buffers
                return Batch(end, words, starts[: n_rows + 1], *(each[:n_rows] for each in others))
            elif status == steps.FULL:
                self._allocate(2 * self._scale)
            else:
                raise self._errors[missed]

    def _allocate(self, scale: int) -> None:
        self._scale = scale
        self._scratch = np.empty(steps.N_SCRATCH * _SCRATCH_WORDS * scale, np.int32)
        sources, vias, flags = (np.empty(_BATCH_ROWS * scale, np.int32) for _ in range(3))
        starts = np.zeros(sources.size + 1, np.int64)
        self._buffers = (np.empty(_BATCH_WORDS * scale, np.int32), starts, sources, vias, flags)

    def _answer_all(self, slots: Offsets) -> None:
        answers = []
        for key in self._memo[slots].tolist():
            try:
                answers.append(self._answer((key >> 60) - 1, key >> 30 & _FIELD, key & _FIELD))
            except MemoryError:
                raise
            except Exception as error:  # noqa: BLE001 - raised by `batch`, in its turn
                self._errors[key] = error
                answers.append(steps.UNKNOWN)
        self._memo[slots + 1] = answers
        self._flush()
        self._n_asked += slots.size
        if 4 * (self._n_asked + _QUESTIONS_MAX) > self._memo.size:
            old, self._memo = self._memo, np.zeros(2 * self._memo.size, np.int64)
            steps.move_memo(old, self._memo)

    def _answer(self, question: int, a: int, b: int) -> int:
        if question == steps.STEP:
            return self._step(a, b)
        if question == steps.REMEMBER:
            move, outcome = self.outcomes[b]
            machines = self._machines
            memory = machines.remember(machines.memories[a], machines.moves[move].node, outcome)
            return machines.memory_number(memory)
        if question == steps.AGE:
            if (later := self._model.aged(a)) is None:
                return steps.NOTHING
            self._describe(later)
            return later
        assert self._reduction is not None
        if question == steps.IS_DEAD:
            return self._reduction.is_dead(a, b)
        return self._reduction.disturbs(a, b)

    def _step(self, local: int, move: int) -> int:
        via, reduction = steps.NOTHING, self._reduction
        for outcome in reversed(self._model.outcomes(local, move)):
            self._describe(outcome.local)
            has_output = bool(outcome.outputs and self._space.remember)
            is_visible = True
            if reduction:
                reduction.record(local, outcome, is_far=self._is_far[outcome.local])
                is_visible = has_output or reduction.is_visible(local, outcome.local)
            fields = (via, move, outcome.local, has_output, is_visible, len(outcome.sent))
            via = self._add_fact(*fields, *outcome.sent)
            self.outcomes[via] = (move, outcome)
        return via

    def _describe(self, local: int) -> None:
        if local in self._is_far:
            return
        epoch, timers = self._space.epoch, self._model.timer_moves[local]
        nodes = self._model.nodes([local]) if self._epochs else ()
        self._is_far[local] = bool(epoch and any(epoch(node) > self._epochs for node in nodes))
        self._local_at = with_room(self._local_at, local + 1)
        self._local_at[local] = self._add_fact(self._is_far[local], len(timers), *timers)

    def _add_fact(self, *fields: int) -> int:
        at = self._facts.size + len(self._new_facts)
        self._new_facts += fields
        return at

    def _flush(self) -> None:
        """Show the kernels the new facts and moves."""
        self._facts.extend(self._new_facts)
        self._new_facts.clear()
        place, new = self._machines.place, self._machines.moves[self._moves.size :]
        self._moves.extend(
            [place[m.node] * steps.N_KINDS + _KINDS.get(m.source, steps.MESSAGE) for m in new]
        )
        if self._facts.size > _FIELD or self._moves.size << self._age_bits > _WORD_MAX:
            raise MemoryError
