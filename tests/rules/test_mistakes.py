"""A user's mistake is named with its file and line. It is never a pass, and never our bug."""

import json
import os
import re
import subprocess
import sys

import pytest
from tests.support.notation import table_of
from tests.support.own_checks import make_check
from tests.support.paths import ROOT
from tests.support.transcript import Folder

import spanproof
from spanproof import UsageError, Verdict

pytestmark = pytest.mark.integration

RULE = """\
import sys
from spanproof import Check, Code, Finding, Judgement, Severity
def find(recording):
    {body}
CODES = {{"mine.bad": Code(Severity.ERROR, "bad")}}
MINE = {check}
"""
BAD = 'Finding(code="mine.bad", message="m"'
ONE = "examples/shop/recorded/one.jsonl.gz"


def write_rule(folder, body="return []", check='Check("mine", codes=CODES, find=find)'):
    (folder / "rules.py").write_text(RULE.format(body=body, check=check))
    return f"{folder}/rules.py:MINE"


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("return {}['x']", "4: KeyError: 'x'"),
        ("import json; json.loads('')", "4: JSONDecodeError"),
        ("sys.exit(0)", "4: SystemExit: 0"),
        ("open('/no/such/file')", "4: FileNotFoundError"),
        ("yield next(iter(()))", "3: RuntimeError"),
        ("pass", "3: it returned None; help: yield findings"),
        ("return True", "3: it returned a bool"),
        ("return ''", "3: it returned a str"),
        ("yield 'bad'", "4: it gave a str instead of a Finding"),
        ('yield Finding(code="mine.bda", message="m")', "4: the code 'mine.bda' is not declared"),
        ('yield Finding(code="skew.impossible", message="m")', "4: the code 'skew.impossible'"),
        ('yield Finding(code="mine.bad", message=3)', "4: message is an int, not a string"),
        (f"yield {BAD}, rows=(1,))", "4: no span has the row 1"),
        (f"yield {BAD}, rows=(-1,))", "4: no span has the row -1"),
        (f"yield {BAD}, rows=0)", "4: rows is an int, not a tuple"),
        (f"yield {BAD}, rows=list(recording.iter_spans()))", "4: rows has a Span"),
        (f"yield {BAD}, severity='error')", "4: the severity 'error' is not"),
        (
            f"yield {BAD}, evidence={{'a': [{{1}}]}})",
            "4: evidence['a'][0] is a set, not plain data",
        ),
        (f"a = []; a.append(a); yield {BAD}, evidence={{'a': a}})", "4: evidence is nested too"),
        (f"yield {BAD}, explained_by='skew.impossible')", "4: only built-in findings"),
        ("return Judgement(covered={'spans': 'all'})", "3: covered must be a dict of int"),
    ],
)
def test_a_mistake_while_it_runs_leaves_the_check_unknown(tmp_path, body, expected):
    report = spanproof.check(table_of("a@web 1-2"), checks=write_rule(tmp_path, body))
    assert (report.verdict, report.checks[-1].check) == (Verdict.UNKNOWN, "mine")
    assert f"rules.py:{expected}" in report.checks[-1].reason
    assert report.checks[0].verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("check", "expected"),
    [
        ("__import__('no_such_module')", "ModuleNotFoundError"),
        ("(", "SyntaxError"),
        ("sys.exit(0)", "SystemExit"),
        ('Check("mine", judge=find)', "TypeError"),
        ('Check("skew", codes=CODES, find=find)', "'skew' is the name of a built-in check"),
        ('Check("raft", codes=CODES, find=find)', "'raft' is the name of a built-in check"),
        ('Check("My rule", codes=CODES, find=find)', "a check cannot be named 'My rule'"),
        ('Check("other", codes=CODES, find=find)', "the check other cannot have the code"),
        ('Check("mine", find=find)', "the check mine declares no codes"),
        ('Check("mine", codes=CODES)', "the check mine has no function"),
        ('Check("mine", codes={"mine.a": Code("error", "t")}, find=find)', "mine.a needs a Code"),
        ('Check("mine", codes=CODES, find=find, scope="all")', "scope cannot be 'all'"),
        ('[Check("mine", codes=CODES, find=f) for f in (find, list)]', "the check at"),
    ],
)
def test_a_mistake_in_its_declaration_is_refused(tmp_path, check, expected):
    with pytest.raises(UsageError, match=re.escape(f"rules.py:6: {expected}")):
        spanproof.check("never read", checks=write_rule(tmp_path, check=check))


@pytest.mark.extended
def test_a_worker_reports_the_same_mistake(tmp_path):
    rule = write_rule(
        tmp_path, check='Check("mine", codes=CODES, find=lambda r: 1 / 0, scope="trace")'
    )
    report = spanproof.check(table_of("a@web 1-2"), checks=rule, only="mine", engine="local")
    assert report.checks[0].reason.endswith("rules.py:6: ZeroDivisionError: division by zero")


def test_a_lambda_that_workers_cannot_get_is_refused(monkeypatch):
    monkeypatch.delitem(sys.modules, "pyspark.cloudpickle", raising=False)
    with pytest.raises(
        UsageError, match=r"own_checks.py:\d+: worker processes cannot get the check"
    ):
        spanproof.check(table_of("a@web 1-2"), checks=make_check(lambda _r: []), engine="local")


def test_what_it_prints_stays_out_of_the_report(tmp_path):
    write_rule(
        tmp_path,
        "print('running'); return []",
        "print('loading') or Check('mine', codes=CODES, find=find)",
    )
    answer = Folder(tmp_path).run(f"spanproof check {ONE} --check rules.py:MINE --format ndjson")
    assert (json.loads(answer.out)["verdict"], answer.err) == ("holds", "loading\nrunning\n")


def test_what_waits_in_a_buffer_stays_out_of_the_report_too(tmp_path):
    write_rule(
        tmp_path,
        "import ctypes, sys; print('first', file=sys.__stdout__); "
        "ctypes.CDLL(None).puts(b'from C'); return []",
    )
    command = [sys.executable, "-m", "spanproof", "check", ROOT / ONE, "--json"]
    done = subprocess.run(
        [*command, "--check", "rules.py:MINE"],
        cwd=tmp_path,
        env=os.environ | {"PYTHONUNBUFFERED": ""},
        capture_output=True,
        text=True,
        check=True,
    )
    assert (json.loads(done.stdout)["verdict"], done.stderr) == ("holds", "first\nfrom C\n")


def test_a_baseline_and_a_picture_do_not_hide_it(tmp_path):
    folder, rule = Folder(tmp_path), write_rule(tmp_path, "1 / 0")
    written = folder.run(f"spanproof check {ONE} --check {rule} --write-baseline known.json")
    shown = folder.run(f"spanproof show {ONE} --check {rule}")
    assert "rules.py:4: ZeroDivisionError" in written.err
    assert (shown.status, "rules.py:4: ZeroDivisionError" in shown.err) == (2, True)
