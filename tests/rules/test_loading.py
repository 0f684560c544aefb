"""Checks are found by their names, and nothing is imported that was not named."""

import json
import pickle
import subprocess
import sys
import traceback

import pytest
from tests.support.notation import table_of
from tests.support.paths import ROOT
from tests.support.transcript import Folder

import spanproof
from spanproof.rules.loading import load_checks
from spanproof.topics.registry import add_checks

pytestmark = pytest.mark.integration

SHOP = "examples/shop/recorded/n-plus-one.jsonl.gz"
RULE = (ROOT / "examples/rules/queries.py").read_text()


@pytest.fixture
def project(tmp_path, monkeypatch):
    """With a package `acme` in its folder, and another, `vendor`, that is installed."""
    for package in (tmp_path / "acme", tmp_path / "site/vendor"):
        package.mkdir(parents=True)
        (package / "__init__.py").touch()
        (package / "rules.py").write_text(RULE)
    (metadata := tmp_path / "site/vendor-1.dist-info").mkdir()
    (metadata / "METADATA").write_text("Name: vendor\nVersion: 1\n")
    (metadata / "entry_points.txt").write_text(
        "[spanproof.checks]\nqueries = vendor.rules:QUERIES\n"
    )
    monkeypatch.syspath_prepend(tmp_path / "site")
    yield Folder(tmp_path)
    for name in list_imported():
        del sys.modules[name]


def list_imported():
    return [name for name in sys.modules if name.partition(".")[0] in ("acme", "vendor")]


@pytest.mark.parametrize("name", ["acme/rules.py:QUERIES", "acme.rules:QUERIES", "queries"])
def test_each_form_of_name(project, name):
    before = list(sys.path)
    answer = project.run(f"spanproof check {SHOP} --check {name} --only queries --json")
    assert json.loads(answer.out)["counts"] == {"queries.too_many": 8}
    assert sys.path == before


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("querys", "no installed package has a check 'querys'\n  help: did you mean queries?"),
        ("acme/rules.py", "help: write acme/rules.py:NAME"),
        ("acme/rules.py:find", "nor a list of them\n  help: write acme/rules.py:QUERIES"),
        ("acme.rules:NONE", "'NONE' in acme.rules does not exist"),
        ("none.py:A", "cannot read none.py: No such file or directory"),
        ("acme.none:A", "No module named 'acme.none'"),
        ("..:A", "'..:A' names no check"),
    ],
)
def test_wrong_names(project, name, expected):
    answer = project.run(f"spanproof check {SHOP} --check {name}")
    assert (answer.status, expected in answer.err) == (2, True), answer.err


def test_nothing_is_imported_unless_it_is_named(project, monkeypatch):
    project.run(f"spanproof check {SHOP} --check queries --write-baseline known.json")
    report = pickle.dumps(spanproof.check(table_of("a@web 1-2"), checks="queries"))
    for name in list_imported():
        monkeypatch.delitem(sys.modules, name)
    assert pickle.loads(report).html()
    assert "queries" in pickle.loads(report).text()
    check = "spanproof check examples/shop/recorded/one.jsonl.gz"
    for settings, command, status in [
        ("", f"{check} --baseline known.json --format sarif", 0),
        ("", f"{check} --only queries", 2),
        ("", "spanproof explain", 0),
        ("", "spanproof explain queries.too_many", 2),
        ("", "spanproof completion bash", 0),
        ('ignore = ["queries.too_many"]', check, 0),
        ('only = ["queries"]', check, 2),
        ('checks = ["queries", "acme.rules:QUERIES"]', check, 2),
        ('check = "queries"', check, 2),
    ]:
        (project.path / "spanproof.toml").write_text(f"[check]\n{settings}\n")
        assert (project.run(command).status, list_imported()) == (status, []), command


def test_a_page_beside_the_file_replaces_the_generated_one(project):
    (project.path / "acme/pages").mkdir()
    (project.path / "acme/pages/queries.too_many.md").write_text("# Ask the database team\n")
    answer = project.run("spanproof explain --check acme.rules:QUERIES queries.too_many")
    assert answer.out == "# Ask the database team\n"


def test_a_check_may_name_a_package(project):
    (project.path / "site/vendor/codes.py").write_text(
        "from vendor.rules import QUERIES\nCODES = QUERIES.codes\n"
    )
    (project.path / "site/vendor/judge.py").write_text("from vendor.rules import find as judge\n")
    check = spanproof.Check("queries", package="vendor")
    assert (
        spanproof.check(ROOT / SHOP, checks=check, only="queries").counts["queries.too_many"] == 8
    )


def test_another_process_loads_it_by_name_from_any_folder(project, monkeypatch):
    monkeypatch.chdir(project.path)
    program = (
        "import pickle, sys, spanproof\n"
        "(check,) = pickle.load(sys.stdin.buffer).own\n"
        "print(check.judge(spanproof.Recording(sys.argv[1])).counts)"
    )
    done = subprocess.run(
        [sys.executable, "-P", "-c", program, ROOT / SHOP],
        input=pickle.dumps(add_checks("acme.rules:QUERIES")),
        cwd=ROOT,
        capture_output=True,
        check=True,
    )
    assert done.stdout.strip() == b"{'queries.too_many': 8}"


def test_the_traceback_of_a_file_shows_its_line_without_a_warning(tmp_path):
    (tmp_path / "mine.py").write_text("LIMIT = 1 // 0\n")
    with pytest.raises(spanproof.SpanproofError) as caught:
        load_checks("mine.py:LIMIT", str(tmp_path))
    assert "LIMIT = 1 // 0" in "".join(traceback.format_exception(caught.value))
