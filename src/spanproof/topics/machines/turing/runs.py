"""The runs of Turing machines that traces tell of, configuration by configuration.

Decides what is read as a configuration, and which one comes next: by `spanproof.tm.step`, or by the
starts where nobody counted. Refuses to know what follows from what.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from spanproof.order import Order
from spanproof.table import Table, views
from spanproof.table.values import python_value
from spanproof.vocabulary import turing as names

_LETTERS: Final = {"L": -1, "R": 1}  # of "L", "left", "Right", …


class TransitionEvent(NamedTuple):
    """What a transition event says; None for what it leaves out."""

    following: str | None
    written: str | None
    move: int | None


class Seen(NamedTuple):
    """A configuration: `row` is its span, `step` its number, `tape` begins with cell `start`."""

    row: int
    step: int
    state: str
    read: str
    head: int
    tape: Sequence[str] | None
    start: int
    halted: bool | None
    told: TransitionEvent | None

    def cell(self, at: int) -> str | None:
        """What stands there, as far as the tape was recorded."""
        i = at - self.start
        return self.tape[i] if self.tape is not None and 0 <= i < len(self.tape) else None


@dataclass(slots=True)
class TracedRun:
    """`row` is the span above the configurations, −1 where there is none; `told` what it says."""

    row: int
    told: dict[str, Any]
    seen: list[Seen] = field(default_factory=list)
    n_unreadable: int = 0
    numbered: bool = True  # by the trace; else by their starts, and a lost one leaves no gap
    is_cut: bool = False  # by the edge of a window, perhaps

    @property
    def steps(self) -> int | None:
        """How many it says that it took."""
        steps = self.told.get(names.STEPS_TAKEN)
        return steps if type(steps) is int else None

    def pairs(self) -> Iterator[tuple[Seen, Seen]]:
        """Configurations that are one step apart."""
        for before, after in zip(self.seen, self.seen[1:], strict=False):
            if after.step == before.step + 1:
                yield before, after

    @property
    def n_configurations(self) -> int:
        """T: how many there are; the steps and one."""
        return len(self.seen)

    @property
    def n_cells(self) -> int:
        """S: cells that the head stood on."""
        heads = [each.head for each in self.seen]
        return max(heads) - min(heads) + 1 if heads else 0


def runs_of(order: Order) -> list[TracedRun]:
    """Every run, in the order of the spans. O(spans log spans), a loop over them."""
    return runs_in(order.table, order.identity.parent.tolist())


def runs_in(table: Table, parent: Sequence[int]) -> list[TracedRun]:
    """The same, of a table and the parent's row of each span, negative where there is none."""
    columns = [table.attribute("spans", key) for key in _READ]
    roots = {key: table.attribute("spans", key) for key in _OF_RUN}
    start = table.numbers("spans", "start_time_unix_nano")
    transitions = _transitions(table)
    lost_parent = table.spans.column("parent_span_id")
    runs: dict[object, TracedRun] = {}
    for row in _executions(table):
        runs[row] = TracedRun(row, {key: column[row] for key, column in roots.items()})
    for row, said in enumerate(zip(*columns, strict=True)):
        if said[0] is None:  # no state: no configuration
            continue
        above = max(parent[row], -1)
        which = above if above >= 0 else lost_parent[row].as_py()
        if which not in runs:
            told = {key: column[above] for key, column in roots.items()} if above >= 0 else {}
            runs[which] = TracedRun(above, told)
        seen = _seen(row, said, transitions.get(row))
        if seen is None:
            runs[which].n_unreadable += 1
        else:
            runs[which].seen.append(seen)
    for run in runs.values():
        if any(each.step < 0 for each in run.seen):
            run.numbered = False
            run.seen.sort(key=lambda each: (start[each.row], each.row))
            run.seen = [each._replace(step=step) for step, each in enumerate(run.seen)]
        else:
            run.seen.sort(key=lambda each: each.step)
    return list(runs.values())


def _executions(table: Table) -> list[int]:
    """The rows of the runs' own spans, whether or not their configurations are there."""
    return views.find_text(*table.codes("spans", "name"), names.EXECUTION).tolist()


_OF_RUN: Final = (
    names.STEPS_TAKEN, names.RESULT, names.MACHINE, names.EVERY, *names.HALTING_STATES.values(),
)  # fmt: skip
_READ: Final = (
    names.STATE, names.SYMBOL_READ, names.HEAD, names.TAPE, names.TAPE_START, names.STEP,
    names.HALTED,
)  # fmt: skip


def _seen(row: int, said: tuple[Any, ...], told: TransitionEvent | None) -> Seen | None:
    """A configuration from what `_READ` names, in that order; None where it cannot be read."""
    state, read, head, tape, start, step, halted = said
    if type(head) is not int or read is None or (step is not None and type(step) is not int):
        return None
    if isinstance(tape, bytes):
        tape = python_value(tape)
    if not isinstance(tape, str | list) or type(start) is not int:
        tape, start = None, 0
    number = -1 if step is None else step
    halts = halted if isinstance(halted, bool) else None
    return Seen(row, number, str(state), str(read), head, tape, start, halts, told)


def _transitions(table: Table) -> dict[int, TransitionEvent]:
    """What the transition events say, by the span that has them."""
    codes, texts = table.codes("events", "name")
    named = texts.to_pylist()
    if names.TRANSITION not in named:
        return {}
    columns = [
        table.attribute("events", key)
        for key in (names.TO_STATE, names.SYMBOL_WRITTEN, names.DIRECTION)
    ]
    found = {}
    code, owners = named.index(names.TRANSITION), table.numbers("events", "parent_id").tolist()
    for owner, own, to, written, way in zip(owners, codes.tolist(), *columns, strict=True):
        if own == code:
            move = _LETTERS.get(str(way)[:1].upper())
            found[owner] = TransitionEvent(_text(to), _text(written), move)
    return found


def _text(value: Any) -> str | None:
    return None if value is None else str(value)
