"""A term of the π-calculus as a process, under the early, late or reduction semantics.

Names from outside are `_1`, `_2`, …: a new one is the first that the state does not hold, so a
finite-control process has finitely many states, and a name keeps its spelling along a run.

early       x(a) for each name a of the process or the state, x(new _1) for all others
late        x(late _1), and then the choice of the value as a step of its own: _1:=a
reduction   the τ-transitions alone
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import count, islice
from typing import Final

from spanproof.errors import UsageError, suggestion
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.process import Process
from spanproof.topics.processes.lts.runs import Party, Step
from spanproof.topics.processes.lts.sources import Source
from spanproof.topics.processes.pi.budget import Budget
from spanproof.topics.processes.pi.canonical import Canon
from spanproof.topics.processes.pi.commitments import instances
from spanproof.topics.processes.pi.ensembles import Ensemble, spelling
from spanproof.topics.processes.pi.printing import label, unused
from spanproof.topics.processes.pi.programs import Program, read_program
from spanproof.topics.processes.pi.terms import Names, Term

SEMANTICS: Final = ("early", "late", "reduction")


@dataclass(frozen=True, slots=True)
class State:
    """Equal if the canonical terms are; the ensemble is the same term as its author knows it."""

    term: Term
    awaited: Names  # after a late input: the placeholders
    ensemble: Ensemble = field(compare=False)


def load(
    source: Source | None, term: str, *, semantics: str = "early", bounds: Bounds = DEFAULT
) -> PiProcess:
    """A term, which may call the definitions of a file. Raises ModelError, UsageError."""
    if semantics not in SEMANTICS:
        hint = suggestion(semantics, SEMANTICS, f"choose from {', '.join(SEMANTICS)}")
        raise UsageError(f"{semantics!r} is not a semantics of the π-calculus", hint)
    return PiProcess(read_program(source, term), term.strip(), semantics, bounds)


class PiProcess(Process[State]):
    passes_names = True

    def __init__(
        self, program: Program, name: str, semantics: str = "early", bounds: Bounds = DEFAULT
    ) -> None:
        self.program, self.name, self.semantics = program, name, semantics
        self.may_grow = not program.finite_control
        self._canon = Canon()
        self._spelled, self._spellings = list(program.constants), unused(program.constants)
        self.initial = self._state(Ensemble.of(program.term))
        self._start(bounds)

    def lts(self, bounds: Bounds = DEFAULT) -> Lts:
        self._start(bounds)
        return super().lts(bounds)

    def moves(self, state: State) -> Sequence[tuple[str, State]]:
        found = list(dict.fromkeys((step.label, target) for step, target in self.steps(state)))
        for _, target in found:
            self._budget.visit(target.term)
        return found

    def steps(self, state: State) -> Sequence[tuple[Step, State]]:
        found = []
        for step in self._choices(state) if state.awaited else self._actions(state):
            found.append(step)
            self._budget.hold(len(found))
        return found

    def show(self, state: State) -> str:
        return state.ensemble.show(self._spelled)

    def _start(self, bounds: Bounds) -> None:
        finite = self.program.finite_control
        self._budget = Budget(bounds, f"exploring {self.name}", finite_control=finite)

    def _actions(self, state: State) -> Iterator[tuple[Step, State]]:
        known = self._known(state)
        for move, changes in state.ensemble.moves():
            if not move.observable or (self.semantics == "reduction" and move.kind != "tau"):
                continue
            fresh = self._fresh(known, len(move.bound))
            late = move.kind == "in" and self.semantics == "late"
            spelled = spelling(self._spelled, move.private)
            new, after = [spelled[x] for x in fresh], state.ensemble.after(move, changes)
            for values in instances(known, fresh) if move.kind == "in" and not late else [fresh]:
                given = dict(zip(move.bound, values, strict=True))
                names = [spelled[given.get(x, x)] for x in move.names]
                text = label(move.kind, names, new, "late" if late else "new")
                step = state.ensemble.step(text, names, changes)
                yield step, self._state(after.substituted(given), fresh if late else ())

    def _choices(self, state: State) -> Iterator[tuple[Step, State]]:
        """The values of a late input."""
        known = [x for x in self._known(state) if x not in state.awaited]
        for values in instances(known, state.awaited):
            given = dict(zip(state.awaited, values, strict=True))
            text = ",".join(f"{self._spelled[x]}:={self._spelled[y]}" for x, y in given.items())
            step = Step(text, (Party("environment", text),))
            yield step, self._state(state.ensemble.substituted(given))

    def _state(self, ensemble: Ensemble, awaited: Names = ()) -> State:
        return State(ensemble.canonical(self._canon), awaited, ensemble)

    def _known(self, state: State) -> list[int]:
        return sorted({*range(len(self.program.constants)), *state.term.names})

    def _fresh(self, known: Sequence[int], n: int) -> Names:
        self._spelled += islice(self._spellings, max(0, len(known) + n - len(self._spelled)))
        return tuple(islice((x for x in count() if x not in known), n))
