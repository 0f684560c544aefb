"""A user's check takes the path of the built-in ones, on every engine and into every format."""

import json
import pickle
import shlex
import signal
from concurrent.futures import ThreadPoolExecutor
from importlib.resources import files
from threading import Barrier
from xml.etree import ElementTree as ET

import jsonschema
import pytest
from tests.support.markdown import read_as_text
from tests.support.notation import table_of
from tests.support.own_checks import HOSTILE, LONGEST, QUERIES, UNRULY, make_check
from tests.support.shop_runs import RECORDED
from tests.support.transcript import Folder

import spanproof
from spanproof import Code, Finding, Judgement, Severity, Verdict
from spanproof.findings.printable import printable
from spanproof.report import json_report, junit, sarif
from spanproof.report.pages import page

pytestmark = pytest.mark.integration

SHOP = "examples/shop/recorded/n-plus-one.jsonl.gz"
EXAMPLE = f"spanproof check {SHOP} --check examples/rules/queries.py:QUERIES"
TWO = "a[client]@web 1-9; b[server]@db 2-5 <a"


def find_first(_recording):
    return [Finding(code="mine.bad", message="the first", rows=(0,))]


def check_two(*checks, **options):
    return spanproof.check(table_of(TWO), checks=checks, **options)


def test_it_runs_beside_the_built_in_checks_and_only_selects_among_all():
    mine = make_check(find_first)
    report = check_two(mine)
    assert (report.verdict, report.counts["mine.bad"]) == (Verdict.VIOLATED, 1)
    assert {"causality", "mine"} <= {result.check for result in report.checks}
    assert [r.check for r in check_two(mine, mine, only="mine.bad").checks] == ["mine"]
    assert check_two(mine, only="causality").verdict is Verdict.HOLDS
    assert check_two(mine, ignore="mine.bad:web").ignored == {"mine.bad": 1}


@pytest.mark.parametrize("generates", [False, True])
def test_it_can_say_unknown(generates):
    def generate(_recording):
        yield from ()
        return Judgement(lacking="no tenant")

    mine = make_check(generate if generates else lambda _recording: Judgement(lacking="no tenant"))
    assert "\nunknown: mine: no tenant\n" in check_two(mine, only="mine").text()


def test_without_spans_it_does_not_pass():
    report = spanproof.check(spanproof.Table.empty(), checks=make_check(list), only="mine")
    assert report.verdict is Verdict.UNKNOWN


def test_one_trace_is_not_enough_unless_the_check_says_so():
    path, names = RECORDED / "healthy.jsonl.gz", ["mine", "longest"]
    trace = next(s for s in spanproof.Recording(path).iter_spans() if s.name == "UPDATE").trace_id
    report = spanproof.check(path, checks=[QUERIES, LONGEST], only=names, trace=trace)
    assert [result.verdict for result in report.checks] == [Verdict.VIOLATED, Verdict.UNKNOWN]


@pytest.mark.extended
@pytest.mark.parametrize("limit", [3, None])
def test_the_local_engine_gives_the_same_report(limit):
    options = {"checks": [QUERIES, LONGEST], "only": "mine,longest", "limit": limit}
    whole = spanproof.check(RECORDED / "n-plus-one.jsonl.gz", **options)
    parted = spanproof.check(RECORDED / "n-plus-one.jsonl.gz", engine="local", parts=5, **options)
    assert json_report.render(parted) == json_report.render(whole)
    assert whole.checks[0].verdict is Verdict.VIOLATED  # by errors beyond the first 3 findings
    assert whole.checks[0].covered == {"traces": 43, "spans": 1001, "left_out": 0}


def test_any_text_and_any_evidence_fit_every_format():
    report = check_two(UNRULY, draw=True)
    document = json.loads(json_report.render(report))
    schema = files("spanproof.report.schema").joinpath("report.schema.json").read_text()
    jsonschema.validate(document, json.loads(schema))
    assert [one["evidence"]["input"] for one in document["findings"][:2]] == [3, [[1], {"a": None}]]
    assert "\x1b" not in report.text(every=True) + report.text(verbose=True)
    assert "<img" not in report.html()
    assert (
        ET.fromstring(junit.render(report)).find(".//testcase[@name='hostile.p99']/failure")
        is not None
    )
    run = sarif.content(report)["runs"][0]
    assert run["tool"]["driver"]["rules"][run["results"][0]["ruleIndex"]]["id"] == "hostile.p99"
    assert r"\[link\](" in run["results"][0]["message"]["text"]
    assert printable(HOSTILE, 999) in read_as_text(report.markdown())
    assert "@octocat #12" in read_as_text(page("hostile.p99", report.registry).partition("\n")[2])
    assert "hostile.p99" in spanproof.draw(table_of(TWO), checks=[UNRULY]).svg


def test_a_report_outlives_its_call_and_leaves_the_code_behind():
    code = Code(Severity.WARNING, "it is slow", todo="Hurry.", symptom="slow calls in {}")
    report = check_two(make_check(lambda recording: find_first(recording), code=code))  # noqa: PLW0108
    copy = pickle.loads(pickle.dumps(report))
    assert (copy.text(), sarif.render(copy)) == (report.text(), sarif.render(report))
    assert copy.text().startswith("failed: slow calls in web; ")
    assert "help: hurry" in copy.text()
    assert "hurry" in copy.html()


def test_calls_in_two_threads_share_nothing():
    both = Barrier(2, timeout=60)

    def find(recording):
        both.wait()
        return find_first(recording)

    def run(title):
        return check_two(make_check(find, code=Code(Severity.ERROR, title))).text(every=True)

    with ThreadPoolExecutor(2) as pool:
        left, right = pool.map(run, ["left", "right"])
    assert "mine.bad: left\n" in left
    assert "mine.bad: right\n" in right
    assert "mine" not in check_two().text(verbose=True)
    assert "mine.bad" not in spanproof.CODES


def test_the_budget_stops_a_loop_that_swallows_exceptions():
    def find(_recording):
        while True:
            try:
                signal.pause()
            except Exception:  # noqa: BLE001
                continue

    before = signal.getsignal(signal.SIGALRM)
    (result,) = check_two(make_check(find), only="mine", budget=0.05).checks
    assert (result.verdict, result.reason[:24]) == (Verdict.UNKNOWN, "stopped after its budget")
    assert (signal.getsignal(signal.SIGALRM), signal.getitimer(signal.ITIMER_REAL)) == (
        before,
        (0, 0),
    )


def test_the_printed_command_explains_the_code(tmp_path):
    folder = Folder(tmp_path)
    command = folder.run(f"{EXAMPLE} --only queries").out.rpartition("details: ")[2]
    assert "## What to do\nFetch the rows with one query." in folder.run(command).out
    text = spanproof.check(table_of(TWO), checks=LONGEST, only="longest").text()
    command = text.rpartition("details: ")[2]
    assert shlex.split(command)[3] == "tests.support.own_checks:LONGEST"
    assert folder.run(command).out.startswith("# longest.bad\n")


def test_baselines_and_settings_know_its_codes(tmp_path):
    folder = Folder(tmp_path)
    assert folder.run(f"{EXAMPLE} --only queries --write-baseline known.json").status == 0
    assert (
        "in the baseline: 8 queries.too_many" in folder.run(f"{EXAMPLE} --baseline known.json").out
    )
    settings, plain = tmp_path / "spanproof.toml", f"spanproof check {SHOP} --only structure"
    settings.write_text('[check]\nignore = ["queries.too_many:customers"]\n')
    assert "ignored: 8 queries.too_many" in folder.run(f"{EXAMPLE} --only queries").out
    assert folder.run(plain).status == 0
    for misspelt, command in (("queries.to_many", EXAMPLE), ("patern.n_plus_one", plain)):
        settings.write_text(f'[check]\nignore = ["{misspelt}"]\n')
        assert "spanproof.toml:2: there is no check or finding code" in folder.run(command).err


def test_why_accepts_settings_that_name_it(tmp_path):
    (tmp_path / "spanproof.toml").write_text('[check]\nonly = ["queries"]\nignore = ["tenant"]\n')
    assert Folder(tmp_path).run("spanproof why examples/shop/recorded/crash.jsonl.gz").status == 1


def test_show_marks_its_findings(tmp_path):
    shown = Folder(tmp_path).run(EXAMPLE.replace("spanproof check", "spanproof show")).out
    assert "queries.too_many: a request makes more than 10 queries" in shown
