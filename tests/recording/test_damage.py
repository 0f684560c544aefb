"""No damage to `spanproof.toml` or a baseline turns *failed* into *passed* without a word."""

from pathlib import Path

import pytest
from tests.support.executions import recorded_spans
from tests.support.misspellings import damaged_words
from tests.support.notation import table_of
from tests.support.paths import ROOT

import spanproof
from spanproof import UsageError, Verdict
from spanproof.report.known import baseline_of

pytestmark = pytest.mark.extended

RACE = recorded_spans(
    ("touch", 1, 1, {"where": "x", "how": "write", "tid": 1}),
    ("touch", 2, 2, {"where": "x", "how": "write", "tid": 2}),
)
NAMES = """[map]
touch = "spanproof.memory.access"
where = "spanproof.memory.location"
how = "spanproof.memory.op"
tid = "thread.id"
"""
ORPHAN = table_of("a@web 1-9; b@db 2-5 <lost")
SETTINGS = """[check]
only = ["structure", "causality"]
fail-on = "note"
ignore = ["structure.missing_parent:web", "causality.cycle"]
[check.thresholds]
lost-requests = 3
"""


@pytest.fixture
def check(tmp_path, monkeypatch):
    """The report; None if the settings are refused."""
    monkeypatch.chdir(tmp_path)

    def run(table, settings, **options):
        Path("spanproof.toml").write_text(settings)
        try:
            return spanproof.check(table, **options)
        except UsageError:
            return None

    return run


@pytest.mark.parametrize(
    ("table", "settings"), [(RACE, NAMES), (ORPHAN, SETTINGS)], ids=["map", "check"]
)
def test_a_misspelt_word_of_the_settings(check, table, settings):
    report = check(table, settings)
    assert report.verdict is Verdict.VIOLATED, report
    assert not report.inputs[0].remarks
    for wrong, damaged in damaged_words(settings):
        report = check(table, damaged)
        assert report is None or report.verdict is not Verdict.HOLDS or wrong in str(report), (
            damaged
        )


def test_a_misspelt_word_of_a_history(check):
    folder = ROOT / "examples" / "consistency"
    settings = (folder / "spanproof.toml").read_text().partition("\n")[2]
    settings += 'level = "linearizable"\n'
    table = spanproof.Recording(folder / "stale-read.jsonl", config=False).spans
    assert check(table, settings).verdict is Verdict.VIOLATED
    for wrong, damaged in damaged_words(settings):
        report = check(table, damaged)
        if report is not None and report.verdict is Verdict.HOLDS:
            assert wrong in str(report) or "[history.stock] matches no span" in str(report), damaged


def test_a_damaged_baseline_hides_no_other_finding(check):
    other = check(table_of("c@web 1-9; d@mail 2-5 <lost"), "")
    text, n_known = baseline_of(other.findings)
    assert n_known
    for damaged in [text, text[:-9], *(each for _, each in damaged_words(text))]:
        Path("known.json").write_text(damaged)
        report = check(
            ORPHAN, "", baseline="known.json", only="structure", fail_on=spanproof.Severity.NOTE
        )
        assert report is None or report.verdict is Verdict.VIOLATED, damaged
