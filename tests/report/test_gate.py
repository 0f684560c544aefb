"""One scale: a finding's severity follows from its harm, and `--fail-on` moves the line."""

import json
import re

import pytest
from tests.support.field_worlds import CLIENT, SERVER, host
from tests.support.request_worlds import Script, asks

import spanproof
from spanproof import Finding, Harm, Severity, UsageError, Verdict
from spanproof.findings import Judgement
from spanproof.findings.harm import Impact
from spanproof.report import json_report, junit, sarif
from spanproof.report.gate import Gate
from spanproof.report.results import find_failing
from spanproof.topics.registry import BUILT_IN

WEB = host("web")
SCALE = {
    "error": {Harm.ERROR, Harm.DAMAGE, Harm.FAILURE},
    "warning": {Harm.BROKEN_TRACE, Harm.TIME_LOST, Harm.HYGIENE},
    "note": {Harm.MINOR},
}
FAILING = {
    "never": set(),
    "error": {"error"},
    "warning": {"error", "warning"},
    "bug": {"error", "warning"},
    None: {"error", "warning"},
    "note": {"error", "warning", "note"},
}


def list_failing(gate, code="pattern.gap"):
    return {severity.label for severity in Severity if gate.stops(code, severity)}


def test_each_harm_has_its_severity():
    assert {name: {harm for harm in Harm if harm.severity.label == name} for name in SCALE} == SCALE


def test_each_built_in_code_has_the_severity_of_its_harm():
    codes = BUILT_IN.list_codes().values()
    assert [code.severity for code in codes] == [code.harm.severity for code in codes]


@pytest.mark.parametrize(
    ("impact", "severity"),
    [
        (Impact(), Severity.ERROR),
        (Impact(Harm.HYGIENE), Severity.WARNING),
        (Impact(Harm.MINOR), Severity.NOTE),
        (Impact(Harm.HYGIENE, is_rare=True), Severity.NOTE),
    ],
)
def test_a_finding_with_a_harm_of_its_own_has_that_severity(impact, severity):
    finding = Finding.of(BUILT_IN.list_codes(), "status.origin", "", (), {}, impact=impact)
    assert finding.severity is severity


@pytest.mark.parametrize("fail_on", FAILING)
def test_each_value_fails_from_its_severity_on(fail_on):
    gate = Gate.of(fail_on)
    assert (list_failing(gate), gate.counts_minor) == (FAILING[fail_on], fail_on == "note")


@pytest.mark.parametrize("severity", Severity)
def test_a_severity_means_the_same_as_its_name(severity):
    assert Gate.of(severity) == Gate.of(severity.label)


@pytest.mark.parametrize("fail_on", FAILING)
def test_a_code_that_is_newer_than_the_baseline_fails_under_no_value(fail_on):
    gate = Gate.of(fail_on)._replace(later_codes=frozenset({"deadlock.actual"}))
    assert (list_failing(gate, "deadlock.actual"), list_failing(gate)) == (set(), FAILING[fail_on])


@pytest.mark.parametrize("fail_on", ["bugs", "Error", "", 2, ["error"]])
def test_another_value_is_refused_with_the_choices(fail_on):
    with pytest.raises(UsageError, match=r"(?s)cannot be .*error, warning, bug, note, never"):
        Gate.of(fail_on)


def make_world(severity, n_healthy=0):
    """One request that crashes, repeats a query, or passes on a 404."""
    world = Script()
    for nth in range(n_healthy):
        world.add(WEB, "GET /", SERVER, 1000 + 10 * nth, 9)
    entry = world.add(WEB, "GET /a", SERVER, 0, 100, error="boom" if severity == "error" else None)
    if severity == "note":
        world.add(WEB, "GET", CLIENT, 1, 5, entry, asks("images/x", 404), error="")
    for nth in range(12 if severity == "warning" else 0):
        asked = {"db.statement": f"SELECT a FROM b WHERE id = {nth}"}
        world.add(WEB, "SELECT", CLIENT, 8 * nth, 8, entry, asked)
    return world


@pytest.mark.parametrize("fail_on", FAILING)
@pytest.mark.parametrize("severity", SCALE)
def test_every_format_has_the_same_verdict_and_severity(severity, fail_on):
    report = spanproof.check(make_world(severity).table, fail_on=fail_on)
    fails = severity in FAILING[fail_on]
    content = json_report.content(report)
    assert report.verdict is (Verdict.VIOLATED if fails else Verdict.HOLDS)
    assert content["verdict"] == ("violated" if fails else "holds")
    assert report.text().startswith("failed: ") == fails
    assert report.markdown().startswith("## spanproof: failed") == fails
    assert ("<failure" in junit.render(report)) == fails
    assert [one["severity"] for one in content["findings"]] == [severity]
    assert re.findall(r"(?m)^(error|warning|note) \w+\.", report.text()) == [severity]
    assert [one["level"] for one in json.loads(sarif.render(report))["runs"][0]["results"]] == [
        severity
    ]


@pytest.mark.parametrize(
    ("severity", "fail_on", "reason"),
    [
        ("error", "never", "--fail-on never lets 1 error pass"),
        ("warning", "error", "--fail-on error lets 1 warning pass"),
    ],
)
def test_a_run_that_passes_only_by_an_option_says_so(severity, fail_on, reason):
    report = spanproof.check(make_world(severity).table, fail_on=fail_on)
    assert reason in report.text().splitlines()[0]


def test_a_secret_in_a_statement_passes_and_keeps_its_line_beside_hidden_notes():
    world = make_world("note", n_healthy=30)
    statement = {"db.statement": "ALTER USER ann WITH PASSWORD 'hunter2hunter2'"}
    world.add(WEB, "ALTER", CLIENT, 10, 5, world.spans[-2], statement)
    report = spanproof.check(world.table)
    assert report.verdict is Verdict.HOLDS
    assert re.findall(r"(?m)^note ([\w.]+)", report.text()) == ["convention.credentials"]
    assert "1 minor finding (status.origin)" in report.text()


@pytest.mark.parametrize(("is_last_fatal", "verdict"), [(False, "holds"), (True, "violated")])
def test_findings_beyond_the_limit_count_with_their_own_severity(is_last_fatal, verdict):
    world = Script()
    for nth in range(3):
        is_fatal = is_last_fatal and nth == 2
        entry = world.add(WEB, "GET /", SERVER, 20 * nth, 9, error="" if is_fatal else None)
        world.add(WEB, "GET", CLIENT, 20 * nth, 5, entry, asks(f"{'abc'[nth]}/x", 503), error="")
    report = spanproof.check(world.table, limit=1, fail_on="error")
    assert (report.counts, report.verdict.value) == ({"status.origin": 3}, verdict)


@pytest.mark.parametrize("n_minor", [2, 3])
def test_the_minor_findings_of_one_input_do_not_displace_those_of_the_next(n_minor):
    def judge(n, harm):
        finding = Finding(
            code="lock.contention", severity=Severity.WARNING, message="", impact=Impact(harm)
        )
        return Judgement.of("lock", [finding] * n, 3)

    merged = Judgement.merged("lock", [judge(n_minor, Harm.MINOR), judge(1, None)], 3)
    assert find_failing([merged], {}, Gate(), BUILT_IN) == {"lock.contention"}
    only_minor = Judgement.merged("lock", [judge(n_minor, Harm.MINOR), judge(1, Harm.MINOR)], 3)
    assert not find_failing([only_minor], {}, Gate(), BUILT_IN)
