"""Promises of the package as a whole: what loading it costs, and that answers repeat."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.traces import EARLY_CONSUMERS, LATE_CLOCK

import spanproof
from spanproof import cli

pytestmark = pytest.mark.integration

DATA = ROOT / "tests" / "data" / "otel"
HEAVY = ("numba", "numpy", "pyarrow", "duckdb", "rich", "jinja2", "msgspec")


def python(code: str, **environment: str) -> str:
    """What a process of its own prints."""
    return subprocess.run(
        [sys.executable, "-c", code],
        capture_output=True,
        text=True,
        check=True,
        env={**os.environ, **environment},
    ).stdout


def test_the_root_loads_nothing_heavy():
    code = f"import sys, spanproof; print([name for name in {HEAVY} if name in sys.modules])"
    assert python(code) == "[]\n"


@pytest.mark.parametrize(
    "arguments",
    [["--help"], ["check", "--help"], ["help", "formats"], ["a.json"], ["explain"], ["--version"]],
)
def test_help_loads_nothing_heavy(arguments):
    code = (
        "import sys\nfrom spanproof.cli import main\n"
        f"try:\n    main({arguments})\nexcept SystemExit:\n    pass\n"
        f"print([name for name in {HEAVY} if name in sys.modules])"
    )
    assert python(code).splitlines()[-1] == "[]"


def test_every_exported_name_is_there():
    for name in spanproof.__all__:
        assert getattr(spanproof, name) is not None
    with pytest.raises(AttributeError, match="no attribute 'nothing'"):
        _ = spanproof.nothing


@pytest.mark.extended
def test_two_processes_give_the_same_bytes():
    paths = [str(EARLY_CONSUMERS), str(LATE_CLOCK), str(DATA / "synthetic/skew/no-skew.jsonl")]
    paths.append(str(DATA / "synthetic" / "graphs" / "duplicate-conflict.jsonl"))
    code = (
        "from spanproof.cli import main\n"
        f"for form in ('json', 'html', 'sarif', 'junit'):\n"
        f"    main(['check', '--format', form, *{paths}])\n"
        f"main(['draw', '--format', 'svg', {paths[0]!r}])"
    )
    outputs = {python(code, PYTHONHASHSEED=seed) for seed in ("1", "2")}
    assert len(outputs) == 1


def test_files_are_judged_together(tmp_path):
    whole = DATA / "synthetic" / "skew" / "impossible-three-cycle.jsonl"
    lines = whole.read_text("utf-8").splitlines(keepends=True)
    for part in range(3):  # links lead from file to file
        (tmp_path / f"{part}.jsonl").write_text("".join(lines[part::3]), "utf-8")
    together, apart = spanproof.check(whole), spanproof.check(tmp_path)
    assert len(apart.inputs) == 3
    assert apart.figures["order.edges"] == together.figures["order.edges"]
    assert apart.figures["causality.reversed_pairs"] == 24
    assert apart.counts == together.counts
    assert {f.evidence["input"] for f in apart.findings} <= {i.path for i in apart.inputs}


def test_a_directory_may_hold_other_things(tmp_path):
    trace = LATE_CLOCK.read_bytes()
    (tmp_path / "README.md").write_text("# Traces\n")
    (tmp_path / "package.json").write_text('{"name": "shop"}')
    (tmp_path / "rotated.log").touch()
    (tmp_path / ".hidden").write_bytes(trace)
    (tmp_path / "trace").write_bytes(trace)
    report = spanproof.check(tmp_path)
    assert report.counts == {"causality.reversed_edge": 1, "skew.explained": 1}
    passed_over = {Path(i.path).name for i in report.inputs if i.notes == {"not_a_trace": 1}}
    assert passed_over == {"README.md", "package.json", "rotated.log"}
    with pytest.raises(spanproof.TraceError, match="not a trace"):  # named, it is a mistake
        spanproof.check([tmp_path / "README.md", tmp_path / "trace"])
    (tmp_path / "broken").write_bytes(trace[:-40])
    assert [Path(i.path).name for i in spanproof.check(tmp_path).inputs if i.left_out] == ["broken"]
    (tmp_path / "trace").unlink()
    (tmp_path / "broken").unlink()
    with pytest.raises(spanproof.TraceError, match="not a trace"):
        spanproof.check(tmp_path)


def test_an_interrupt_ends_with_a_line_and_130(monkeypatch, capsys):
    def interrupted(*_args, **_options):
        raise KeyboardInterrupt

    monkeypatch.setattr("spanproof.report.run.open_and_follow", interrupted)
    assert cli.main(["check", "x.json"]) == 130
    assert capsys.readouterr().err == "spanproof: interrupted\n"


def test_nothing_is_left_of_an_output_that_was_interrupted(monkeypatch, tmp_path):
    from spanproof.recording import conversion as converting

    def interrupted(*_args):
        raise KeyboardInterrupt

    monkeypatch.setattr(converting, "write", interrupted)
    source = str(LATE_CLOCK)
    assert cli.main(["convert", source, str(tmp_path / "out.json")]) == 130
    assert list(tmp_path.iterdir()) == []


@pytest.mark.extended
@pytest.mark.compiled
def test_a_limit_bounds_the_list_and_never_the_counts():
    path = DATA / "synthetic" / "skew" / "large-feasible.jsonl.gz"
    report = json.loads(
        python(
            f"from spanproof.cli import main\nmain(['check', '--format', 'json', {str(path)!r}])"
        )
    )
    code = "causality.reversed_edge"
    listed = [f for f in report["findings"] if f["code"] == code]
    assert (len(listed), report["counts"][code]) == (100, 2800)
    early = [f["evidence"]["early_ns"] for f in listed]
    assert early == sorted(early, reverse=True)


@pytest.mark.extended
@pytest.mark.parametrize("suffix", ["pb", "jsonl", ""])
@pytest.mark.parametrize("path", [LATE_CLOCK, EARLY_CONSUMERS], ids=["holds", "violated"])
def test_a_check_loads_what_its_file_needs(path, suffix, tmp_path):
    if suffix:
        spanproof.convert(path, path := str(tmp_path / f"trace.{suffix}"))
    (tmp_path / "pandas.py").write_text("raise SystemExit('Arrow has looked for pandas')")
    code = (
        "import sys, numpy, pyarrow\nbefore = set(sys.modules)\nfrom spanproof.cli import main\n"
        f"main(['check', {str(path)!r}])\nprint(*set(sys.modules) - before)"
    )
    loaded = python(code, PYTHONPATH=str(tmp_path)).splitlines()[-1].split()
    others = {"numba", "llvmlite", "rich", "jinja2", "yaml", "highspy", "opentelemetry"}
    others |= {"pyarrow.compute", "numpy.ma", "tomllib", "tempfile", "asyncio"}
    others |= {"hashlib"} if suffix else set()  # Zipkin's shared ids need it
    rooms = [
        *("history", "execution", "journal", "runtime", "simulation", "sources", "serve", "page"),
        *("drawing.waterfall", "scale.local", "diagnosis.why", "vocabulary.standstill"),
        *("topics.threads", "topics.stores", "topics.consensus", "topics.machines"),
    ]
    assert not {*others, *(f"spanproof.{room}" for room in rooms)} & set(loaded)


@pytest.mark.extended
def test_checks_of_locks_and_stores_load_no_slow_library(tmp_path):
    path = ROOT / "examples/shop/recorded/healthy.jsonl.gz"
    (tmp_path / "pandas.py").write_text("raise SystemExit('Arrow has looked for pandas')")
    code = (
        "import sys\nfrom spanproof.cli import main\n"
        f"main(['check', {str(path)!r}])\nprint(*sys.modules)"
    )
    *_text, checked, loaded = python(code, PYTHONPATH=str(tmp_path)).splitlines()
    assert "deadlock, lock, log, consistency" in checked
    slow = {"pyarrow.compute", "numpy.ma", "logging", "msgspec", "highspy"}
    unneeded = {"spanproof.topics.clocks.causes", "spanproof.topics.stores.linearizable.rules.sets"}
    assert not (slow | unneeded) & set(loaded.split())
