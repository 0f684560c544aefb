"""The rules about requests against their plain twins, and their laws."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace
from functools import cache

import pytest
from hypothesis import given
from tests.oracles.instrumentation import Instrumentation
from tests.oracles.patterns import Patterns
from tests.support.few_ids import tables
from tests.support.field_worlds import MS, S, World
from tests.support.request_worlds import LOW, RequestWorld, moved, recording_of
from tests.support.steady import INTERPRETED

import spanproof
from spanproof.order.names import Names
from spanproof.topics.instrumentation.convention import judge as convention
from spanproof.topics.instrumentation.propagation import judge as propagation
from spanproof.topics.registry import CHECKS
from spanproof.topics.speed.patterns import judge as pattern
from spanproof.topics.status.mismatches import tally_mismatches

pytestmark = pytest.mark.kernels

SEEDS = range(60)
FIGURES = {  # rule: what the twin reports of its worst case
    "retries": lambda facts: (facts["how"] == "nested", facts["attempts"]),
    "abandoned": lambda facts: facts["completed"],
    "repeats": lambda facts: facts["calls"],
    "gap inside": lambda facts: facts["gap_ns"],
    "gap between": lambda facts: facts["gap_ns"],
    "serial": lambda facts: facts["saving_ns"],
    **dict.fromkeys(("ended", "clients", "chain"), lambda facts: facts["in_one_trace"]),
}
world_of = cache(RequestWorld)


class Twin(Patterns, Instrumentation):
    """Every rule, under the name of its tally."""


def tallies(world):
    recording = recording_of(world)
    found = {"mismatch": tally_mismatches(recording.requests)}
    for check in (pattern, propagation, convention):
        found |= recording.run(check.search())[0].tallies
    return found


def as_the_twin_has_it(rule, key, total):
    if rule == "ids":
        return key, total.n_spans, total.n_cases
    figure = FIGURES.get(rule, lambda _facts: 0)(total.worst.facts)
    if rule == "queue":
        figure = total.rank[0], total.worst.facts["servers"]
    return key[:2] if rule == "repeats" else key, total.n_cases, total.n_spans, figure


def findings(world):
    """The new ones, with span ids in place of rows."""
    recording = recording_of(world)
    names, checks = Names(recording.spans), ("propagation", "pattern", "convention", "status")
    return [
        replace(finding, rows=tuple(map(names.id_of, finding.rows)))
        for check in checks
        for finding in CHECKS[check].judge(recording).findings
        if finding.code != "status.origin"
    ]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.thorough(every=3)
def test_each_rule_agrees_with_its_twin(seed):
    twin = Twin(world_of(seed).spans, LOW)
    for rule, tally in tallies(world_of(seed)).items():
        ours = sorted(as_the_twin_has_it(rule, *item) for item in tally.items())
        assert (rule, ours) == (rule, getattr(twin, rule.replace(" ", "_"))())


@pytest.mark.thorough
@pytest.mark.compiled
def test_each_rule_finds_something_in_several_worlds():
    every = [tallies(world_of(seed)) for seed in SEEDS]
    found = Counter(rule for one in every for rule, tally in one.items() if tally)
    assert {rule: found[rule] for rule in every[0] if found[rule] < 4} == {}


@pytest.mark.parametrize("seed", SEEDS[: 4 if INTERPRETED else 24])
@pytest.mark.thorough(every=3)
def test_permuted_rows_change_no_finding(seed):
    world, shuffled = world_of(seed), World()
    shuffled.spans = random.Random(seed).sample(world.spans, len(world.spans))
    assert findings(shuffled) == findings(world)


@pytest.mark.parametrize("seed", SEEDS[: 4 if INTERPRETED else 24])
@pytest.mark.thorough(every=3)
def test_traces_of_other_services_change_no_finding(seed):
    world, other = world_of(seed), RequestWorld(seed + 1000, ("mail", "auth", "jobs"))
    for span in other.spans:  # with paths and queues of their own
        for key, value in span.attributes.items():
            if key.endswith(("path", "target", "url", "full", "destination.name")):
                span.attributes[key] = value.replace("/", "/other/").replace("/other//other/", "//")
                span.attributes[key] += "2" if key.endswith("name") else ""
    both = World()
    both.spans = other.spans + world.spans
    together, of_other = findings(both), findings(other)
    assert [one for one in together if one not in of_other] == findings(world)


@pytest.mark.parametrize("seed", SEEDS[: 4 if INTERPRETED else 24])
@pytest.mark.thorough(every=3)
def test_a_shifted_clock_changes_no_finding_but_those_between_services(seed):
    world, offset = world_of(seed), random.Random(seed).choice((-3 * S, -7 * MS, 2 * MS, 3600 * S))
    before, after = (
        [finding for finding in findings(one) if finding.evidence.get("how") != "call"]
        for one in (world, moved(world, {"cart": offset}))
    )
    assert after == before


@given(tables())
def test_any_table_is_checked_without_an_error(table):
    report = spanproof.check(table, only="propagation,pattern,convention,status")
    assert report.verdict is spanproof.Verdict.HOLDS
