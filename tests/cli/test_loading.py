"""Code of the caller's own: what it raises is its mistake, and what it prints is not the answer."""

from __future__ import annotations

import json

import pytest

from spanproof.cli import main

PROGRAM = """\
from dataclasses import replace
from spanproof.topics.machines.pram.programs import PROGRAMS

def dividing(i, n):
    (a,) = yield (i,)
    yield {i: a // 0}

MINE = replace(PROGRAMS["prefix-sum"], processor=dividing)
"""
PREDICATE = """\
class Counting:
    def __call__(self, span):
        print("asked")
        return True

counting = Counting()
"""
WORK = """\
def work(i):
    print("at work")
"""


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("def f(:", "mine.py:1: SyntaxError: "),
        ("\nimport there_is_none", "mine.py:2: ModuleNotFoundError: No module named"),
        (PROGRAM, "mine.py:6: ZeroDivisionError: "),
    ],
)
def test_a_mistake_in_a_file_is_told_with_its_line(text, said, tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text(text)
    assert main(["run", "pram", "mine.py:MINE"]) == 2
    assert capfd.readouterr().err.startswith(f"spanproof: {said}")


def test_whatever_can_be_called_is_a_predicate_and_may_print(tmp_path, capfd):
    (tmp_path / "mine.py").write_text(PREDICATE)
    place = f"{tmp_path / 'mine.py'}:counting"
    assert main(["run", "self-reference", place, "--format", "json"]) == 0
    out, err = capfd.readouterr()
    assert json.loads(out)["predicate"] == "counting"
    assert err == "asked\n" * 3


@pytest.mark.integration
@pytest.mark.parametrize("on", ["threads", "processes"])
def test_tasks_may_print(on, tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    (tmp_path / f"printing_{on}.py").write_text(WORK)
    command = ["run", "parallel", f"printing_{on}:work", "--on", on, "--format", "json"]
    assert main([*command, "--workers", "1", "--tasks", "2", "--repeats", "1"]) == 0
    out, err = capfd.readouterr()
    assert json.loads(out)["series"]
    assert err == "at work\n" * 4


def test_a_module_that_cannot_be_loaded_is_told(tmp_path, monkeypatch, capfd):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "broken_module.py").write_text("1 / 0")
    assert main(["run", "parallel", "broken_module:work"]) == 2
    assert "broken_module:work: ZeroDivisionError: division by zero" in capfd.readouterr().err
