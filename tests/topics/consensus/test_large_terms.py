"""Raft's terms and indexes are unsigned 64-bit numbers."""

import json
import random

import pytest
from tests.support.consensus_verdicts import COMPLETE
from tests.support.raft_logs import election, hclog_json, old_election, tikv, zap

import spanproof
from spanproof import TraceError

pytestmark = pytest.mark.integration

LARGEST = 2**64 - 1


def as_bytes(lines):
    return "".join(f"{x if isinstance(x, str) else json.dumps(x)}\n" for x in lines).encode()


def traced(term):
    state = {"term": term, "vote": "0", "commit": 0}
    event = {"name": "BecomeFollower", "nid": "1", "state": state, "role": "StateFollower"}
    return [{"tag": "trace", "event": event | {"log": 0, "conf": [["1"], []]}}]


def ccf(term):
    state = {"my_node_id": "1", "current_view": term, "last_idx": 0, "commit_idx": 0}
    about = {"event": {"function": "become_follower"}, "leadership": "Follower", "state": state}
    return [{"msg": about}]


NOTATIONS = {
    "etcd": lambda term: [zap(f"a1 became follower at term {term}")],
    "TiKV": lambda term: [tikv(f"became follower at term {term}", 1)],
    "hclog": lambda term: election("h", term),
    "hclog's JSON": lambda term: election("h", term, hclog_json),
    "old hashicorp": lambda term: old_election("h", term),
    "etcd's trace": traced,
    "CCF": ccf,
    "events": lambda term: [{"event": "term_changed", "node": "a", "term": term}],
    "events with text": lambda term: [{"event": "term_changed", "node": "a", "term": str(term)}],
}


@pytest.mark.parametrize("name", NOTATIONS)
def test_a_term_that_wraps_falls_and_a_larger_one_is_named(name):
    write = NOTATIONS[name]
    report = spanproof.check(as_bytes([*write(2**63), *write(LARGEST), *write(0)]))
    assert report.counts["raft.term_monotonic"] == 1
    assert f"fell from {LARGEST} to 0" in report.findings[0].message
    assert report.inputs[0].facts["highest_term"] == report.leadership[0]["last_term"] == LARGEST
    try:
        said = spanproof.check(as_bytes([*write(LARGEST + 1), *write(1)])).text()
    except TraceError as error:
        said = str(error)
    assert "line 1" in said


def test_large_terms_in_several_files_and_in_spans(tmp_path):
    paths = [tmp_path / "a.log", tmp_path / "b.log"]
    paths[0].write_text(f"a1 became follower at term {2**60}\na1 became leader at term {LARGEST}\n")
    paths[1].write_text(f"b2 became leader at term {LARGEST}\n")
    assert spanproof.check(paths).findings[0].evidence["term"] == LARGEST
    paths[0].write_text("".join(path.read_text() for path in paths))
    spans = spanproof.read(paths[0])
    assert spanproof.check(spans).findings[0].evidence["term"] == LARGEST


@pytest.mark.parametrize("base", [2**53 - 3, 2**63 - 3, LARGEST - 9])
def test_findings_do_not_depend_on_the_size_of_numbers(base):
    def find(events, base):
        numbers = ("term", "entry_term", "index")
        moved = [{k: v + base if k in numbers else v for k, v in each.items()} for each in events]
        report = spanproof.check(as_bytes(moved), threads=COMPLETE)
        found = [f for f in report.findings if "event" in f.evidence]
        return [
            (
                f.code,
                f.evidence["event"],
                [f.evidence[k] - base for k in numbers if k in f.evidence],
            )
            for f in found
        ]

    rng, events = random.Random(base), []
    for _ in range(80):
        kind = rng.choice(["term_changed", "appended_locally", "entry_applied", "entry_committed"])
        numbers = {name: rng.choice([1, 2, 3, 4, 8, 9]) for name in ("term", "entry_term", "index")}
        events.append({"event": kind, "node": rng.choice("ab"), "value": "x", **numbers})
    assert find(events, base) == find(events, 1000) != []
