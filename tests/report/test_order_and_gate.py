"""Every form shows the same faults, worst first; and which of them fail a build."""

from __future__ import annotations

import ast
import dataclasses
import json
import re

import pytest
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.fixes import plan_for_dev
from tests.support.judged_store import judged_store
from tests.support.paths import ROOT
from tests.support.request_worlds import Script, asks
from tests.support.shared import shared
from tests.support.viewer import read_documents

import spanproof
from spanproof import Harm, Severity, Verdict
from spanproof.findings.harm import Impact
from spanproof.findings.standings import rank_kind, weigh_fault
from spanproof.page.faults.titles import write_title
from spanproof.report import json_report, junit
from spanproof.report.known import baseline_of
from spanproof.report.run import follow_plan
from spanproof.serve.judge import window
from spanproof.serve.judge.messages import NewFinding
from spanproof.topics.registry import BUILT_IN

WEB = host("web")
LOOP, GAP, ORIGIN = "pattern.n_plus_one", "pattern.gap", "status.origin"
OWN_PARENT, SECRET = "structure.self_parent", "convention.credentials"


def add_loop(world, route, length):
    entry = world.add(WEB, f"GET /{route}", SERVER, 1000, 12 * length + 5)
    for nth in range(12):
        asked = {"db.statement": f"SELECT a FROM {route} WHERE id = {nth}"}
        world.add(WEB, "SELECT", CLIENT, 1000 + nth * length, length, entry, asked)


def add_gap(world, at):
    entry = world.add(WEB, "GET /", SERVER, at, 700)
    world.add(WEB, "load", CLIENT, at + 600, 9, entry)


def add_error(world, callee, status, *, fails=False):
    entry = world.add(WEB, "GET /", SERVER, 5000, 9, error="" if fails else None)
    world.add(WEB, "GET", CLIENT, 5000, 5, entry, asks(f"{callee}/x", status), error="")


def healthy(n=40):
    world = Script()
    for nth in range(n):
        world.add(WEB, "GET /", SERVER, 10 * nth, 9)
    return world


def mixed():
    """A failure, two loops with a gap between them by cost, a handled error and a minor one."""
    world = healthy()
    add_error(world, "images", 404)
    add_loop(world, "small", 5)
    add_loop(world, "large", 400)
    for nth in range(3):
        add_gap(world, 10_000 + 1000 * nth)
        add_error(world, "cache", 503)
    add_error(world, "cart", 503, fails=True)
    return world


@pytest.mark.integration
def test_a_developer_gets_failures_first_and_loops_by_their_queries(tmp_path):
    world = healthy()
    add_loop(world, "slow", 40)
    entry = world.add(WEB, "GET /long", SERVER, 3000, 40)
    for nth in range(30):
        asked = {"db.statement": f"SELECT a FROM {'ab'[nth % 2]} WHERE id = {nth}"}
        world.add(WEB, "SELECT", CLIENT, 3000 + nth, 1, entry, asked)
    add_error(world, "cart", 503, fails=True)
    plan, recording = plan_for_dev(tmp_path, only="pattern,status"), world.table
    report = follow_plan(plan, spanproof.Recording(recording))
    titles = [write_title(fault.example) for fault in report.faults]
    assert report.faults[0].example.code == ORIGIN
    assert [title.gist for title in titles[1:]] == ["30 queries, such as", "12 ×"]
    loops = (one for one in spanproof.check(recording).findings if one.code == LOOP)
    assert next(loops).evidence["operation"] == "GET /slow"


@pytest.mark.parametrize(("is_local", "order"), [(True, [0, 3, 1, 2, 4]), (False, [0, 1, 2, 3, 4])])
def test_a_proven_race_leads(is_local, order):
    codes = "replay.deadlock", "replay.wrong_rows", "pattern.sent_before_commit", ORIGIN, LOOP
    abouts = [*map(BUILT_IN.about, codes)]
    ranks = [rank_kind(about.harm, about, is_local=is_local) for about in abouts]
    assert sorted(range(5), key=lambda nth: (ranks[nth], -nth)) == order


@pytest.mark.parametrize(
    ("n_repeats", "cost_ms", "weight_ms"), [(6, 1198, 60), (6, 1200, 600), (0, 1200, 600)]
)
def test_the_time_of_a_local_loop_counts_only_if_its_calls_are_slow(n_repeats, cost_ms, weight_ms):
    impact = Impact(cost_ns=cost_ms * 10**6, n_repeats=n_repeats)
    assert weigh_fault(LOOP, Harm.TIME_LOST, impact, 2, is_local=True) == weight_ms * 10**6


@pytest.mark.integration
def test_all_forms_and_the_server_show_the_same_faults_worst_first(tmp_path):
    world = mixed()
    report = spanproof.check(world.table)
    listed = json_report.content(report)["findings"]
    assert [(one["code"], one["harm"]) for one in listed] == [
        (ORIGIN, "failure"), (LOOP, "time_lost"), (GAP, "time_lost"), (LOOP, "time_lost"),
        (ORIGIN, "hygiene"), (ORIGIN, "minor"),
    ]  # fmt: skip
    messages, text = [one["message"] for one in listed], report.text()
    assert re.findall(r"(?m)^(?:error|warning) [\w.]+: (.*)", text) == messages[:-1]
    assert text.startswith(
        "failed: 2 % of 50 requests fail in calls to cart: HTTP 503 from GET cart/x; N+1"
    )
    assert f"1 minor finding ({ORIGIN}): --all lists them" in text.splitlines()
    assert re.findall(r"(?m)^  - (.*)", report.text(every=True)) == messages
    assert re.findall(r"### \w+ `(.*?)`", report.markdown()) == [one["code"] for one in listed[:-1]]
    page = read_documents(report.html()).findings
    assert [(card.id, card.harm) for card in page.cards] == [
        (f["identity"], f["harm"]) for f in listed
    ]
    assert page.hides_minor
    with judged_store(tmp_path) as store:
        store.send(b"".join(span.encoded() for span in world.spans))
        store.settle(60)
        assert [(f.identity, f.harm) for f in store.findings] == [
            (c.id, c.harm) for c in page.cards
        ]


@pytest.mark.extended
def test_the_server_decides_what_is_rare_from_all_its_windows(tmp_path, monkeypatch):
    for name in ("WEIGHT_MAX", "_BURST_WEIGHT_MAX"):
        monkeypatch.setattr(window, name, 8)
    world, harms = healthy(0), []
    with judged_store(tmp_path) as store:
        for nth in range(3):
            for at in range(24):
                world.add(WEB, "GET /", SERVER, 100_000 * nth + 10 * at, 9)
            add_error(world, "cache", 503)
            store.send(*(span.encoded() for span in world.spans[-26:]))
            store.settle(60)
            store.restart()
            harms += [one.harm for one in store.findings]
        announced = [one.finding.harm for one in store.messages if isinstance(one, NewFinding)]
    assert harms == ["minor", "minor", "hygiene"]
    assert announced == ["minor", "hygiene"]


def test_three_faults_of_a_code_are_shown_in_full_and_the_others_in_one_line():
    world = healthy()
    for route, length in zip("abcdef", (400, 300, 9, 8, 7, 6), strict=True):
        add_loop(world, route, length)
    for nth in range(3):
        add_gap(world, 10_000 + 1000 * nth)
    text = spanproof.check(world.table).text()
    assert re.findall(r"(?m)^warning .*(GET /\w(?= repeats)|is not traced).*\n( ?)", text) == [
        ("GET /a", " "), ("GET /b", " "), ("is not traced", " "), ("GET /c", " "),
        ("GET /d", ""), ("GET /e", ""), ("GET /f", ""),
    ]  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize(
    ("fail_on", "n_requests", "fails", "is_shown"),
    [
        ("bug", 40, False, False),
        ("bug", 5, False, True),
        (Severity.NOTE, 40, True, True),
        (None, 40, False, False),
    ],
)
def test_a_minor_finding_fails_only_under_note_and_never_leads(
    fail_on, n_requests, fails, is_shown
):
    world = healthy(n_requests)
    add_error(world, "images", 404)
    report = spanproof.check(world.table, fail_on=fail_on)
    assert (report.verdict is Verdict.VIOLATED, "<failure" in junit.render(report)) == (
        fails,
        fails,
    )
    assert (f"note {ORIGIN}" in report.text(), report.counts) == (is_shown, {ORIGIN: 1})
    assert report.text().startswith("failed: 1 note" if fails else "passed: only minor findings")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("fail_on", "newer", "failing"),
    [
        ("never", None, set()),
        ("error", None, {OWN_PARENT}),
        (None, None, {OWN_PARENT, LOOP}),
        ("bug", None, {OWN_PARENT, LOOP}),
        ("bug", OWN_PARENT, {LOOP}),
        ("note", LOOP, {OWN_PARENT, SECRET, ORIGIN}),
    ],
)
def test_the_checks_and_the_test_cases_that_fail_are_those_of_the_gate(
    tmp_path, fail_on, newer, failing
):
    """The world has an error, a loop, a secret and a 404. The baseline lacks the code `newer`."""
    world = healthy()
    add_loop(world, "books", 5)
    add_error(world, "images", 404)
    entry = world.add(WEB, "GET /login", SERVER, 9000, 9)
    statement = {"db.statement": "ALTER USER ann WITH PASSWORD 'hunter2hunter2'"}
    world.add(WEB, "ALTER", CLIENT, 9000, 5, entry, statement)
    span = world.add(WEB, "GET /", SERVER, 9500, 9)
    span.parent = span
    content = json.loads(baseline_of([])[0])
    content["codes"] = [code for code in content["codes"] if code != newer]
    (known := tmp_path / "known.json").write_text(json.dumps(content))

    report = spanproof.check(world.table, baseline=known, fail_on=fail_on)
    assert report.counts.keys() == {OWN_PARENT, LOOP, SECRET, ORIGIN}
    assert set(re.findall(r' name="([\w.]+)"[^>]*>\s*<failure', junit.render(report))) == failing
    assert {result.check for result in report.checks if result.verdict is Verdict.VIOLATED} == {
        code.partition(".")[0] for code in failing
    }
    assert report.hides_minor == (fail_on != "note")


def test_the_first_line_names_the_loop_that_fails():
    world = healthy()
    add_loop(world, "books", 5)
    report = spanproof.check(world.table)
    assert report.verdict is Verdict.VIOLATED
    assert report.text().startswith("failed: N+1 calls in web, in 2 % of 41 requests: ")
    with pytest.raises(spanproof.UsageError, match="cannot be 'bugs'"):
        spanproof.check(world.table, fail_on="bugs")


@pytest.mark.integration
def test_a_code_that_is_newer_than_the_baseline_is_listed_but_fails_nothing(tmp_path):
    world, known = healthy(), tmp_path / "known.json"
    add_loop(world, "books", 5)
    written = json.loads(baseline_of([])[0])
    assert written["codes"] == sorted(BUILT_IN.list_codes())

    def check(**changes):
        known.write_text(
            json.dumps({k: v for k, v in (written | changes).items() if v is not None})
        )
        return spanproof.check(world.table, baseline=known, fail_on="bug")

    assert check().verdict is check(codes=None).verdict is Verdict.VIOLATED
    older = check(codes=[code for code in written["codes"] if code != LOOP])
    assert (older.verdict, older.counts) == (Verdict.HOLDS, {LOOP: 1})
    assert f"not failing until you write it again: {LOOP}" in older.text()


@pytest.mark.integration
@pytest.mark.parametrize(
    "name",
    [
        *(
            f"real-systems/{one}-healthy"
            for one in ("next", "pydantic-ai", "temporal", "traefik-express")
        ),
        *(f"incidents-real/{one}" for one in ("quiet-a1-before", "quiet-a1-during", "mix-before")),
    ],
)
def test_a_healthy_real_system_has_only_minor_findings(name):
    report = spanproof.check(shared(f"field/{name}.jsonl.gz"), fail_on="bug")
    assert report.verdict is Verdict.HOLDS, report
    assert {finding.harm for finding in report.findings} <= {Harm.MINOR}


@pytest.mark.integration
@pytest.mark.parametrize("package", ["report", "page", "serve", "cli"])
def test_no_code_above_the_topics_names_a_code(package):
    named = {
        (path.name, node.value)
        for path in (ROOT / "src/spanproof" / package).rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Constant) and node.value in BUILT_IN.list_codes()
    }
    frozen = "subjects.py", "keys_in_tests.py", "revisions.py"  # they describe releases
    assert {one for one in named if one[0] not in frozen} == set()


def test_the_manual_has_the_measured_precision():
    rows = json.loads((ROOT / "benchmarks/figures.json").read_text("utf-8"))["precision"]["rows"]
    precision, recall, _noisy, failed = (row[1] for row in rows)
    cell = f"| precision {precision}; recall {recall}; {failed} healthy systems fail |"
    assert cell in (ROOT / "docs/accuracy.md").read_text("utf-8")


@pytest.mark.integration
def test_a_minor_finding_in_a_baseline_hides_no_outage_from_bug(tmp_path):
    before, after, known = healthy(), healthy(), tmp_path / "known.json"
    add_error(before, "cart", 503)
    add_error(after, "cart", 503, fails=True)
    known.write_text(baseline_of(spanproof.check(before.table).findings)[0])
    assert [
        spanproof.check(world.table, baseline=known, fail_on=fail_on).known
        for world, fail_on in ((before, "bug"), (after, "bug"), (after, Severity.NOTE))
    ] == [{ORIGIN: 1}, {}, {ORIGIN: 1}]


@pytest.mark.integration
def test_a_report_stays_data_that_a_program_can_filter_and_dump():
    report = spanproof.check(ROOT / "examples/shop/recorded/clock.jsonl.gz")
    assert dataclasses.replace(report, findings=report.findings[1:]).faults == ()
    assert json.dumps(dataclasses.asdict(spanproof.check(mixed().table)), default=str)
