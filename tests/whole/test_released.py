"""Released is released: what a program written against an earlier manual uses is still there."""

from __future__ import annotations

import inspect
import json
import re
import subprocess
import sys
from enum import EnumType
from importlib import import_module

import pytest
from tests.support.paths import ROOT
from tests.support.transcript import TRANSCRIPT, Folder

import spanproof
from spanproof.recording import Options
from spanproof.report.fingerprints import restore_wording
from spanproof.report.schema import schema
from spanproof.scale.options import ScalingOptions

pytestmark = pytest.mark.integration

FOLDER = ROOT / "tests/data/released"
RELEASES = [json.loads(path.read_text("utf-8")) for path in sorted(FOLDER.glob("*.json"))]


def released(kind):
    return [pytest.param(*item, id=item[0]) for each in RELEASES for item in each[kind].items()]


def refused(function, arguments):
    """Those that it no longer takes; `**options` stands for those that its type lists."""
    if not arguments:
        return set()
    taken = {"**"}
    for parameter in inspect.signature(function).parameters.values():
        for options in (Options, ScalingOptions):
            if parameter.annotation == f"Unpack[{options.__name__}]":
                taken |= set(options.__annotations__)
        taken.add(parameter.name)
    return set(arguments) - taken


@pytest.mark.parametrize(("place", "shape"), released("api"))
def test_a_name_keeps_its_arguments_and_members(place, shape):
    module, name = place.split(":")
    value = getattr(import_module(module), name)
    if not isinstance(value, EnumType):  # those arguments are Python's, and differ by its version
        assert refused(value, shape["arguments"]) == set()
    for member, arguments in shape.get("members", {}).items():
        assert refused(dict(inspect.getmembers(value))[member], arguments) == set(), member
    fields = {*dir(value), *getattr(value, "__dataclass_fields__", ())}
    assert set(shape.get("fields", ())) <= fields


@pytest.mark.parametrize(("command", "flags"), released("flags"))
def test_a_command_keeps_its_flags(command, flags, tmp_path):
    said = Folder(tmp_path).run(f"spanproof {command} --help").out
    assert set(flags) <= set(re.findall(r"-[\w-]+", said))


@pytest.mark.parametrize("release", RELEASES)
def test_modules_codes_and_fields_of_the_report_stay(release):
    assert all(map(import_module, release["modules"]))
    assert callable(spanproof.check)  # although a face has its name
    assert set(release["codes"]) <= set(spanproof.CODES)
    whole = schema()
    for path in release["report"]:
        part = whole
        for name in path.replace("[]", "").split("."):
            assert name in part["required"], path
            part = part["properties"][name]
            part = part.get("items", part)
            part = whole["$defs"].get(part.get("$ref", "").rpartition("/")[2], part)


@pytest.mark.parametrize("stored", sorted(FOLDER.glob("*.parquet")), ids=lambda path: path.stem)
def test_a_stored_file_holds_what_it_held(stored, tmp_path):
    source = ROOT / "tests/data/otel/synthetic/coverage/mixed-signals.jsonl"
    spanproof.convert(stored, str(tmp_path / "stored.jsonl"))
    spanproof.convert(source, str(tmp_path / "source.jsonl"))
    assert (tmp_path / "stored.jsonl").read_bytes() == (tmp_path / "source.jsonl").read_bytes()


BASELINE = FOLDER / "125cdd4.baseline"


@pytest.mark.parametrize(
    "code", [one["code"] for one in json.loads(BASELINE.read_bytes())["findings"]]
)
def test_a_stored_baseline_knows_the_findings_in_logs(code, tmp_path):
    folder = Folder(tmp_path)
    for step in TRANSCRIPT.finditer(
        (ROOT / f"tests/transcripts/code-{code}.txt").read_text("utf-8")
    ):
        answer = folder.run(step["command"])
        if step["command"].startswith("spanproof check"):
            break
    assert f" {code}: " in answer.out
    assert f" {code}: " not in folder.run(f"{step['command']} --baseline {BASELINE}").out


@pytest.mark.parametrize(
    ("code", "current", "was"),
    [
        ("raft.progress", "nothing in the 2 min 3 s after the faults ended",
         "nothing in 2 min 3 s of calm network"),
        ("raft.term_monotonic", "the persisted term of node a", "the term on the disk of node a"),
        ("raft.durable_before_answer", "the vote that it granted", "the vote that it gave"),
        ("raft.durable_before_answer", "node a granted its vote", "node a gave its vote"),
        ("raft.durable_before_answer", "with a log that ends at index 3",
         "with entries up to 3 only"),
        ("detector.eventual_agreement", "no leader at the end of the run", "no leader in the end"),
        ("detector.eventual_agreement", "which is not a correct node", "which is not correct"),
        ("monitor.violated", "granted_while_held: client 1 acquired a lock that client 2 holds",
         "granted_while_held: client 1 got the lock of client 2"),
        ("monitor.violated", "wrong_balance: the balance is 5, but should be 4",
         "wrong_balance: the balance is 5, and should be 4"),
        ("monitor.violated", "wrong_refusal: a withdrawal of 1 from a balance of 9 was refused",
         "wrong_refusal: a withdrawal of 1 from 9 was refused"),
        ("monitor.violated", "ended_without_start: event e ended without having started",
         "ended_without_start: event e ended, and was not running"),
        *(
            ("monitor.violated",
             f"wrong_counts: value 1 counted 2 times from node 1 and 3 from node 2 in 7 lines; {a}",
             f"wrong_counts: ones from node 1, from node 2 and lines are 2, 3 and 7, {b}")
            for a, b in [("expected 1", "not 1"), ("no params line", "and no params say so")]
        ),
    ],
)  # fmt: skip
def test_rarer_messages_keep_their_released_words_in_identities(code, current, was):
    assert restore_wording(code, current) == was


def test_none_still_selects_every_trace():
    path = ROOT / "examples/shop/recorded/one.jsonl.gz"
    assert spanproof.check(path, trace=None).inputs == spanproof.check(path).inputs


def test_a_face_loads_its_home_when_it_is_asked():
    program = """
import sys, spanproof.emit.meta, spanproof.metrics, spanproof.check.consistency
import spanproof.machines.turing as face
assert not [name for name in sys.modules if "topics" in name or name == "numpy"]
from spanproof.machines.turing import *
assert parse is sys.modules["spanproof.topics.machines.turing.line"].parse
assert "parse" in dir(face) and not hasattr(face, "nothing")
"""
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0
