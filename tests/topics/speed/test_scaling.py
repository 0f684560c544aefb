"""What runs say of how work scales is what the laws' own data says, and no more than they can."""

from __future__ import annotations

import json
from random import Random
from typing import Any
from xml.etree import ElementTree as ET

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from opentelemetry.trace import set_span_in_context
from tests.oracles import parallelism as oracle
from tests.support.properties import examples
from tests.support.span_worlds import Span, traced

from spanproof import check
from spanproof.calls.trees import calls_of
from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.runtime import Recorder
from spanproof.table import Table
from spanproof.table.identity import identify
from spanproof.topics.speed.scaling.answer import scaling
from spanproof.topics.speed.scaling.curve import BOTTOM, LEFT, RIGHT, TOP, curve
from spanproof.topics.speed.scaling.estimate import scaling_of
from spanproof.topics.speed.scaling.fitting import fitted
from spanproof.topics.speed.scaling.intervals import fit, mean_of, student
from spanproof.topics.speed.scaling.laws import LAWS
from spanproof.topics.speed.scaling.report import json as as_json
from spanproof.topics.speed.scaling.runs import Run, Series, runs_of
from spanproof.topics.speed.scaling.svg import svg
from spanproof.topics.speed.scaling.text import text

pytestmark = [pytest.mark.integration, pytest.mark.kernels]

EXAMPLES = 100
MS = 10**6


# -- what was at work


@st.composite
def forests(draw):
    """Runs of one trace each: spans with any parent before them, and times of their own."""
    spans = []
    for i in range(draw(st.integers(1, 12))):
        start = draw(st.integers(0, 20))
        end = start + draw(st.integers(0, 12))
        spans.append(oracle.Span(start, end, draw(st.integers(0, i - 1)) if i else -1))
    return [oracle.Span(0, 32, -1), *(oracle.Span(s, e, p + 1) for s, e, p in spans)]


@examples(EXAMPLES)
@given(forests())
def test_the_profile_is_what_is_at_work_at_each_moment(spans):
    table = traced(Span(s.start + 1, s.end + 1, {}, parent=s.parent + 1) for s in spans)
    runs = runs_of(calls_of(identify(table)))
    (run,) = runs.found
    levels = [oracle.at_work(spans, moment + 0.5) for moment in range(32)]
    assert runs.activity.profile(0, 32).round(9).tolist() == levels
    assert run.at_work == pytest.approx(sum(levels) / 32)
    assert run.single == pytest.approx(sum(level <= 1 for level in levels) / 32)


def run_spans(tasks, *, workers: Any = 2, name="parallel_execution", more=None, **span):
    """A run with tasks (worker, start, end), as its spans; the run is the first."""
    end = max(end for _worker, _start, end in tasks)
    said = {"spanproof.workers": workers, **(more or {})}
    spans = [Span(1, end + 1, said, name=name, **span)]
    for i, (worker, start, end) in enumerate(tasks):
        own = {} if worker is None else {"spanproof.worker": worker}
        spans.append(Span(start + 1, end + 1, own, name=f"task_{i}", parent=1, **span))
    return spans


def the_run(spans, **options) -> Run:
    (run,) = runs_of(calls_of(identify(traced(spans))), **options).found
    return run


def test_stragglers_and_imbalance():
    run = the_run(run_spans([(0, 0, 30), (1, 0, 40), (0, 30, 60), (1, 40, 100)]))
    assert run.workers == 2
    assert run.length_ns == 100
    assert run.idle == 0.4  # worker 0 ended at 60
    assert run.imbalance == pytest.approx(100 / 80 - 1)
    assert run.longest_ns == 60
    assert run.tasks_ns == 160
    assert run.at_work == pytest.approx(1.6)
    idle = the_run(run_spans([(0, 0, 10)], workers=4))
    assert idle.imbalance == pytest.approx(3)  # three workers had nothing to do
    assert the_run(run_spans([(None, 0, 10)])).imbalance is None  # nobody says who did it


@pytest.mark.parametrize(
    ("said", "workers"),
    [(4, 4), ("4", 4), ("four", None), (0, None), (-1, None), (True, None), (4.5, None),
     (10**12, None), ("9" * 5000, None)],
)  # fmt: skip
def test_how_many_workers_there_were(said, workers):
    assert the_run(run_spans([(0, 0, 10)], workers=said)).workers == workers


def test_a_run_is_what_the_caller_says():
    spans = [*run_spans([(0, 0, 10)], name="import", more={"pool": 3}), Span(20, 30, {}, "other")]
    table = traced(spans)
    calls = calls_of(identify(table))
    assert [run.workers for run in runs_of(calls, run="import", workers="pool").found] == [3]
    assert [run.workers for run in runs_of(calls, run="import", workers="7").found] == [7]
    with pytest.raises(UsageError, match="did you mean 'import'"):
        runs_of(calls, run="imports")


def test_an_attribute_that_no_run_has_is_told():
    with pytest.raises(UsageError, match="no run has a number of workers in 'pool'"):
        scaling(recorded(), workers="pool")


def test_what_is_no_run_is_counted():
    inner = Span(2, 5, {}, name="parallel_execution", parent=2)
    failed = Span(1, 9, {}, name="parallel_execution", error=True, trace=2)
    never_ended = Span(1, 0, {}, name="parallel_execution", trace=3)
    spans = [*run_spans([(0, 0, 10)]), inner, failed, never_ended]
    runs = runs_of(calls_of(identify(traced(spans))))
    assert len(runs.found) == 1
    assert runs.left_out == {"without times": 1, "in error": 1, "within another": 1}


# -- fits


@examples(EXAMPLES // 2)
@given(
    st.sampled_from(["linear", "amdahl", "usl", "gustafson"]),
    st.lists(st.integers(1, 3), min_size=4, max_size=6),
    st.integers(0, 10**6),
)
def test_a_fit_is_as_good_as_scipys(law, repeats, seed):
    random = Random(seed)
    n = np.repeat(2.0 ** np.arange(len(repeats)), repeats)
    contention, coherency = random.choice([0, 0.02, 0.5]), random.choice([0, 0.001, 0.05])
    true = n / (1 + contention * (n - 1) + coherency * n * (n - 1))
    x = true * np.array([random.uniform(0.8, 1.25) for _ in n])
    weights, squares = fitted(LAWS[law], n, x[None], 1 / x**2)
    assert (weights >= 0).all()
    theirs = oracle.least(law, n.tolist(), x.tolist(), [0.001, 0.05, 0.5])
    assert squares[0] <= theirs * (1 + 1e-6) + 1e-12


def measured(law, parameters, counts, repeats, spread, seed):
    """(workers, values) that a law gives, with errors in proportion."""
    random = Random(seed)
    function = oracle.LAWS[law][0]
    n = [count for count in counts for _ in range(repeats)]
    return n, [function(k, *parameters) * (1 + random.gauss(0, spread)) for k in n]


@pytest.mark.extended
@pytest.mark.parametrize(
    ("law", "parameters", "counts", "repeats"),
    [
        ("amdahl", (1.0, 0.1), (1, 2, 4, 8), 4),
        ("usl", (2.0, 0.05, 0.01), (1, 2, 4, 8, 16), 3),
        ("usl", (1.0, 0.05, 0.005), (1, 2, 4, 8, 12, 16, 24), 1),
        ("gustafson", (1.0, 0.2), (1, 2, 4, 8), 4),
    ],
)
def test_intervals_hold_the_truth_about_as_often_as_they_say(law, parameters, counts, repeats):
    n_tries = 40
    hits = dict.fromkeys(LAWS[law].names, 0)
    for seed in range(n_tries):
        told = fit(law, *measured(law, parameters, counts, repeats, 0.03, seed))
        for (name, estimate), true in zip(told.parameters.items(), parameters[1:], strict=True):
            hits[name] += estimate.low <= true <= estimate.high
    assert all(n >= 0.85 * n_tries for n in hits.values()), hits


def test_intervals_are_not_too_wide_to_say_anything():
    told = fit("usl", *measured("usl", (1, 0.05, 0.01), (1, 2, 4, 8, 16), 5, 0.02, 1))
    for name, true in (("contention", 0.05), ("coherency", 0.01)):
        low, high = told.parameters[name][1:]
        assert 0 < high - low < true


def test_the_mean_of_repeats():
    assert mean_of([2.0]) == (2.0, None, None)
    value, low, high = mean_of([1.0, 2.0, 3.0])
    assert value == 2
    assert (high - value, value - low) == pytest.approx([4.303 / 3**0.5] * 2, rel=1e-3)
    assert [student(n) for n in (1, 20)] == [12.71, 2.09]
    assert student(10**6) == pytest.approx(1.96, abs=1e-3)


# -- what a series of runs can say


def run_of(workers, length_ns, alone_ns=None, n_tasks=0, row=0) -> Run:
    return Run(
        row=row, number=0, series=Series("", "", "", ""), workers=workers,
        length_ns=round(length_ns), sequential_ns=alone_ns and round(alone_ns), n_tasks=n_tasks,
        n_recorded=0, uncovered_ns=0,
        tasks_ns=0, longest_ns=0, at_work=1.0, single=0.0, idle=0.0, imbalance=None,
    )  # fmt: skip


def series(law, parameters, counts, repeats=3, spread=0.01, alone=True, growing=False):
    """What is said of runs that keep to a law."""
    n, speedups = measured(law, parameters, counts, repeats, spread, 7)
    size = [1000 * MS * (k if growing else 1) for k in n]
    runs = [
        run_of(k, alone_ns / s, alone_ns if alone else None, row=row)
        for row, (k, s, alone_ns) in enumerate(zip(n, speedups, size, strict=True))
    ]
    return scaling_of(Series("", "", "", ""), runs)


def test_amdahls_work_is_told_from_the_usls():
    amdahl = series("amdahl", (1, 0.1), (1, 2, 4, 8, 16))
    assert amdahl.best[0] == "amdahl"
    assert amdahl.fits["amdahl"].parameters["serial"].value == pytest.approx(0.1, rel=0.1)
    assert amdahl.peak is None
    assert set(amdahl.refused) == {"gustafson"}
    usl = series("usl", (1, 0.02, 0.01), (1, 2, 4, 8, 16))
    assert usl.best == ("usl",)
    assert usl.peak.low < (0.98 / 0.01) ** 0.5 < usl.peak.high
    assert usl.trend.low > 0  # Karp and Flatt: overhead


def test_work_that_grows_is_gustafsons():
    found = series("gustafson", (1, 0.2), (1, 2, 4, 8), growing=True)
    assert found.work == "growing"
    assert found.fits["gustafson"].parameters["serial"].value == pytest.approx(0.2, rel=0.1)
    assert "needs a fixed amount of work" in found.refused["amdahl"]


def test_where_models_are_as_good_that_is_told():
    found = series("usl", (1, 0.2, 0.002), (1, 2, 4, 8), spread=0.03)
    assert found.best == ("amdahl", "usl")
    least, other = (found.fits[name].aicc for name in found.best)
    assert 0 <= other - least <= 2


@pytest.mark.parametrize(
    ("law", "counts", "refused", "why"),
    [
        ("amdahl", (1, 2), "amdahl", "needs 3 different numbers of workers, and the runs have 2"),
        ("amdahl", (1, 2, 4), "usl", "needs 4 different numbers"),
        ("amdahl", (4, 5, 6, 8), "usl", "4 times the workers of the smallest"),
        ("amdahl", (1, 2, 4, 8), "gustafson", "work that grows"),
    ],
)
def test_what_the_data_cannot_support_is_refused(law, counts, refused, why):
    found = series(law, (1, 0.1), counts)
    assert refused not in found.fits
    assert why in found.refused[refused]


def test_superlinear_speed_ups_are_reported_and_not_fitted():
    runs = [
        run_of(n, 1000 * MS / s, 1000 * MS, row=n) for n, s in ((1, 1), (2, 2.5), (4, 5), (8, 7))
    ]
    found = scaling_of(Series("", "", "", ""), runs)
    assert found.superlinear == (2, 4)
    assert not found.fits
    assert "superlinear" in found.refused["usl"]
    assert found.trend is None


def test_runs_on_one_worker_stand_in_for_the_sequential_time():
    found = series("amdahl", (1, 0.1), (1, 2, 4, 8), alone=False)
    assert (found.measure, found.alone_from) == ("speed-up", "one worker")
    assert found.counts[0].value.value == pytest.approx(1, abs=0.01)
    without = series("amdahl", (1, 0.1), (2, 4, 8, 16), alone=False)
    assert (without.measure, without.trend) == ("throughput", None)
    assert without.fits["amdahl"].parameters["serial"].value == pytest.approx(0.1, rel=0.3)


def test_work_that_changes_otherwise_is_compared_by_no_law():
    runs = [run_of(n, 1000 * MS, 1000 * MS * n**0.5, row=n) for n in (1, 2, 4, 8)]
    found = scaling_of(Series("", "", "", ""), runs)
    assert found.work == "changing"
    assert not found.fits


# -- the report


def recorded(counts=(1, 2, 4, 8), repeats=2, **more):
    """A table of runs that scale by Amdahl's law, a trace each."""
    spans, trace = [], 0
    for n in counts:
        for repeat in range(repeats):
            trace += 1
            length = round(100 * MS * (0.1 + 0.9 / n) * (1 + 0.01 * repeat))
            said = {"spanproof.workers": n, "spanproof.sequential_time_ms": 100.0, **more}
            spans.append(Span(1, 1 + length, said, name="parallel_execution", trace=trace))
    return traced(spans)


def test_predictions_say_where_they_are_guesses():
    report = scaling(recorded(), predict=[8, 16, 17])
    (told,) = report.series
    assert [one.beyond for one in told.foretold] == [False, False, True]
    assert told.foretold[1].value.value == pytest.approx(1 / (0.1 + 0.9 / 16), rel=0.05)
    assert "extrapolated beyond twice" in text(report)
    with pytest.raises(UsageError):
        scaling(recorded(), predict=[0])


def test_runs_of_different_work_are_not_compared():
    both = Table.concat(recorded(**{"spanproof.workload": name}) for name in "ab")
    assert [told.scaling.series.workload for told in scaling(both).series] == ["a", "b"]


def test_names_are_strangers_and_shown_safely():
    report = scaling(recorded(**{"spanproof.workload": "<b>&\x1b[31m"}))
    assert "\x1b" not in text(report)
    ET.fromstring(svg(report))
    said = json.loads(as_json(report))
    assert said["series"][0]["workload"] == "<b>&\x1b[31m"
    assert said["series"][0]["laws"]["amdahl"]["parameters"]["serial"]["value"] == pytest.approx(
        0.1, rel=0.1
    )


def test_a_table_without_runs_is_unknown():
    report = scaling(traced([Span(1, 0, {})]))
    assert report.exit_status == 3
    assert text(report).startswith("no runs")
    ET.fromstring(svg(report))


def test_pictures_stay_in_their_box():
    report = scaling(recorded(), predict=[64])
    for element in ET.fromstring(f"<g>{''.join(curve(report.series[0]))}</g>").iter("circle"):
        assert LEFT <= float(element.attrib["cx"]) <= RIGHT
        assert TOP <= float(element.attrib["cy"]) <= BOTTOM


# -- the judge


def codes(**said):
    """What is found in an execution on 4 workers that took 100 ms."""
    said = {"spanproof.workers": 4, "spanproof.sequential_time_ms": 300.0, **said}
    tasks = [(i, 0, 100 * MS) for i in range(4)]
    return set(check(traced(run_spans(tasks, more=said))).counts)


def test_a_claim_is_held_against_the_times_beside_it():
    assert codes(speedup=3.0) == codes(speedup=2.9) == codes() == set()
    assert codes(speedup=4) == {"parallelism.claim"}
    assert codes(speedup="much") == codes(speedup=float("nan")) == set()
    assert codes(speedup=4.0, **{"spanproof.sequential_time_ms": -1.0}) == set()


ASSUMED = {"spanproof.sequential_time_ms": 1000.0, "speedup": 10.0, "task_count": 4}


@pytest.mark.parametrize(
    ("n_recorded", "said", "verdict"),
    [
        (4, {"speedup": 2.6, "task_count": 4}, Verdict.HOLDS),  # 4 times 50 ms, and 50 ms besides
        (4, {"speedup": 2.7, "task_count": 4}, Verdict.VIOLATED),
        (4, {"speedup": 0.5, "task_count": 4}, Verdict.HOLDS),  # tasks slow each other down
        (3, {"speedup": 2.6, "task_count": 4}, Verdict.UNKNOWN),
        (3, {"speedup": 3.2, "task_count": 4}, Verdict.VIOLATED),
        (0, {"speedup": 4.0, "task_count": 4}, Verdict.UNKNOWN),
        (0, {"speedup": 4.5, "task_count": 4}, Verdict.VIOLATED),
        (2, {"speedup": 9.0}, Verdict.UNKNOWN),
        (2, {"speedup": 9.0, "spanproof.workers": 8}, Verdict.VIOLATED),
        (4, ASSUMED, Verdict.VIOLATED),
        (4, ASSUMED | {"spanproof.sequential_source": "measured"}, Verdict.HOLDS),
        (4, ASSUMED | {"spanproof.sequential_time_ms": 400.0, "speedup": 4.0}, Verdict.HOLDS),
    ],
)
def test_a_claim_that_nobody_measured_is_held_against_the_tasks(n_recorded, said, verdict):
    recorder = Recorder()
    tracer = recorder.get_tracer("test")
    execution = tracer.start_span("parallel_execution", attributes=said, start_time=1000 * MS)
    for i in range(n_recorded):
        task = tracer.start_span(f"task_{i}", set_span_in_context(execution), start_time=1020 * MS)
        task.end(1070 * MS)
    execution.end(1100 * MS)
    assert check(recorder.table(), only="parallelism").verdict is verdict


@pytest.mark.parametrize(
    ("lengths_ms", "alone_ms", "verdict"),
    [
        ([300, 300], 201.0, Verdict.HOLDS),
        ([300, 300], 200.0, Verdict.VIOLATED),
        ([100, 100, 100], 300.0, Verdict.VIOLATED),
        ([100, 100, 99], 299.0, Verdict.HOLDS),
        ([100, 900], 1000.0, Verdict.HOLDS),
    ],
)
def test_a_short_loss_or_wait_is_minor_and_so_is_a_wait_that_no_order_avoids(
    lengths_ms, alone_ms, verdict
):
    """Two workers; a third task follows the first two."""
    recorder = Recorder({"service.name": "tests"})
    tracer = recorder.get_tracer("test")
    said = {"spanproof.workers": 2, "spanproof.sequential_time_ms": alone_ms}
    execution = tracer.start_span("parallel_execution", attributes=said, start_time=1000 * MS)
    ends = []
    for i, length in enumerate(lengths_ms):
        start = 1000 + (lengths_ms[0] if i == 2 else 0)
        task = tracer.start_span(f"task_{i}", set_span_in_context(execution), start_time=start * MS)
        ends.append((start + length) * MS)
        task.end(ends[-1])
    execution.end(max(ends))
    report = check(recorder.table(), only="parallelism")
    assert (report.verdict, len(report.findings)) == (verdict, 1)


def test_a_loss_is_told_of_several_workers_alone():
    assert codes(**{"spanproof.sequential_time_ms": 80.0}) == {"parallelism.loss"}
    assert codes(**{"spanproof.sequential_time_ms": 95.0}) == set()
    assert codes(**{"spanproof.sequential_time_ms": 80.0, "spanproof.workers": 1}) == set()


def test_many_worker_counts_cost_no_more_than_some():
    runs = [run_of(n, 1000 * MS / n, 1000 * MS, row=n) for n in range(1, 1001)]
    found = scaling_of(Series("", "", "", ""), runs)
    assert len(found.counts) == 1000
    assert found.fits["linear"].parameters == {}
