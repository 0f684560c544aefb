"""The rules about requests against their plain twins, and their laws."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace
from functools import cache
from importlib import import_module

import pytest
from hypothesis import given
from tests.oracles.faults import Faults
from tests.oracles.growth import Growth
from tests.oracles.instrumentation import Instrumentation
from tests.oracles.patterns import Patterns
from tests.oracles.queued_work import QueuedWork
from tests.support.fault_worlds import make_world
from tests.support.few_ids import tables
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, T0, S, World, host
from tests.support.request_worlds import LOW, SPELLINGS, Script, moved, recording_of
from tests.support.steady import INTERPRETED

import spanproof
from spanproof.order.names import Names
from spanproof.rules.searches import apply_rule
from spanproof.rules.tallies import add_tallies
from spanproof.topics.registry import CHECKS
from spanproof.topics.requests.codes import CODES, LATER_CODES
from spanproof.topics.requests.judge import list_thresholds, load_rule

pytestmark = pytest.mark.kernels

SEEDS = range(80)
FIGURES = {  # rule: what the twin reports of its worst case
    "retries": lambda facts: (facts["how"] == "nested", facts["attempts"]),
    "abandoned": lambda facts: facts["completed"],
    "repeats": lambda facts: facts["calls"],
    "gap inside": lambda facts: facts["gap_ns"],
    "gap between": lambda facts: facts["gap_ns"],
    "serial": lambda facts: facts["saving_ns"],
    **dict.fromkeys(("ended", "clients", "chain", "open"), lambda facts: facts["in_one_trace"]),
}
TWINS = {  # the name of each search's twin, where it is not that of the search
    ("pattern.retry_storm", "storms"): "retries",
    ("pattern.abandoned_work", "calls"): "abandoned",
    ("pattern.n_plus_one", "loops"): "repeats",
    ("pattern.queue", "inside"): "queue",
    ("pattern.queue", "before"): "pool",
    ("pattern.gap", "inside"): "gap inside",
    ("pattern.gap", "between"): "gap between",
    ("pattern.serial_calls", "runs"): "serial",
    ("convention.unknown_service", "spans"): "unnamed",
    ("convention.id_in_name", "names"): "ids",
    ("convention.span_kind", "calls"): "kinds",
    ("status.mismatch", "calls"): "mismatch",
}
BY_SERVICE = {code: code.partition(".")[2] for code in LATER_CODES}  # each has one tally
CHECKED = "propagation,pattern,convention,status"
world_of = cache(make_world)


class Twin(Patterns, Instrumentation, Faults, QueuedWork, Growth):
    """Every rule, under the name of its tally."""


def tallies(world):
    recording = recording_of(world)
    return {
        BY_SERVICE.get(code) or TWINS.get((code, name), name): getattr(tally, "series", tally)
        for code in CODES
        if code != "status.origin"
        for name, tally in recording.run(apply_rule(load_rule(code), LOW)).found.items()
        if name not in {"first", "unchecked", "reused", "probed"}  # no cases, or the probe's
        if name not in {"schedules", "stopped", "busy", "timer"}  # these worlds have none
        if code != "propagation.silent_service"  # nor do they last for long enough
        if (code, name) != ("convention.credentials", "statements")  # nor secrets in statements
        if name != "slot"  # test_slots.py compares it with simulated limits
    }


def group_as_the_twin(rule, tally):
    """The twins know no routes."""
    if rule == "repeats":
        return [(key[:1], total) for key, total in tally.items()]
    names = {
        "retries": lambda one: one.key[:1],
        "pool": lambda one: one.key[:1],
        "process": lambda one: one.key,
        **dict.fromkeys(BY_SERVICE.values(), lambda one: one.key[:1]),
    }
    name = names.get(rule, lambda one: tuple(one.subject))
    return add_tallies({name(total.worst): total} for total in tally.values()).items()


def as_the_twin_has_it(rule, key, total):
    if rule in BY_SERVICE.values():
        return key, total.n_cases, total.n_spans, total.cost_ns
    if rule == "ids":
        return key, total.n_spans, total.n_cases
    figure = FIGURES.get(rule, lambda _facts: 0)(total.worst.facts)
    if rule == "queue":
        figure = total.rank[0], total.worst.facts["servers"]
    return key, total.n_cases, total.n_spans, figure


def findings(world):
    """The new ones, with span ids in place of rows."""
    recording = recording_of(world)
    names, checks = Names(recording.spans), ("propagation", "pattern", "convention", "status")

    def with_ids(finding):
        rows, series = map(names.id_of, finding.rows), map(with_ids, finding.series)
        return replace(finding, rows=tuple(rows), series=tuple(series))

    return [
        with_ids(finding)
        for check in checks
        for finding in CHECKS[check].judge(recording).findings
        if finding.code != "status.origin"
    ]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.thorough(every=3)
def test_each_rule_agrees_with_its_twin(seed):
    twin = Twin(world_of(seed).spans, LOW)
    for rule, tally in tallies(world_of(seed)).items():
        ours = sorted(as_the_twin_has_it(rule, *item) for item in group_as_the_twin(rule, tally))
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
    world, other = world_of(seed), make_world(seed + 1000, ("mail", "auth", "jobs"))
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
        [
            finding
            for finding in findings(one)
            if finding.evidence.get("how") != "call" and finding.code != "propagation.wrong_parent"
        ]
        for one in (world, moved(world, {"cart": offset}))
    )
    assert after == before


def respell(attributes):
    """Old names for new ones, and new names for old ones."""
    other = SPELLINGS | {old: new for new, old in SPELLINGS.items()}
    respelt = {other.get(key, key): value for key, value in attributes.items()}
    if "rpc.service" in respelt:
        respelt["rpc.method"] = f"{respelt.pop('rpc.service')}/{respelt['rpc.method']}"
    return respelt


def summarise(world, *, with_spans=True):
    """All findings, without fingerprints: as released, those depend on spellings and wrappers."""
    recording = recording_of(world)
    found = (f for check in CHECKED.split(",") for f in CHECKS[check].judge(recording).findings)
    return [
        (one.code, message, one.details, one.identity, with_spans and one.rows)
        for finding in found
        for one in (finding, *finding.series)
        for message in [one.message.replace("http.url", "url.full")]
    ]


@pytest.mark.parametrize("share", [0.5, 1])
@pytest.mark.parametrize("seed", SEEDS[: 2 if INTERPRETED else 24])
@pytest.mark.thorough(every=3)
def test_respelling_attributes_changes_no_finding(seed, share):
    world, draw = make_world(seed), random.Random(seed)
    for span in world.spans:
        span.attributes = respell(span.attributes) if draw.random() < share else span.attributes
    assert summarise(world) == summarise(world_of(seed))


@pytest.mark.parametrize("seed", SEEDS[: 4 if INTERPRETED else 48])
@pytest.mark.thorough(every=3)
def test_wrapping_each_call_changes_no_finding(seed):
    world = make_world(seed)
    for call in [span for span in world.spans if span.kind == CLIENT]:
        wrapper = replace(call, name="wrapper", kind=INTERNAL, attributes={}, error=None)
        # Ids decide between equally bad cases, so the wrapper's is close to the call's.
        wrapper.id = bytes([call.id[0] ^ 1]) + call.id[1:]
        call.parent, call.link = wrapper, None
        world.spans.append(wrapper)
    before, after = (  # that one counts all spans
        [one for one in summarise(each, with_spans=False) if one[0] != "convention.unknown_service"]
        for each in (world_of(seed), world)
    )
    assert after == before


@pytest.mark.parametrize("is_rounded", [False, True])
@pytest.mark.parametrize("seed", SEEDS[: 4 if INTERPRETED else 24])
@pytest.mark.thorough(every=3)
def test_a_hundred_times_faster_loses_no_loop_of_ten_queries(seed, is_rounded):
    def list_loops(speed):
        world, draw = Script(seed), random.Random(seed)
        for route in "abcd":
            entry, at = world.add(on, f"GET /{route}", SERVER, 0, 0), 0
            statement = draw.choice(
                ("SELECT a FROM t WHERE b = $1", "SELECT max(a) FROM t", "GET a{}")
            )
            for nth in range(draw.choice((10, 11, 29, 45))):
                asked = {"db.statement": statement.format(nth)}
                call = world.add(on, "query", CLIENT, at, draw.choice((1, 9, 70)), entry, asked)
                at, entry.end = (call.end - T0) // MS + draw.choice((0, 2, 40)), call.end
        for span in world.spans:
            span.start, span.end = (T0 + (time - T0) // speed for time in (span.start, span.end))
        found = (one for f in world.findings("pattern.n_plus_one") for one in f.series or [f])
        return {one.identity: one.evidence["calls"] for one in found}

    on = host("web", rounds=is_rounded)
    assert list_loops(100) == list_loops(1)
    assert len(list_loops(1)) == 4


@given(tables())
def test_any_table_is_checked_without_an_error(table):
    report = spanproof.check(table, only=CHECKED)
    assert report.verdict is spanproof.Verdict.HOLDS


@pytest.mark.parametrize("code", CODES)
def test_a_rule_begins_with_a_drawing_and_has_distinct_thresholds(code):
    module = import_module(f"spanproof.topics.requests.{code.partition('.')[2]}")
    assert "\n\n    " in module.__doc__
    assert all(list_thresholds()[one.name] is one for one in module.RULE.thresholds)
