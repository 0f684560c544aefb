"""`spanproof check` in a process of its own, with the system's encodings and ends of lines."""

import shutil
from pathlib import Path

import pytest
from tests.platforms.running import run
from tests.support.paths import ROOT

pytestmark = pytest.mark.usefixtures("project")


def test_the_built_kernels_find_a_deadlock_and_the_report_is_written():
    assert "built library" in run("--version", "--verbose")[1]
    shutil.copy(ROOT / "examples/shop/recorded/deadlock.jsonl.gz", "Käufe.jsonl.gz")
    status, output = run("check", "Käufe.jsonl.gz", "-o", "report.html")
    assert status == 1, output
    assert "order ada-4#7 and order ben-4#8 wait" in Path("report.html").read_text("utf-8")


@pytest.mark.parametrize(("second", "expected"), [(4, 1), (6, 0)])
def test_a_monitor_reads_a_log_with_crlf(second, expected):
    Path("log").write_text(f"1, a, 5\n2, a, {second}\n", newline="\r\n")
    status, output = run("check", "log", "--monitor", "increasing_per_key")
    assert (status, "4 follows 5 (line 2)" in output) == (expected, bool(expected)), output
