"""Each section of the framework document has a row, a command that runs, and a part in the demo."""

import os
import re
import subprocess
import sys
from importlib import import_module

import pytest
from tests.support.paths import ROOT
from tests.support.transcript import Folder

from spanproof import framework

pytestmark = pytest.mark.integration

README, PAGE = ((ROOT / name).read_text("utf-8") for name in ("README.md", "docs/theory.md"))
ROWS = {
    row[0].split()[0]: row
    for line in re.findall(r"^\| (\d\.\d\.\d .*) \|$", PAGE, re.MULTILINE)
    if (row := [cell.strip() for cell in line.split("|")])
}
ANSWERS = {  # the section's exit status, and a part of what its command says
    "3.1.1": (0, "accepts after 15 steps"),
    "3.1.2": (0, "time grows as n², space as n"),
    "3.1.3": (0, "halts after 6 steps, as in a direct run"),
    "3.2.1": (0, "passed: weak equivalence"),
    "3.2.2": (1, "Deadlock Counterexample"),
    "3.2.3": (0, "passed: weak equivalence"),
    "3.3.1": (1, "error race.schedulable"),
    "3.3.2": (1, "error channel.lost"),
    "3.3.3": (1, "actor.restart_storm"),
    "3.4.1": (0, "answer  84 159 201"),
    "3.4.2": (0, "84 points of 6 series"),
    "4.1.1": (0, "34 pairs of protocol and failure model"),
    "4.1.2": (0, "no store was both linearizable and available"),
    "4.1.3": (0, "lacks termination"),
    "4.2.1": (1, "not linearizable, but sequential"),
    "4.3.1": (0, "properties hold; paxos"),
    "4.3.2": (0, "properties hold; raft"),
    "4.4.1": (0, "causal order of 1 trace"),
}
ONLY_IN_README = {  # by the first two words; its other commands are those of the page
    "run turing": (0, "halts after 6 steps"),
    "consistency examples/consistency/lost-update.jsonl": (1, "lost update"),
    "lts compare": (1, "failed"),
    "run process": (0, "tau (ask<reply>)"),
}
COMMANDS = {row[1].strip("`"): ANSWERS.get(number) for number, row in ROWS.items()}
for command in re.findall(r"\| `(spanproof .*)` \|$", README, re.MULTILINE):
    COMMANDS.setdefault(command, ONLY_IN_README.get(" ".join(command.split()[1:3])))
CLASSES = [name for row in ROWS.values() for name in re.findall(r"`(\w+)`", row[2])]


def run_example(folder, *arguments, **variables):
    return subprocess.run(
        [sys.executable, *arguments],
        cwd=folder.path,
        env=os.environ | {"PYTHONUTF8": "1"} | variables,
        capture_output=True,
        encoding="utf-8",
        timeout=600,
        check=False,
    )


def test_the_page_and_the_demo_have_all_sections():
    sections = import_module("examples.sections.__main__").SECTIONS
    assert list(ROWS) == [section.number for section in sections] == list(ANSWERS)
    assert len(ROWS) == 18


def test_the_page_has_all_classes_and_their_differences():
    assert (
        len(set(CLASSES) & set(framework.__all__)) == len(CLASSES) == 14
    )  # 13 classes, and DataRace
    differences = PAGE.partition("\n### Classes\n")[2]
    assert [name for name in CLASSES if not re.search(rf"\n\|[^|]*`{name}`", differences)] == []


@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: re.sub(r"\W+", "-", command))
def test_a_command_gives_its_answer(command, tmp_path):
    answer, (status, expected) = Folder(tmp_path).run(command), COMMANDS[command]
    assert (answer.status, expected in answer.out) == (status, True), answer


@pytest.mark.parametrize("option", ["", "--traces run.jsonl"])
def test_complexity_says_that_it_writes_no_traces(option, tmp_path):
    command = f"spanproof run turing examples/machines/palindrome.yaml --inputs 1..6 {option}"
    answer = Folder(tmp_path).run(command.strip())
    assert (answer.status, "ignore --traces" in answer.err) == (0, bool(option))


@pytest.mark.extended
def test_the_example_calls_each_class(tmp_path):
    done = run_example(folder := Folder(tmp_path), "examples/theory.py")
    assert (done.returncode, done.stderr) == (0, "")
    assert re.findall(r"^[\d.]+ (\w+):", done.stdout, re.MULTILINE) == CLASSES
    assert "False" not in done.stdout
    errors = re.findall(
        r"^error ([\w.]+)", folder.run("spanproof check theory.jsonl").out, re.MULTILINE
    )
    assert errors == ["race.schedulable", "status.origin"]  # the example provokes both


@pytest.mark.extended
def test_the_demo_has_a_result_and_a_picture_for_each_section(tmp_path):
    done = run_example(Folder(tmp_path), "-m", "examples.sections", OTEL_SDK_DISABLED="true")
    assert (done.returncode, done.stderr) == (0, "")
    results = dict(re.findall(r"^([\d.]+) .*\n((?: {6}.*\n){2})(?! )", done.stdout, re.MULTILINE))
    assert list(results) == list(ROWS)
    for number, expected in {
        "3.1.1": "after 15 steps is `accept`",
        "3.1.2": "time grows as n², and its space as n",
        "3.1.3": "turns out wrong",
        "3.2.1": "retries is weakly bisimilar to its specification; one that gives up is not",
        "3.2.2": "transfers refine their specification, and can deadlock",
        "3.2.3": "model allows every order",
        "3.3.1": "can deadlock under another schedule",
        "3.3.2": "was never received",
        "3.3.3": "shop gave up",
        "3.4.1": "in 3 steps instead of 7",
        "3.4.2": "10 of the 10 pairs",
        "4.1.1": "unsafe under `byzantine`.",
        "4.1.2": "answers 0 of the minority's 19 requests, and its trace is linearizable",
        "4.1.3": "violates termination",
        "4.2.1": "causal and eventual consistency, but not linearizable or sequential",
        "4.3.1": "passes `check --only consensus`",
        "4.3.2": "passes `check --only consensus`",
        "4.4.1": "starts 20 ms before its parent web · call stock; timed by different clocks",
    }.items():
        assert expected in results[number]
    parts = (tmp_path / ".demo/theory.html").read_text("utf-8").split("<section ")[1:]
    assert [part.count("<img ") > 0 for part in parts] == [True] * 18


def test_a_section_that_cannot_run_fails_the_demo_but_not_the_others(tmp_path, monkeypatch, capsys):
    demo = import_module("examples.sections.__main__")
    broken = demo.Section("0.0.0", "<Broken>", lambda commands: commands.ask("check @absent.json"))
    monkeypatch.setattr(demo, "SECTIONS", [broken, demo.SECTIONS[0]])
    monkeypatch.setattr(os, "environ", os.environ.copy())
    monkeypatch.chdir(Folder(tmp_path).path)
    assert demo.main() == 2
    output = capsys.readouterr().out
    assert re.search(r"No such file(?s:.*)is `accept`(?s:.*)could not be run: 0.0.0\n", output)
    assert "&lt;Broken&gt;" in demo.PAGE.read_text("utf-8")
