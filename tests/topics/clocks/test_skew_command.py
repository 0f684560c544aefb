"""What a user is told of clocks: findings, the report of `spanproof skew`, corrected files.

Whether offsets exist, and which, is tested in tests/order/test_skew.py.
"""

from __future__ import annotations

import json
import random
import re
import xml.etree.ElementTree as ET
from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.oracles import skew as oracle
from tests.support.notation import Sketch, span_id, table_of
from tests.support.paths import OURS, ROOT
from tests.support.properties import draw_seeds, examples
from tests.support.shared import data_file, shared
from tests.support.sketches import systems
from tests.support.skew_worlds import Clock, world
from tests.support.traces import EARLY_CONSUMERS, LATE_CLOCK

import spanproof
from spanproof import TraceError, UsageError, Verdict, cli
from spanproof.drawing.waterfall import bars as drawing
from spanproof.findings import Finding, Judgement
from spanproof.findings.durations import moment
from spanproof.order import Relation, build
from spanproof.order.skew import Domain, Model
from spanproof.order.vouched import Vouched
from spanproof.recording import Recording
from spanproof.recording.assumptions import vouched_for
from spanproof.report.picture import waterfall
from spanproof.table import Table
from spanproof.topics.clocks import report
from spanproof.topics.clocks import svg as skew_svg
from spanproof.topics.clocks.axis import axis_of
from spanproof.topics.registry import CHECKS

DATA = OURS / "otel"
MADE = DATA / "synthetic" / "skew"
EXAMPLES = 80
ODD_NS = 90_001  # so that no times look as if they were whole microseconds
HOSTILE = '</title><script>\x1b[31m\u202e"&\x00'


def judged(
    spans: str | list[Sketch], limit: int | None = None, **vouched: tuple[object, ...]
) -> Judgement:
    order = build(table_of(spans, hosts=True), vouched=Vouched(**vouched))  # type: ignore[arg-type] # as given
    return CHECKS["skew"].judge(Recording(order), limit=limit)


def the(spans: str | list[Sketch], code: str, **vouched: tuple[object, ...]) -> Finding:
    (found,) = (f for f in judged(spans, **vouched).findings if f.code == f"skew.{code}")
    return found


def ids(*names: str) -> list[str]:
    return [span_id(("t", name)).hex() for name in names]


# -- findings, against the definition


def rules_of(spans: list[Sketch]) -> list[oracle.Rule]:
    """Violated ones; of a link whose end is violated, only that (its start is as well)."""
    wrong = [r for r in oracle.rules(spans) if r.after < r.before]
    ends = {(r.cause, r.effect) for r in wrong if r.kind == "link_end"}
    return [r for r in wrong if r.kind != "link_start" or (r.cause, r.effect) not in ends]


@pytest.mark.integration
@examples(EXAMPLES)
@given(systems())
def test_findings_are_those_of_the_definition(spans):
    """Within one clock each definite edge is a finding; between clocks, where offsets fit all
    edges, the blamed clocks are an end of every violated one."""
    spans = [s._replace(start=s.start + ODD_NS, end=s.end and s.end + ODD_NS) for s in spans]
    wrong = rules_of(spans)
    alone = [r for r in wrong if r.a == r.b]
    judgement = judged(spans)
    between = [r for r in oracle.rules(spans) if r.a != r.b]
    if oracle.distances(sorted({s.host for s in spans}), between) is not None:
        told = Counter(f.code for f in judgement.findings if "clock" not in f.evidence)
        if not told["skew.explained"]:  # else servers read the clock another way
            assert told["skew.impossible"] == sum(r.kind in oracle.DEFINITE for r in alone)
        blamed = {f.evidence["clock"] for f in judgement.findings if "clock" in f.evidence}
        assert all({r.a, r.b} & blamed for r in wrong if r.a != r.b)
    definite = [r for r in oracle.rules(spans) if r.kind in oracle.DEFINITE]
    if oracle.distances(sorted({s.host for s in spans}), definite) is not None:
        assert "skew.impossible" not in judgement.counts
    assert Counter(f.code for f in judgement.findings) == judgement.counts


@examples(EXAMPLES)
@given(systems())
def test_constraints_in_the_evidence_can_be_redone_by_hand(spans):
    if len({s.id for s in spans}) < len(spans):
        return  # an id would not say which span is meant
    spans = [s._replace(start=s.start + ODD_NS, end=s.end and s.end + ODD_NS) for s in spans]
    row = {span_id(s.id).hex(): i for i, s in enumerate(spans)}
    slack = {(r.kind, r.cause, r.effect): r.slack for r in oracle.rules(spans)}
    for finding in judged(spans).findings:
        named = finding.evidence["constraints"]
        rows = {row[c[end]] for c in named for end in ("from_span", "to_span")}
        assert set(finding.rows) == rows
        for c in named:
            assert slack[c["kind"], row[c["from_span"]], row[c["to_span"]]] == c["slack_ns"]
        total = sum(c["slack_ns"] for c in named)
        assert total < 0
        assert total == finding.evidence.get("weight_ns", total)


@pytest.mark.integration
@pytest.mark.parametrize("seed", draw_seeds(12))
def test_every_mistimed_edge_belongs_to_one_clock_that_is_off(seed):
    """Hosts that stand apart by seconds and call each other."""
    chance = random.Random(seed)
    clocks = {f"h{i}": Clock(offset_ns=chance.randint(-9, 9) * 10**9) for i in range(4)}
    spans = world(seed, clocks, traces=12).spans
    judgement = judged(spans)
    assert set(judgement.counts) == {"skew.explained"}
    assert len({f.evidence["clock"] for f in judgement.findings}) == len(judgement.findings) < 4
    told = sum((Counter(f.evidence["violations"]) for f in judgement.findings), Counter())
    assert told == Counter(r.kind for r in rules_of(spans))
    for finding in judgement.findings:
        (cause, effect), (low, high) = finding.evidence["clocks"], finding.evidence["offset_ns"]
        true = clocks[effect].offset_ns - clocks[cause].offset_ns
        assert low is None or low <= true
        assert true <= high < 0


# -- findings, in words


def test_what_an_offset_explains_is_one_finding():
    found = the("a@web 50-90; b@db 30-40 <a; c@db 45-60 <a; d@db 20-25 ~a", "explained")
    assert found.rows == (3, 0)  # the worst of three, the accused first
    a, d = ids("a", "d")
    assert found.evidence["violations"] == {"parent_start": 2, "link_start": 1}
    assert found.evidence["clocks"] == ["web", "db"]
    assert found.evidence["early_ns"] == 30
    assert found.evidence["offset_ns"] == [None, -30]
    assert [(c["from_span"], c["to_span"]) for c in found.evidence["constraints"]] == [(a, d)]
    assert found.message == "the clock of db is at least 30 ns behind that of web"
    assert found.details == (
        (
            "That explains 2 spans that start before their parent and 1 that starts before its "
            "link's target, such as: db · d starts 30 ns before web · a, which it links to."
        ),
    )
    assert found.explains == {"causality.reversed_edge": 3}


def test_a_late_server_may_as_well_have_ended_late():
    spans = "a[client]@web 10-20; b[server]@db 15-25 <a"
    found = the(spans, "explained")
    assert found.evidence["assumes"] == ["sync-end"]
    assert found.message.endswith(", unless servers end after their callers")
    found = the(spans, "explained", trust=(Relation.SYNC_END,))
    assert "assumes" not in found.evidence
    assert "unless" not in found.message


CONTRADICTORY = "a[client]@x 10-20; b[server]@y 12-40 <a; c[client]@x 50-60; d[server]@y 52-55 <c"


def test_a_contradiction_names_its_edges_and_what_it_assumes():
    found = the(CONTRADICTORY, "contradiction")
    a, b = ids("a", "b")
    assert [(c["kind"], c["slack_ns"]) for c in found.evidence["constraints"]] == [
        ("parent_start", 2),
        ("sync_end", -20),
    ]
    assert found.evidence["constraints"][1]["from_span"] == b
    assert found.evidence["constraints"][1]["to_span"] == a
    assert (found.evidence["weight_ns"], found.evidence["assumes"]) == (-18, ["sync-end"])
    assert found.message == "1 span of y ends after the call that it answers, by 20 ns"
    assert judged(CONTRADICTORY).lacking == ""
    assert judged(CONTRADICTORY, distrust=(Relation.SYNC_END,)).counts == {}


def test_whoever_vouches_for_an_edge_gets_a_violation():
    judgement = judged(CONTRADICTORY, trust=(Relation.SYNC_END,))
    assert judgement.counts == {"skew.impossible": 1}
    assert judgement.lacking == ""
    assert "since x · a waited" in judgement.findings[0].details[-1]


def test_assumptions_that_fail_on_one_clock_are_told_apart():
    spans = "a[client]@x 10-20; b[server]@x 12-25 <a; c[server]@x 13-27 <a; d@x 8-30 ~a"
    found = judged(spans).findings
    assert [f.evidence["violations"] for f in found] == [{"sync_end": 2}, {"link_start": 1}]
    assert [f.evidence["assumes"] for f in found] == [["sync-end"], ["link-start"]]
    assert [f.message for f in found] == [
        "2 spans of x end after the calls that they answer, by up to 7 ns",
        "1 span of x starts before the span that it links to, by 2 ns",
    ]


def test_names_of_one_clock_are_one_clock():
    spans = "a@web 5-9; b@db 3-4 <a"
    assert judged(spans).counts == {"skew.explained": 1}
    assert judged(spans, same_clock=(("web", "db"),)).counts == {"skew.impossible": 1}
    order = build(table_of(spans), vouched=Vouched(same_clock=(("web", "db"),)))
    (found,) = CHECKS["causality"].judge(Recording(order)).findings
    assert found.evidence["one_clock"] is True


def test_a_step_of_a_clock_is_in_the_evidence():
    judgement = spanproof.check(MADE / "clock-step.jsonl", only="skew")
    (found,) = judgement.findings
    step = found.evidence["step"]
    assert (step["clock"], step["as_shown_by"]) == ("host-1", "host-0")
    (other,) = step["or"]
    assert other["clock"] == "host-0"
    assert other["size_ns"][0] <= -2_000_000_000 <= other["size_ns"][1]
    assert step["after_ns"] < step["before_ns"]
    low, high = step["size_ns"]
    assert low <= 2_000_000_000 <= high
    assert (
        "; one step of the clock of svc-host-1 (host-1), 1.997 s to 2.003 s forward, would"
        in found.message
    )
    assert found.details[0].startswith("That would be between 2026-05-28T20:26:40.6")
    assert found.details[0].endswith("A step of host-0, 1.997 s to 2.003 s back, fits as well.")


def test_a_step_that_one_clock_shows_alone_is_told_by_its_own_times():
    spans = "a@x 10-20; b@x 5-6 <a; c@x 9-10 <a; d@y 1-2"
    worst, other = judged(spans).findings
    assert (
        worst.details[-1] == "One step of the clock of x, at least 5 ns back, would explain all 2."
    )
    assert worst.evidence["step"]["size_ns"] == [None, -5]
    assert "step" not in other.evidence


@pytest.mark.integration
def test_drifting_clocks_are_told_with_the_instant_of_their_offsets():
    path = MADE / "drift-strong.jsonl"
    found = spanproof.skew(path, model="drift", reference="host-0")
    assert json.loads(report.json(found))["origin_ns"] == found.origin_ns > 0
    (line,) = [line for line in report.text(found).splitlines() if "offsets when" in line]
    assert line.strip() == f"offsets when host-0 shows {moment(found.origin_ns)}"
    assert f"the time of host-0 when that is {moment(found.origin_ns)}" in skew_svg.svg(found)
    steady = spanproof.skew(path, reference="host-0")
    assert json.loads(report.json(steady))["origin_ns"] is None
    assert "offsets when" not in report.text(steady)


def test_what_drift_would_reconcile_says_so():
    judgement = spanproof.check(MADE / "drift-strong.jsonl", only="skew.contradiction")
    found, _other = judgement.findings
    assert found.evidence["assumes"] == ["sync-end", "no-drift"]
    assert found.evidence["drift"] == {"explains": True}


@pytest.mark.integration
def test_a_long_circle_of_clocks_is_told_in_short():
    """Messages round nine hosts come back before they left."""
    n = 9
    spans = "; ".join(
        f"s{i}@h{i} {100 + i}-{100 + i}; r{i}@h{(i + 1) % n} {95 + i}-{95 + i} ~s{i}"
        for i in range(n)
    )
    found = the(spans, "impossible")
    assert len(found.evidence["constraints"]) == n
    assert "and 4 others" in found.message
    assert len(found.message) < 700


def test_missing_spans_are_named():
    found = the("a@web 5-9; b@db 3-4 <a; c@db 3-4 <gone", "explained")
    assert found.evidence["missing"] == {"missing_parents": 1}


def test_a_spent_budget_is_no_answer_and_no_error(monkeypatch):
    from spanproof.order.skew import offsets

    monkeypatch.setattr(offsets, "BUDGET", 0)
    judgement = judged("a@web 5-9; b@db 3-4 <a")
    assert judgement.findings == ()
    assert judgement.lacking.startswith("reconciling 2 clocks takes too long")
    assert "--same-clock" in judgement.lacking


def test_nobody_with_times_is_no_pass():
    judgement = judged("a@x 0-0; b@x 0-0 <a")
    assert judgement.lacking == "no parent or link could be checked: each has a span without times"


# -- the two checks together


def test_a_reversed_edge_that_skew_judges_is_drawn_once():
    drawn, _n = waterfall(str(EARLY_CONSUMERS))
    assert [arrow.code for arrow in drawn.arrows] == ["skew.impossible"] * 3
    codes = {code for bar in drawn.bars for code in bar.codes}
    assert codes == {"skew.impossible"}


def test_one_that_it_does_not_judge_stays():
    rows = {"rows": (1, 0), "severity": spanproof.Severity.WARNING, "message": ""}
    fact = Finding(
        code="causality.reversed_edge", evidence={"edge": "parent", "early_ns": 1}, **rows
    )
    link = Finding(code="causality.reversed_edge", evidence={"edge": "link", "early_ns": 1}, **rows)
    said = Finding(
        code="skew.explained",
        evidence={"constraints": [{"kind": "parent_start"}], "early_ns": 1},
        **rows,
    )
    assert drawing._told_once([fact, link, said]) == [link, said]


# -- the report


def asked(*arguments: str) -> tuple[int, dict[str, object]]:
    """The exit status and the JSON of `spanproof skew`."""
    import contextlib
    import io

    out = io.TextIOWrapper(io.BytesIO(), "utf-8")
    with contextlib.redirect_stdout(out):
        status = cli.main(["skew", "--format", "json", *arguments])
    out.flush()
    return status, json.loads(out.buffer.getvalue())


def test_the_json_is_the_interface():
    status, told = asked(str(LATE_CLOCK), "--resolution", "off", "--reference", "desk at 192.0.2.1")
    assert status == 0
    assert {
        "schema", "reference", "model", "verdict", "feasible", "domains", "raw_violations",
        "explained", "cycles",
    } <= set(told)  # fmt: skip
    assert told["schema"] == "spanproof.skew/1"
    assert told["feasible"] == {"definite": True, "all": True}
    assert told["raw_violations"] == {"parent_start": 1, "sync_end": 0, "link_start": 0}
    assert told["explained"] == 1
    late = next(d for d in told["domains"] if d["name"] == "shelves at 192.0.2.2")
    assert late["offset_ns"] == [-40_750_000, -39_250_000]
    assert late["definite_offset_ns"] == [None, -39_250_000]


def test_recorded_intervals():
    """Those that the data's own description gives, in whole microseconds."""
    path = str(shared("otel/zipkin/ascend.json"))
    _status, told = asked(path, "--resolution", "off", "--reference", "auth-service at 172.17.0.9")
    found = {d["name"].partition(" ")[0]: d["offset_ns"] for d in told["domains"]}
    assert found == {
        "auth-service": [0, 0],
        "content-service": [-19_886_000, -5_521_000],
        "mobile-gateway": [-19_166_000, -9_246_000],
    }


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize("name", ["boutique-2022-08-22-0543", "trainticket-2023-01-29-1451"])
def test_a_cluster_whose_clocks_differ_is_feasible(name):
    found = spanproof.skew(shared(f"otel/nezha/{name}.jsonl.gz"))
    assert found.verdict is Verdict.HOLDS
    apart = found.told_apart  # TrainTicket's one early span starts on a whole millisecond
    assert (apart["explained"], apart["resolution"]) in {(14, 0), (0, 1)}


@pytest.mark.integration
@pytest.mark.compiled
@pytest.mark.parametrize(
    "file", ["synthetic/skew/impossible-two-hosts.jsonl", "otel-demo/otel-demo.jsonl.gz"]
)
def test_late_servers_are_no_violation(file):
    found = spanproof.skew(data_file(f"otel/{file}"))
    assert found.verdict is Verdict.HOLDS
    assert "skew.contradiction" in [said.code for said in found.findings]
    assert found.told_apart["impossible"] == 0
    (cycle,) = found.cycles
    assert {c["kind"] for c in cycle["constraints"]} == {"parent_start", "sync_end"}


def test_a_table_is_taken_and_drift_answers():
    table = spanproof.read(MADE / "drift-strong.jsonl")
    found = spanproof.skew(table, model="drift", reference="host-1")
    assert found.verdict is Verdict.HOLDS
    drifting = next(d for d in found.domains if d.name == "host-2")
    assert drifting.drift_ppm is not None
    assert drifting.drift_ppm[0] < -79 < drifting.drift_ppm[1]
    with pytest.raises(UsageError, match="no clock model 'drfit'"):
        spanproof.skew(table, model="drfit")
    with pytest.raises(UsageError, match="no resolution"):
        spanproof.skew(table, resolution="1ms")


def test_what_was_not_read_is_no_pass():
    torn = str(DATA / "synthetic" / "malformed" / "jsonl-cut-last-line.jsonl")
    with pytest.raises(TraceError):
        spanproof.skew(torn)
    found = spanproof.skew(torn, keep_going=True)
    assert found.verdict is Verdict.UNKNOWN
    assert found.lacking == "1 part of the input could not be read"
    empty = spanproof.skew(Table.empty())
    assert (empty.verdict, empty.lacking) == (Verdict.UNKNOWN, "there are no spans")
    assert report.text(empty).startswith("unknown: there are no spans\n")


def test_vouching_is_read_from_words():
    assert vouched_for("", ()) == Vouched()
    assert vouched_for("link-start, sync-end,link-start", "a,b") == Vouched(
        trust=(Relation.LINK_START, Relation.SYNC_END), same_clock=(("a", "b"),)
    )
    groups = ["a, b", ("c,d", "e")]
    assert vouched_for(["sync-end"], groups).same_clock == (("a", "b"), ("c,d", "e"))
    with pytest.raises(UsageError, match="unknown assumption"):
        vouched_for("parent-start", ())
    with pytest.raises(UsageError, match="one clock, not several"):
        vouched_for("", ["a"])


# -- text and picture


intervals = st.one_of(
    st.none(),
    st.tuples(
        st.one_of(st.none(), st.integers(-(10**12), 0)),
        st.one_of(st.none(), st.integers(0, 10**12)),
    ),
    st.tuples(st.integers(1, 10**6), st.integers(10**6, 10**12)),
)


@given(st.lists(intervals, max_size=6), st.integers(20, 90))
def test_a_bar_shows_its_interval_and_zero(found, width):
    axis = axis_of(found)
    assert axis.low_ns <= 0 <= axis.high_ns
    assert len(axis.head(width)) == width
    zero = axis.cell(0, width)
    for interval in found:
        bar = axis.bar(interval, width)
        assert len(bar) == width
        if interval is None:
            assert bar.strip() == "│"
            continue
        drawn = [i for i, x in enumerate(bar) if x not in " │"]
        low, high = interval
        if (low or 0) > 0:  # stands off for certain: never cut, never touching 0's left
            assert axis.low_ns <= high <= axis.high_ns
            assert min(drawn) >= zero
        elif drawn:
            assert min(drawn) <= zero <= max(drawn)
        if low is None:
            assert min(drawn) == 0
        if high is None:
            assert max(drawn) == width - 1


def made_report(names: list[str], offsets: list[tuple[int | None, int | None] | None]):
    domains = tuple(
        Domain(
            name=name, n_spans=3, offset_ns=offset, definite_offset_ns=(None, None),
            drift_ppm=None, resolution_ns=1000, corrected_ns=0, anchored=True,
        )
        for name, offset in zip(names, offsets, strict=True)
    )  # fmt: skip
    how = {"resolution": 0, "explained": 1, "contradiction": 0, "impossible": 0}
    return report.SkewReport(
        spans=9, verdict=Verdict.HOLDS, reference=names[0], origin_ns=0, model=Model.CONSTANT,
        resolution=True,
        feasible_definite=True, feasible_all=True, domains=domains, constraints={"sync_end": 1},
        raw_violations={}, told_apart=how, findings=(report.Said("skew.explained", HOSTILE),),
        findings_left_out=2, cycles=(), step=None,
    )  # fmt: skip


def test_names_cannot_escape():
    made = made_report(["zero", HOSTILE, "x" * 500], [(0, 0), (5, 9), None])
    text = report.text(made)
    assert not re.search(r"[\x00-\x09\x0b-\x1f\x7f-\x9f\u202a-\u202e]", text)
    assert max(len(line) for line in text.splitlines()[4:8]) <= 100
    picture = skew_svg.svg(made)
    root = ET.fromstring(picture)
    assert not list(root.iter("{http://www.w3.org/2000/svg}script"))
    assert "\x1b" not in picture
    assert json.loads(report.json(made))["domains"][1]["name"] == HOSTILE


def test_many_clocks_are_cut_and_counted():
    names = [f"c{i}" for i in range(500)]
    made = made_report(names, [(0, 0), *([(-i, i) for i in range(1, 500)])])
    assert "… 450 more clocks: --all lists them" in report.text(made)
    assert "c499" in report.text(made, every=True)
    picture = skew_svg.svg(made)
    assert "100 more clocks" in picture
    assert picture.count("<polygon") == 2 * 399  # the interval, and that of definite edges


def test_clocks_that_are_off_stand_first():
    made = made_report(["ref", "in", "far", "near"], [(0, 0), (-1, 1), (-900, -800), (3, None)])
    assert [d.name for d in report.ordered(made)] == ["ref", "far", "near", "in"]
    assert [report.offset(d.offset_ns) for d in report.ordered(made)[1:]] == [
        "−900 ns … −800 ns",
        "≥ +3 ns",
        "−1 ns … +1 ns",
    ]


# -- corrected files


@pytest.mark.integration
def test_a_corrected_file_has_no_reversed_edge_and_says_what_was_done(tmp_path, capsys):
    source, out = str(MADE / "three-hosts-us.jsonl"), str(tmp_path / "out.pb")
    assert spanproof.check(source).counts["causality.reversed_edge"] > 0
    assert cli.main(["convert", "--correct-skew", source, out]) == 0
    told = capsys.readouterr().err.splitlines()
    assert all(
        re.match(r"corrected: host-\d, \d+ spans: .* (earlier|later); ", x) for x in told[:-1]
    )
    assert len(told) == 3
    assert spanproof.check(out).counts == {"skew.explained": 2, "skew.adjusted": 1}  # as recorded
    before, after = (spanproof.read(path) for path in (source, out))
    length = [
        t.numbers("spans", "end_time_unix_nano") - t.numbers("spans", "start_time_unix_nano")
        for t in (before, after)
    ]
    assert (length[0] == length[1]).all()
    moved = after.numbers("spans", "start_time_unix_nano")
    moved = moved - before.numbers("spans", "start_time_unix_nano")
    said = after.attribute("spans", "spanproof.skew.offset_ns")
    assert [-shift for shift in moved.tolist()] == said
    assert any(said)


def test_nothing_is_written_where_nothing_fits(tmp_path):
    out = tmp_path / "out.json"
    path = MADE / "impossible-three-cycle.jsonl"
    with pytest.raises(TraceError, match="nothing is corrected"):
        spanproof.convert(path, str(out), correct_skew=True, trust="link-start")
    assert not out.exists()
    with pytest.raises(UsageError, match="add --correct-skew"):
        spanproof.convert(path, str(out), trust="link-start")


def test_what_still_contradicts_itself_is_said(tmp_path):
    path = EARLY_CONSUMERS
    _table, told = spanproof.convert(path, str(tmp_path / "out.json"), correct_skew=True)
    assert told == [
        "corrected: no clock",
        (
            "not corrected: some times still contradict each other, whatever the offsets; "
            "spanproof skew lists them"
        ),
    ]


def test_whoever_knows_that_clocks_drift_hears_of_no_contradiction():
    path = MADE / "drift-strong.jsonl"
    assert "skew.contradiction" in spanproof.check(path, only="skew").counts
    assert "skew.contradiction" not in spanproof.check(path, only="skew", model="drift").counts
    with pytest.raises(UsageError, match="did you mean drift"):
        spanproof.check(path, model="drifting")


def test_an_interval_whose_ends_read_the_same_is_one_number():
    hour = 3600 * 10**9
    assert report.offset((hour, hour + 1000)) == "+1 h"
    assert report.offset((hour, 2 * hour)) == "+1 h … +2 h"


def test_the_picture_gives_the_verdict_in_the_words_of_the_text(tmp_path):
    recorded = ROOT / "examples/shop/recorded/clock.jsonl.gz"
    assert cli.main(["skew", str(recorded), "-o", str(tmp_path / "clocks.svg")]) == 0
    assert ">passed: constant clock offsets fit" in (tmp_path / "clocks.svg").read_text("utf-8")
