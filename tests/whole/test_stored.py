"""Each kind of file that the release 7cdb52b9 stored opens whole.

Only commands and routes are used here, so these tests outlast any change to the source's layout.
"""

import json
import re
import shutil
import subprocess
import sys
from hashlib import sha256

import pytest
from tests.support.dev_runs import DEV
from tests.support.doors import wait_until
from tests.support.paths import ROOT
from tests.support.ports import reserve_port
from tests.support.server import PATIENCE_S, clean_environment, running_server
from tests.support.transcript import Folder

from spanproof.machines.deciders import proves
from spanproof.machines.deciders.certificates import TranslatedCycle
from spanproof.machines.turing import parse

pytestmark = pytest.mark.integration

SAMPLES = ROOT / "tests/data/released/7cdb52b9"
LOOP, INDEX, RACE, CRASH = CODES = (
    "pattern.n_plus_one",
    "pattern.missing_index",
    "replay.guard_passed_twice",
    "status.origin",
)
STRICTLY = f"--only {','.join(CODES)} --fail-on note"
WITHOUT_RACES = f"--only {LOOP},{INDEX},{CRASH} --fail-on note"


@pytest.fixture
def folder(tmp_path):
    """The service is named after it."""
    return Folder(shutil.copytree(SAMPLES, tmp_path / "library"), has_links=False)


def check(folder, words):
    answer = folder.run(f"spanproof check {words} --json")
    return answer.status, {one["code"]: one for one in json.loads(answer.out)["findings"]}


def run_live(folder, *words):
    variables = {"XDG_STATE_HOME": str(folder.path / "state")}
    return subprocess.run(
        words,
        cwd=folder.path,
        env=clean_environment() | variables,
        capture_output=True,
        text=True,
        check=False,
        timeout=PATIENCE_S,
    )


def run_dev(folder, options, *requests):
    words = *DEV, "--http", "127.0.0.1:0", *options.split()
    return run_live(folder, *words, "--", sys.executable, "library.py", *requests)


@pytest.mark.parametrize("name", ["dev", "server", "library.parquet"])
def test_telemetry_has_every_record(folder, name):
    def list_records(path):
        lines = folder.run(f"spanproof convert {path} - --format otlp-jsonl").out.splitlines()
        return sorted(
            json.dumps([resource["resource"], scope.get("scope"), record])
            for line in lines
            for kind, records in (("Spans", "spans"), ("Logs", "logRecords"))
            for resource in json.loads(line).get(f"resource{kind}", ())
            for scope in resource[f"scope{kind}"]
            for record in scope[records]
        )

    assert len(stored := list_records(name)) == 65
    assert stored == list_records("library.jsonl")


@pytest.mark.parametrize("name", ["dev", "library.parquet"])
def test_origins_catalogs_and_proofs_give_their_findings(folder, name):
    status, findings = check(folder, f"{name} {STRICTLY}")
    assert (status, set(findings)) == (1, set(CODES))
    assert "selectinload(Book.author)" in json.dumps(findings[LOOP])
    assert "CREATE INDEX" in json.dumps(findings[INDEX])
    for part in ("loan gets 2 new rows instead of 1", "SELECT book (stale)", "assert_no_race"):
        assert part in json.dumps(findings[RACE])


@pytest.mark.parametrize(
    ("baseline", "left"), [("check", ()), ("dev", ()), ("muted", (INDEX, RACE, CRASH))]
)
def test_a_baseline_hides_its_findings_and_no_other(folder, baseline, left):
    _status, findings = check(folder, f"library.jsonl {STRICTLY} --baseline {baseline}.baseline")
    assert set(findings) == set(left)


def test_the_baseline_of_dev_matches_what_todays_probe_records(folder):
    assert run_dev(folder, WITHOUT_RACES).returncode == 1
    assert run_dev(folder, f"{WITHOUT_RACES} --baseline dev.baseline").returncode == 0


@pytest.mark.extended
def test_the_baseline_of_pytest_matches_what_todays_plugin_records(folder):
    words = sys.executable, "-m", "pytest", "library_tests.py", "--spanproof-instrument"
    assert LOOP in run_live(folder, *words).stdout
    assert run_live(folder, *words, "--spanproof-baseline", "pytest.baseline").returncode == 0


def test_a_server_goes_on_with_its_findings_decisions_and_index(folder):
    with running_server(folder.path / "server") as server:
        findings = server.get_json("/api/findings")["findings"]
        muted = server.get_json("/api/findings/baseline")["findings"]
        period = "start=1799400000000000&end=1799500000000000"
        traces = server.get_json(f"/api/traces?service=library&operation=GET+/books&{period}")
        status = server.get_json("/api/status")
    assert {one["code"]: (one["state"], one["cases"]) for one in findings} == {
        LOOP: ("muted", 1),
        INDEX: ("open", 1),
        RACE: ("open", 1),
        CRASH: ("resolved", 1),
    }
    assert {one["code"] for one in muted} == {LOOP}
    assert len(traces["data"]) == 1
    assert (status["stored"]["damage"], status["failures"]) == ([], {})
    assert not [line for line in server.lines if "warning" in line and "--max-size" not in line]


def test_a_server_gives_stored_findings_the_severity_of_their_harm(folder):
    """The release has stored all four as notes, and the missing index as minor."""
    with running_server(folder.path / "server") as server:
        findings = server.get_json("/api/findings")["findings"]
        page = server.get_json("/api/view/findings")
        metrics = server.get("/metrics")[1].decode()
    expected = {LOOP: "warning", INDEX: "note", RACE: "error", CRASH: "error"}
    assert {one["code"]: one["severity"] for one in findings} == expected
    assert {one["code"]: one["severity"] for one in page["cards"]} == expected
    assert dict(re.findall(r'code="(.*?)",severity="(.*?)"', metrics)) == expected
    assert page["tone"] == "error"
    rates = {one["code"]: (one["n_affected"], one["n_requests"]) for one in page["cards"]}
    assert rates[LOOP] == (1, 1)


def test_dev_goes_on_with_its_directory(folder):
    done = run_dev(folder, "--data dev", "GET /books")
    assert "warning:" not in done.stderr
    with running_server(folder.path / "dev") as server:

        def count_cases():
            findings = server.get_json("/api/findings")["findings"]
            return {one["code"]: one["cases"] for one in findings}

        # The server checks in the background, so the new case may be counted late.
        wait_until(lambda: count_cases()[LOOP] > 1)
        assert count_cases() == {LOOP: 2, INDEX: 1, RACE: 1, CRASH: 1}


@pytest.mark.extended
def test_dev_keeps_the_mutes_of_a_project(folder):
    assert run_dev(folder, WITHOUT_RACES, "GET /books").returncode == 1
    digest = sha256(bytes(folder.path)).hexdigest()[:16]
    shutil.copytree(folder.path / "mutes", folder.path / f"state/spanproof/library-{digest}")
    done = run_dev(folder, WITHOUT_RACES, "GET /books")
    assert "muted" in done.stdout
    assert "selectinload" not in done.stdout


@pytest.mark.parametrize(
    ("command", "status", "part"),
    [
        ("check threads.jsonl", 1, "total: till-2#3 reads it at race.py:21"),
        ("run raft --replay raft.schedule.json", 1, "raft.durable_before_answer"),
        ("run raft --replay raft.schedule.json --mutant none", 0, "passed"),
        ("run flp --replay flp.certificate.json --steps 100", 0, "accept"),
        ("lts info lts.parquet", 0, "3 states, 3 transitions"),
        ("consistency history.ndjson --object transactions --initial 10", 1, "lost update"),
    ],
)
def test_a_file_gives_its_answer(folder, command, status, part):
    answer = folder.run(f"spanproof {command}")
    assert answer.status == status
    assert part in answer.out


def test_the_certificate_of_a_turing_machine_is_accepted():
    stored = json.loads((SAMPLES / "turing.json").read_bytes())
    fields = stored["non_termination"]
    assert fields.pop("kind") == "translated_cycle"
    assert proves(TranslatedCycle(**fields), parse(stored["machine"]).arrays)


def test_a_node_has_what_it_acknowledged(folder):
    port = str(reserve_port())
    words = "node", "raft", "--id", "1", "--peers", port, "--data", "node"
    command = [sys.executable, "-m", "spanproof", *words]
    with subprocess.Popen(command, cwd=folder.path, stderr=subprocess.PIPE, text=True) as node:
        try:
            assert "listens on" in node.stderr.readline()
            values = [folder.run(f"spanproof kv {port} read {k}").out for k in ("stock", "reader")]
        finally:
            node.terminate()
    assert list(map(json.loads, values)) == [6, "Zoë"]
