"""The cases of findings: counted over time, marked in their traces, and the same in parts."""

import random
from collections import Counter
from dataclasses import replace

import numpy as np
import pytest
from tests.support.fault_worlds import make_world
from tests.support.faults import describe
from tests.support.parts import in_parts, plan_of
from tests.support.properties import draw_seeds
from tests.support.request_worlds import LOW
from tests.support.shop_runs import RECORDED

from spanproof.findings.histogram import BINS_MAX, STEPS_NS, add_histograms, count_times
from spanproof.recording import Recording
from spanproof.report.assembly import assemble
from spanproof.report.judging import apply_plan, judge

pytestmark = pytest.mark.integration

COUNTS = (  # keys of evidence
    *("messages", "runs", "holds", "waiting", "roots", "storms", "requests", "gaps", "calls"),
    *("spans", "queries", "sends", "deadlocks"),
)


@pytest.mark.parametrize("seed", draw_seeds(20))
def test_histograms_of_parts_add_up_to_the_shortest_steps_that_fit(seed):
    chance = random.Random(seed)
    n_bits = 63 - 2 * (seed % 20)
    times = [chance.randrange(1, 2**n_bits - 1) for _ in range(chance.randrange(1, 400))]
    step = next(s for s in STEPS_NS if len({time // s for time in times}) <= BINS_MAX)
    whole = count_times(np.array([0, *times, 2**63 - 1]))
    assert whole == (step, Counter(time // step for time in times), (min(times), max(times)))
    parts = [count_times(np.array(times[k::3], np.int64)) for k in range(3)]
    assert add_histograms([add_histograms(parts[:2]), parts[2]]) == whole
    assert whole.subtract(parts[0]).subtract(parts[1]).counts == parts[2].count_by(step)


def list_findings(recording):
    plan = replace(plan_of(only="pattern,propagation,status,convention"), thresholds=LOW)
    report, findings = assemble(plan, judge(plan, apply_plan(plan, recording)))
    return list(zip(report.findings, findings, strict=True))


@pytest.mark.extended
@pytest.mark.parametrize(
    "seed", [0, 1, *(pytest.param(k, marks=pytest.mark.extended) for k in range(2, 40))]
)
def test_cases_agree_with_the_evidence_and_with_those_of_parts(seed):
    table = make_world(seed).table
    recording = Recording(table, config=False)
    whole = list_findings(recording)
    assert whole
    for (one, found), (_named, in_part) in zip(
        whole, list_findings(in_parts(table, 3)), strict=True
    ):
        cases, evidence = found.cases, one.evidence
        spans = np.concatenate([columns.span for columns in cases.columns])
        assert cases.n == spans.size == in_part.cases.n
        assert one.positions[one.culprit] in spans
        if one.code != "propagation.leaked":
            assert cases.n == next(evidence[key] for key in COUNTS if key in evidence)
        assert cases.count_times() == count_times(recording.requests.start[spans])
        if evidence.get("how") != "call":
            assert in_part.cases.count_times() == cases.count_times()


def test_each_repeated_query_and_each_lost_span_is_marked_in_its_own_trace():
    recording = Recording(RECORDED / "demo.jsonl.gz", config=False)
    rows = recording.spans.spans.select(["trace_id", "span_id", "name"]).to_pylist()
    names = {(row["trace_id"].hex(), row["span_id"].hex()): row["name"] for row in rows}
    document, marks, locations = vars(
        describe(recording.spans, only="pattern,propagation")
    ).values()
    marked = Counter(
        (mark.flag, names[trace, mark.span_ids[0]]) for trace, own in marks.items() for mark in own
    )
    assert (marked["N+1", "SELECT"], marked["context lost", "GET"]) == (8, 16)
    storm, lost, _repeats = document.cards
    assert storm.code == "pattern.retry_storm"  # of two warnings, the one that slows requests leads
    request, root, *_others = lost.instances[0].spans
    assert lost.culprit == root
    assert root.trace_id != request.trace_id
    assert all(names[span.trace_id, span.span_id] == span.name for span in (request, root))
    assert (locations[1].services, locations[1].calls) == (["web"], [("web", "catalogue")])


def test_the_cases_of_a_clock_are_the_findings_that_it_explains():
    (card,) = describe(
        RECORDED / "clock-set.jsonl.gz", only="skew,causality,structure"
    ).document.cards
    assert [(one.count, len(one.instances)) for one in card.explains] == [(9, 9), (3, 3)]
    assert card.n_cases == sum(card.timeline.counts) == 12
