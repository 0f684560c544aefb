"""Any split into parts, in any order, gives the report of the whole."""

import pickle
from functools import partial
from operator import add

import numpy as np
import pytest
from benchmarks import bookings
from hypothesis import given
from hypothesis import strategies as st
from tests.support.few_ids import tables
from tests.support.notation import Sketch, table_of
from tests.support.parts import (
    InProcessEngine,
    as_data,
    check_in_parts,
    compare,
    differences,
    in_parts,
    plan_of,
)
from tests.support.paths import OURS, ROOT
from tests.support.properties import examples

import spanproof
from spanproof import Recording, Verdict
from spanproof.errors import LimitError
from spanproof.findings import Judgement
from spanproof.recording.steps import Sent, reduce_groups, scatter, together
from spanproof.report.judging import apply_plan, judge
from spanproof.scale import circles

pytestmark = pytest.mark.integration

SHOP = ROOT / "examples/shop/recorded"
NOW_NS = 1_800_000_000 * 10**9


def span(trace, span_id, parent=None, *, start=0, end=9, links=(), **more):
    """In OTLP's JSON. Ids are numbers, and times milliseconds."""
    return {
        "traceId": f"{trace:032x}",
        "spanId": f"{span_id:016x}",
        "parentSpanId": f"{parent:016x}" if parent else "",
        "name": f"span {span_id}",
        "startTimeUnixNano": NOW_NS + start * 10**6 + 1,
        "endTimeUnixNano": NOW_NS + end * 10**6 + 1,
        "links": [{"traceId": f"{t:032x}", "spanId": f"{s:016x}"} for t, s in links],
    } | more


def document(*spans):
    resource = {"attributes": [{"key": "service.name", "value": {"stringValue": "web"}}]}
    return {"resourceSpans": [{"resource": resource, "scopeSpans": [{"spans": list(spans)}]}]}


def assert_law(source, counts, **options):
    assert spanproof.check(source, **options).counts.items() >= counts.items()
    for n_parts in (2, 7):
        assert differences(source, n_parts, **options) == []


@pytest.mark.extended
@pytest.mark.parametrize("path", sorted(SHOP.glob("*.jsonl.gz")), ids=lambda path: path.name)
def test_the_shop(path):
    assert differences(path, 3) == []


@pytest.mark.parametrize("pattern", ["metrics/*.json", "otel/synthetic/logs/*.jsonl"])
@pytest.mark.parametrize("limit", [1, None])
def test_several_files_of_metrics_and_logs(pattern, limit):
    assert differences(str(OURS / pattern), 3, limit=limit) == []


@given(tables(), st.integers(2, 4))
@examples(40)
def test_random_spans_with_few_ids(table, n_parts):
    assert differences(table, n_parts, limit=2) == []


@st.composite
def linked_traces(draw):
    ids = [(f"t{trace}", str(k)) for trace in range(draw(st.integers(2, 6))) for k in range(2)]
    return [
        Sketch(
            name="f",
            host=draw(st.sampled_from("xy")),
            start=draw(st.integers(1, 3)),
            end=5,
            id=own,
            parent=(own[0], "0") if own[1] == "1" else None,
            links=tuple(draw(st.lists(st.sampled_from(ids), max_size=2))),
        )
        for own in ids
    ]


@given(linked_traces(), st.integers(2, 5))
@examples(30)
def test_random_links_between_traces(spans, n_parts):
    assert differences(table_of(spans, hosts=True), n_parts, only="causality,skew") == []


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    folder = tmp_path_factory.mktemp("bookings")
    return folder, bookings.write(folder, 8000, cycle=True)


@pytest.mark.extended
def test_planted_faults_are_found_in_parts_that_finish_in_any_order(world):
    class Backwards(InProcessEngine):
        def run(self, stage):
            results = list(super().run(stage))
            return iter(results if stage.name == "reading" else results[::-1])

    folder, planted = world
    report = check_in_parts(folder, 5, engine=Backwards())
    assert report.counts == planted
    assert compare(as_data(spanproof.check(folder)), as_data(report)) == []
    assert "seats-2" in report.html()


def test_findings_are_ignored_one_by_one_beyond_the_limit(world):
    options = {"ignore": "causality.reversed_edge:seats", "limit": 3}
    assert differences(world[0], 3, **options) == []


def test_judgements_are_plain_data_and_one_merges_to_itself(world):
    plan = pickle.loads(pickle.dumps(plan_of()))
    for judgement in judge(plan, apply_plan(plan, Recording(world[0]))).judgements:
        assert pickle.loads(pickle.dumps(judgement)) == judgement
        assert Judgement.merged(judgement.check, [judgement]) == judgement
        assert judgement.spans.keys() == {row for f in judgement.findings for row in f.rows}


def test_ids_cut_to_either_half_join_their_trace_and_so_do_links_to_them():
    spans = []
    for k in range(1, 9):
        whole, cut = (k << 64) + 100 + k, k if k % 2 else 100 + k
        spans += [span(whole, k), span(cut, 10 + k, k, start=5)]
        spans.append(span(1000 + k << 64, 20 + k, start=2, links=[(cut, 10 + k)]))
    assert_law(document(*spans), {"structure.cut_trace_id": 1, "causality.reversed_edge": 8})


def test_a_missing_parent_is_found_in_a_trace_of_another_part():
    spans = [span(k, k, parent=k + 1) for k in range(1, 9)]
    assert_law(document(*spans), {"structure.missing_parent": 8})


def jobs(n, failing):
    """Each is started by the child of the one before, and links to it."""
    status = [{"code": 2 * (k in failing)} for k in range(n + 1)]
    roots = [
        span(k, 2 * k, links=[(k - 1, 2 * k - 1)], status=status[k], name="abc"[k % 3])
        for k in range(1, n + 1)
    ]
    return document(*roots, *(span(k, 2 * k + 1, 2 * k) for k in range(1, n + 1)))


@pytest.mark.extended
@pytest.mark.parametrize("n", [3, 6, 60])
def test_a_failure_passes_through_any_number_of_links_in_a_few_passes(n):
    source, engine = jobs(n, failing=(1, n - 1)), InProcessEngine()
    assert_law(source, {"status.origin": 1}, only="status")
    check_in_parts(source, 7, engine=engine, only="status")
    assert len(engine.collected) < 16


def test_more_findings_than_fit_are_counted_but_not_listed():
    source = document(*(span(k, k, parent=k + 1000) for k in range(1, 301)))
    check = partial(check_in_parts, source, 3, only="structure")
    small = partial(InProcessEngine, task_bytes=10**6)
    assert check(engine=small(), ignore="structure").ignored == {"structure.missing_parent": 300}
    for options in ({"limit": None}, {"ignore": "structure.missing_parent:web"}):
        with pytest.raises(LimitError, match=r"listing 300 findings, mostly structure\.missing"):
            check(engine=small(), **options)
        assert differences(source, 3, only="structure", **options) == []


def test_scattered_rows_are_discarded_once_no_check_needs_them():
    engine = InProcessEngine()
    check_in_parts(SHOP / "lost-context.jsonl.gz", 2, engine=engine, only="propagation")
    assert not [channel for channel in engine.messages if channel.startswith("step")]


def test_a_part_without_modern_times_does_not_count_from_zero():
    zero = {"startTimeUnixNano": 0, "endTimeUnixNano": 0}
    millis = {"startTimeUnixNano": NOW_NS // 10**6, "endTimeUnixNano": 7}
    spans = [span(1, 1), *(span(k, k, **(zero if k % 2 else millis)) for k in range(2, 9))]
    assert_law(document(*spans), {"structure.unusable_time": 1})


def chain(n, *, closed):
    """Traces of two spans, each linking to the child of the one before."""
    links = [[(k - 1, 2 * k - 1)] if k > 1 else [(n, 2 * n + 1)] * closed for k in range(n + 1)]
    roots = [span(k, 2 * k, links=links[k]) for k in range(1, n + 1)]
    return document(*roots, *(span(k, 2 * k + 1, 2 * k) for k in range(1, n + 1)))


@pytest.mark.parametrize("closed", [False, True])
def test_chains_of_links_are_peeled_until_only_cycles_remain(closed, monkeypatch):
    monkeypatch.setattr(circles, "_FEW_EDGES", 0)
    engine = InProcessEngine()
    report = check_in_parts(chain(12, closed=closed), 5, engine=engine, only="causality")
    assert report.counts == ({"causality.cycle": 1} if closed else {})
    assert ("looking for cycles" in dict(engine.collected)) == closed


def test_chains_too_long_for_the_memory_are_no_pass(monkeypatch):
    monkeypatch.setattr(circles, "_EDGE_BYTES", 10**10)
    report = check_in_parts(chain(12, closed=True), 5, only="causality,skew")
    for result in report.checks:
        assert result.verdict is Verdict.UNKNOWN
        assert "too many to search for cycles" in result.reason


def test_a_part_without_operations_does_not_make_a_store_a_consensus_protocol():
    def attribute(key, value):
        return {"key": f"spanproof.{key}", "value": {"stringValue": value}}

    write = [attribute(f"history.{k}", v) for k, v in (("function", "write"), ("argument", "1"))]
    ticks = [span(k, k, attributes=[attribute("consensus.order", str(k))]) for k in range(2, 9)]
    source = document(span(1, 1, attributes=write), *ticks)
    assert "consensus" not in {result.check for result in spanproof.check(source).checks}
    assert differences(source, 7) == []


@pytest.mark.extended
def test_a_check_whose_spans_do_not_fit_is_unknown_and_the_others_answer():
    engine = InProcessEngine(task_bytes=900_000)
    report = check_in_parts(SHOP / "healthy.jsonl.gz", 9, engine=engine)
    verdicts = {result.check: result for result in report.checks}
    assert verdicts["causality"].verdict is Verdict.HOLDS
    assert report.verdict is Verdict.UNKNOWN
    assert any("raise --memory" in result.reason for result in report.checks)


class _TwoWorkers(InProcessEngine):
    def reserve(self, n_bytes):
        self.task_bytes = max(self.task_bytes, min(n_bytes, 200_000))
        return super().reserve(n_bytes)


def _send_ones(n, _part):
    return Sent(np.zeros(n, np.int64), {"one": np.ones(n, np.int64)})


def _add_ones(rows):
    return int(rows["one"].sum())


def test_rows_beyond_a_workers_share_get_the_memory_of_all():
    def count(n):
        rows, _ = yield from scatter(partial(_send_ones, n))
        return (yield from reduce_groups(rows, _add_ones, add))

    parted = in_parts(document(span(1, 1)), 2, engine=_TwoWorkers(100_000))
    assert parted.run(together([count(2_500)])) == [5_000]
    with pytest.raises(LimitError, match="compared with each other") as refused:
        parted.run(count(5_000))
    assert "raise --memory to " in refused.value.hint


def test_a_trace_larger_than_the_memory_is_named():
    spans = [span(0xABC, k, 1 if k > 1 else None) for k in range(1, 400)]
    parted = in_parts(document(*spans), None, engine=InProcessEngine(task_bytes=100_000))
    with pytest.raises(LimitError, match=r"399 spans belong to trace 0+abc"):
        _ = parted.inputs


def test_a_bug_in_one_check_on_a_worker_leaves_the_others(monkeypatch):
    from spanproof.topics.causality import judge as causality

    monkeypatch.setattr(causality, "reversed_pairs", lambda *_, **__: 1 / 0)
    with pytest.warns(RuntimeWarning, match=r"ZeroDivisionError at test_law\.py"):
        report = check_in_parts(chain(2, closed=False), 2, only="causality,structure")
    assert [result.verdict for result in report.checks] == [Verdict.UNKNOWN, Verdict.HOLDS]
