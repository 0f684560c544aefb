"""In a folder, a damaged trace file is missing input, and a file of another kind is not."""

import gzip
import json

import pytest
from tests.support.paths import ROOT
from tests.support.spelled import OTELSQL, Spelled

import spanproof
from spanproof import Verdict
from spanproof.errors import TraceError

pytestmark = pytest.mark.integration

DATA = ROOT / "tests/data/otel/synthetic"
FILES = [
    *(f"coverage/traces.{ending}" for ending in ("json", "json.zst", "pb", "pb.gz")),
    "skew/three-hosts-us.jsonl",
    "coverage/traces-be32-delimited.pb",
    "dialects/late-clock.zipkin.json",
    "dialects/renewal.jaeger-ui.json",
]
DAMAGES = {
    "first byte lost": lambda data: data[1:],
    "first bytes lost": lambda data: data[37:],
    "first third lost": lambda data: data[len(data) // 3 :],
    "cut early": lambda data: data[:20],
    "cut late": lambda data: data[:-9],
    "overwritten": lambda data: bytes(range(128, 168)) + data[40:],
    "zeroed": lambda data: bytes(len(data)),
}
OTHERS = {
    "notes.txt": b'It has "resourceSpans": [] if nothing ran.\n',
    "empty.json": b"",
    "package.json": b'{"name": "shop", "version": "1.0.0"}\n',
    "settings.toml": b"[check]\nignore = []\n",
    "app.log": b"[INFO] started\n[INFO] stopped\n",
    "app.jsonl": (json.dumps({"message": "hello", "trace_id": "ab" * 16}) + "\n").encode() * 2,
    "old.log.gz": gzip.compress(b"started\n"),
    "picture.png": b"\x89PNG\r\n\x1a\n" + bytes(40),
    "blob": bytes(range(1, 200)),
}


def record(n_queries):
    world = Spelled("go")
    request = world.serve(end=n_queries + 1)
    for nth in range(n_queries):
        world.query(OTELSQL, f"SELECT * FROM books WHERE id = {nth}", nth, nth + 1, request)
    return world.data


@pytest.mark.parametrize("damage", DAMAGES)
@pytest.mark.parametrize("name", FILES)
def test_a_damaged_file_is_named_and_is_no_pass(tmp_path, name, damage):
    (tmp_path / "whole.json").write_bytes(record(1))
    (file := tmp_path / name.partition("/")[2]).write_bytes(
        DAMAGES[damage]((DATA / name).read_bytes())
    )
    report = spanproof.check(tmp_path, only="pattern")
    assert report.verdict is Verdict.UNKNOWN
    assert str(report).startswith(f"unknown: {file} could not be read whole; replace or remove")


def test_files_of_other_kinds_are_no_missing_input(tmp_path):
    for name, data in {"whole.json": record(1), **OTHERS}.items():
        (tmp_path / name).write_bytes(data)
    report = spanproof.check(tmp_path)
    assert report.verdict is Verdict.HOLDS, report


def test_a_failure_wins_and_other_questions_refuse_the_folder(tmp_path):
    (tmp_path / "loop.json").write_bytes(record(20))
    (tmp_path / "damaged").write_bytes(record(1)[37:])
    assert spanproof.check(tmp_path).verdict is Verdict.VIOLATED
    with pytest.raises(TraceError, match="beginning of this trace file is missing"):
        _ = spanproof.Recording(tmp_path).spans
