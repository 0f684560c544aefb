"""Tests of the installed spanproof that run unchanged on every system.

    python -m pytest tests/platforms --application=FOLDER

That Python has spanproof with the extras `serve`, `mcp` and `shop`, and pytest and Django.
`.ci/wine`, `.ci/arm` and the jobs that build wheels run them; `./run test` does not.
"""

import os
import sys
from collections import Counter
from pathlib import Path

import pytest


def pytest_addoption(parser):
    parser.addoption(
        "--application",
        type=Path,
        metavar="FOLDER",
        help="a virtual environment with Django (default: the one that has spanproof)",
    )


@pytest.fixture(autouse=True)
def _plain_environment(monkeypatch, tmp_path_factory):
    for name in [name for name in os.environ if name.startswith("OTEL_")]:
        monkeypatch.delenv(name)  # else spans would go to the developer's receiver
    monkeypatch.setenv("NO_PROXY", "*")
    monkeypatch.setenv("SPANPROOF_PROGRESS", "off")  # a slow machine would say more
    monkeypatch.setenv("OPENBLAS_NUM_THREADS", "1")  # idle threads spin
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path_factory.getbasetemp() / "state"))


@pytest.fixture
def project(pytestconfig, monkeypatch, tmp_path):
    """The working folder, with a space and an umlaut. The application's environment is active."""
    scripts = Path(sys.executable).parent
    if environment := pytestconfig.getoption("--application"):
        environment = pytestconfig.invocation_params.dir / environment
        scripts = environment / ("Scripts" if sys.platform == "win32" else "bin")
        assert scripts.is_dir()
    monkeypatch.setenv("PATH", str(scripts), prepend=os.pathsep)
    folder = tmp_path / "meine Bücher"
    folder.mkdir()
    monkeypatch.chdir(folder)
    return folder


@pytest.fixture
def commands(record_property):
    """How many commands of the transcripts were compared, and how many skipped for each reason."""
    counts = Counter()
    yield counts
    record_property("commands", dict(counts))  # the report of the teardown has it, also under xdist


def pytest_terminal_summary(terminalreporter):
    counts = Counter()
    for report in terminalreporter.stats.get("", ()):
        counts.update(dict(report.user_properties).get("commands", {}))
    if counts:
        terminalreporter.section(f"{counts.total()} commands of transcripts")
        for outcome, n_commands in sorted(counts.items()):
            terminalreporter.line(f"{n_commands:5} {outcome}")
