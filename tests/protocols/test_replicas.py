"""Stores as state machines: sessions and cas, a Raft that any client may ask, and CRDTs' laws."""

import random
from dataclasses import replace

import pytest
from tests.support.properties import draw_seeds

from spanproof.experiments.trials import trial
from spanproof.history import Operation, history_of
from spanproof.protocols import Settings
from spanproof.protocols.catalogue import protocol
from spanproof.protocols.raft.server import Server
from spanproof.protocols.replicas.available import Crdt
from spanproof.protocols.replicas.gossip import Gossip
from spanproof.protocols.store import Store
from spanproof.simulation.faults import Fault
from spanproof.simulation.host import REQUEST
from spanproof.simulation.schedules import Replay, Step
from spanproof.simulation.states import Collector, Local
from spanproof.topics.stores.levels import decide


def effects():
    return Collector(Local(None, (), ()))


def test_a_cas_that_is_asked_twice_runs_once_and_answers_alike_after_a_snapshot():
    store, io, swap = Store(), effects(), ("cas", "a", 1, "x", 0, 5)
    store.apply(io, swap, {swap})
    store.apply(io, ("put", "b", 1, "x", 0), set())
    store = Store(store.image())
    store.apply(io, swap, {swap})
    store.apply(io, miss := ("cas", "a", 2, "x", 9, 6), {miss})
    assert (io.outputs, store.data) == ([(swap, 0), (swap, 0), (miss, 0)], {"x": 0})


def any_node(view):
    n = len(view.asked) + 1
    asked = (("put", n, n, "x", n), ("get", n, n, "x"), ("cas", n, n, "x", n - 1 - view.draw(3), n))
    return view.one_of(view.nodes).id, view.one_of(asked)


@pytest.mark.extended
def test_servers_are_linearizable_whichever_is_asked():
    served = replace(protocol("raft"), node=Server, request=any_node)
    n_forwarded = n_swapped = 0
    for seed in range(30):
        settings = {"membership": "fixed", "spare": 0}
        run = trial(served, faults="random,requests=30", settings=settings).run(seed)
        world, operations = run.world, []
        assert [v for v in run.outcome.violations if v.code.startswith("raft.")] == [], seed
        answers = {asked: (world.steps[step - 1], result) for step, asked, result in world.outputs}
        for at, _tie, node, source, asked, _cause in world.steps:
            if source != REQUEST:
                continue
            step, result = answers.get(asked, (None, None))
            assert step is None or step[2] == node or asked[3] != "x"
            f = {"put": "write", "get": "read"}.get(asked[0], "cas")
            arg = list(asked[4:]) if f == "cas" else asked[4] if f == "write" else None
            ret = result == asked[4] if f == "cas" else result
            if step or f != "read":
                operations.append(
                    Operation(
                        f, arg, ret, at, step and step[0], None, "ok" if step else "info", asked[3]
                    )
                )
            n_swapped += ret is True
        n_forwarded += sum(type(step[4]).__name__ == "Forward" for step in world.steps)
        assert (
            decide(history_of("cas-register", operations), ["linearizable"])[
                "linearizable"
            ].verdict.value
            == "holds"
        ), seed
    assert min(n_forwarded, n_swapped) > 50


@pytest.mark.parametrize("seed", draw_seeds(20))
def test_crdts_hold_what_the_updates_that_they_have_heard_of_make(seed):
    """Whole states are merged, in any order and any number of times."""
    chance, io, ids = random.Random(seed), effects(), (1, 2, 3)
    nodes = {node: Crdt(node, ids, Settings()) for node in ids}
    heard, past = {node: set() for node in ids}, {}
    for n in range(1, 60):
        node, other = chance.sample(ids, 2)
        if chance.random() < 0.5:
            nodes[node].on_message(io, other, Gossip(tuple(nodes[other].cells())))
            heard[node] |= heard[other]
        else:
            update = (chance.choice(("put", "add", "insert")), n, n, "k", n - 30)
            nodes[node].on_request(io, update)
            past[update] = set(heard[node])
            heard[node].add(update)
        for read in ("siblings", "count", "members"):
            nodes[node].on_request(io, (read, 0, 0, "k"))
        of = {what: [u for u in heard[node] if u[0] == what] for what in ("put", "add", "insert")}
        latest = [u[4] for u in of["put"] if not any(u in past[later] for later in of["put"])]
        assert [result for _asked, result in io.outputs[-3:]] == [
            tuple(sorted(latest)),
            sum(u[4] for u in of["add"]),
            tuple(sorted(u[4] for u in of["insert"])),
        ]


def test_a_replica_rewrites_its_log_and_recovers_from_it():
    node, io = Crdt(1, (1, 2), Settings()), effects()
    for n in range(3000):
        node.on_request(io, ("add", n, n, n % 3, 1))
    again = Crdt(1, (1, 2), Settings())
    again.on_recover(effects(), io.disk)
    assert len(io.disk) < 1100
    assert (again.data, len(again.news[2])) == (node.data, 3)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("r", "w", "write_back", "level"),
    [
        (2, 2, True, "linearizable"),
        (1, 3, True, "linearizable"),
        (1, 2, True, "eventual"),
        (2, 2, False, "eventual"),
    ],
)
def test_a_quorum_is_judged_by_what_its_sizes_promise(r, w, write_back, level):
    settings = {"r": r, "w": w, "write_back": write_back}
    outcome = trial(protocol("quorum"), settings=settings).run(1).outcome
    assert outcome.violations == []
    assert ("consistency.linearizable" in outcome.passed) == (level == "linearizable")
    assert "consistency.convergence" in outcome.passed


@pytest.mark.parametrize("n_nodes", [2, 3, 5])
def test_a_coordinator_gets_back_the_write_that_it_sent_and_lost_in_a_crash(n_nodes):
    settings = {"r": 1, "w": n_nodes, "write_back": False}
    setup = trial(protocol("quorum"), nodes=n_nodes, faults="disk=5ms", settings=settings).setup(0)
    replay = Replay(
        setup,
        [
            Step("request", 1, ("put", 1, 1, "x", 7)),
            Step("fault", 1, Fault("crash", 1, "none")),
            Step("fault", 1, Fault("restart", 1)),
            *(Step("deliver", peer, "Update", source=1) for peer in setup.ids[1:]),
        ],
    )
    assert [node.cell("x").value for node in replay.world.nodes] == [0] + [7] * (n_nodes - 1)
    replay.take(Step("calm", -1))
    assert [node.cell("x").value for node in replay.world.nodes] == [7] * n_nodes


def test_a_node_that_stops_for_good_stays_down():
    world = trial(protocol("raft"), faults="stop=50").run(0).world
    assert len(world.nodes) == 2
