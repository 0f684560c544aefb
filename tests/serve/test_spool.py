"""Following the probes' files: nothing is lost or stored twice, however the writes are cut."""

import json
import math
import os
import subprocess
import sys

import pytest
from hypothesis import given
from hypothesis import strategies as st

from spanproof.serve.dev.spool import Spool


class Followed:
    def __init__(self, folder):
        self.file, self.stored, self.warnings = folder / "1-a.jsonl", [], []
        self.spool = Spool(folder, self._store, self.warnings.append)

    def _store(self, signal, body):
        self.stored += json.loads(body)["resourceLogs" if signal == "logs" else "resourceSpans"]

    def write(self, *lines):
        with self.file.open("a") as file:
            file.writelines(json.dumps(line) + "\n" for line in lines)


@pytest.fixture
def followed(tmp_path):
    return Followed(tmp_path)


@pytest.mark.integration
@given(st.lists(st.integers(0, 120), max_size=8).map(sorted))
def test_a_file_may_be_taken_within_a_write(tmp_path_factory, cuts):
    followed = Followed(folder := tmp_path_factory.mktemp("spool"))
    text = "".join(json.dumps({"resourceSpans": [n]}) + "\n" for n in range(5))
    with followed.file.open("a") as file:
        for start, end in zip([0, *cuts], [*cuts, None], strict=True):
            file.write(text[start:end])
            file.flush()
            followed.spool.read(0)
    followed.write({"resourceSpans": [5]})
    followed.spool.read(5)
    followed.spool.read(10)
    assert (followed.stored, followed.warnings) == ([*range(6)], [])
    assert list(folder.iterdir()) == [folder / "complete"]


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux tells")
def test_a_file_is_followed_for_as_long_as_its_writer_is_held_up(followed):
    with followed.file.open("a") as file:
        followed.spool.read(0)
        followed.spool.read(1000)
        file.write(json.dumps({"resourceSpans": [1]}) + "\n")
    followed.spool.read(1001)
    assert (followed.stored, followed.warnings) == ([1], [])
    assert [path.name for path in followed.file.parent.iterdir()] == ["complete"]


def test_an_open_root_is_stored_once_in_its_last_version(followed):
    for now, version in ((0, "first"), (9, "second")):
        followed.write({"open": "a", "resourceSpans": [version]})
        followed.spool.read(now)
    followed.spool.read(18)
    assert followed.stored == []
    followed.spool.read(19)
    followed.write({"open": "a", "resourceSpans": ["late"]}, {"open": "b", "resourceSpans": ["b"]})
    followed.spool.read(math.inf)
    assert followed.stored == ["second", "b"]


def test_what_is_not_seen_is_said_once_and_can_be_taken_back(followed):
    mongo, mysql = {"unseen": "no mongo"}, {"unseen": "no mysql", "library": "MySQLdb"}
    followed.write({"started": "Node"}, mongo, mongo, mysql, {"seen": "an ORM", "library": ""})
    followed.write({"seen": "Django", "library": "MySQLdb"})
    followed.spool.read(0)
    assert followed.warnings == ["no mongo", "no mysql"]
    assert (followed.spool.list_losses(), followed.spool.languages) == (["no mongo"], {"Node"})


def test_only_a_hook_that_is_off_blames_the_version_of_its_library(followed):
    followed.write({"unseen": "it broke", "isHookOff": True}, {"unseen": "the hook for it is slow"})
    followed.spool.read(0)
    assert ["too old or too new" in warning for warning in followed.warnings] == [True, False]


def test_a_line_that_was_cut_is_a_loss(followed):
    followed.file.write_bytes(b'\xff\n{"resourceSpans": [1]}\n{"resourceSpans": [')
    followed.spool.read(math.inf)
    assert followed.stored == [1]
    assert followed.spool.list_losses() == followed.warnings != []


def make_line(name, state, end=0):
    """A span of the request "GET /"."""
    times = {"startTimeUnixNano": "1", "endTimeUnixNano": str(end)}
    span = {"name": name, "kind": 2 if name == "GET /" else 3, "attributes": [], **times}
    part = {"resource": {}, "scopeSpans": [{"scope": {}, "spans": [span]}]}
    return {"request": "GET /", "span": name, "state": state, "resourceSpans": [part]}


def list_stored(followed):
    """The name of each span, and whether it is marked as unfinished."""
    spans = [span for part in followed.stored for span in part["scopeSpans"][0]["spans"]]
    assert all(int(span["endTimeUnixNano"]) > 1 for span in spans)
    return [(span["name"], bool(span["attributes"])) for span in spans]


BEGUN = [*(make_line(name, "running") for name in ("GET /", "a", "b")), make_line("a", "ended", 2)]


@pytest.mark.parametrize("state", ["ended", "stopped"])
def test_a_request_is_stored_when_it_ends_and_a_later_call_by_itself(followed, state):
    followed.file = followed.file.with_stem(f"{os.getpid()}-a")
    followed.write(*BEGUN)
    for now in (0, 1000):
        followed.spool.read(now)
    assert followed.stored == []
    followed.write(make_line("GET /", state, 3), make_line("b", "ended", 4))
    followed.spool.read(1001)
    assert list_stored(followed) == [("a", False), ("GET /", state == "stopped"), ("b", False)]
    assert bool(followed.spool.list_losses()) == (state == "stopped")


@pytest.mark.integration
@pytest.mark.parametrize("is_answered", [False, True])
@pytest.mark.parametrize("ending", ["exit", "exec"])
def test_a_request_is_closed_when_its_process_has_ended(followed, ending, is_answered):
    with subprocess.Popen(["true"]) as process:
        pid = process.pid if ending == "exit" else os.getpid()
    followed.file = followed.file.with_stem(f"{pid}-a")
    followed.write(*BEGUN, make_line("GET /", "running", 3 if is_answered else 0))
    followed.spool.read(0)
    if ending == "exec":
        followed.file = followed.file.with_stem(f"{pid}-b")
        followed.write({"started": "Python"})
    followed.spool.read(0)
    assert list_stored(followed) == [("a", False), ("b", True), ("GET /", not is_answered)]
    losses = [] if is_answered else ["1 unfinished request could be checked only in part: GET /"]
    assert followed.spool.list_losses() == losses


def test_a_file_that_windows_will_not_rename_or_delete_is_read_once(followed, monkeypatch):
    def refuse(*_paths):
        raise PermissionError

    followed.write({"resourceSpans": [1]})
    followed.spool.read(0)
    monkeypatch.setattr(type(followed.file), "unlink", refuse)
    monkeypatch.setattr(type(followed.file), "rename", refuse)
    followed.write({"resourceSpans": [2]})
    followed.spool.read(10)
    assert followed.stored == [1]
    followed.spool.read(math.inf)
    assert (followed.stored, followed.warnings) == ([1, 2], [])
