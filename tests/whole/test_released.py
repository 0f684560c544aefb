"""What the last release's manual shows is still there, and its stored files still open."""

from __future__ import annotations

import json
import re
from importlib import import_module

import pytest
from tests.support.paths import ROOT
from tests.support.transcript import TRANSCRIPT, Folder

import spanproof
from spanproof.report.schema import schema
from spanproof.report.subjects import restore_wording

pytestmark = pytest.mark.integration

FOLDER = ROOT / "tests/data/released"
SHOWN = json.loads((FOLDER / "7cdb52b9.json").read_text("utf-8"))


def drop_announced(gone):
    """Those that no step under the changelog's newest "Upgrading" names as code."""
    steps = (ROOT / "CHANGELOG.md").read_text("utf-8").split("### Upgrading")[1].split("\n#")[0]
    code = " ".join(re.findall("`([^`]+)`", steps))
    return set(gone) - set(re.findall(r"[\w.-]+", code))


@pytest.mark.parametrize(("module", "names"), SHOWN["names"].items())
def test_a_module_keeps_its_names(module, names):
    assert not [name for name in names if not hasattr(import_module(module), name)]


@pytest.mark.parametrize(("command", "flags"), SHOWN["flags"].items())
def test_a_command_keeps_its_flags(command, flags, tmp_path):
    said = Folder(tmp_path).run(f"spanproof {command} --help").out
    assert not drop_announced(set(flags) - set(re.findall(r"-[\w-]+", said)))


def test_the_codes_of_findings_stay():
    assert not drop_announced(set(SHOWN["codes"]) - set(spanproof.CODES))


def test_the_fields_of_the_report_stay():
    whole = schema()
    for path in SHOWN["report"]:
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
