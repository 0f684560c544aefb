"""The laws of the rules about requests."""

from __future__ import annotations

import random
from dataclasses import replace
from functools import cache

import pytest
from hypothesis import given
from tests.support.fault_worlds import make_world
from tests.support.few_ids import tables
from tests.support.field_worlds import CLIENT, INTERNAL, MS, SERVER, T0, S, World, host
from tests.support.properties import draw_seeds
from tests.support.request_worlds import SPELLINGS, Script, moved, recording_of

import spanproof
from spanproof.order.names import Names
from spanproof.topics.registry import CHECKS
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.judge import list_thresholds, load_rule

pytestmark = pytest.mark.kernels

CHECKED = "propagation,pattern,convention,status"
world_of = cache(make_world)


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


@pytest.mark.integration
def test_the_worlds_give_the_laws_findings_of_most_rules():
    found = {finding.code for seed in range(3) for finding in findings(world_of(seed))}
    assert len(found) > len(CODES) / 2


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(24))
def test_permuted_rows_change_no_finding(seed):
    world, shuffled = world_of(seed), World()
    shuffled.spans = random.Random(seed).sample(world.spans, len(world.spans))
    assert findings(shuffled) == findings(world)


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(24))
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


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(24))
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
    recording = recording_of(world)
    found = (f for check in CHECKED.split(",") for f in CHECKS[check].judge(recording).findings)
    return [
        (one.code, message, one.details, one.identity, with_spans and one.rows)
        for finding in found
        for one in (finding, *finding.series)
        for message in [one.message.replace("http.url", "url.full")]
    ]


@pytest.mark.integration
@pytest.mark.parametrize("share", [0.5, 1])
@pytest.mark.parametrize("seed", draw_seeds(24))
def test_respelling_attributes_changes_no_finding(seed, share):
    world, draw = make_world(seed), random.Random(seed)
    for span in world.spans:
        span.attributes = respell(span.attributes) if draw.random() < share else span.attributes
    assert summarise(world) == summarise(world_of(seed))


@pytest.mark.parametrize("seed", draw_seeds(48))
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


@pytest.mark.integration
@pytest.mark.parametrize("is_rounded", [False, True])
@pytest.mark.parametrize("seed", draw_seeds(24))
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
def test_a_rule_has_distinct_thresholds(code):
    assert all(list_thresholds()[one.name] is one for one in load_rule(code).thresholds)
