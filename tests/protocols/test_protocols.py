"""The protocols under faults: the real ones raise no alarm, and every mutant is caught and
shrunk."""

import ast
from collections import Counter
from pathlib import Path

import pytest
from tests.support.paths import OURS
from tests.support.properties import draw_seeds

import spanproof.protocols
from spanproof.cli.protocols import PROTOCOLS
from spanproof.experiments.mutants import hunted
from spanproof.experiments.trials import trial
from spanproof.experiments.verdicts import judged
from spanproof.protocols.catalogue import HOMES, protocol
from spanproof.simulation import schedule_files
from spanproof.simulation.schedules import Replay
from spanproof.vocabulary.consensus import FAMILIES, Kind

pytestmark = pytest.mark.integration

MUTANTS = [(name, mutant) for name in HOMES for mutant in protocol(name).mutants]
# From seed 0, these hunts take several times as long.
LATER_SEEDS = {
    "figure-8": 1,
    "index-before-term": 70,
    "learner-counts-values": 300,
    "lease-ignores-pause": 145,
    "read-on-old-round": 145,
}


def swept(name, seeds):
    """How often each kind of event was noted, in runs that all pass."""
    noted = Counter()
    for seed in seeds:
        run = trial(protocol(name), nodes=(3, 5, 3, 4, 3, 2, 3, 1)[seed % 8]).run(seed)
        assert (run.outcome.violations, run.outcome.undecided) == ([], {}), seed
        noted.update(note[0] for note in run.world.notes)
    return noted


@pytest.mark.extended
@pytest.mark.parametrize("name", HOMES)
def test_no_alarm_under_random_faults(name):
    check_sweep(name, range(120 if name == "raft" else 40))


def check_sweep(name, seeds):
    """All runs pass, and each kind of event that the protocol declares occurs."""
    noted = swept(name, seeds)
    own = [kind for kinds in FAMILIES.values() for kind in kinds if kind in protocol(name).declared]
    assert [Kind(kind).name for kind in own if not noted[kind]] == []


@pytest.mark.extended
@pytest.mark.parametrize("name", HOMES)
def test_no_alarm_in_a_thousand_seeds(name):
    check_sweep(name, draw_seeds(1000))


@pytest.mark.extended
@pytest.mark.parametrize(("name", "mutant"), MUTANTS)
def test_a_mutant_is_caught_by_a_schedule_of_which_no_step_can_be_left_out(tmp_path, name, mutant):
    hunt = hunted(protocol(name), mutant, LATER_SEEDS.get(mutant, 0), 5000, lambda _what: None)
    assert hunt.caught.code in protocol(name).mutants[mutant].breaks
    assert hunt.alarms == []
    (tmp_path / "saved").write_text(schedule_files.text_of(hunt.shrunk))
    setup, steps = schedule_files.read(str(tmp_path / "saved"), protocol(name))

    def fails(steps):
        found = judged(Replay(setup, steps).world, [hunt.caught.code]).first_of([hunt.caught.code])
        return found is not None and found.kind == hunt.caught.kind

    assert fails(steps)
    assert len(steps) < 40 or mutant != "figure-8"
    taken = hunt.shrunk.taken
    assert [at for at in range(len(taken)) if fails(taken[:at] + taken[at + 1 :])] == []


@pytest.mark.extended
@pytest.mark.parametrize(("name", "mutant"), [each for each in MUTANTS if each[1] in LATER_SEEDS])
def test_a_mutant_that_is_slow_to_find_is_caught_from_the_first_seed(name, mutant):
    hunt = hunted(protocol(name), mutant, 0, 5000, lambda _what: None)
    assert hunt.caught.code in protocol(name).mutants[mutant].breaks
    assert hunt.alarms == []


def test_a_restarted_leader_whose_removal_is_not_committed_campaigns():
    """The only voter left needs its vote, and has the shorter log."""
    path = OURS / "schedules/removed-leader-must-campaign.json"
    setup, steps = schedule_files.read(str(path), protocol("raft"))
    replay = Replay(setup, steps)
    assert (len(replay.taken), judged(replay.world).violations) == (len(steps), [])


def test_a_clock_that_is_set_back_breaks_a_lease_and_the_run_names_the_assumption(tmp_path):
    fault = '[[fault]]\nat = "500ms"\nnode = "leader"\nkind = '
    said = f'requests = 200\nduration = "1200ms"\n{fault}"jump"\namount = "-1s"\n'
    said += f'{fault}"pause"\nlasts = "600ms"'
    (tmp_path / "faults.toml").write_text(said)

    def failures(reads):
        jumping = trial(
            protocol("raft"), faults=str(tmp_path / "faults.toml"), settings={"reads": reads}
        )
        return {each.code for seed in range(6) for each in jumping.run(seed).outcome.violations}

    assert (failures("lease"), failures("index")) == ({"consistency.linearizable"}, set())
    setup = trial(protocol("raft"), settings={"reads": "lease"}).setup(0)
    assert "clocks never jump" in setup.protocol.assumes(setup.settings)[0]


def test_multi_paxos_changes_its_acceptors_alpha_slots_later():
    world = (
        trial(protocol("multi-paxos"), faults="none", settings={"membership": True, "alpha": 3})
        .run(0)
        .world
    )
    node = world.nodes[0]
    changes = [
        (slot + 3, frozenset(c[1:]))
        for slot, c in sorted(node.chosen.items())
        if c[0] == "acceptors"
    ]
    assert node.acceptors[1:] == changes != []
    for kind, acceptor, _ballot, slot, *_ in world.notes:
        assert kind != Kind.VALUE_ACCEPTED or acceptor in node._acceptors_of(slot)


def test_protocols_know_no_clock_no_chance_and_no_files():
    imported = {
        (getattr(node, "module", None) or node.names[0].name).partition(".")[0]
        for path in Path(spanproof.protocols.__file__).parent.rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text("utf-8")))
        if isinstance(node, ast.Import | ast.ImportFrom)
    }
    assert "spanproof" in imported
    assert not imported & {
        "time",
        "datetime",
        "random",
        "secrets",
        "uuid",
        "os",
        "socket",
        "pathlib",
        "numpy",
    }


def test_the_command_line_lists_the_catalogue():
    assert list(PROTOCOLS) == list(HOMES) == [protocol(name).name for name in HOMES]
