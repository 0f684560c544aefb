"""A world's run → what it violates. The judges get its journal and its clients' history alone."""

from __future__ import annotations

from bisect import insort
from collections.abc import Collection
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.findings import Verdict
from spanproof.findings.durations import duration, plural
from spanproof.history import Operation, history_of
from spanproof.protocols.node import Request
from spanproof.simulation.lassos import is_reached
from spanproof.simulation.traces import histories_of, journal_of, last_reads, level_of
from spanproof.simulation.world import World
from spanproof.topics.consensus.codes import CODES
from spanproof.topics.consensus.properties import properties
from spanproof.topics.stores.levels import decide

LINEARIZABLE: Final = "consistency.linearizable"
CONVERGENCE: Final = "consistency.convergence"
_OF_STORES: Final = frozenset({LINEARIZABLE, CONVERGENCE})
_IN_THE_END: Final = {"counter": ["final-sum"], "set": ["no-lost-no-unexpected"]}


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

    @property
    def codes(self) -> set[str]:
        """All properties that were asked."""
        return {*(each.code for each in self.violations), *self.passed, *self.undecided}

    def first_of(self, codes: Collection[str]) -> Violation | None:
        """The first of these properties; with none named, of any."""
        return next((each for each in self.violations if not codes or each.code in codes), None)


def judged(world: World, only: Collection[str] = ()) -> Outcome:
    """`only`: the properties that matter; what the others alone need is not worked out."""
    outcome = Outcome([], [], {})
    if not only or set(only) - _OF_STORES:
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
    if not only or _OF_STORES.intersection(only):
        histories = histories_of(world)
        if level_of(world) == "linearizable" and "register" in histories:
            _linearizable(histories["register"], len(world.steps), outcome)
        if reads := last_reads(world):
            _convergence(world, reads, histories, outcome)
    _own_invariants(world, outcome)
    if (explored := world.setup.explored) and explored.never:
        _eventually(world, explored.never, explored.cycle, outcome)
    return outcome


def _own_invariants(world: World, outcome: Outcome) -> None:
    """The protocol's `always`: as the world found them, and ours that no judge knows at the end."""
    watched, always = world.invariants, world.setup.protocol.space.always
    broken = dict(watched.broken)
    for name in always.keys() - watched.tests.keys() - CODES.keys():
        if not always[name](world.nodes, *watched.memory(world)):
            broken[name] = len(world.steps)
    for name in always:
        if name in broken:
            when = f"false at {duration(world.steps[broken[name] - 1][0])} of virtual time"
            _fail(outcome, Violation(name, when, broken[name], -1))
        elif name in watched.raised:
            _doubt(outcome, name, f"the property raised {watched.raised[name]}")
        elif name in watched.tests and name not in outcome.codes:
            outcome.passed.append(name)


def _eventually(world: World, name: str, cycle: int, outcome: Outcome) -> None:
    reached = is_reached(world)
    if reached is None:
        _doubt(outcome, name, "not reached, but the run can continue; help: run spanproof explore")
    elif not reached:
        end = f"the last {plural(cycle, 'step')} can repeat forever"
        message = f"never reached: {end if cycle else 'no further step is possible'}"
        _fail(outcome, Violation(name, message, len(world.steps), -1))
    elif name not in outcome.codes:
        outcome.passed.append(name)


def _fail(outcome: Outcome, violation: Violation) -> None:
    """Unless a judge has: it says more."""
    if not outcome.first_of([violation.code]):
        outcome.passed[:] = [code for code in outcome.passed if code != violation.code]
        outcome.undecided.pop(violation.code, None)
        insort(outcome.violations, violation, key=lambda each: each.step)


def _doubt(outcome: Outcome, name: str, why: str) -> None:
    if not outcome.first_of([name]):
        outcome.passed[:] = [code for code in outcome.passed if code != name]
        outcome.undecided[name] = why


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


def _convergence(
    world: World, reads: dict[Request, int], histories: dict[str, list[Operation]], outcome: Outcome
) -> None:
    """Every node answers its last reads, and alike; counters and sets hold what was added."""
    answered = {request for _step, request, _result in world.outputs}
    wrong = [
        f"node {node} did not answer a read after the faults ended"
        for request, node in reads.items()
        if request not in answered
    ]
    for kind, operations in histories.items() if level_of(world) == "eventual" else ():
        history = replace(history_of(kind, operations), settling=0)
        answers = decide(history, ["eventual", *_IN_THE_END.get(kind, ())]).values()
        wrong += [answer.reason for answer in answers if answer.verdict is Verdict.VIOLATED]
    if wrong:
        outcome.violations.append(Violation(CONVERGENCE, wrong[0], len(world.steps), -1))
    else:
        outcome.passed.append(CONVERGENCE)
