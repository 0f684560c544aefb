"""The documentation: pages that run, and nothing left out or stale. `.ci/prose.py` checks form."""

from __future__ import annotations

import argparse
import doctest
import re
from importlib import import_module
from pathlib import Path
from typing import Any

import pytest
from tests.support.docs import import_script
from tests.support.paths import ROOT
from tests.support.transcript import Folder, Rewriting, check, renewed_page

import spanproof
from spanproof.cli import COMMANDS, systems
from spanproof.recording.rules import RULES
from spanproof.table.schema import SCHEMAS
from spanproof.topics.registry import CHECKS, CODES

PAGES = sorted(
    [
        *(ROOT / "docs").rglob("*.md"),
        *(ROOT / name for name in ("README.md", "CHANGELOG.md", "CONTRIBUTING.md")),
        ROOT / "examples/README.md",
        ROOT / "examples/shop/README.md",
    ]
)
CODE = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
SLOW_PAGES = (  # they start clusters or run experiments; test_theory.py has a short run of each
    *("docs/store-tests.md", "docs/simulate.md", "docs/scaling.md"),
    *("docs/machines.md", "docs/cap-flp.md"),
)
REFERENCE = ROOT / "docs/reference"


def name_of(path: Path) -> str:
    return path.relative_to(ROOT).as_posix()


def blocks(path: Path, language: str) -> list[str]:
    return [body for found, body in CODE.findall(path.read_text("utf-8")) if found == language]


def with_blocks(*languages: str) -> list[Any]:
    """The pages that have such blocks."""
    found = (path for path in PAGES if any(blocks(path, language) for language in languages))
    slow = SLOW_PAGES if "console" in languages else ()
    return [
        pytest.param(path, id=name, marks=pytest.mark.extended if name in slow else ())
        for path in found
        for name in [name_of(path)]
    ]


@pytest.mark.integration
@pytest.mark.parametrize("path", with_blocks("console"))
def test_commands_on_a_page_say_what_stands_there(
    path: Path, tmp_path: Path, rewriting: Rewriting
) -> None:
    check(path, Folder(tmp_path), rewriting, renewed_page)


@pytest.mark.integration
@pytest.mark.parametrize("path", with_blocks("pycon", "python"))
def test_python_on_a_page_runs(path: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(Folder(tmp_path).path)
    names: dict[str, object] = {}
    for body in blocks(path, "python"):
        exec(compile(body, name_of(path), "exec"), names)
    session = "\n".join(blocks(path, "pycon"))
    test = doctest.DocTestParser().get_doctest(session, {}, name_of(path), name_of(path), 0)
    told: list[str] = []
    assert doctest.DocTestRunner().run(test, out=told.append).failed == 0, "".join(told)


@pytest.mark.integration
def test_the_package_docstring_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(Folder(tmp_path).path)
    assert doctest.testmod(spanproof).attempted > 0
    assert doctest.testmod(spanproof).failed == 0


# -- the generated reference


@pytest.mark.integration
def test_generated_pages_are_fresh() -> None:
    generated = import_script("generate")
    for path, text in generated.texts():
        assert path.read_text("utf-8") == text, f"{path.name}: run python docs/generate.py"
    whole = {generated.DOCS / name for name in generated.PAGES}
    assert set((generated.DOCS / "findings").iterdir()) <= whole
    by_hand = {path.name for path in REFERENCE.resolve().iterdir() if path not in whole}
    assert by_hand == {
        *("formats.md", "configuration.md", "languages.md", "simulation.md", "probe.md"),
        *("node-probe.md", "java-probe.md", "probe-attributes.md", "diffs.md"),
        *("consensus-events.md", "limits.md", "record.md", "why.md"),
        *("requests.md", "server.md", "live-checks.md", "page.md", "backends.md"),
        *(
            "lost-spans.md",
            "collector-model.md",
            "replay.md",
            "replay-dev.md",
            "accuracy-methods.md",
        ),
        *("collector-balance.md", "ranking.md", "builds.md"),
    }


def documented(page: str) -> str:
    return (REFERENCE / page).read_text("utf-8")


def test_every_command_and_option_is_documented() -> None:
    text = documented("commands.md")
    played = {f"run {name}": f"systems.{name}" for name in systems.SYSTEMS}
    for name, module in ({name: name for name in COMMANDS} | played).items():
        part = text.partition(f"\n## spanproof {name}\n")[2].partition("\n## ")[0]
        assert part, name
        parser: argparse.ArgumentParser = import_module(
            f"spanproof.cli.{module.replace('-', '_')}"
        ).parser()
        for action in parser._actions:
            for option in action.option_strings:
                if option not in ("-h", "--help"):
                    assert f"`{option}" in part, f"{name} {option}"
                    assert action.help or action.choices, f"{name} {option}"


def test_every_code_check_rule_and_table_is_documented() -> None:
    codes, checks = documented("findings.md"), documented("checks.md")
    assert all(f"[`{code}`](../findings/{code}.md)" in codes for code in CODES)
    for code, row in CODES.items():
        assert f"\n# {code}: {row.title}\n" in documented(f"../findings/{code}.md")
    assert all(f"\n## {check}\n" in checks for check in CHECKS)
    assert all(f"| `{rule.name}` |" in documented("normalisation.md") for rule in RULES)
    assert all(f"\n### {table}\n" in documented("tables.md") for table in SCHEMAS)


def test_every_figure_fact_and_note_of_a_report_is_documented() -> None:
    report = spanproof.check(
        [
            str(ROOT / "tests/data/otel/synthetic/malformed" / name)
            for name in ("pb-group-closed.pb", "json-utf8-bom.json", "gz-trailing-garbage.json.gz")
        ]
    )
    facts, figures = documented("tables.md"), documented("report.md")
    for read in report.inputs:
        assert read.notes
        for name in [*read.facts, *read.notes]:
            assert f"| `{name}` |" in facts, name
    assert all(f"| `{name}` |" in figures for name in report.figures)
    covered = documented("checks.md")
    for result in report.checks:
        assert all(f"| `{name}` |" in covered for name in result.covered)


def test_every_note_that_a_reader_writes_is_documented() -> None:
    notes = set()
    for path in (ROOT / "src/spanproof/formats").rglob("*.py"):
        text = path.read_text("utf-8")
        notes |= set(re.findall(r"notes\[\"(\w+)\"\]", text))
        for listed in re.findall(r"^_?NOTES: Final = \(([^)]*)\)", text, re.MULTILINE):
            notes |= set(re.findall(r"\"(\w+)\"", listed))
    assert len(notes) > 10
    assert {note for note in notes if f"| `{note}` |" not in documented("tables.md")} == set()


def test_the_speed_page_refuses_a_size_that_was_not_measured() -> None:
    speed = import_script("speed")
    stored = ("1,000 spans", "0.40 s; baseline 0.21 s", "2.22 (1.52 to 2.62) × bare Python")
    row = speed.Row("start", 0, "Check 1,000 spans", "Python: {1}", speed.LONGER)
    assert speed._cells(row, *stored)[1:] == (
        *("0.40 s", "Python: 0.21 s"),
        "2.22× as long (1.52 to 2.62)",
    )
    with pytest.raises(ValueError, match="10,000"):
        speed._cells(row._replace(task="Check 10,000 spans"), *stored)


def test_the_readme_names_both_commands() -> None:
    text = (ROOT / "README.md").read_text("utf-8")
    assert "\n./run demo " in text
    assert "\n./run test " in text
