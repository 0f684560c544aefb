"""Whether a schedule of `explore` still shows that an `eventually` property is never reached.

The file is not trusted: its steps are taken again in the protocol's transition system.
"""

from __future__ import annotations

from collections import Counter

from spanproof.simulation.schedules import Step, steps_of
from spanproof.simulation.states import CRASH, State, System
from spanproof.simulation.world import World


def is_reached(world: World) -> bool | None:
    """True if a state of the run has the goal. False if none has, and the run has ended or is in a
    fair cycle. None if it could go on."""
    setup, claim = world.setup, world.setup.explored
    assert claim is not None
    space = setup.protocol.space
    duplicating = claim.network == "duplicating"
    system = System(setup, crashes=claim.crashes, stops=claim.stops, duplicating=duplicating)
    left = [_key(step) for step in steps_of(world, through_calm=True)]
    states, moves = [system.initial], []
    while left:
        options = [
            (len(keys), move, state)
            for move, state in system.successors(states[-1])
            if (keys := list(map(_key, system.moves[move].steps(again=False)))) == left[: len(keys)]
        ]
        if not options:
            break
        n_steps, move, state = max(options, key=lambda option: option[0])  # a crash, not a stop
        del left[:n_steps]
        states.append(state)
        moves.append(move)
    goal = space.eventually[claim.never]
    if any(goal(system.nodes(s[0]), *[s[4]] * bool(space.remember)) for s in states):
        return True
    if left or claim.cycle > len(moves):
        return None

    def possible(state: State) -> set[int]:
        return {move for move, _ in system.successors(state) if system.moves[move].source > CRASH}

    lap = states[len(moves) - claim.cycle :]
    is_fair = set.intersection(*map(possible, lap)) <= set(moves[len(moves) - claim.cycle :])
    return False if _can_repeat(system, lap) and is_fair else None


def _can_repeat(system: System, lap: list[State]) -> bool:
    """Whether it ends as it began, but for more messages that have no effect anywhere in it."""
    first, last = Counter(lap[0][1]), Counter(lap[-1][1])
    if (lap[0][0], *lap[0][2:]) != (lap[-1][0], *lap[-1][2:]) or first - last:
        return False
    return not any(
        system.outcomes(state[0][system.place[system.moves[move].node]], move)
        for move in last - first
        for state in lap
    )


def _key(step: Step) -> tuple[object, ...]:
    what = step.what.kind if step.kind == "fault" else step.what
    return step.kind.replace("redeliver", "deliver"), step.node, step.source, what, step.message
