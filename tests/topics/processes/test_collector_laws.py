"""Random Collector configurations: against a plain twin, the process itself, and laws."""

from __future__ import annotations

import copy
import json

import pytest
from hypothesis import assume, given
from hypothesis import strategies as st
from tests.oracles import collector as twin
from tests.support.properties import examples

from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.bisimulation import comparison as bisimulation
from spanproof.topics.processes.collector.analysis import analyse
from spanproof.topics.processes.collector.comparison import compare
from spanproof.topics.processes.collector.fates import Fates
from spanproof.topics.processes.collector.hazards.hangs import find_stuck
from spanproof.topics.processes.collector.mistakes import mistakes
from spanproof.topics.processes.collector.model import Model, two_tiers
from spanproof.topics.processes.collector.nodes import Place, documents
from spanproof.topics.processes.collector.process import Collector, buffers
from spanproof.topics.processes.collector.reading import configuration
from spanproof.topics.processes.collector.shutdown import Shutdown
from spanproof.topics.processes.collector.stalls import part, stalled_by
from spanproof.topics.processes.lts.bounds import DEFAULT
from spanproof.topics.processes.lts.process import explore

PROCESSORS = ["batch", "memory_limiter", "filter", "probabilistic_sampler", "tail_sampling", "span"]
ABLE = {"metrics": 3, "logs": 4, "traces": 6}  # how many of them support each signal
SETTINGS = {"memory_limiter": {"check_interval": "1s", "limit_mib": 99}}
RECEIVERS = {
    "otlp": {"protocols": {"grpc": None}},
    "statsd": None,
    "filelog": {"include": ["a"], "retry_on_failure": {"enabled": True}},
    "journald": {"retry_on_failure": {"enabled": True, "max_elapsed_time": 0}},
}
SIGNALS = {"otlp": "traces", "statsd": "metrics"}
QUEUES = [
    {},
    {"enabled": False},
    {"block_on_overflow": True},
    {"wait_for_result": True},
    {"wait_for_result": True, "block_on_overflow": True},
    {"storage": "file_storage"},
    {"storage": "file_storage", "block_on_overflow": True},
]
RETRIES = [{}, {"enabled": False}, {"max_elapsed_time": 0}]


@st.composite
def configurations(draw, size=3, receivers=tuple(RECEIVERS)):
    """Well-formed ones, in which a unit meets exporters at most `size` times."""
    pick, pipelines, connectors = draw(st.randoms(use_true_random=True)), {}, {}

    def shares(n):
        cut = pick.randrange(n)
        return [cut, n - cut] if cut else [n]

    def pipeline(signal, source, n):
        name = f"{signal}/{len(pipelines)}"
        body = pipelines[name] = {"receivers": [source]}
        body["processors"] = pick.sample(PROCESSORS[: ABLE[signal]], pick.randrange(3))
        body["exporters"] = list(dict.fromkeys(outlet(signal, share) for share in shares(n)))
        return name

    def outlet(signal, n):
        if len(pipelines) > size or (n == 1 and pick.random() < 0.8):
            return f"otlp/{pick.choice('abc')}"
        kinds = ["forward", "routing", "failover", "count", "spanmetrics"]
        kind = pick.choice(kinds if signal == "traces" else kinds[:-1])
        name = f"{kind}/{len(connectors)}"
        body = connectors[name] = {}
        fed = [pipeline(signal if kind in kinds[:3] else "metrics", name, k) for k in shares(n)]
        if kind == "routing":
            body["table"] = [{"pipelines": [one]} for one in fed]
            body["default_pipelines"] = fed[: pick.randrange(3)]
        if kind == "failover":
            body["priority_levels"] = [[one] for one in fed]
            body["sending_queue"] = {"enabled": False}
        return name

    for share in shares(size):
        receiver = pick.choice(receivers)
        pipeline(SIGNALS.get(receiver, "logs"), receiver, share)
    return {
        "receivers": RECEIVERS,
        "processors": dict.fromkeys(PROCESSORS) | SETTINGS,
        "connectors": connectors,
        "extensions": {"file_storage": None},
        "exporters": {
            name: {
                "endpoint": "a",
                "sending_queue": pick.choice(QUEUES),
                "retry_on_failure": pick.choice(RETRIES),
            }
            for name in ("otlp/a", "otlp/b", "otlp/c")
        },
        "service": {"extensions": ["file_storage"], "pipelines": pipelines},
    }


def read(config):
    found = configuration(documents(json.dumps(config), Place("made", 1))[0])
    assert not mistakes(found)
    return found


def first(config):
    return next(iter(config["service"]["pipelines"].values()))


def small(config):
    model = Model(read(config))
    assume(len(buffers(model.inlets.values())) <= 2)
    return model


@pytest.mark.integration
@examples(120)
@given(configurations())
def test_fates_and_findings_are_the_twins(config):
    found = analyse(Model(read(config)), fates=True)
    known = twin.fates(config)
    assert {at: (n, set(fates)) for at, (n, fates) in found.fates.items()} == {
        at: (len(fates), fates) for at, fates in known.items()
    }
    fates = set().union(*known.values())
    events = [event.split(".", 1) for event in set().union(*fates)]
    kinds = {"lost": "lost", "drop": "dropped", "refuse": "refused", "retry": "retried"}
    for word, kind in kinds.items():
        assert found.names(kind) == sorted(rest for first, rest in events if first == word)
    assert bool(found.names("duplicates")) == any(map(twin.duplicates, fates))
    assert all(one.run or "no data reaches" in one.message for one in found.findings)


@examples(30)
@given(configurations(size=2))
def test_fates_are_the_complete_runs_of_the_process(config):
    process = Collector("unit", list(Model(read(config)).inlets.values()), None, brief=True)
    lts, seen, todo, ends = process.lts(), set(), [(0, ())], set()
    while todo:
        state, events = todo.pop()
        moves = {(t, events if a == "tau" else twin.add(events, a)) for a, t in lts.moves(state)}
        if not moves:
            ends.add(events)
        todo += moves - seen
        seen |= moves
    assert ends == set().union(*twin.fates(config).values())


@examples(45)
@given(configurations(), st.sampled_from(QUEUES))
def test_differences_are_the_twins(config, queue):
    other = copy.deepcopy(config)
    other["exporters"]["otlp/a"]["sending_queue"] = queue
    first(other)["processors"].reverse()
    found = compare(Model(read(config)), Model(read(other)))
    left, right = twin.fates(config), twin.fates(other)
    for side, mine, theirs in (("left", left, right), ("right", right, left)):
        known = {at: mine[at] - theirs[at] for at in mine if mine[at] - theirs[at]}
        assert {one.inlet: set(one.fates) for one in found.only[side]} == known
    assert (found.verdict is Verdict.HOLDS) == (left == right)


@pytest.mark.integration
@examples(24)
@given(configurations(size=2, receivers=["otlp"]))
def test_a_search_of_all_states_finds_the_same_stalls_and_no_deadlock(config):
    model = small(config)
    found, process = analyse(model, capacity=1, explore=True), part(model, list(model.inlets), 1)
    stalls = {one.name for state in explore(process)[1] for one in stalled_by(process, state)}
    assert stalls == set(found.stalls)
    assert (found.census.deadlocks, bool(found.census.stalls)) == (0, bool(stalls))


def often_waiting(config):
    """With endless retries, since few drawn files could hang otherwise."""
    for name in ("otlp/a", "otlp/b"):
        config["exporters"][name]["retry_on_failure"] = {"max_elapsed_time": 0}
    return config


@pytest.mark.integration
@examples(120)
@given(configurations(size=4).map(often_waiting))
def test_the_explored_hangs_are_the_twins(config):
    stuck = find_stuck(Model(read(config), every_fault=True), DEFAULT)
    found = {(one.holder.name, to.name) for one in stuck for to in one.exporters}
    known = twin.hangs(config)  # it also follows a level of a failover that no error leads to
    assert found <= known if "failover" in str(config["connectors"]) else found == known
    assert all(one.hangs and "sigterm" in one.run.trace for one in stuck)


@examples(20)
@given(configurations(size=1, receivers=["otlp", "filelog"]).map(often_waiting))
def test_a_search_of_all_states_of_a_shutdown_finds_the_same_hangs(config):
    model = Model(read(config), every_fault=True)
    collector = Collector("all", list(model.inlets.values()), 1)
    assume(len(collector.threads) <= 3)
    shutdown = Shutdown(collector, frozenset(model.config.used("exporter").values()))
    lts, states = explore(shutdown)
    earlier = {i: [] for i in range(len(states))}
    for i in earlier:
        for _, target in lts.moves(i):
            earlier[target].append(i)
    can_exit = [i for i, state in enumerate(states) if shutdown.has_exited(state)]
    for i in can_exit:
        can_exit += earlier.pop(i, [])
    assert bool(earlier) == bool(find_stuck(model, DEFAULT))


@examples(40)
@given(configurations())
def test_the_further_faults_change_no_fate_unless_they_occur(config):
    def fates(**how):
        inlets = Model(read(config), **how).inlets
        kinds = ("outage", "rejection", "overflow", "memory", "selection", "eviction")
        sets = Fates(inlets.values(), DEFAULT, lambda fault: fault.kind in kinds)
        return {at: sets.of(thread) for at, thread in inlets.items()}

    assert fates(every_fault=True) == fates()


@examples(15)
@given(configurations(size=1))
def test_skipped_steps_are_inert(config):
    inlets = list(small(config).inlets.values())
    both = (Collector("", inlets, 1, brief=brief).lts() for brief in (False, True))
    assert bisimulation.compare(*both, "dp-branching", "equivalence").verdict is Verdict.HOLDS


@examples(15)
@given(configurations(size=1))
def test_a_forward_connector_is_invisible(config):
    other = copy.deepcopy(config)
    pipelines = other["service"]["pipelines"]
    other["connectors"]["forward"] = None
    rest = next(iter(pipelines)) + "rest"
    pipelines[rest] = {"receivers": ["forward"], "exporters": first(other)["exporters"]}
    first(other)["exporters"] = ["forward"]
    found = compare(small(config), small(other), capacity=1)
    assert [answer.verdict for _, answer in found.branching] == [Verdict.HOLDS]


@examples(24)
@given(configurations(size=2), st.sampled_from(["batch", "memory_limiter"]))
def test_a_filter_commutes_with_batch_and_limiter(config, processor):
    models = []
    for order in (["filter", processor], [processor, "filter"]):
        first(config)["processors"] = order
        models.append(Model(read(config)))
    assert compare(*models).verdict is Verdict.HOLDS


@pytest.mark.integration
@examples(30)
@given(configurations(size=1, receivers=["otlp"]), configurations(size=2, receivers=["otlp"]))
def test_two_tiers_have_the_loss_paths_of_both(agent, gateway):
    assume(not agent["connectors"])
    found = analyse(two_tiers(read(agent), read(gateway)))
    known = {
        event.replace("lost.", prefix)
        for prefix, config in (("", agent), ("gateway:", gateway))
        for fates in twin.fates(config).values()
        for event in set().union(*fates)
        if event.startswith("lost.")
    }
    assert found.names("lost") == found.losses_apart == sorted(known)
    assert all(one.run or "no data reaches" in one.message for one in found.findings)
