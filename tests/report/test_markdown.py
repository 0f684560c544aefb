"""The report as Markdown, and the other things that a CI job needs from one run."""

import gzip
import json
import os
from dataclasses import replace

import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from markdown_it import MarkdownIt
from tests.support.markdown import read_as_text
from tests.support.notation import table_of
from tests.support.own_checks import ERROR, HOSTILE, make_check
from tests.support.paths import ROOT
from tests.support.transcript import Folder

import spanproof
from spanproof import Check, Finding, Judgement
from spanproof.findings.markdown import code_block, diff_block, escape_markdown
from spanproof.findings.printable import printable
from spanproof.findings.spans import SourceLine
from spanproof.report import sarif
from spanproof.report.source_lines import find_source

SHOP = "examples/shop/recorded"
PIECES = st.sampled_from(
    [*HOSTILE.split(" "), *"`*_[]()<>#-+=!|\\.:;, \n\t", "1.", "2)", "a", '"', "```"]
)


def check_one(*checks, **options):
    only = [check.name for check in checks]
    return spanproof.check(table_of("a@web 1-2"), checks=checks, only=only, **options)


@given(st.lists(PIECES | st.text(max_size=3), max_size=12).map("".join))
@example("1. a")
@example("` `")
@example("( /a : /b . )")
@example(":smile: (:smile:) [a]: (b) ![a](b): 1)")
def test_any_text_stays_that_text(text):
    for start in ("", "- ", "### ", "- a\n  - "):
        seen = read_as_text(start + escape_markdown(text))
        assert seen.split()[start.count("a") :] == printable(text, 1000).split()
    block = read_as_text(code_block([text, "end"], 10_000))
    assert block == f"{printable(text, 1000)}\nend".strip()


@pytest.mark.parametrize(
    "expected",
    [
        "GET `/books`: 1 → 21 queries",
        "`pattern.gap`: `/books` waits (at `books.html:3`).",
        "(WHERE `a.id = ?` LIMIT `?`), `/next`",
        "`/books` (`a.py:3`): slow",
        "(`a.py` and `b.py`)",
        'says "no `a.py`" or "`b.py`"',
        '(add `select_related("author")`); call `f()`: now',
        '`COUNT(a.b, a.c)` of `"t"."id"` and `a="b"` in `std::`',
    ],
)
def test_a_sentence_s_punctuation_stays_outside_its_code_spans(expected):
    assert escape_markdown(expected.replace("`", "")) == expected


def test_no_fence_is_longer_than_github_takes():
    text = "`" * 300 + "<img src=x>"
    for made in (escape_markdown(text), code_block([text], 1000)):
        assert "`" * 80 not in made


@pytest.mark.integration
def test_hostile_names_of_spans_and_files_stay_text(tmp_path):
    text = gzip.decompress((ROOT / SHOP / "deadlock.jsonl.gz").read_bytes()).decode()
    for name in ("checkout", "lock_acquire", "lamp"):
        text = text.replace(f'"{name}"', json.dumps(HOSTILE))
    (tmp_path / "@a #1.jsonl").write_text(text + "{torn")
    seen = read_as_text(spanproof.check(tmp_path / "@a #1.jsonl", keep_going=True).markdown())
    assert "<img src=x onerror=alert(1)>" in seen
    assert "@a #1.jsonl" in seen.partition("left out: ")[0]


@pytest.mark.extended
@pytest.mark.parametrize("every", [False, True])
@pytest.mark.parametrize("filler", ["word ", "`" * 39 + " ", "\U000e0001"])
def test_a_huge_report_fits_a_comment_and_says_what_is_left_out(filler, every):
    codes = {f"many.c{k}": ERROR for k in range(120)}
    findings = [
        Finding(code=code, message=filler * 700, subject=str(k)) for code in codes for k in range(2)
    ]
    assumed = tuple(f"{k} {filler * 700}" for k in range(50))
    answer = Judgement(findings=findings, lacking="no luck", assumed=assumed)
    text = check_one(Check("many", codes=codes, find=lambda _r: answer)).markdown(every=every)
    assert len(text.encode()) <= 60_000
    n_left_out = 120 - text.count("\n### ")
    assert text.startswith("## spanproof: failed\n")
    assert f"room: {2 * n_left_out} findings of {n_left_out} more codes" in read_as_text(text)
    assert "more remarks, which the text report has" in text


def test_unknown_is_named_with_its_reason():
    text = check_one(make_check(lambda _r: Judgement(lacking="no tenant"))).markdown()
    assert text.startswith("## spanproof: unknown\n")
    assert "\n- unknown: mine: no tenant\n" in text


@pytest.mark.integration
def test_one_run_writes_several_formats_and_points_to_the_source(tmp_path):
    folder = Folder(tmp_path)
    check = f"spanproof check {SHOP}/deadlock.jsonl.gz --only deadlock"
    also = "--also markdown=a.md --also sarif=a.sarif --also html=a.html"
    assert folder.run(f"{check} -o text.md {also} --source-root {ROOT}").status == 1
    assert (tmp_path / "text.md").read_text() == folder.run(check).out
    assert "at `examples/shop/services/checkout.py:48`" in (tmp_path / "a.md").read_text()
    folder.run(f"{check} -o b.html --also sarif=b.sarif")
    assert (tmp_path / "a.html").read_text() == (tmp_path / "b.html").read_text()

    def locate(name):
        result = json.loads((tmp_path / name).read_text())["runs"][0]["results"][0]
        place = result["locations"][0]["physicalLocation"]
        return place["artifactLocation"]["uri"], place["region"]["startLine"]

    assert locate("a.sarif") == ("examples/shop/services/checkout.py", 48)
    assert locate("b.sarif") == (f"{SHOP}/deadlock.jsonl.gz", 1)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("--also a.md", "is not FORMAT=FILE"),
        ("--also json=in.json", "in.json is also an input"),
        ("--also json=a -o ./a", "two reports would be written to a"),
        ("--also json=a --format ndjson", "remove --also"),
        ("--also json=a --write-baseline b", "writes no report"),
        ("--source-root none", "'none' is not a directory"),
    ],
)
def test_wrong_outputs_are_refused(tmp_path, options, expected):
    (tmp_path / "in.json").touch()
    answer = Folder(tmp_path).run(f"spanproof check in.json {options}")
    assert (answer.status, expected in answer.err) == (2, True), answer.err


def test_only_the_project_s_own_files_are_source(tmp_path):
    root = tmp_path / "root"
    for name in ("root/app.py", "root/site-packages/lib.py", "outside.py"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).touch()
    (finding,) = check_one(make_check(lambda _r: Finding(code="mine.bad", message="m"))).findings
    paths = (f"{root}/app.py", "../outside.py", "site-packages/lib.py", "gone.py", "\0", "a" * 9999)
    found = [find_source(replace(finding, source=SourceLine(path, 3)), root) for path in paths]
    assert found == [("app.py", 3), *[None] * 5]


@pytest.mark.integration
def test_sarif_is_cut_at_the_size_that_github_takes(monkeypatch):
    monkeypatch.setattr(sarif, "GZIP_BYTES_MAX", 50_000)
    findings = [
        Finding(code="mine.bad", message="m", evidence={"a": os.urandom(2000)}) for _ in range(60)
    ]
    text = sarif.render(check_one(make_check(lambda _r: findings)))
    run = json.loads(text)["runs"][0]
    assert 30_000 < len(gzip.compress(text.encode())) < 50_100
    assert len(run["results"]) + run["properties"]["resultsLeftOut"] == 60


@pytest.mark.integration
def test_why_has_its_headline_and_its_table(tmp_path):
    answer = Folder(tmp_path).run(f"spanproof why {SHOP}/crash.jsonl.gz --format markdown")
    assert answer.out.startswith("## spanproof why\n\nPOST web `/cart/<name>` began to fail")
    assert "p99" in read_as_text(answer.out)


def test_a_diff_keeps_its_tabs_and_cannot_leave_its_block():
    diff = "@@ -1,3 +1,3 @@\n ```\n \n-\t<b>@a\n+\t````\n"
    [block] = MarkdownIt().parse("\n".join(diff_block(diff)))
    assert (block.info, block.content) == ("diff", diff)
