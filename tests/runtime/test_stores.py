"""Stores at work, judged from nothing but the traces that their clients left."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from glob import glob
from pathlib import Path

import pytest
from tests.support.paths import ROOT
from tests.support.ports import reserve_two_ports

import spanproof
from spanproof.errors import UsageError
from spanproof.findings import Verdict
from spanproof.runtime.stores import STORES
from spanproof.runtime.stores.interleavings import INTERLEAVINGS
from spanproof.runtime.stores.workload import Workload
from spanproof.topics.stores.workload import workload
from spanproof.vocabulary.consistency import LEVELS, TRANSACTIONS

pytestmark = pytest.mark.integration

SMALL = {"clients": 4, "operations": 200}


def verdict(name: str, level: str, **options: object) -> Verdict:
    """What the only history says of one level."""
    (judged,) = workload(name, **{**SMALL, **options})
    # A read that was interrupted says nothing, and is left out.
    lost = re.findall(r"(\d+) spans? left out: reads without", " ".join(judged.notes))
    assert len(judged.history) + sum(map(int, lost)) == (
        options.get("operations") or SMALL["operations"]
    )
    return judged.answers[level].verdict


def test_replicas_that_keep_up_are_linearizable():
    assert verdict("replicas", "linearizable") is Verdict.HOLDS


@pytest.mark.parametrize("name", ["kept.jsonl", "kept.otlp", "kept.parquet"])
def test_traces_replace_their_file(name, tmp_path):
    path, runs = tmp_path / name, []
    for n in (80, 40):
        assert verdict("replicas", "linearizable", operations=n, output=str(path)) is Verdict.HOLDS
        runs.append(len(spanproof.read(path)))
    assert runs[1] < runs[0]


def test_an_interrupted_run_keeps_the_earlier_traces(tmp_path, monkeypatch):
    def interrupt(_workload, _tracer):
        raise KeyboardInterrupt

    monkeypatch.setattr(Workload, "run", interrupt)
    path = tmp_path / "kept.jsonl"
    path.write_text("earlier")
    with pytest.raises(KeyboardInterrupt):
        verdict("replicas", "linearizable", output=str(path))
    assert path.read_text() == "earlier"


@pytest.mark.parametrize("fault", ["lag", "split"])
def test_a_planted_stale_read_is_caught(fault):
    assert verdict("replicas", "linearizable", faults=[fault], operations=600) is Verdict.VIOLATED


@pytest.mark.parametrize(
    ("kind", "level", "faults"),
    [
        ("register", "linearizable", ()),
        ("register", "linearizable", ["kill"]),
        ("list-append", "strict-serializable", ["kill"]),
        ("transactions", "strict-serializable", ["kill"]),
    ],
)
def test_sqlite_keeps_what_it_promises(kind, level, faults):
    assert verdict("sqlite", level, kind=kind, faults=faults) is Verdict.HOLDS


def test_sqlite_prevents_every_anomaly():
    histories = workload("sqlite", interleaved=True)
    assert [judged.id for judged in histories] == list(INTERLEAVINGS)
    assert all(judged.answers["serializable"].verdict is Verdict.HOLDS for judged in histories)


def test_what_is_promised_is_a_level():
    for offer in STORES.values():
        assert set(offer.isolation.values()) <= {*LEVELS[TRANSACTIONS], "linearizable"}


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"kind": "queue"}, "sqlite has no object 'queue'"),
        ({"isolation": "chaos"}, "sqlite has no isolation 'chaos'"),
        ({"faults": ["lag"]}, "sqlite has no fault 'lag'"),
        ({"clients": 501}, "501 clients"),
        ({"replica": "there"}, "SQLite has no replicas"),
        ({"url": "/nowhere/to/be/found"}, "unable to open"),
    ],
)
def test_what_a_store_does_not_have_is_said(options, message):
    with pytest.raises(UsageError, match=message):
        workload("sqlite", **options)


# -- servers, where Debian's packages are installed


def script(name: str, *arguments: str, timeout: float = 300) -> str:
    """What an example prints that starts a server, uses it and stops it."""
    done = subprocess.run(
        [str(ROOT / "examples" / "stores" / name), *arguments],
        env={
            **os.environ,
            "SPANPROOF": str(Path(sys.executable).parent / "spanproof"),
            "PORT": str(reserve_two_ports()),
        },
        capture_output=True,
        text=True,
        check=False,
        timeout=timeout,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


PREVENTED = {  # PostgreSQL's documentation, table 13.1, and 13.2.2 on serialization anomalies
    "read-committed": {"aborted read", "intermediate read", "circular information flow"},
    "repeatable-read": set(INTERLEAVINGS) - {"write skew", "read-only anomaly"},
    "serializable": set(INTERLEAVINGS),
}


@pytest.mark.extended
@pytest.mark.skipif(
    not (shutil.which("initdb") or glob("/usr/lib/postgresql/*/bin/initdb")),  # noqa: PTH207
    reason="no PostgreSQL on this machine",
)
def test_postgresql_allows_what_its_documentation_says():
    told = script("postgresql.sh", "--operations", "100", "--keys", "2")
    parts = dict(part.split(", ", 1) for part in told.split("\n== ") if ", interleaved" in part)
    assert list(parts) == list(PREVENTED)
    for isolation, part in parts.items():
        prevented = {
            name for name in INTERLEAVINGS for line in part.splitlines()
            if line.startswith(name) and line.endswith("prevented")
        }  # fmt: skip
        assert prevented == PREVENTED[isolation], isolation
        assert "forbids" not in part


@pytest.mark.extended
@pytest.mark.skipif(not shutil.which("redis-server"), reason="no Redis on this machine")
def test_a_replica_of_redis_answers_with_old_values():
    one, replicated = script("redis.sh", "--operations", "2000").split("\n== writes")
    assert "passed: linearizable" in one
    assert "violated" in replicated
