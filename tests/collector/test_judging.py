"""The stage's own decisions, which need no Collector."""

from collections import Counter

import pytest
import yaml
from tests.collector import components, following, judging, scenarios
from tests.collector.clients import Attempt
from tests.collector.configurations import LARGE, SMALL, exporter
from tests.collector.playing import Run
from tests.collector.units import NOISE, WANTED

from spanproof.topics.processes.collector.catalogue import TYPES

pytestmark = pytest.mark.every_case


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
    (tmp_path / "collector.yaml").write_text(yaml.safe_dump(scenario.config))
    attempts, copies = [Attempt(1, 0, name, "acknowledged")], {"otlp_grpc": Counter({1: n_copies})}
    run = Run(scenario, tmp_path, attempts, copies, {}, hung=False)
    assert (judging.list_excluded(run) == []) == is_allowed


@pytest.mark.parametrize(
    ("faults", "is_allowed"),
    [(("late",), False), (("partial",), False), (("late", "partial"), True)],
)
def test_a_late_answer_can_hide_that_the_backend_discarded_a_unit(tmp_path, faults, is_allowed):
    scenario = scenarios.compose("a", "", {"otlp_grpc": exporter("off", "off")}, *faults)
    (tmp_path / "collector.yaml").write_text(yaml.safe_dump(scenario.config))
    attempts = [Attempt(1, 0, WANTED, "refused")]
    run = Run(scenario, tmp_path, attempts, {"otlp_grpc": Counter()}, {}, hung=False)
    assert (judging.list_excluded(run) == []) == is_allowed


def test_unknown_advice_is_not_skipped():
    entry = {"component": "otlp_grpc", "help": "set timeout: 0; turn it off and on again"}
    with pytest.raises(AssertionError, match="unknown advice: turn it off"):
        following.match_edits(entry)


def test_the_components_that_are_run_have_their_present_names_in_the_catalogue():
    for role, names in components.RUN.items():
        assert [TYPES[role][name].type for name in names] == names
