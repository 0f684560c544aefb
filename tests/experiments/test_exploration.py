"""All interleavings: the counts that Stateright publishes, symmetry, bounds, and fair cycles."""

import re
import runpy
from dataclasses import replace
from itertools import permutations
from types import SimpleNamespace

import pytest
from tests.support.paths import ROOT
from tests.support.random_protocols import setup_of

from spanproof import UsageError, Verdict
from spanproof.cli import explore as command
from spanproof.experiments.explorations import replayed, verdict_of
from spanproof.experiments.verdicts import judged
from spanproof.protocols import Node, Protocol, Space
from spanproof.protocols.catalogue import protocol
from spanproof.simulation.exploration import Bounds, explored
from spanproof.simulation.states import System

REGISTERS = runpy.run_path(str(ROOT / "examples/protocols/registers.py"))
COMMIT = protocol("two-phase-commit")


def explore(of, nodes=3, mutant="", **bounds):
    space = of.space
    usual = Bounds(space.epochs, space.messages, space.depth, network=space.network)
    return explored(setup_of(of, nodes, mutant), usual._replace(**bounds), lambda _n: None)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("of", "nodes", "symmetry", "n_states"),
    [
        (COMMIT, 3, "", 288),
        (COMMIT, 5, "", 8832),
        (COMMIT, 5, "sorted", 665),
        (REGISTERS["PAXOS"], 3, "", 16_668),
        (REGISTERS["ABD"], 2, "", 544),
    ],
)
def test_stateright_s_counts(of, nodes, symmetry, n_states):
    found = explore(of, nodes, symmetry=symmetry)
    assert (found.n_states, verdict_of(found)) == (n_states, Verdict.HOLDS)


@pytest.mark.integration
def test_exact_symmetry_counts_each_orbit_once():
    system = System(setup_of(COMMIT, 4), crashes=0, stops=0, duplicating=True)
    seen, todo = {system.initial}, [system.initial]
    while todo:
        todo += [
            s for _move, s in system.successors(todo.pop()) if s not in seen and not seen.add(s)
        ]

    def orbit(state):
        coordinator, *others = system.nodes(state[0])
        voted = {system.moves[move].source for move in state[1]}
        parts = [(n.state, n.id in coordinator.prepared, n.id in voted) for n in others]
        return coordinator.state, min(permutations(parts))

    assert (
        explore(COMMIT, 4, symmetry="exact").n_states == len(set(map(orbit, seen))) < len(seen) / 8
    )


@pytest.mark.extended
@pytest.mark.parametrize(
    ("name", "mutant", "bounds", "n_steps"),
    [
        ("raft", "vote-granted-twice", {"epochs": 1}, 6),
        ("raft", "vote-not-persisted", {"epochs": 1, "crashes": 1, "symmetry": "exact"}, 8),
        ("raft", "no-up-to-date-check", {"symmetry": "exact"}, 9),
        ("paxos", "own-value", {"messages": 1}, 10),
        ("two-phase-commit", "abort-after-yes", {}, 8),
        ("two-phase-commit", "coordinator-forgets", {"crashes": 1}, 10),
        ("causal-broadcast", "own-entry-not-awaited", {}, 3),
    ],
)
def test_a_counterexample_is_a_run_that_the_judges_reject(name, mutant, bounds, n_steps):
    found = explore(protocol(name), mutant=mutant, **bounds)
    replay = replayed(found)
    assert len(replay.taken) == len(found.counterexample.steps) <= n_steps
    assert found.counterexample.name in [each.code for each in judged(replay.world).violations]
    real = explore(protocol(name), **{**bounds, "depth": found.depth})
    assert (real.counterexample, real.finished) == (None, True)


def test_a_search_that_was_stopped_is_no_pass():
    assert verdict_of(explore(COMMIT, states=100)) is Verdict.UNKNOWN
    shallow = explore(COMMIT, depth=3)
    assert (shallow.depth, shallow.reached, verdict_of(shallow)) == (3, set(), Verdict.UNKNOWN)


def test_what_can_never_be_reached_fails():
    never = replace(COMMIT, space=COMMIT.space._replace(sometimes={"never": lambda _nodes: False}))
    assert verdict_of(explore(never)) is Verdict.VIOLATED


def test_a_protocol_s_own_invariant_fails_in_the_replay_too_and_none_is_no_pass():
    few = Space(
        always={"few": lambda nodes: not all(node.state for node in nodes)},
        settings=COMMIT.space.settings,
    )
    replay = replayed(explore(replace(COMMIT, space=few), 1))
    assert [each.code for each in judged(replay.world).violations] == ["few"]
    assert verdict_of(explore(replace(COMMIT, space=few._replace(always={})), 1)) is Verdict.UNKNOWN


@pytest.mark.integration
@pytest.mark.parametrize(("to", "said"), [(1, "keeps sending to itself"), (7, "node 7")])
def test_a_node_that_sends_wrongly_is_refused(to, said):
    class Echo(Node):
        def on_start(self, io, *_message):
            io.send(to, "x")

        on_message = on_start

    with pytest.raises(UsageError, match=said):
        explore(Protocol(name="echo", node=Echo), 1)


def test_progress_shows_states_their_rate_and_memory(monkeypatch):
    lines, clock = [], iter([0.0, 0.01, 2.0])
    monkeypatch.setattr(command, "doing", lines.append)
    monkeypatch.setattr(command, "time", SimpleNamespace(monotonic=clock.__next__))
    progress = command._Progress()
    progress.show(10)
    progress.show(5000)
    assert re.fullmatch(r"exploring: 5,000 states, 2,500/s(, [\d,]+ MB)?", "".join(lines))


class Spinner(Node):
    """Goes round three phases; it can stop in those of `settings.exits`."""

    def on_start(self, io):
        self.phase = -1
        self.on_timer(io, "turn")

    def on_timer(self, io, name):
        self.phase = (self.phase + 1) % 3 if name == "turn" else None
        for timer, is_set in (
            ("turn", name == "turn"),
            ("stop", self.phase in self.settings.exits),
        ):
            io.set_timer(timer, 1) if is_set else io.cancel_timer(timer)


@pytest.mark.parametrize(("exits", "cycle"), [((0, 1, 2), None), ((0, 1), 3), ((), 3)])
def test_eventually_fails_on_fair_cycles_alone(exits, cycle):
    space = Space(eventually={"stops": lambda nodes: nodes[0].phase is None})
    found = explore(
        Protocol(name="spinner", node=Spinner, settings={"exits": (exits,)}, space=space), 1
    )
    assert (found.counterexample and found.counterexample.cycle) == cycle


@pytest.mark.parametrize(
    ("handler", "test", "said"),
    [
        ("on_Ping(self, io, source, message)", "lambda nodes: True", "no attribute 'on_str'"),
        ("on_str(self, io)", "lambda nodes: True", "takes 2 positional arguments"),
        ("on_str(self, io, source, message)", "lambda: True", "takes 0 positional arguments"),
    ],
)
def test_a_missing_or_misdeclared_function_is_the_fault_of_the_file(tmp_path, handler, test, said):
    (path := tmp_path / "mine.py").write_text(
        "from spanproof.protocols import Node, Protocol, Space\n"
        "class Mine(Node):\n"
        "    def on_start(self, io): io.send(1, 'ping')\n"
        f"    def {handler}: pass\n"
        f"P = Protocol(name='mine', node=Mine, space=Space(always={{'any': {test}}}))\n"
    )
    with pytest.raises(UsageError, match=said):
        command.run(command.parser().parse_args([f"{path}:P"]))
