"""How `dev` recognises a Node command, and finds or installs OpenTelemetry's packages."""

import json
import os
import subprocess

import pytest
from tests.support.node_packages import write_bundle
from tests.support.paths import ROOT

from spanproof.errors import UsageError
from spanproof.serve.dev import node

APPS = ROOT / "tests/probe/node"


@pytest.fixture
def cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "cache" / "spanproof"


def write_program(path, text):
    path.write_text(text)
    path.chmod(0o755)
    return str(path)


@pytest.fixture
def fake_npm(tmp_path, monkeypatch):
    """Puts an `npm` on the PATH that installs an empty bundle, and then runs a shell command."""
    write_bundle(tmp_path / "registry")
    monkeypatch.setenv("PATH", f"{tmp_path}{os.pathsep}{os.defpath}")
    start = f'#!/bin/sh\necho "$@"; cp -R "{tmp_path}/registry/node_modules" .\n'
    return lambda command: write_program(tmp_path / "npm", start + command)


def test_node_commands_are_recognized(tmp_path):
    script = write_program(tmp_path / "serve", "#!/usr/bin/env -S node --watch\n")
    other = write_program(tmp_path / "other", "#!/opt/node/python\n# node\n")
    for words in (["npm", "start"], ["/opt/bin/node"], ["env", "PORT=1", "tsx", "a.ts"], [script]):
        assert node.is_node_command(words), words
    for words in ([], ["env"], ["python", "node"], [other], [str(tmp_path)]):
        assert not node.is_node_command(words), words


def test_the_nearest_usable_packages_are_found(tmp_path, cache):
    project = tmp_path / "repository" / "project"
    write_bundle(project, resources="^1.24.0")
    assert node.find_packages(project) is None
    write_bundle(project.parent)
    assert node.find_packages(project) == project.parent


@pytest.mark.integration
def test_packages_are_installed_where_the_prompt_says(tmp_path, cache, fake_npm, capfd):
    fake_npm("")
    folder = node.install_packages()
    assert list(cache.iterdir()) == [folder] == [node.find_packages(tmp_path)]
    assert node.describe_installation().endswith(f" into {folder}.")
    output, errors = capfd.readouterr()
    assert output == ""
    assert errors.endswith(" --ignore-scripts --no-audit --no-fund --no-update-notifier\n")
    installed, tested = (json.loads((f / "package.json").read_bytes()) for f in (folder, APPS))
    assert installed["dependencies"].items() <= tested["dependencies"].items()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("command", "message"),
    [("exit 9", "npm ended with status 9"), ("rm -r node_modules", "npm did not install")],
)
def test_a_failed_installation_leaves_nothing(cache, fake_npm, command, message):
    fake_npm(command)
    with pytest.raises(UsageError, match=message):
        node.install_packages()
    assert list(cache.iterdir()) == []


@pytest.mark.integration
def test_an_interrupted_installation_leaves_nothing(cache, fake_npm, monkeypatch):
    def run_and_interrupt(*words, run=subprocess.run, **options):
        run(*words, **options)  # a real signal could come before Popen can collect its child
        raise KeyboardInterrupt

    fake_npm("")
    monkeypatch.setattr(subprocess, "run", run_and_interrupt)
    with pytest.raises(KeyboardInterrupt):
        node.install_packages()
    assert list(cache.iterdir()) == []


def test_installing_needs_npm_and_a_writable_cache(tmp_path, cache, fake_npm, monkeypatch):
    fake_npm("")
    cache.parent.write_text("a file")
    with pytest.raises(UsageError, match="Not a directory"):
        node.install_packages()
    monkeypatch.setenv("PATH", str(cache))
    with pytest.raises(UsageError, match="npm is not on the PATH"):
        node.install_packages()
