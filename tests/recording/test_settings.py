"""Which settings file applies: spanproof.toml, or [tool.spanproof] of a pyproject.toml."""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from tests.support.paths import ROOT

import spanproof
from spanproof import UsageError, Verdict, cli
from spanproof.recording.history_mappings import read_mappings
from spanproof.recording.names import read_names
from spanproof.recording.settings import settings
from spanproof.recording.toml_keys import line_of

WARNS = str(ROOT / "examples/shop/recorded/one-clock.jsonl.gz")  # one warning, no error
LENIENT = '[tool.spanproof.check]\nfail-on = "never"\n'
OTHER_TOOLS = """\
[project]
dependencies = ["spanproof==0.3"]
[project.scripts]
spanproof = "spanproof.cli:command"
[tool.ruff.check]
ignore = ["E501"]
"""


@pytest.fixture(autouse=True)
def _two_folders_down(tmp_path, monkeypatch):
    (here := tmp_path / "project/services/cart").mkdir(parents=True)
    monkeypatch.chdir(here)


def write(path: str, text: str | bytes) -> None:
    Path(path).write_bytes(text.encode() if isinstance(text, str) else text)


@pytest.mark.parametrize(
    "text",
    [
        OTHER_TOOLS + LENIENT,
        "\ufeff" + LENIENT.replace("\n", "\r\n"),
        '[tool.spanproof]\ncheck.fail-on = "never"',
        '[ "tool" . \'spanproof\' ] # ours\ncheck = { fail-on = "never" }',
        '[tool]\nspanproof.check.fail-on = "never"',
        'tool.spanproof.check.fail-on = "never"',
        'tool = { spanproof = { check = { fail-on = "never" } } }',
    ],
)
def test_the_table_is_found_from_a_subfolder_however_it_is_written(text):
    write("../../pyproject.toml", text)
    assert settings().tables == {"check": {"fail-on": "never"}}


@pytest.mark.integration
def test_the_nearest_table_applies_alone_and_spanproof_toml_wins():
    assert spanproof.check(WARNS).verdict is Verdict.VIOLATED
    write("../../pyproject.toml", LENIENT)
    assert spanproof.check(WARNS).verdict is Verdict.HOLDS
    assert spanproof.check(spanproof.Recording(WARNS, config=False)).verdict is Verdict.VIOLATED
    write("../pyproject.toml", "[tool.spanproof]")
    assert spanproof.check(WARNS).verdict is Verdict.VIOLATED
    write("pyproject.toml", LENIENT)
    assert spanproof.check(WARNS).verdict is Verdict.HOLDS
    write("spanproof.toml", "")
    assert spanproof.check(WARNS).verdict is Verdict.VIOLATED
    assert spanproof.check(WARNS, config="pyproject.toml").verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    "text",
    [
        OTHER_TOOLS,
        OTHER_TOOLS + "[broken",
        OTHER_TOOLS + "# [tool.spanproof]\n= broken",
        OTHER_TOOLS + "[tool.spanproof-extras]\n= broken",
        OTHER_TOOLS + 'readme = """\n[tool.spanproof]\n"""',
        OTHER_TOOLS.encode() + b"\xff\x00",
        "tool = 1 # spanproof",
        "[" * 100_000,
    ],
    ids=range(8),
)
def test_a_pyproject_without_the_table_is_passed_over(text):
    write("pyproject.toml", text)
    assert settings().tables == {}
    write("../pyproject.toml", LENIENT)
    assert settings().path == str(Path("../pyproject.toml"))


def test_a_pyproject_that_cannot_be_read_is_passed_over(monkeypatch):
    Path("pyproject.toml").mkdir()
    os.mkfifo("../pyproject.toml")
    write("../../pyproject.toml", LENIENT)
    assert settings().tables

    def refuse(*_arguments):
        raise PermissionError

    monkeypatch.setattr(Path, "open", refuse)  # permissions do not bind root
    assert settings().tables == {}


def test_a_removed_working_directory_has_no_settings():
    Path.cwd().rmdir()
    assert settings().tables == {}


@pytest.mark.parametrize(
    ("text", "line", "problem"),
    [
        (LENIENT + "ignore = 1", 9, "not a list of names"),
        (LENIENT + "[tool.mypy]\nx = 1\n[tool.spanproof.check.thresholds]\nx = 1", 12, "threshold"),
        ('[tool.spanproof]\nfail-on = "note"', 8, "'fail-on' is not known here"),
        ("[tool.spanproof.chekc]", 7, "'chekc' is not known here"),
        ("[tool]\nspanproof = 1", 8, "not a table"),
        ('[tool.spanproof.map]\n"a.b" = 1', 8, "not a name"),
        ('[tool.spanproof.history.h]\nf = "span:name"\nobject = "x"', 9, "not a known object"),
        (LENIENT + "only = [,]", 9, "invalid value"),
        ("[tool.spanproof.check", 7, "expected ']'"),
    ],
)
def test_a_mistake_is_reported_with_file_and_line(text, line, problem):
    write("../pyproject.toml", OTHER_TOOLS + text)
    with pytest.raises(UsageError) as raised:
        spanproof.check(WARNS)
    assert raised.value.message.startswith(f"{Path('../pyproject.toml')}:{line}: ")
    assert problem in raised.value.message


def test_a_line_is_found_past_arrays_and_keys_of_the_same_name():
    text = '[a]\nk = 1\n[b]\ngroups = [\n  ["x", "y"],\n  ["z"],\n]\nk = 2\nm = { n = 1 }'
    places = [("a", "k"), ("b", "k"), ("b", "m", "n"), ("b", "none"), ("none",)]
    assert [line_of(text, keys) for keys in places] == [2, 8, 9, 3, 1]


def test_a_named_pyproject_needs_the_table_or_the_layout_of_spanproof_toml():
    write("pyproject.toml", OTHER_TOOLS)
    with pytest.raises(UsageError, match=r"there is no table \[tool\.spanproof\]"):
        settings("pyproject.toml")
    write("pyproject.toml", '[map]\na = "b"')
    assert (read_names("pyproject.toml"), read_names()) == ({"a": "b"}, {})


def test_the_baseline_is_relative_to_the_file():
    write("../../pyproject.toml", LENIENT + 'baseline = "known.json"')
    assert cli.main(["check", WARNS, "--write-baseline", "../../known.json"]) == 0
    report = spanproof.check(WARNS)
    assert (report.verdict, report.known["skew.explained"]) == (Verdict.HOLDS, 1)


def test_names_and_histories_are_read_and_a_found_file_imports_no_code():
    mapping = (ROOT / "examples/consistency/spanproof.toml").read_text("utf-8")
    mapping = mapping.replace("[history.", "[tool.spanproof.history.")
    write("../pyproject.toml", f'[tool.spanproof.map]\na = "b"\n{mapping}')
    stale = str(ROOT / "examples/consistency/stale-read.jsonl")
    assert (read_names(), len(read_mappings())) == ({"a": "b"}, 1)
    assert cli.main(["consistency", stale]) == 1
    write("../pyproject.toml", mapping.replace('"register"', '"planted:SPEC"'))
    with pytest.raises(UsageError, match="is Python code"):
        spanproof.consistency(stale)


UNREAD = (
    "note: ../spanproof.toml was not read, because it is in a parent folder; "
    "to use it, add --config ../spanproof.toml\n"
)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("files", "options", "status", "notes"),
    [
        ([], "-v", 1, ""),
        (["../spanproof.toml"], "", 1, UNREAD),
        (["../spanproof.toml"], "-q --format ndjson", 1, UNREAD),
        (["../spanproof.toml"], "--config ../spanproof.toml", 0, ""),
        (["../spanproof.toml", "spanproof.toml"], "", 0, ""),
        (["../spanproof.toml", "pyproject.toml"], "", 0, UNREAD),
        (["../pyproject.toml"], "", 0, "note: found settings in ../pyproject.toml\n"),
        (["../pyproject.toml"], "-q", 0, ""),
        (["../pyproject.toml"], "--config ../pyproject.toml", 0, ""),
        (["spanproof.toml"], "-v", 0, "note: found settings in spanproof.toml\n"),
    ],
)
def test_the_command_reports_files_that_are_out_of_sight(files, options, status, notes, capsys):
    for path in files:
        write(path, LENIENT if "pyproject" in path else LENIENT.replace("tool.spanproof.", ""))
    assert cli.main(["check", WARNS, *options.split()]) == status
    assert capsys.readouterr().err == notes


@pytest.mark.parametrize("command", ["history", "consistency", "draw --threads"])
def test_every_command_with_settings_reports_an_unread_file(command, capsys):
    write("../spanproof.toml", "")
    cli.main([*command.split(), WARNS])
    assert capsys.readouterr().err.startswith(UNREAD)


def test_broken_settings_do_not_stop_an_input_that_needs_none():
    write("spanproof.toml", "[broken")
    assert cli.main(["history", str(ROOT / "examples/consistency/lost-update.jsonl")]) == 0


@pytest.mark.integration
def test_the_projects_mappings_do_not_apply_to_traces_that_spanproof_makes(capsys):
    cap = ["run", "cap", "--stores", "lww", "--rate", "20", "--pipeline", "none", "--json"]
    without = cli.main(cap), capsys.readouterr().out
    write("../pyproject.toml", '[tool.spanproof.history.h]\nf = "attr:x"\nselect = { x = "*" }')
    assert (cli.main(cap), capsys.readouterr().out) == without
    assert cli.main(["workload", "sqlite", "--operations", "40"]) == 0
