"""What is imported, and on whose word; a module that is missing is no verdict."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.transcript import Folder

import spanproof

pytestmark = pytest.mark.integration

TRACE = "examples/consistency/stale-read.jsonl"
PLANTED = """
import pathlib, spanproof
pathlib.Path("imported").touch()
spec = spanproof.Spec(init=0, step=lambda state, f, arg: [(None, state)])
"""


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """With a module that leaves a file when it is imported, and settings that name it."""
    settings = (ROOT / "examples/consistency/spanproof.toml").read_text("utf-8")
    (tmp_path / "spanproof.toml").write_text(settings.replace('"register"', '"planted:spec"'))
    (tmp_path / "planted.py").write_text(PLANTED)
    monkeypatch.syspath_prepend(tmp_path)
    yield Folder(tmp_path)
    sys.modules.pop("planted", None)


@pytest.mark.parametrize("command", ["check", "check --config ''", "consistency"])
def test_settings_that_nobody_named_import_nothing(folder: Folder, command: str) -> None:
    answer = folder.run(f"spanproof {command} {TRACE}")
    assert answer.status == 2
    assert answer.err.startswith("spanproof: spanproof.toml:4: 'planted:spec' is Python code")
    assert not (folder.path / "imported").exists()


@pytest.mark.parametrize("command", ["check --config", "consistency --mapping"])
def test_settings_that_were_named_may(folder: Folder, command: str) -> None:
    assert folder.run(f"spanproof {command} spanproof.toml {TRACE}").status != 2
    assert (folder.path / "imported").exists()


@pytest.mark.parametrize("command", ["history", "check --only structure", "show"])
def test_what_needs_no_specification_goes_on(folder: Folder, command: str) -> None:
    assert folder.run(f"spanproof {command} {TRACE}").status == 0
    assert not (folder.path / "imported").exists()


def test_a_history_imports_nothing(folder: Folder) -> None:
    (folder.path / "h.json").write_text('{"object": "planted:spec", "ops": []}')
    assert folder.run("spanproof consistency h.json").status == 2
    assert not (folder.path / "imported").exists()


def test_a_broken_installation_is_not_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "spanproof.topics.stores.linearizable", None)
    with pytest.raises(ModuleNotFoundError):
        spanproof.consistency(ROOT / "examples/consistency/queue.edn")
