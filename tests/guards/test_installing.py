"""The advice for a missing package fits the way in which spanproof was installed."""

import shlex
import sys
import tomllib
from importlib import metadata

import pytest
from packaging.requirements import Requirement
from tests.support.paths import ROOT

from spanproof import cli
from spanproof.guards.installing import advise_installing


@pytest.mark.parametrize(
    ("installer", "file", "command"),
    [
        ("pip", "pyvenv.cfg", "'/my env/python' -m pip install"),
        ("pip", "pipx_metadata.json", "pipx inject spanproof-2"),
        ("uv", "pipx_metadata.json", "pipx inject spanproof-2"),
        ("uv", "uv-receipt.toml", "uv pip install --python '/my env/python'"),
    ],
)
def test_the_command_installs_into_our_environment(tmp_path, monkeypatch, installer, file, command):
    folder = tmp_path / "spanproof-2"
    folder.mkdir()
    (folder / file).touch()
    (folder / "INSTALLER").write_text(f"{installer}\n")
    requirements = ("numpy", 'mcp>=2; extra == "mcp"', "uvicorn; extra == 'serve'")
    (folder / "METADATA").write_text("".join(f"Requires-Dist: {one}\n" for one in requirements))
    monkeypatch.setattr(metadata, "distribution", lambda _name: metadata.Distribution.at(folder))
    monkeypatch.setattr(sys, "prefix", str(folder))
    monkeypatch.setattr(sys, "executable", "/my env/python")
    assert advise_installing(extra="mcp") == f"run {command} 'mcp>=2'"
    assert advise_installing("redis") == f"run {command} redis"


@pytest.mark.parametrize("extra", ["serve", "mcp", "attach", "spark", "stores"])
def test_it_names_every_package_of_the_extra(extra):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    wanted = project["optional-dependencies"][extra]
    named = shlex.split(advise_installing(extra=extra))[-len(wanted) :]
    assert set(map(Requirement, named)) == set(map(Requirement, wanted))


def test_without_an_installation_it_points_to_the_manual(monkeypatch):
    def find_none(name):
        raise metadata.PackageNotFoundError(name)

    monkeypatch.setattr(metadata, "distribution", find_none)
    assert advise_installing(extra="mcp").endswith("the extra mcp; see docs/install.md")


def test_mcp_gives_the_advice(monkeypatch, capsys):
    monkeypatch.setitem(sys.modules, "mcp", None)
    assert cli.main(["mcp"]) == 2
    assert capsys.readouterr().err.endswith(f"the extra mcp: {advise_installing(extra='mcp')}\n")


@pytest.mark.integration
def test_no_message_asks_an_index_for_spanproof():
    sources = (ROOT / "src").rglob("*.py")
    assert [path.name for path in sources if "spanproof[" in path.read_text("utf-8")] == []
