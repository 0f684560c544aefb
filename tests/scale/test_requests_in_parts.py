"""The checks of requests in parts: the law, stretches, and what the driver and a task hold."""

from __future__ import annotations

import random
from dataclasses import replace
from operator import add

import numpy as np
import pytest
from tests.support.fault_worlds import make_world
from tests.support.field_worlds import CLIENT, CONSUMER, INTERNAL, PRODUCER, SERVER, Machine, host
from tests.support.parts import InProcessEngine, in_parts
from tests.support.paths import ROOT
from tests.support.properties import draw_seeds
from tests.support.request_worlds import LOW, Script, asks, thresholds

from spanproof import Recording
from spanproof.recording.steps import collect, together
from spanproof.rules.stretches import Members, survey_groups
from spanproof.table.grouping import rows_where
from spanproof.table.hashes import hash_columns
from spanproof.topics.registry import CHECKS

pytestmark = [pytest.mark.integration, pytest.mark.kernels]

NAMES = ("pattern", "propagation", "convention")
WEB, CART = host("web"), host("cart")
SERVED = {"http.request.method": "GET", "url.path": "/"}


def judge(source, limits):
    analyses = together(CHECKS[name].analyse(None) for name in NAMES)
    return dict(zip(NAMES, source.with_thresholds(limits).run(analyses), strict=True))


def list_positions(part):
    return part.positions.tolist()


def judge_lawfully(source, n_parts, limits):
    whole = judge(Recording(source, config=False), limits)
    parts = in_parts(source, n_parts)
    positions = sorted(parts.run(collect(list_positions, add)))

    def in_rows(finding):
        rows, series = map(positions.index, finding.rows), map(in_rows, finding.series)
        return replace(finding, rows=tuple(rows), series=tuple(series))

    for name, judgement in judge(parts, limits).items():
        assert replace(judgement, findings=tuple(map(in_rows, judgement.findings))) == whole[name]
    return whole


def evidence_of(world, check, **values):
    findings = judge_lawfully(world.table, 3, thresholds(**values))[check].findings
    return [finding.evidence for finding in findings]


@pytest.mark.extended
@pytest.mark.parametrize("seed", draw_seeds(24))
def test_parts_give_the_judgements_of_the_whole(seed):
    limits = thresholds(LOW, stretch_spans=(100_000, 14, 5)[seed % 3])
    judge_lawfully(make_world(seed).table, (2, 3, 5, 1)[seed // 2 % 4], limits)


@pytest.mark.extended
@pytest.mark.parametrize("seed", draw_seeds(6))
def test_traces_that_differ_only_in_their_trace_id_tie_as_in_the_whole(seed):
    world = make_world(seed)
    for span in list(world.spans):
        link = span.link and replace(span.link, trace=span.link.trace[::-1])
        world.spans.append(replace(span, trace=span.trace[::-1], link=link))
    random.Random(seed).shuffle(world.spans)
    judge_lawfully(world.table, 3, LOW)


@pytest.mark.compiled
def test_the_shop_in_short_stretches():
    judge_lawfully(
        ROOT / "examples/shop/recorded/healthy.jsonl.gz", 3, thresholds(LOW, stretch_spans=9)
    )


def add_bursts(world, name, n_bursts, machines=(WEB,), attributes=None, parents=None):
    """Ten spans at a time wait for one server. Returns them."""
    spans = []
    for nth in range(10 * n_bursts):
        on, parent = machines[nth % len(machines)], parents and parents[nth]
        times = nth // 10 * 1000, 10 + nth % 10 * 10
        spans.append(world.add(on, name, CLIENT, *times, parent, attributes))
    return spans


def test_a_queue_is_added_up_over_its_stretches():
    world = Script()
    add_bursts(world, "query", 30)
    (uncut,), (cut,) = (evidence_of(world, "pattern", stretch_spans=n) for n in (300, 70))
    assert (uncut["servers"], uncut["waiting"]) == (1, 270)
    assert (cut["servers"], cut["waiting"]) == (1, 266)  # four spans begin a stretch


def test_the_attributes_of_a_scope_do_not_split_a_process():
    world = Script()
    add_bursts(world, "query", 3, [Machine("web", {"otel.scope.name": name}) for name in "ab"])
    assert [one["waiting"] for one in evidence_of(world, "pattern")] == [27]


def test_the_callers_of_idle_spans_are_the_queue():
    world = Script()
    callers = add_bursts(world, "job", 3)
    add_bursts(
        world, "take", 3, attributes={"messaging.operation.type": "receive"}, parents=callers
    )
    for span in callers:
        span.kind = INTERNAL
        world.add(WEB, "log", INTERNAL, 0, 0, span)  # or it would only be a wrapper
    assert [one["operation"] for one in evidence_of(world, "pattern")] == ["job"]


def test_context_lost_in_a_process_is_added_up_over_its_stretches():
    world = Script()
    for nth in range(60):
        world.add(WEB, "POST /upload", SERVER, 100 * nth, 10)
        world.add(WEB, "put", CLIENT, 100 * nth + 1, 2)
    (found,) = evidence_of(world, "propagation", stretch_spans=40)
    assert (found["how"], found["roots"]) == ("process", 58)  # two cuts fall into a request


def test_a_coincidence_in_one_of_many_stretches_is_not_lost_context():
    world = Script()
    for nth in range(200):
        world.add(WEB, "GET /", SERVER, 100 * nth, 8)
    for nth in (2, 3, 4):
        world.add(WEB, "timer", CLIENT, 100 * nth + 1, 0)
    for nth in range(30, 200, 10):
        world.add(WEB, "timer", CLIENT, 100 * nth + 50, 0)
    assert evidence_of(world, "propagation", stretch_spans=20) == []


@pytest.mark.parametrize(("n_fitting", "expected"), [(3, []), (12, [11])])  # a cut parts one pair
def test_the_share_of_calls_that_fit_is_that_of_all_stretches(n_fitting, expected):
    world = Script()
    for nth in range(200):
        world.add(CART, "GET /", SERVER, 100 * nth + 1, 8, None, SERVED)
    for nth in range(20):
        start = 100 * (nth + 2) if nth < 3 else 1000 * nth + 50 * (nth >= n_fitting)
        world.add(WEB, "GET", CLIENT, start, 10, None, asks("cart/"))
    found = evidence_of(world, "propagation", stretch_spans=37)
    assert [one["roots"] for one in found] == expected


def every_span(requests):
    rows = rows_where(requests.timed)
    number = np.zeros(rows.size, np.int32)
    return Members.of(rows, number, requests.start, lambda some: {"group": hash_columns(some * 0)})


def test_bursts_and_wrong_times_leave_stretches_of_equal_size():
    world = Script()
    for start in (-(10**11), *range(2000), *range(10**7, 2 * 10**7, 10**4)):
        span = world.add(WEB, "tick", INTERNAL, start, 1)
        span.id = span.trace[8:]  # as in Zipkin's roots
    recording = Recording(world.table).with_thresholds(thresholds(stretch_spans=500))
    stretches = recording.run(survey_groups(every_span, lambda groups, *_: groups.sizes > 0))
    _, sizes = np.unique(stretches.select(every_span(recording.requests))[1], return_counts=True)
    assert sizes.size == 7
    assert 300 < sizes.min() <= sizes.max() < 600


def busy_world(n):
    """Each request has a name, a path and a message of its own, and all lose their context."""
    world = Script()
    for nth in range(n):
        path = "/" + "".join(world.chance.choices("ghijklmnop", k=12))
        message = {"messaging.destination.name": "orders", "messaging.message.id": nth}
        world.add(WEB, "GET", CLIENT, 100 * nth, 10, None, asks("cart" + path))
        served = SERVED | {"url.path": path}
        root = world.add(CART, f"order {10_000 + nth}", SERVER, 100 * nth + 1, 8, None, served)
        world.add(CART, "send", PRODUCER, 100 * nth + 2, 1, root, message)
        world.add(WEB, "process", CONSUMER, 100 * nth + 50, 1, None, message)
    return world


def test_the_driver_collects_no_names_or_messages(monkeypatch):
    monkeypatch.setattr("spanproof.findings.histogram.BINS_MAX", 10)  # full at both sizes
    collected = []
    for n in (50, 500):
        engine = InProcessEngine()
        found = judge(in_parts(busy_world(n).table, 2, engine=engine), thresholds())
        assert [one.evidence["roots"] for one in found["propagation"].findings] == [n, n]
        assert [one.evidence["names"] for one in found["convention"].findings] == [n]
        collected.append(sum(size for _stage, size in engine.collected))
    assert collected[1] - collected[0] < 4 * 450  # a bucket for each endpoint, up to 65,536


def test_a_group_that_does_not_fit_leaves_the_other_findings():
    world, engine = Script(), InProcessEngine()
    add_bursts(world, "query", 30)
    world.add(WEB, "late", CLIENT, 900, 1, world.add(WEB, "GET /", SERVER, 0, 1000))
    parts = in_parts(world.table, 5, engine=engine)
    assert parts.inputs
    engine.task_bytes = 20_000
    found = judge(parts, thresholds(stretch_spans=10**5))["pattern"]
    assert found.counts == {"pattern.gap": 1}
    assert found.lacking.startswith("the search for queues was skipped: ")
