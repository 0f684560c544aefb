"""Critical paths, slack, drag and what-if are those of the definition, and of published cases."""

from __future__ import annotations

import itertools
import json
from collections import defaultdict
from xml.etree import ElementTree as ET

import numpy as np
import pyarrow as pa
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from tests.oracles import critical_path as oracle
from tests.oracles.critical_path import Span
from tests.support.notation import Sketch, table_of
from tests.support.paths import OURS
from tests.support.properties import examples
from tests.support.shared import rows_in, shared, shared_cases
from tests.support.steady import INTERPRETED
from tests.support.traces import LATE_CLOCK

from spanproof import read
from spanproof.errors import LimitError, UsageError
from spanproof.table import Table
from spanproof.table.identity import identify
from spanproof.topics.speed.critical import (
    calls_of,
    critical_paths,
    critical_rows,
    flame,
    totals_of,
    work_span,
)
from spanproof.topics.speed.critical import report as values
from spanproof.topics.speed.critical import text as wording
from spanproof.topics.speed.critical.answer import critical_path
from spanproof.topics.speed.critical.totals import FRAMES_MAX

pytestmark = pytest.mark.kernels

DATA = OURS
MADE = DATA / "concurrency" / "critical-path"
EXAMPLES = 150
MODERN_NS = 1_700_000_000_000_000_000


def cases(name: str) -> list[dict]:
    return [json.loads(line) for line in (MADE / name).read_text("utf-8").splitlines()]


def published(name: str) -> dict[str, list[dict[str, str]]]:
    found = defaultdict(list)
    for row in rows_in(shared(f"otel/crisp/{name}")):
        found[row["file"]].append(row)
    return found


def operations(identity) -> dict[str, int]:
    totals = totals_of(critical_paths(identity))
    times = zip(totals.operations, totals.exclusive_ns, strict=True)
    return {f"[{service}] {name}": ns for (service, name), ns in times if ns}


def rank_contexts(paths, frames_max=FRAMES_MAX):
    return totals_of(paths).contexts().rank(frames_max)


# -- published and made cases, exactly


@pytest.mark.integration
@pytest.mark.parametrize("file", shared_cases(lambda: published("totals.csv")))
def test_crisp(file):
    identity = identify(read(shared(f"otel/crisp/{file}")))
    paths = critical_paths(identity)
    (trace,) = paths.traces
    want = {
        row["operation"]: 1000 * int(row["exclusive_us_strict"])
        for row in published("by-operation.csv")[file]
    }
    assert operations(identity) == {name: ns for name, ns in want.items() if ns}
    contexts, left_out = rank_contexts(paths)
    assert left_out == 0
    assert {
        " -> ".join(f"[{o.service}] {o.name}" for o in t.context): t.exclusive_ns for t in contexts
    } == {
        row["context"]: 1000 * int(row["exclusive_us_strict"])
        for row in published("by-context.csv")[file]
    }
    (total,) = published("totals.csv")[file]
    assert paths.length_ns[trace] == 1000 * int(total["critical_path_us"])
    calls = paths.calls
    assert (calls.end - calls.start).sum() == 1000 * int(total["sum_of_span_durations_us"])


@pytest.mark.integration
@pytest.mark.parametrize("case", cases("trees.ndjson"), ids=lambda case: case["id"])
def test_made_trees(case):
    spans = [Span(s["id"], s["parent"], s["start"], s["end"]) for s in case["spans"]]
    sketches = [
        Sketch(
            s["operation"], s["service"], s["start"], s["end"], ("t", str(s["id"])),
            None if s["parent"] is None else ("t", str(s["parent"])),
        )
        for s in case["spans"]
    ]  # fmt: skip
    identity = identify(table_of(sketches, shift_ns=MODERN_NS))
    paths = critical_paths(identity)
    assert operations(identity) == case["critical_path_exclusive"]
    on = sorted(spans[row].id for row in np.flatnonzero(paths.on_path))
    assert on == case["on_critical_path"]
    root = next(s for s in spans if s.parent is None)
    assert paths.length_ns.tolist() == [root.end - root.start]
    assert [(spans[s.row].id, s.start_ns - MODERN_NS, s.end_ns - MODERN_NS) for s in paths.of(0)] \
        == oracle.path(spans, root)  # fmt: skip


# -- against the definitions


@st.composite
def trees(draw, n_max: int = 8) -> list[Span]:
    """Trees with few different times: ties, calls of no length, calls that stick out."""
    chance = draw(st.randoms(use_true_random=False))
    room = chance.choice((4, 8, 30))
    spans = [Span(0, None, 5, 5 + room)]
    for i in range(1, draw(st.integers(1, n_max))):
        up = chance.choice(spans)
        start = chance.randint(max(up.start - 2, 1), up.end)
        spans.append(Span(i, up.id, start, chance.randint(start, max(up.end + 2, start))))
    return spans


def table_for(spans: list[Span]) -> Table:
    names = {span.id: f"s{span.id}" for span in spans}
    return table_of(
        [
            Sketch(f"op{span.id}", f"v{span.id % 3}", span.start, span.end, ("t", names[span.id]),
                   None if span.parent is None else ("t", names[span.parent]))
            for span in spans
        ],
        shift_ns=MODERN_NS,
    )  # fmt: skip


@examples(EXAMPLES)
@given(trees())
@example([Span(0, None, 1, 9), Span(1, 0, 1, 9), Span(2, 0, 1, 10)])  # cut to one end: equals
@example([Span(0, None, 10, 20), Span(1, 0, 5, 15), Span(2, 1, 6, 16)])  # out of a cut window
def test_the_path_is_that_of_the_definition(spans):
    paths = critical_paths(identify(table_for(spans)))
    found = [(s.row, s.start_ns - MODERN_NS, s.end_ns - MODERN_NS) for s in paths.of(0)]
    assert found == oracle.path(spans, spans[0])
    assert not paths.waits.any()


@examples(EXAMPLES)
@given(trees())
@example([Span(0, None, 10, 20), Span(1, 0, 5, 15), Span(2, 1, 6, 16)])
def test_windows_are_those_of_the_graph(spans):
    graph, found = oracle.Graph(spans, spans[0]), work_span(identify(table_for(spans)))
    assert {
        row: (int(found.low[row]) - MODERN_NS, int(found.high[row]) - MODERN_NS)
        for row in np.flatnonzero(found.reached).tolist()
    } == graph.window


@examples(EXAMPLES)
@given(trees(), st.data())
def test_slack_drag_and_what_if_are_those_of_the_graph_computed_anew(spans, data):
    graph = oracle.Graph(spans, spans[0])
    found = work_span(identify(table_for(spans)))
    assert graph.length() == spans[0].end - spans[0].start  # the model explains the times
    for span in spans:
        row = span.id
        if row not in graph.window:
            assert found.slack_ns[row] == -1
            assert found.drag_ns[row] == 0
            continue
        low, high = graph.window[row]
        assert (found.low[row] - MODERN_NS, found.high[row] - MODERN_NS) == (low, high)
        assert found.own_ns[row] == graph.alone[row]
        assert found.slack_ns[row] == graph.slack(row), row
        assert found.drag_ns[row] == graph.drag(row), row
    share = {span.id: data.draw(st.sampled_from((0.0, 0.25, 0.5, 1.0))) for span in spans}
    millionths = np.array([share[row] * 10**6 for row in range(len(spans))], np.int64)
    assert found.what_if(millionths)[0] == graph.length() - graph.length(share)


@st.composite
def loose_traces(draw) -> list[oracle.Loose]:
    chance = draw(st.randoms(use_true_random=False))
    n = draw(st.integers(1, 7))
    spans = []
    for i in range(n):
        start = chance.randint(1, 20)
        parent = chance.choice([None, *range(i)]) if i else None
        links = tuple(chance.choice(range(n)) for _ in range(chance.choice((0, 0, 1, 2))))
        spans.append(
            oracle.Loose(i, parent, start, start + chance.choice((0, 1, 4, 9)),
                         chance.choice((0, 1, 4, 5)), links)
        )  # fmt: skip
    return spans


@pytest.mark.integration
@examples(2 * EXAMPLES)
@given(loose_traces())
@example([oracle.Loose(0, None, 1, 1), oracle.Loose(1, 0, 2, 2, 4), oracle.Loose(2, 1, 2, 3, 4)])
def test_until_the_last_end_is_that_of_the_definition(spans):
    table = table_of(
        [
            Sketch("o", "v", s.start, s.end, ("t", f"s{s.id}"),
                   None if s.parent is None else ("t", f"s{s.parent}"),
                   tuple(("t", f"s{k}") for k in s.links), s.kind)
            for s in spans
        ],
        shift_ns=MODERN_NS,
    )  # fmt: skip
    found = critical_paths(identify(table), until="last").of(0)
    assert [(s.row, s.start_ns - MODERN_NS, s.end_ns - MODERN_NS, s.waits) for s in found] \
        == oracle.until_last(spans)  # fmt: skip


# -- which root, which spans


def shares(notation: str, **options) -> dict[str, int]:
    """Operation → time on the paths; "~x" for what x waited to be begun."""
    paths = critical_paths(identify(table_of(notation)), **options)
    totals = totals_of(paths)
    own = dict(zip((o.name for o in totals.operations), totals.exclusive_ns, strict=True))
    waits = dict(zip((f"~{o.name}" for o in totals.operations), totals.in_flight_ns, strict=True))
    return {name: ns for name, ns in {**own, **waits}.items() if ns}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("notation", "root"),
    [
        ("a@x 1-5; b@x 2-9", "b"),  # the longest
        ("a@x 1-5; b@x 3-7", "a"),  # of equals, the earliest
        ("a@x 1-5; b@x 1-9 <absent", "a"),  # a true root before an orphan
        ("a@x 3-5 <absent; b@x 1-9 <absent", "b"),
        ("a@x 1-; b@x 2-3 <a; c@x 2-9 <a", "c"),  # below a span without an end
        ("a@x 1-; b@x 2-9 <a; c@x 2-3 <absent", "c"),
        ("a@x 1-9 <b; b@x 1-8 <a; c@x 1-3 <absent", "c"),  # a cycle: no root but in need
        ("a@x 1-9 <b; b@x 1-8 <a", "a"),
        ("a@x 1-9 <a; b@x 2-3 <a", "a"),
        ("a@x 9-3; b@x 2-3 <a", "b"),  # an end before the start
    ],
)
def test_the_path_is_about_one_root(notation, root):
    calls = calls_of(identify(table_of(notation)))
    (row,) = calls.roots.tolist()
    assert "abc"[row] == root


def test_what_cannot_be_on_a_path_is_counted_by_why():
    shift = MODERN_NS
    table = table_of("a@x 2-9; b@x 3- <a; c@x 5-4 <a; d@x 4-6 <a", shift_ns=shift)
    start = table.numbers("spans", "start_time_unix_nano").copy()
    start[3] = 0
    table = table.with_columns("spans", {"start_time_unix_nano": pa.array(start)})
    calls = calls_of(identify(table))
    assert calls.excluded == {"without_start": 1, "without_end": 1, "end_before_start": 1}
    assert critical_paths(calls).length_ns.tolist() == [7]


def test_times_near_0_are_times_unless_there_is_no_other():
    assert shares("a@x 0-9; b@x 0-4 <a") == {"a": 5, "b": 4}
    identity = identify(table_of("a@x 0-0; b@x 0-0 <a"))
    assert critical_paths(identity).traces.tolist() == []
    assert calls_of(identity).excluded == {"without_start": 2}


def test_asynchronous_children_gate_no_root_but_lead_to_the_last_end():
    queue = "a[producer]@x 1-4; b[consumer]@y 3-9 <a"
    assert shares(queue) == {"a": 3}
    assert shares(queue, until="last") == {"~b": 2, "b": 6}
    late = "a@x 1-4; b@x 6-9 <a"
    assert shares(late) == {"a": 3}
    assert shares(late, until="last") == {"~b": 5, "b": 3}
    left_running = "a@x 1-6; b@x 2-3 <a; c@x 4-9 <a"
    assert shares(left_running) == {"a": 2, "b": 1, "c": 2}
    assert shares(left_running, until="last") == {"a": 2, "b": 1, "c": 5}


def test_links_lead_to_causes_and_into_other_traces_where_asked():
    linked = "t/a@x 1-4; t/b@x 2-3 <a; u/c[consumer]@y 6-9 ~t/b"
    assert shares(linked, until="last") == {"a": 2, "b": 1, "c": 3}
    assert shares(linked, until="last", across=True) == {"a": 3, "b": 1, "~c": 4, "c": 3}
    # The last of the causes that had begun was waited for.
    batch = "a@x 1-2; b@x 3-4; c[consumer]@y 6-9 ~a ~b"
    assert shares(batch, until="last") == {"~c": 3, "c": 3}
    # A circle of links ends where it would come round again.
    circle = "a@x 1-5 ~b; b@x 1-9 ~a"
    assert shares(circle, until="last") == {"b": 8}


def test_wrong_questions_are_refused():
    identity = identify(table_of("a@x 1-9"))
    with pytest.raises(UsageError, match="for until"):
        critical_paths(identity, until="never")
    with pytest.raises(UsageError, match="--across needs"):
        critical_paths(identity, across=True)
    found = work_span(identity)
    for share in (-1, 1_000_001):
        with pytest.raises(UsageError):
            found.what_if(np.array([share], np.int64))
    assert critical_rows(identity, 0)[0].end_ns == 9
    assert critical_rows(identity, 7) == []
    assert critical_paths(identify(Table.empty())).traces.size == 0
    assert work_span(identify(Table.empty())).slack_ns.size == 0
    assert rank_contexts(critical_paths(identify(Table.empty()))) == ([], 0)


# -- laws


def several(draw_spans: list[list[Span]]) -> list[Sketch]:
    return [
        Sketch(f"op{s.id % 3}", f"v{s.id % 2}", s.start, s.end, (f"t{k}", f"s{s.id}"),
               None if s.parent is None else (f"t{k}", f"s{s.parent}"))
        for k, spans in enumerate(draw_spans)
        for s in spans
    ]  # fmt: skip


@pytest.mark.integration
@examples(EXAMPLES)
@given(st.lists(trees(), min_size=1, max_size=4), st.randoms(use_true_random=False))
def test_permuted_rows_change_no_sum_and_traces_add_up(forests, chance):
    sketches = several(forests)
    mixed = sorted(sketches, key=lambda _sketch: chance.random())

    def summed(spans):
        totals = totals_of(critical_paths(identify(table_of(spans, shift_ns=MODERN_NS))))
        rows = zip(totals.operations, totals.exclusive_ns, totals.n_traces, strict=True)
        return {operation: (ns, n_traces) for operation, ns, n_traces in rows if ns}

    # Siblings that start together and are cut to one end are told apart by rows alone.
    for spans in forests:
        times = [(s.parent, s.start) for s in spans]
        if len(times) != len(set(times)):
            return
    whole = summed(sketches)
    assert summed(mixed) == whole
    parts = defaultdict(lambda: (0, 0))
    for spans in forests:
        for operation, (ns, n) in summed(several([spans])).items():
            parts[operation] = parts[operation][0] + ns, parts[operation][1] + n
    assert whole == parts


@examples(EXAMPLES)
@given(trees(12))
def test_work_is_no_less_than_the_path_and_slack_is_0_on_it(spans):
    identity = identify(table_for(spans))
    paths, found = critical_paths(identity), work_span(identity)
    length = spans[0].end - spans[0].start
    assert paths.length_ns.tolist() == [length]
    assert int(found.own_ns.sum()) >= length
    assert (found.slack_ns[paths.on_path] == 0).all()
    assert (found.drag_ns[~paths.on_path] == 0).all()
    own = np.zeros(len(spans), np.int64)
    np.add.at(own, paths.row, paths.high - paths.low)
    assert (found.drag_ns <= own).all()
    assert found.what_if(np.zeros(len(spans), np.int64)).tolist() == [length]
    contexts, left_out = rank_contexts(paths)
    assert sum(t.exclusive_ns for t in contexts) == length
    assert left_out == 0


# -- hostile shapes


def chain(n: int) -> str:
    rows = [f"s{i}@x {i + 1}-{3 * n - i}" + (f" <s{i - 1}" if i else "") for i in range(n)]
    return ";".join(rows)


@pytest.mark.integration
def test_a_chain_of_thousands_is_no_recursion_and_its_contexts_have_a_limit():
    n = 300 if INTERPRETED else 5000
    identity = identify(table_of(chain(n)))
    paths = critical_paths(identity)
    assert paths.length_ns.tolist() == [3 * n - 1]
    contexts, left_out = rank_contexts(paths, n * 10)
    assert left_out == n - len(contexts) > 0
    assert sum(len(t.context) for t in contexts) <= n * 10
    found = work_span(identity)
    assert found.slack_ns.max() == 0
    assert critical_paths(identity, until="last").length_ns.tolist() == [3 * n - 1]


@pytest.mark.integration
def test_a_fan_is_walked_by_end_however_wide():
    n = 200 if INTERPRETED else 3000
    chance = np.random.default_rng(3)
    ends = chance.permutation(np.arange(2, n + 2))
    fan = ";".join([f"r@x 1-{n + 5}", *(f"c{k}@x {e - 1}-{e} <r" for k, e in enumerate(ends))])
    identity = identify(table_of(fan))
    paths = critical_paths(identity)
    assert (np.diff(paths.high) <= 0).all()
    assert paths.on_path.all()
    assert work_span(identity).drag_ns.sum() == paths.length_ns[0]


def test_sums_are_exact_beyond_64_bits():
    most = 2**63 - 2
    spans = [Sketch("o", "x", 1, most, (f"t{k}", "a")) for k in range(5)]
    totals = totals_of(critical_paths(identify(table_of(spans))))
    assert totals.exclusive_ns == [5 * (most - 1)]


def test_paths_across_traces_have_a_limit(monkeypatch):
    n = 60
    spans = [
        Sketch("o", "x", 2 * k + 1, 2 * k + 2, (f"t{k}", "a"), None,
               ((f"t{k - 1}", "a"),) if k else (), 5)
        for k in range(n)
    ]  # fmt: skip
    identity = identify(table_of(spans))
    paths = critical_paths(identity, until="last", across=True)
    assert paths.length_ns.tolist() == [2 * k + 1 for k in range(n)]
    monkeypatch.setattr("spanproof.calls.paths.SEGMENTS_MAX", 200)
    with pytest.raises(LimitError, match="segments"):
        critical_paths(identity, until="last", across=True)


# -- the report


def report_of(notation: str, **options):
    return critical_path(table_of(notation, shift_ns=MODERN_NS), **options)


TWO = "t/a@web 1-101; t/b@db 21-61 <a; t/c@db 41-71 <a; u/a@web 1-11"


def test_json_says_what_the_issue_asks_for_worst_first():
    said = json.loads(values.json(report_of(TWO)))
    assert said["schema"] == "spanproof.critical-path/1"
    assert [(t["critical_path_ns"], t["work_ns"], t["parallelism"]) for t in said["traces"]] == [
        (100, 120, 1.2),
        (10, 10, 1.0),
    ]
    assert all(len(t["id"]) == 32 for t in said["traces"])
    assert [(o["service"], o["operation"], o["exclusive_ns"]) for o in said["by_operation"]] == [
        ("web", "a", 80),
        ("db", "c", 30),
    ]
    assert [(c["context"], c["exclusive_ns"]) for c in said["by_context"]] == [
        ([["web", "a"]], 80),
        ([["web", "a"], ["db", "c"]], 30),
    ]
    assert [o["traces"] for o in said["by_operation"]] == [2, 1]
    assert (said["by_operation"][0]["p50_ns"], said["by_operation"][0]["p99_ns"]) == (10, 70)
    assert "path" not in said
    assert values.json(report_of(TWO)) == values.json(report_of(TWO))


def test_a_single_trace_is_told_segment_by_segment():
    report = report_of(TWO.partition("; u/")[0])
    said = values.content(report)
    assert [(p["operation"], p["end_ns"] - p["start_ns"], p["drag_ns"]) for p in said["path"]] == [
        ("a", 40, 60), ("c", 30, 10), ("a", 30, 60),
    ]  # fmt: skip
    assert {p["slack_ns"] for p in said["path"]} == {0}
    assert [(s["operation"], s["slack_ns"], s["on_path"]) for s in said["slack"]] == [
        ("a", 0, True), ("c", 0, True), ("b", 10, False),
    ]  # fmt: skip
    text = wording.text(report)
    assert (
        "off the path: how much later each span could end\n  slack  own time  span\n  10 ns" in text
    )


def test_what_if_names_an_operation_and_the_gain():
    report = report_of(TWO, what_if=["db · c=100%", "a=50%"])
    assert [(w.gain_ns, w.traces) for w in report.what_if] == [(10, 1), (40, 2)]
    assert "what if db · c=100%: 10 ns less (9.1 %), in 1 trace\n" in wording.text(report)
    assert json.loads(values.json(report))["traces"][1]["gain_ns"] == 5
    for asked in ("db · c", "c=101%", "=5%", "c=-1%"):
        with pytest.raises(UsageError, match="not a valid value for --what-if"):
            report_of(TWO, what_if=asked)
    with pytest.raises(UsageError, match="did you mean"):
        report_of(TWO, what_if="db · cc=5%")
    with pytest.raises(UsageError, match="cannot be combined with --until last"):
        report_of(TWO, what_if="a=5%", until="last")


def test_without_any_path_the_answer_is_unknown():
    report = report_of("a@x 1-")
    assert report.exit_status == 3
    assert "no span has a trace id, a start and an end" in wording.text(report)
    assert values.content(report)["excluded"] == {"without_end": 1}
    assert ET.fromstring(flame.svg(report)) is not None
    assert critical_path(Table.empty()).exit_status == 3


def boxes(svg: str) -> dict[str, tuple[float, float, float]]:
    """Title's first line → (left, top, width) of its rectangle."""
    found = {}
    for group in ET.fromstring(svg).iter("{http://www.w3.org/2000/svg}g"):
        title = group.find("{http://www.w3.org/2000/svg}title")
        rect = group.find("{http://www.w3.org/2000/svg}rect")
        if title is not None:
            place = tuple(float(rect.get(k)) for k in ("x", "y", "width"))
            found[title.text.partition("\n")[0]] = place
    return found


def test_the_flame_graph_is_as_wide_as_the_time_and_stands_below_its_callers():
    found = boxes(flame.svg(report_of(TWO)))
    left, top, width = found["web · a"]
    assert width == pytest.approx(flame.WIDTH_PX)
    inner = found["db · c"]
    assert inner[0] == pytest.approx(left)
    assert inner[1] == top + flame.ROW_PX
    assert inner[2] == pytest.approx(width * 30 / 110, abs=0.01)
    beside = boxes(flame.svg(report_of("a@x 1-21; b@x 2-5 <a; c@x 5-12 <a; d@x 14-18 <a")))
    edges = sorted(
        (at, at + wide)
        for name, (at, _y, wide) in beside.items()
        if name in ("x · b", "x · c", "x · d")
    )
    assert [round(b - a) for a, b in edges] == [420, 240, 180]  # the widest first
    assert all(one[1] == pytest.approx(two[0]) for one, two in itertools.pairwise(edges))
    waits = boxes(flame.svg(report_of("a[producer]@x 1-4; b[consumer]@y 3-9 <a", until="last")))
    assert waits["in flight, from the start of a sender to the start of its receiver"][
        2
    ] == pytest.approx(flame.WIDTH_PX / 4)


def test_no_name_breaks_the_text_or_the_picture():
    evil = [
        "</title><script>",
        "\x1b[31m",
        "\ufffe&\uffff",
        "a\nb",
        "",
        "\u202e",
        "x" * 5000,
        "漢" * 90,
    ]
    spans = [
        Sketch(name, "<&\x00>" if k % 2 else "", 1, 100 - k, ("t", f"s{k}"),
               ("t", f"s{k - 1}") if k else None)
        for k, name in enumerate(evil)
    ]  # fmt: skip
    report = critical_path(table_of(spans, shift_ns=MODERN_NS))
    svg, text = flame.svg(report), wording.text(report, by="context")
    assert "<script" not in svg
    ET.fromstring(svg)
    for said in (svg, text, wording.text(report)):
        assert not set(said) & {"\x1b", "\x00", "\u202e"}
    assert "\ufffe" not in svg  # which XML cannot hold
    assert [row.operation[1] for row in report.by_operation] != []
    assert json.loads(values.json(report))["by_context"]


def test_a_flame_graph_has_a_limit_and_says_what_it_leaves_out(monkeypatch):
    monkeypatch.setattr(flame, "ROWS_MAX", 5)
    svg = flame.svg(critical_path(table_of(chain(20), shift_ns=MODERN_NS)))
    assert len(boxes(svg)) == 6
    assert "15 frames too narrow or too deep to draw" in svg


@pytest.mark.integration
@pytest.mark.parametrize(
    "path",
    [
        DATA / "otel/synthetic/dialects/renewal.jaeger-ui.json",
        *shared_cases(lambda: sorted(shared("otel/jaeger-ui").glob("*.json"))),
    ],
    ids=lambda path: path.name,
)
def test_recorded_traces_have_paths_of_the_definition(path):
    identity = identify(read(path))
    calls = calls_of(identity)
    spans = [
        Span(row, int(calls.above[row]) if calls.above[row] >= 0 else None, start, end)
        for row, (start, end) in enumerate(
            zip(calls.start.tolist(), calls.end.tolist(), strict=True)
        )
    ]
    paths = critical_paths(calls)
    for trace in paths.traces.tolist():
        root = spans[calls.roots[trace]]
        wanted = oracle.path(
            [root, *(s for s in spans if s.id != root.id and calls.usable[s.id])], root
        )
        assert [(s.row, s.start_ns, s.end_ns) for s in paths.of(trace)] == wanted
        assert paths.of(trace) == critical_rows(calls, trace)


def test_of_calls_with_the_same_times_the_first_is_on_the_path():
    twins = table_of("r@web 100-200; a@db 120-180 <r; b@db 120-180 <r")
    assert operations(identify(twins)) == {"[web] r": 40, "[db] a": 60}


def test_what_comes_after_the_root_and_what_could_not_be_read_is_said():
    sketches = "r@web 100-140; late@db 120-500 <r"
    (trace,) = critical_path(table_of(sketches)).traces
    assert (trace.critical_path_ns, trace.later_ns) == (40, 360)
    (trace,) = critical_path(table_of(sketches), until="last").traces
    assert trace.later_ns == 0
    torn = DATA / "otel" / "synthetic" / "malformed" / "gz-truncated.json.gz"
    report = critical_path(torn, keep_going=True)
    assert report.left_out > 0
    assert "of the input could not be read" in wording.text(report)
    assert json.loads(values.json(report))["left_out"] == report.left_out


def test_late_clocks_are_told_and_can_be_corrected():
    """The server's clock is a minute late: at face value nobody waited for it."""
    trace = "a@web 60010-60110; b[client]@web 60020-60100 <a; c[server]@db 30-90 <b"
    table = table_of(trace)
    told = critical_path(table)
    assert told.skewed == 1
    assert "1 ordering conflict from clock offsets: --correct-skew" in wording.text(told)
    assert ("db", "c") not in {row.operation for row in told.by_operation if row.exclusive_ns}
    mended = critical_path(table, correct_skew=True)
    assert (mended.skewed, mended.asynchronous) == (0, 0)
    own = {row.operation: row.exclusive_ns for row in mended.by_operation}
    assert own == {("db", "c"): 60, ("web", "a"): 20, ("web", "b"): 20}


@pytest.mark.integration
@pytest.mark.compiled
def test_one_trace_among_many_is_told_as_if_it_were_alone():
    path = str(DATA / "otel" / "synthetic" / "skew" / "tree-mixed.jsonl.gz")
    every = critical_path(path)
    assert not every.path
    wanted = every.traces[3]
    one = critical_path(path, trace=wanted.id[:12])
    assert one.traces == (wanted,)
    assert sum(part.end_ns - part.start_ns for part in one.path) == wanted.critical_path_ns
    assert one.near
    with pytest.raises(UsageError, match="no trace 'zz'"):
        critical_path(path, trace="zz")


def test_what_was_corrected_is_said():
    (moved,) = critical_path(str(LATE_CLOCK), correct_skew=True).corrected
    assert " 40 ms" in moved
