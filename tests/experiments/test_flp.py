"""FLP: the graph against its plain twin, valences against real runs, and the certificate."""

import json
import random
from functools import cache
from xml.etree import ElementTree as ET

import pytest
from tests.oracles import flp as plain
from tests.support.transcript import Folder

from spanproof.experiments.flp import report
from spanproof.experiments.flp.escapes import escapes
from spanproof.experiments.flp.graph import BOTH, ONE, ZERO, all_inputs
from spanproof.experiments.flp.proof import certificate, proved, setup_for
from spanproof.experiments.flp.replayer import RefusedError, replayed
from spanproof.experiments.flp.svg import svg
from spanproof.protocols.binary.naive import NAIVE
from spanproof.protocols.catalogue import protocol

pytestmark = pytest.mark.integration

REAL = ("paxos", "ben-or", "chandra-toueg")
NAMES = {(0, 1): "bivalent", (0,): "0-valent", (1,): "1-valent", (): "none"}


def of(name):
    return NAIVE.get(name) or protocol(name)


@cache
def proof(name, n=3, window=1):
    return proved(setup_for(of(name), n), window)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("name", "n"),
    [
        *((name, 2) for name in (*REAL, *NAIVE)),
        ("chandra-toueg", 3),
        *(pytest.param(name, 3, marks=pytest.mark.extended) for name in ("paxos", "ben-or")),
    ],
)
def test_valences_are_those_of_a_plain_search(name, n):
    expected = {NAMES[tuple(sorted(v))]: k for v, k in plain.valences(of(name), n, 1).items()}
    assert {v: k for v, k in report.valences(proof(name, n)).items() if k} == expected


@pytest.mark.extended
@pytest.mark.parametrize(
    ("name", "n"),
    [
        ("paxos", 2),
        *((name, 3) for name in REAL[1:]),
        pytest.param("paxos", 3, marks=pytest.mark.extended),
    ],
)
def test_a_wider_window_changes_no_valence(name, n):
    narrow, wide = proof(name, n).graph, proof(name, n, 2).graph
    starts = [
        tuple(g.processes.initial(i) for g in (narrow, wide)) for i in all_inputs(narrow.processes)
    ]
    chance, n_seen = random.Random(0), 0
    for start in starts * 10:
        here, there = start
        for _ in range(30):
            assert narrow.valence_of(here) == wide.valence_of(there)
            steps = [
                {
                    (p, repr(g.processes.events[s.event]), s.coins): c
                    for p, s, c in g.processes.successors(at)
                }
                for g, at in ((narrow, here), (wide, there))
            ]
            if not (inside := sorted(k for k, c in steps[0].items() if narrow.number(c) >= 0)):
                break
            step, n_seen = chance.choice(inside), n_seen + 1
            here, there = steps[0][step], steps[1][step]
    assert n_seen > 400
    assert len(wide.rows) > len(narrow.rows)


@pytest.mark.extended
@pytest.mark.parametrize("name", REAL)
def test_real_runs_decide_only_what_the_valence_allows(name):
    """After a walk in the graph the nodes go on with every message, and no window."""
    graph, chance, seen = proof(name).graph, random.Random(1), set()
    processes, binary = graph.processes, of(name).binary
    for inputs in [*all_inputs(processes)] * 25:
        here, machine = processes.initial(inputs), plain.Machine(of(name), 3, inputs)
        for _ in range(chance.randrange(12)):
            steps = [s for s in processes.successors(here) if graph.number(s[2]) >= 0]
            if steps:
                place, step, here = chance.choice(steps)
                source, what = processes.events[step.event]
                source = {-1: "timer", -3: "input"}.get(source, source)
                machine.take((place + 1, source, what), sum(step.coins))
        for _ in range(150):
            messages = [event for event in machine.events if event[1] != "timer"]
            if choices := messages if messages and chance.random() < 0.9 else machine.events:
                machine.take(chance.choice(choices), chance.randrange(2))
        decided = {binary.decision(node) for node in machine.nodes.values()} - {None}
        seen |= {(graph.valence_of(here), value) for value in decided}
    assert seen == {(ZERO, 0), (ONE, 1), (BOTH, 0), (BOTH, 1)}


@pytest.mark.parametrize("name", REAL)
def test_the_adversary_stays_bivalent_and_nobody_fails(name):
    found = proof(name)
    assert (found.lacks, found.endless.stopped, found.wrong) == ("termination", None, None)
    assert {moment.node for moment in found.endless.cycle if moment.event} == {1, 2, 3}
    assert [{m.decision for m in run.prefix} - {None} for run in found.deciding] == [{0}, {1}]
    done = replayed(json.loads(certificate(found)), of(name), 20_000)
    assert done.steps >= 20_000
    assert done.longest_wait < 2 * len(found.endless.cycle)


def changes(step):
    yield None
    yield step | {"node": step["node"] % 3 + 1}
    if "from" in step:
        yield step | {"from": step["from"] % 3 + 1}
        yield step | {"message": step["message"].replace("=", "=9", 1)}
    if "coins" in step:
        yield step | {"coins": [1 - step["coins"][0]]}
    if "input" in step:
        yield step | {"input": 1 - step["input"]}


@pytest.mark.parametrize("name", REAL)
def test_a_certificate_with_one_step_changed_or_left_out_is_refused(name):
    said, accepted = json.loads(certificate(proof(name))), []
    for part in ("prefix", "cycle"):
        for at, step in enumerate(said[part]):
            for other in changes(step):
                steps = [*said[part][:at], *filter(None, [other]), *said[part][at + 1 :]]
                try:
                    replayed(said | {part: steps}, of(name), 1000)
                    accepted.append((part, at, other))
                except RefusedError:
                    pass
    assert accepted == []


@pytest.mark.parametrize(
    ("change", "why"),
    [
        (lambda s: {"prefix": s["decides_1"]}, "decides 1"),
        (lambda s: {"decides_0": s["decides_1"]}, "does not decide 0"),
        (lambda _: {"cycle": []}, "node 1 takes no step"),
        (lambda _: {"cycle": [{"node": n} for n in (1, 2, 3)]}, "never (reaches|fires)"),
        (lambda _: {"prefix": [], "cycle": [{"node": n} for n in (1, 2, 3)]}, "never reads"),
        (lambda _: {"stopped": 2}, "node 2 is stopped but takes"),
        (lambda _: {"inputs": [1]}, "inputs must be"),
        (lambda _: {"prefix": [{"node": 1, "input": 1, "coins": [0]}]}, "does not flip"),
        (lambda _: {"prefix": [["node"]]}, "step 1: a step needs"),
    ],
)
def test_what_is_no_admissible_run_is_refused(change, why):
    said = json.loads(certificate(proof("paxos")))
    with pytest.raises(RefusedError, match=why):
        replayed(said | change(said), of("paxos"), 1000)


def test_the_replayer_shares_no_code_with_the_search():
    from spanproof.experiments.flp import replayer

    homes = {getattr(value, "__module__", "") for value in vars(replayer).values()}
    assert {home for home in homes if home.startswith("spanproof")} == {
        replayer.__name__,
        "spanproof.errors",
        "spanproof.guards.reading",
        "spanproof.protocols.protocol",
    }


@pytest.mark.parametrize(
    ("name", "n", "lacks", "stopped"),
    [
        ("wait-for-all", 3, "termination", 3),
        ("chandra-toueg", 2, "termination", 1),
        ("all-but-one", 3, "agreement", None),
        ("always-zero", 3, "validity", None),
    ],
)
def test_what_a_protocol_lacks(name, n, lacks, stopped):
    found = proof(name, n)
    assert (found.lacks, found.endless and found.endless.stopped) == (lacks, stopped)
    if stopped:
        assert found.bivalent is None
        assert replayed(json.loads(certificate(found)), of(name), 1000).steps >= 1000
    assert lacks in ET.fromstring(svg(found, []))[0].text


@pytest.mark.parametrize("name", REAL)
def test_every_escape_decides(name):
    found = list(escapes(proof(name), range(6), lambda _what: None))
    assert [(e["kind"], e["decided"]) for e in found] == [("gst", 6), ("coin", 6), ("detector", 6)]
    assert found[0]["protocol"] == name
    assert 0 <= found[0]["max_ms_after_gst"] < 1000
    assert found[2]["mean_rounds"] >= 2  # the first coordinator has crashed


def test_the_command_writes_json_a_picture_and_a_trace_that_holds(tmp_path):
    folder = Folder(tmp_path)
    done = folder.run(
        "spanproof run flp --protocol ben-or --runs 2 --format json --picture p.svg --traces "
        "t.jsonl"
    )
    said = json.loads(done.out)
    assert (done.status, said["schema"], said["lacks"]) == (0, "spanproof.flp/1", "termination")
    assert said["configurations"] == sum(said["valences"].values())
    written = json.loads((tmp_path / said["certificate"]["file"]).read_text())
    assert [len(written[part]) for part in ("prefix", "cycle")] == [
        said["certificate"][part] for part in ("prefix", "cycle")
    ]
    assert said["initial"]["inputs"] == written["inputs"]
    assert "forever" in (tmp_path / "p.svg").read_text()
    assert folder.run("spanproof check t.jsonl --only consensus").status == 0
