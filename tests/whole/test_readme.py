"""Claims of the README, the index and the FAQ that no transcript covers."""

import json
import re
import shlex
import shutil
import struct
import subprocess
import sys

import pytest
from tests.support.paths import ROOT
from tests.support.pythons import interrupt, started, wait_for_report
from tests.support.transcript import Folder

README, INDEX, FAQ = (
    (ROOT / name).read_text("utf-8") for name in ("README.md", "docs/README.md", "docs/faq.md")
)


def test_the_speed_figures_are_those_of_the_benchmarks():
    figures = json.loads((ROOT / "benchmarks/figures.json").read_text("utf-8"))
    measured = " ".join(figures[name]["rows"][0][1] for name in ("probe", "real"))
    section = README.partition("\n## Speed\n")[2].partition("\n## ")[0]
    seconds = re.compile(r"[\d.]+ m?s\b")
    assert seconds.findall(section) == seconds.findall(measured)


@pytest.mark.integration
def test_the_program_that_hangs_gives_the_finding_shown(tmp_path):
    record, check, shown = re.search(r"```text\n\$ (.+)\n\$ (.+)\n((?:[^`]*\n)+)```", FAQ).groups()
    folder = Folder(tmp_path)
    with started(sys.executable, tmp_path, "-m", *shlex.split(record)) as process:
        wait_for_report(
            process, tmp_path / "hang.jsonl", lambda report: "all workers" in str(report)
        )
        interrupt(process)
    output = " ".join(folder.run(check).out.split())
    for part in shown.split("…"):
        assert " ".join(part.split()) in output


def test_the_first_commands_suit_every_system_and_shell():
    """cmd.exe has neither single quotes nor comments, and `--races` needs Linux."""
    first = re.search(r"```sh\n(.*?)```", README, re.DOTALL)[1]
    assert "spanproof dev -- " in first
    assert not re.search(r"['#]|--races", first)


def test_the_index_starts_with_five_pages():
    assert INDEX.partition("\n## Start\n")[2].partition("\n## ")[0].count("\n- [") == 5


@pytest.mark.extended
@pytest.mark.skipif(not shutil.which("chromium"), reason="needs Chromium")
def test_the_script_makes_a_picture_of_the_same_size(tmp_path):
    subprocess.run([sys.executable, ROOT / "docs/screenshot.py", tmp_path], check=True)
    new, stored = (tmp_path / "page.png", ROOT / "docs/images/page.png")
    sizes = [struct.unpack(">II", path.read_bytes()[16:24]) for path in (new, stored)]
    assert sizes[0] == sizes[1]
    assert new.stat().st_size > stored.stat().st_size / 2  # an empty page is far smaller
