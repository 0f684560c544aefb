"""Under default settings, no file of the user's is replaced or deleted, and a store is private."""

import json
import os
import shutil
import stat
import subprocess
import sys

import pytest
from tests.support.dev_runs import DEV
from tests.support.paths import ROOT
from tests.support.server import PATIENCE_S, clean_environment, running_server
from tests.support.transcript import Folder

from spanproof.formats.store.limits import OF_NEW_STORE, choose_limits, record_limits
from spanproof.formats.store.lock import StoreLock
from spanproof.formats.store.retention import Retention
from spanproof.serve.dev.programs import is_cut_short

SAMPLES = ROOT / "tests/data/released/7cdb52b9"
DAY_S = 86400


@pytest.fixture
def folder(tmp_path):
    return Folder(shutil.copytree(SAMPLES, tmp_path / "library"), has_links=False)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("command", "kept"),
    [
        ("convert library.jsonl dev threads.jsonl", "threads.jsonl"),
        ("convert library.jsonl threads.jsonl", "threads.jsonl"),
        ("check library.jsonl --baseline known.json -o known.json", "known.json"),
        ("check library.jsonl --baseline known.json --also json=known.json", "known.json"),
        ("run raft --replay raft.schedule.json -o raft.schedule.json", "raft.schedule.json"),
        ("run raft --replay raft.schedule.json --traces raft.schedule.json", "raft.schedule.json"),
        ("check library.jsonl cut.json --keep-going --write-baseline known.json", "known.json"),
    ],
)
def test_a_command_refuses_to_replace(folder, command, kept):
    shutil.copy(SAMPLES / "check.baseline", folder.path / "known.json")
    (folder.path / "cut.json").write_text('{"resourceSpans": [{"scopeSpans": [{"spa')
    before = (folder.path / kept).read_bytes()
    assert folder.run(f"spanproof {command}").status == 2
    assert (folder.path / kept).read_bytes() == before


@pytest.mark.integration
@pytest.mark.parametrize(
    "words",
    [
        "library.jsonl dev new.jsonl",
        "library.jsonl dev -o threads.jsonl",
        "library.jsonl new.jsonl",
        "library.jsonl -o threads.jsonl",
        "library.jsonl raft.schedule.json",
        "dev threads.jsonl",
        "library.jsonl dev - --format otlp-jsonl",
    ],
)
def test_convert_writes_where_the_output_is_plain(folder, words):
    assert folder.run(f"spanproof convert {words}").status == 0


@pytest.mark.parametrize(("name", "is_kept"), [("library.jsonl", True), ("other.jsonl", False)])
def test_convert_keeps_only_a_namesake_in_another_folder(folder, name, is_kept):
    (last := folder.path / "out" / name).parent.mkdir()
    last.write_text("old")
    status = folder.run(f"spanproof convert library.jsonl out/{name}").status
    assert (status, last.read_text() == "old") == (2 * is_kept, is_kept)


@pytest.mark.parametrize(
    ("command", "status", "expected"),
    [
        ("python app.py", 0, False),
        ("python app.py", 1, True),
        ("python app.py", 137, True),
        ("node server.js", 130, False),
        ("npm run dev", 143, False),
        ("npm run test:unit", 130, True),
        (".venv/bin/pytest", 143, True),
        ("python manage.py test", 130, True),
    ],
)
def test_a_failure_or_a_stopped_suite_cuts_a_run_short(command, status, expected):
    assert is_cut_short(command.split(), status) == expected


@pytest.mark.extended
@pytest.mark.parametrize("has_old", [True, False])
def test_a_command_that_dies_replaces_no_baseline(folder, has_old):
    file = folder.path / ("dev.baseline" if has_old else "new.json")
    words = "--http", "127.0.0.1:0", "--write-baseline", file, "--", sys.executable, "library.py"
    done = subprocess.run(
        [*DEV, *words, "GET /fine", "no-request"],
        cwd=folder.path,
        env=clean_environment(),
        capture_output=True,
        text=True,
        check=False,
        timeout=PATIENCE_S,
    )
    assert done.returncode == 1
    assert ("the command failed, so the old baseline stays" in done.stderr) == has_old
    assert len(json.loads(file.read_bytes())["findings"]) == (4 if has_old else 1)


@pytest.mark.integration
def test_a_failed_test_replaces_no_baseline(folder):
    tests = folder.path / "library_tests.py"
    tests.write_text(f"{tests.read_text()}\n\ndef test_other():\n    assert False\n")
    words = tests, "--spanproof-instrument", "--spanproof-write-baseline", "dev.baseline"
    done = subprocess.run(
        [sys.executable, "-m", "pytest", *words], cwd=folder.path, capture_output=True, check=False
    )
    assert b"1 test failed, so the old baseline stays" in done.stdout
    assert (folder.path / "dev.baseline").read_bytes() == (SAMPLES / "dev.baseline").read_bytes()


def test_limits_change_only_if_an_option_says_so(tmp_path):
    def start(*asked):
        limits = choose_limits(tmp_path, Retention(*asked))
        StoreLock(tmp_path).release()
        record_limits(tmp_path, limits)
        return limits

    assert choose_limits(tmp_path, Retention()) == OF_NEW_STORE
    assert start(None, 90 * DAY_S) == start() == Retention(OF_NEW_STORE.max_bytes, 90 * DAY_S)
    record_limits(tmp_path, Retention())  # as `dev --data` does
    assert start(10**11) == start() == Retention(10**11, 90 * DAY_S)
    assert start(None, 0.5) == start() == Retention(10**11, 0.5)
    (tmp_path / "limits-7-0").touch()
    assert start() == Retention(10**11, None)


def test_a_store_without_limits_gets_only_those_that_are_asked_for(folder):
    assert choose_limits(folder.path / "server", Retention()) == Retention()
    assert choose_limits(folder.path / "server", Retention(None, 60)) == Retention(None, 60)


@pytest.mark.integration
@pytest.mark.parametrize("first", [(), ("--max-age", "36500d")])
def test_a_start_a_year_later_deletes_nothing_that_was_kept(folder, first):
    (folder.path / "sitecustomize.py").write_text(
        f"import time\nreal = time.time_ns\ntime.time_ns = lambda: real() + {365 * DAY_S * 10**9}"
    )
    later = {"PYTHONPATH": str(folder.path)}
    for options in first, ():
        with running_server(folder.path / "server", *options, environment=later) as server:
            assert server.get("/healthz")[0] == 200
        assert "no limit on its size" in "".join(server.lines)
    assert "64 spans" in folder.run("spanproof info server").out
    with running_server(folder.path / "server", "--max-age", "7d", environment=later) as server:
        assert server.get("/healthz")[0] == 200
    assert "64 spans" not in folder.run("spanproof info server").out


@pytest.mark.extended
@pytest.mark.skipif(os.name != "posix" or not shutil.which("git"), reason="needs modes and git")
@pytest.mark.parametrize("name", ["empty", "server"])
def test_a_store_is_private_also_in_a_folder_that_existed(folder, name):
    def list_open():
        paths = store.rglob("*")
        return [path.name for path in paths if stat.S_IMODE(path.stat().st_mode) & 0o077]

    store = folder.path / name
    store.mkdir(exist_ok=True)
    store.chmod(0o755)
    options = "--segment-size", "4K", "--quiet-time", "0.1"
    with running_server(store, *options, umask=0) as server:
        for line in (SAMPLES / "library.jsonl").read_bytes().splitlines():
            server.post("/v1/traces", line, "application/json")
        if name == "empty":
            server.wait_for_line("pattern.n_plus_one")
        [finding, *_] = server.get_json("/api/findings")["findings"]
        muting = f"/api/findings/{finding['fingerprint']}/state?state=muted"
        assert server.post(muting, b"", "application/json")[0] == 200
        server.get("/api/services")
        assert list_open() == []
    assert list_open() == []
    subprocess.run(["git", "init", "-q"], cwd=folder.path, check=True)
    added = subprocess.check_output(["git", "add", "-An"], cwd=folder.path, text=True)
    assert "library.py" in added
    assert f"'{name}/" not in added


def test_a_store_keeps_the_files_of_its_folder_as_they_are(tmp_path):
    (own := tmp_path / ".gitignore").write_text("*.log\n")
    before = own.stat().st_mode
    StoreLock(tmp_path).release()
    assert (own.read_text(), own.stat().st_mode) == ("*.log\n", before)
