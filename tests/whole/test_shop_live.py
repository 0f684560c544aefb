"""The shop itself, run on loopback. Only what holds on a machine of any speed is asserted."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys

import pytest
from examples.shop.__main__ import no_javascript
from examples.shop.options import parser
from tests.support.paths import ROOT
from tests.support.shop_runs import OF_REQUESTS, Run, assert_named, attribute

pytestmark = pytest.mark.integration

SHOP = [sys.executable, "-m", "examples.shop"]


def shop(*arguments, **variables):
    command = [*SHOP, *map(str, arguments)]
    env = os.environ | variables
    return subprocess.run(command, cwd=ROOT, env=env, capture_output=True, text=True, check=False)


@pytest.mark.extended
def test_without_node_the_rest_is_recorded_and_its_faults_are_found(tmp_path):
    faults = "doubled,race,deadlock"
    hostile = {"PATH": "", "OTEL_SDK_DISABLED": "true"}  # the user's settings are not the shop's
    done = shop("--faults", faults, "--visits", 2, "-o", tmp_path / "new/a.jsonl.gz", **hostile)
    assert done.returncode == 0, done.stderr
    assert "payment, the JavaScript service, is left out: Node is not installed" in done.stderr
    assert "deadlock never struck" in done.stderr  # it does on the fourth visit
    run = Run(tmp_path / "new/a")
    assert sorted(run.mails) == ["ada-1", "ada-2", "ben-1", "ben-2", "ben-2"]
    assert_named(run, "doubled")
    assert_named(run, "race")
    assert run.other_errors() == []
    assert {"log", "metric"} <= {result.check for result in run.report.checks}


@pytest.mark.extended
def test_the_faults_of_requests_are_found_together(tmp_path):
    done = shop("--faults", ",".join(OF_REQUESTS), "--visits", 3, "-o", tmp_path / "a", PATH="")
    assert done.returncode == 0, done.stderr
    run = Run(tmp_path / "a")
    for fault in OF_REQUESTS:
        assert_named(run, fault)
    assert run.other_errors() == []


@pytest.mark.extended
def test_ctrl_c_ends_every_process_and_keeps_the_old_recording(tmp_path):
    old = tmp_path / "a.jsonl.gz"
    old.write_text("old")
    command = [*SHOP, "--visits", "500", "-o", old]
    env = os.environ | {"TMPDIR": str(tmp_path)}
    with subprocess.Popen(command, cwd=ROOT, env=env, stderr=subprocess.PIPE, text=True) as process:
        assert any("the customers" in line for line in process.stderr)
        process.send_signal(signal.SIGINT)
        assert "shop: interrupted" in process.stderr.read()  # all its processes share this pipe
    assert process.returncode == 130
    assert [path.read_text() for path in tmp_path.iterdir()] == ["old"]


@pytest.mark.parametrize("script", ["echo v14.21.3", "echo v20.5.1", "exit 1"])
def test_an_old_or_broken_node_counts_as_none(script, tmp_path, monkeypatch):
    (tmp_path / "node").write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / "node").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert no_javascript() == "it needs Node 20.6 or later"


@pytest.mark.extended
def test_a_folder_takes_the_files_and_an_impossible_one_is_refused_before_the_run(tmp_path):
    assert parser("").parse_args(["-o", str(tmp_path)]).output == tmp_path / "shop"
    done = shop("--one-request", "-o", "README.md/a")
    assert (done.returncode, done.stderr) == (2, "shop: cannot write into the folder README.md\n")


def test_faults_are_read_as_people_type_them():
    chosen = parser("").parse_args(["--faults", "Clock=.5, slow crash,"]).faults
    assert chosen == {"clock": 0.5, "slow": 0.2, "crash": None}


@pytest.mark.parametrize(
    ("argument", "says"),
    [
        ("--faults=clok", "unknown fault 'clok'; choose from\n  n-plus-one "),
        ("--faults=crash=1", "crash takes no number"),
        ("--faults=slow=nan", "slow takes 0.001 to 600 seconds"),
        ("--visits=0", "from 1 to 500"),
    ],
)
def test_a_wrong_argument_is_explained(argument, says, capsys):
    with pytest.raises(SystemExit, match="2"):
        parser("").parse_args([argument])
    assert says in capsys.readouterr().err


@pytest.mark.extended
def test_on_postgresql_the_stale_read_is_found_and_no_table_stays(tmp_path, postgres_folder):
    import psycopg

    url = f"postgresql://test@/postgres?host={postgres_folder}"
    assert shop("--faults", "stale", "--postgresql", url, "-o", tmp_path / "a").returncode == 0
    run = Run(tmp_path / "a")
    assert_named(run, "stale")
    queries = [span for span in run.spans if span["name"].startswith("SELECT")]
    assert {attribute(span, "db.system.name") for span in queries} == {"postgresql"}
    with psycopg.connect(url) as server:
        assert not server.execute("SELECT FROM pg_namespace WHERE nspname ~ '^shop_'").rowcount


@pytest.mark.extended
@pytest.mark.skipif(not shutil.which("npm"), reason="no Node on this machine")
def test_new_recordings_pass_the_tests_of_the_shipped_ones(tmp_path):
    subprocess.run([ROOT / "examples/shop/record.sh", tmp_path], check=True)
    env = os.environ | {"SHOP_TEST_RECORDED": str(tmp_path)}
    command = [sys.executable, "-m", "pytest", "tests/whole/test_shop.py"]
    assert subprocess.run(command, cwd=ROOT, env=env, check=False).returncode == 0
