"""The stage's own decisions, which need no Collector."""

from collections import Counter

import pytest
import yaml
from tests.collector import components, following, judging, scenarios, trials
from tests.collector.clients import Attempt
from tests.collector.configurations import LARGE, SMALL, exporter
from tests.collector.playing import Run
from tests.collector.units import NOISE, WANTED

from spanproof.topics.processes.collector.catalogue import TYPES


def allows(folder, scenario, name, answer, n_copies):
    """Whether one unit can get that answer, and that many copies at each backend."""
    (folder / "collector.yaml").write_text(yaml.safe_dump(scenario.config))
    copies = {one: Counter({1: n_copies}) for one in scenario.config["exporters"]}
    run = Run(scenario, folder, [Attempt(1, 0, name, answer)], copies, {}, hung=False)
    return judging.list_excluded(run) == []


@pytest.mark.integration
@pytest.mark.parametrize(
    ("stages", "size", "faults", "name", "n_copies", "is_allowed"),
    [
        ("", LARGE, (), WANTED, 1, True),
        ("", LARGE, (), WANTED, 0, False),
        ("", LARGE, (), WANTED, 2, False),
        ("", LARGE, ("late",), WANTED, 2, True),
        ("batch", LARGE, ("outage",), WANTED, 0, False),
        ("batch", SMALL, ("outage",), WANTED, 0, True),
        ("filter", LARGE, (), WANTED, 0, False),
        ("filter", LARGE, (), NOISE, 0, True),
    ],
)
def test_a_fate_needs_its_fault(tmp_path, stages, size, faults, name, n_copies, is_allowed):
    scenario = scenarios.compose("a", stages, {"otlp_grpc": exporter(size=size)}, *faults)
    assert allows(tmp_path, scenario, name, "acknowledged", n_copies) == is_allowed


@pytest.mark.parametrize(
    ("queue", "faults", "is_allowed"),
    [("stored", ("disk",), True), ("stored", (), False), ("plain", ("disk",), False)],
)
def test_a_queue_that_cannot_delete_sends_again(tmp_path, queue, faults, is_allowed):
    scenario = scenarios.compose("a", "", {"otlp_grpc": exporter(queue)}, *faults)
    assert allows(tmp_path, scenario, WANTED, "acknowledged", 2) == is_allowed


@pytest.mark.parametrize(("name", "is_allowed"), [(NOISE, True), (WANTED, False)])
def test_a_filtered_unit_gets_the_answer_to_its_batch(tmp_path, name, is_allowed):
    exporters = {"otlp_grpc": exporter("off", "off"), "otlp_http": exporter()}
    waits = {"queue_batch": {"wait_for_result": True}}
    scenario = scenarios.compose("a", "queue_batch filter", exporters, "outage", settings=waits)
    assert allows(tmp_path, scenario, name, "refused", 0) == is_allowed


@pytest.mark.parametrize(
    ("faults", "is_allowed"),
    [(("late",), False), (("partial",), False), (("late", "partial"), True)],
)
def test_a_late_answer_can_hide_that_the_backend_discarded_a_unit(tmp_path, faults, is_allowed):
    scenario = scenarios.compose("a", "", {"otlp_grpc": exporter("off", "off")}, *faults)
    assert allows(tmp_path, scenario, WANTED, "refused", 0) == is_allowed


@pytest.mark.integration
@pytest.mark.parametrize("queue", ["off", "waiting"])
@pytest.mark.parametrize("retries", ["off", "finite", "endless"])
@pytest.mark.parametrize("other", ["stored", "off"])
def test_a_branch_that_stops_refusing_keeps_the_data(tmp_path, queue, retries, other):
    exporters = {"otlp_grpc": exporter(queue, retries), "otlp_http": exporter(other)}
    config = scenarios.compose("a", "", exporters).config
    before = trials.list_entries(config, tmp_path)
    resent = [one for one in before if (one["cause"], one["component"]) == ("resent", "otlp_http")]
    for entry in resent:
        config = following.follow(config, entry)
    causes = {one["cause"] for one in trials.list_entries(config, tmp_path) if one.get("kind")}
    assert bool(resent) == ((queue, retries) != ("off", "endless"))
    assert not causes & {"not_retried", "retry_exhausted", "shutdown"}


def test_unknown_advice_is_not_skipped():
    entry = {"component": "otlp_grpc", "help": "set timeout: 0; turn it off and on again"}
    with pytest.raises(AssertionError, match="unknown advice: turn it off"):
        following.match_edits(entry)


def test_the_components_that_are_run_have_their_present_names_in_the_catalogue():
    for role, names in components.RUN.items():
        assert [TYPES[role][name].type for name in names] == names
