"""A finding that only a later revision of its rule makes fails no build with an older baseline."""

from __future__ import annotations

import json

import pytest
from tests.support.baselines import read_empty_baseline
from tests.support.field_worlds import CLIENT, SERVER
from tests.support.loop_worlds import AUTHOR, COVER, WEB
from tests.support.parts import check_in_parts
from tests.support.request_worlds import Script

import spanproof
from spanproof import Harm, Severity, Verdict
from spanproof.findings import Finding, Judgement
from spanproof.findings.harm import Impact
from spanproof.report import revisions
from spanproof.report.gate import Gate
from spanproof.report.known import baseline_of

LOOP, GAP, SECRET = "pattern.n_plus_one", "pattern.gap", "convention.credentials"
SEEN, UNSEEN = range(2)  # rows of spans, by whether the baseline's probe recorded them


def make_finding(code=LOOP, *, rows=(SEEN,), series=(), **impact):
    return Finding(
        code=code,
        severity=Severity.WARNING,
        message="",
        details=("Its own.",),
        rows=rows,
        series=series,
        impact=Impact(**impact),
    )


OLD, NEW = make_finding(revision=2), make_finding(revision=3)
LATER = make_finding(is_later=True)


def mark(*findings):
    """As under a baseline that has revision 2 of the rule for loops, and today's of the others."""
    judgement = Judgement(findings=findings)
    return revisions.mark_later(judgement, {LOOP: 2}, lambda one: UNSEEN in one.rows).findings


def test_a_rule_is_outdated_if_the_baseline_has_an_earlier_revision():
    today = revisions.REVISIONS
    assert revisions.find_outdated(today) == {}
    assert revisions.find_outdated(today | {LOOP: today[LOOP] - 1}) == {LOOP: today[LOOP] - 1}
    assert revisions.find_outdated(today | {LOOP: today[LOOP] + 1}) == {}
    assert revisions.find_outdated({}) == dict.fromkeys(today, 1)


@pytest.mark.parametrize(
    ("finding", "is_later"),
    [
        (make_finding(revision=1), False),
        (OLD, False),
        (NEW, True),
        (make_finding(GAP, revision=3), False),
        (make_finding(series=(NEW, NEW)), True),
        (make_finding(series=(NEW, OLD), revision=3), False),
        (make_finding(GAP), False),
        (make_finding(GAP, rows=(UNSEEN,)), True),
        (make_finding(series=(NEW, make_finding(rows=(UNSEEN,)))), True),
    ],
)
def test_a_finding_is_later_if_the_baselines_release_could_make_none_of_it(finding, is_later):
    [marked] = mark(finding)
    assert marked.impact == finding.impact._replace(is_later=is_later)
    assert (len(marked.details), marked.details[-1]) == (2 if is_later else 1, "Its own.")


def test_later_findings_come_last_and_all_keep_their_order():
    findings = mark(*(make_finding(revision=number) for number in (4, 2, 3, 1)))
    assert [finding.impact.revision for finding in findings] == [2, 1, 4, 3]


@pytest.mark.parametrize(
    ("fail_on", "findings", "spared"),
    [
        ("bug", [], set()),
        ("bug", [OLD], set()),
        ("bug", [LATER], {LOOP}),
        ("bug", [LATER, OLD], set()),
        ("bug", [LATER, make_finding(GAP)], {LOOP}),
        ("bug", [LATER, make_finding(harm=Harm.MINOR)], {LOOP}),
        ("note", [LATER, make_finding(harm=Harm.MINOR)], set()),
        ("error", [LATER, OLD], {LOOP}),
        ("bug", [make_finding(SECRET, is_later=True), make_finding(SECRET, harm=Harm.MINOR)],
         {SECRET}),
        ("note", [make_finding(SECRET, is_later=True), make_finding(SECRET, harm=Harm.MINOR)],
         set()),
    ],
)  # fmt: skip
def test_a_code_is_spared_if_only_its_later_findings_would_fail(fail_on, findings, spared):
    gate = Gate.of(fail_on)._replace(later_codes=frozenset({"replay.harmless"}))
    judgements = [Judgement(findings=(finding,)) for finding in findings]
    expected = gate._replace(later_codes={"replay.harmless", *spared})
    assert revisions.spare_later(gate, judgements) == expected


def make_requests(*loops):
    """Each is a request: (its route, the attributes of its queries, the milliseconds of each)."""
    world = Script()
    for route, queries, ms in loops:
        entry = world.add(WEB, f"GET {route}", SERVER, 0, len(queries) * ms + 1)
        for nth, attributes in enumerate(queries):
            world.add(WEB, "SELECT", CLIENT, nth * ms, ms, entry, attributes)
    return world.table


# The release reads the statements of the conventions, but not those of Brave.
AUTHORS, COVERS = ({"db.statement": text} for text in (AUTHOR, COVER))
BRAVE_AUTHORS, BRAVE_COVERS = ({"sql.query": text} for text in (AUTHOR, COVER))
OF_RELEASE = read_empty_baseline()["revisions"]


@pytest.fixture
def write(tmp_path):
    """A baseline of the release, unless other revisions are given."""

    def write(findings=(), numbers=OF_RELEASE):
        content = json.loads(baseline_of(findings)[0]) | {"revisions": numbers}
        (path := tmp_path / "known.json").write_text(json.dumps(content))
        return path

    return write


def check(table, baseline, **options):
    return spanproof.check(table, only="pattern", baseline=baseline, **options)


@pytest.mark.parametrize("numbers", [OF_RELEASE, {}], ids=["of the release", "older"])
@pytest.mark.parametrize(
    ("code", "statements", "ms"),
    [
        (LOOP, [AUTHOR] * 10, 1),
        ("pattern.slow_query", [AUTHOR], 900),
        ("pattern.duplicate_query", ["SELECT a FROM t WHERE id = 1"] * 6, 1),
    ],
)
def test_only_what_the_release_did_not_find_is_excused(write, numbers, code, statements, ms):
    for key, is_later in (("db.statement", False), ("sql.query", True), ("cassandra.query", True)):
        queries = [{key: text, "db.system": "mysql"} for text in statements]
        table = make_requests(*[("/a", queries, ms)] * 5)
        report = check(table, write(numbers=numbers))
        assert (report.verdict is Verdict.HOLDS, report.counts) == (is_later, {code: 1})
        assert ("newer than the baseline" in report.text()) == is_later
        assert check(table, write(numbers=revisions.REVISIONS)).verdict is Verdict.VIOLATED


@pytest.mark.integration
def test_later_findings_hide_no_failing_one_whatever_the_limit(write):
    later = [("/a", [BRAVE_AUTHORS] * 20, 1)] * 5  # together they cost more than the other loop
    table = make_requests(*later, ("/b", [COVERS] * 30, 1))
    for limit in (0, 1, None):
        assert check(make_requests(*later), write(), limit=limit).verdict is Verdict.HOLDS
        assert check(table, write(), limit=limit).verdict is Verdict.VIOLATED
    assert [f.evidence["calls"] for f in check(table, write(), limit=1).findings] == [30]
    report = check(table, write())
    assert report.text().index("30 queries") < report.text().index("20 queries")
    findings = report.findings
    assert [f.evidence["calls"] for f in findings if "does not fail" in f.details[0]] == [20]


@pytest.mark.integration
def test_a_known_loop_may_gain_a_later_series(write):
    known = write(check(make_requests(("/a", [AUTHORS] * 30, 1)), False).findings)
    for covers, verdict in ((BRAVE_COVERS, Verdict.HOLDS), (COVERS, Verdict.VIOLATED)):
        assert check(make_requests(("/a", [AUTHORS, covers] * 30, 1)), known).verdict is verdict


def test_a_new_loop_fails_if_the_release_found_any_of_its_series(write):
    report = check(make_requests(("/a", [AUTHORS, BRAVE_COVERS] * 30, 1)), write())
    assert (report.verdict, [len(f.series) for f in report.findings]) == (Verdict.VIOLATED, [2])


@pytest.mark.integration
def test_any_request_that_the_release_found_fails_also_in_parts(write):
    table = make_requests(*[("/a", [BRAVE_AUTHORS] * 20, 1)] * 4, ("/a", [AUTHORS] * 10, 1))
    report = check(table, write())
    assert (report.verdict, report.counts) == (Verdict.VIOLATED, {LOOP: 1})
    assert check_in_parts(table, 5, baseline=write()).verdict is Verdict.VIOLATED


def test_each_revision_is_that_of_a_code():
    assert revisions.REVISIONS.keys() <= spanproof.CODES.keys()


def test_no_revision_is_below_that_of_the_release():
    assert all(revisions.REVISIONS[code] >= number for code, number in OF_RELEASE.items())
