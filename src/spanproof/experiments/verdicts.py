"""A world's run → what it violates. The judges get its journal and its clients' history alone."""

from __future__ import annotations

from collections.abc import Collection, Hashable
from typing import Final, NamedTuple

from spanproof.findings import Verdict
from spanproof.history import Operation, history_of
from spanproof.simulation.traces import journal_of, operations_of
from spanproof.simulation.world import World
from spanproof.topics.consensus.codes import CODES
from spanproof.topics.consensus.properties import properties
from spanproof.topics.stores.levels import decide

LINEARIZABLE: Final = "consistency.linearizable"


class Violation(NamedTuple):
    """The first of one property: in which step, from 1, and at which kind of event."""

    code: str
    message: str
    step: int
    kind: int


class Outcome(NamedTuple):
    """`violations` in the order of their steps; `undecided`: code → why."""

    violations: list[Violation]
    passed: list[str]
    undecided: dict[str, str]

    @property
    def verdict(self) -> Verdict:
        if self.violations:
            return Verdict.VIOLATED
        return Verdict.UNKNOWN if self.undecided or not self.passed else Verdict.HOLDS

    def first_of(self, codes: Collection[str]) -> Violation | None:
        """The first of these properties; with none named, of any."""
        return next((each for each in self.violations if not codes or each.code in codes), None)


def judged(world: World, only: Collection[str] = ()) -> Outcome:
    """`only`: the properties that matter; what the others alone need is not worked out."""
    outcome = Outcome([], [], {})
    if not only or set(only) - {LINEARIZABLE}:
        journal = journal_of(world, with_steps=False)
        for one in properties(journal, complete=True, limit=1):
            if one.n:
                row, message = one.breaches[0].row, one.breaches[0].message
                outcome.violations.append(
                    Violation(one.code, message, int(journal.place[row]), int(journal.kind[row]))
                )
            elif one.lacking:
                outcome.undecided[one.code] = one.lacking
            else:
                outcome.passed.append(one.code)
        outcome.violations.sort(key=lambda violation: violation.step)
    if (not only or LINEARIZABLE in only) and (operations := operations_of(world)):
        _linearizable(operations, len(world.steps), outcome)
    _own_invariants(world, outcome)
    return outcome


def _own_invariants(world: World, outcome: Outcome) -> None:
    """Those of `explore` that no judge knows, in the last state: where a counterexample ends."""
    space = world.setup.protocol.space
    own = {name: test for name, test in space.always.items() if name not in CODES}
    memory: list[Hashable] = []
    if own and space.remember:
        memory = [None]
        for step, request, result in world.outputs:
            memory = [space.remember(memory[0], world.steps[step - 1][2], request, result)]
    for name, test in own.items():
        if not test(world.nodes, *memory):
            outcome.violations.append(
                Violation(name, "false in the last state", len(world.steps), -1)
            )


def _linearizable(operations: list[Operation], step: int, outcome: Outcome) -> None:
    if not any(op.f == "read" for op in operations):
        outcome.passed.append(LINEARIZABLE)
        return
    answer = decide(history_of("register", operations), ["linearizable"])["linearizable"]
    if answer.verdict is Verdict.VIOLATED:
        witness = sorted((operations[row] for row in answer.rows), key=lambda op: op.invoke)
        said = ", ".join(
            f"{op.f} {op.key}={op.arg if op.f == 'write' else op.ret}" for op in witness
        )
        outcome.violations.append(
            Violation(LINEARIZABLE, f"no order that fits real time explains {said}", step, -1)
        )
    elif answer.verdict is Verdict.UNKNOWN:
        outcome.undecided[LINEARIZABLE] = answer.reason
    else:
        outcome.passed.append(LINEARIZABLE)
