"""The commands of tests/transcripts give the answers that they give on Linux for x86-64."""

import difflib
import os
import re
import shutil

import pytest
from tests.platforms.differences import find_excuse, normalise
from tests.platforms.running import IS_WINDOWS
from tests.platforms.shells import find_shell
from tests.support.paths import ROOT
from tests.support.transcript import LINKED, TRANSCRIPT, Folder, needs_shell

TRANSCRIPTS = sorted((ROOT / "tests/transcripts").glob("*.txt"))
_INPUT = re.compile(rf"(?:{'|'.join(LINKED)})(?:/[\w.-]+)*")


def copy_inputs(commands, folder):
    """The folders whose files the commands name. On Windows, symbolic links need a privilege."""
    named = {ROOT / name for command in commands for name in _INPUT.findall(command)}
    for source in {path if path.is_dir() else path.parent for path in named}:
        if source.is_dir():
            target = folder / source.relative_to(ROOT)
            shutil.copytree(source, target, ignore=_is_built, dirs_exist_ok=True)


_is_built = shutil.ignore_patterns("__pycache__", "node_modules", "target")


@pytest.fixture(autouse=True)
def _true_and_false(monkeypatch, tmp_path_factory):
    if IS_WINDOWS:
        folder = tmp_path_factory.getbasetemp() / "programs"
        folder.mkdir(exist_ok=True)
        (folder / "true.cmd").write_text("@exit 0\n")
        (folder / "false.cmd").write_text("@exit 1\n")
        monkeypatch.setenv("PATH", str(folder), prepend=os.pathsep)


@pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)
def test_every_answer_is_that_of_linux(path, tmp_path, commands):
    steps = [(m["command"], m["told"]) for m in TRANSCRIPT.finditer(path.read_text("utf-8"))]
    if path.name.startswith("shared-"):
        commands["skipped: they need others' data, which is not in the repository"] += len(steps)
        pytest.skip("needs others' data")
    copy_inputs([command for command, _told in steps], tmp_path)
    shell, wrong = find_shell(), []
    folder = Folder(tmp_path, has_links=False, shell=shell)
    for n_done, (command, told) in enumerate(steps):
        if not shell and needs_shell(command):
            commands["skipped: they need sh, or follow one that does"] += len(steps) - n_done
            break
        if excuse := find_excuse(command):
            commands[f"skipped: {excuse}"] += 1
            continue
        expected, answer = normalise(told), normalise(folder.run(command).transcript)
        commands["compared, and equal" if answer == expected else "compared, and different"] += 1
        if answer != expected:
            lines = difflib.unified_diff(expected.split("\n"), answer.split("\n"), lineterm="", n=1)
            wrong += [f"$ {command}", *list(lines)[2:]]
    if wrong:
        pytest.fail("\n".join(wrong), pytrace=False)
