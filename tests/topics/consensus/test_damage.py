"""Damage to a line that a failure depends on never gives a pass without a word about it.

Each log fails. Each of its lines is cut, garbled, and has its words misspelt and its keys renamed.
A value that becomes another valid value (term 12 cut to term 1) cannot be noticed, and is left.
"""

import json
import random
import re

import pytest
from tests.support.paths import ROOT
from tests.support.raft_logs import (
    PREFIXES,
    election,
    go_stack,
    hclog_json,
    old_election,
    tikv,
    zap,
)

import spanproof
from spanproof import Severity, TraceError, Verdict

pytestmark = pytest.mark.extended

MAP = str(ROOT / "examples/consensus/mine.toml")
VOTE = "[logterm: 1, index: 1, vote: 0] cast {} for {} [logterm: 1, index: 1] at term 4"
_WORD = re.compile(r"[A-Za-z_]{4,}")


def traced(node, name, role="Follower", **message):
    event = {"name": name, "nid": node, "state": {"term": 2, "vote": "0", "commit": 0}}
    event |= {"role": f"State{role}", "log": 0, "conf": [["1", "2", "3"], []]}
    if message:
        event["msg"] = {"type": "MsgVoteResp", "term": 2, "from": node, "index": 0, "reject": False}
        event["msg"] |= message
    return {"tag": "trace", "event": event}


def ccf(node, function, leadership="Follower", **more):
    state = {"my_node_id": node, "current_view": 2, "last_idx": 0, "commit_idx": 0}
    about = {"event": {"function": function}, "leadership": leadership, "state": state}
    return {"msg": about | more}


def in_one_file(elect):
    return [PREFIXES["compose"].format(s, line) for s in ("s1", "s2") for line in elect(s, 7)[:2]]


GRANTED = {"paket": {"term": 2, "vote_granted": True}}
LOGS = {
    "etcd's leaders": ["INFO: a1 became leader at term 4", "INFO: b2 became leader at term 4"],
    "etcd's witness": [
        zap("a1 became leader at term 4"),
        zap("raft.node: c3 elected leader b2 at term 4"),
    ],
    "etcd's votes": ["c3 " + VOTE.format("MsgVote", node) for node in "12"],
    "etcd's panic": [
        "a1 became follower at term 4",
        "panic: tocommit(9) is out of range [lastIndex(2)]",
    ],
    "hashicorp": in_one_file(election),
    "hashicorp's sentences": in_one_file(old_election),
    "hashicorp's JSON": in_one_file(lambda host, term: election(host, term, hclog_json)),
    "hashicorp's panic": [
        f"s-1 | {line}"
        for line in (*election("h", 2), *go_stack("no disk", "github.com/hashicorp/raft.NewRaft"))
    ],
    "TiKV's leaders": [tikv("became leader at term 6", node) for node in (1, 2)],
    "TiKV's votes": [tikv(VOTE.format("vote", n), 3, msg__type="MsgRequestVote") for n in "12"],
    "etcd's trace of leaders": [traced(node, "BecomeLeader", "Leader") for node in "12"],
    "etcd's trace of votes": [traced("1", "SendRequestVoteResponse", to=node) for node in "23"],
    "etcd's harness": [
        {"tag": "meta"},
        *({"tag": "append", "nid": n, "index": 1, "term": 1, "data": n} for n in (1, 2)),
    ],
    "CCF's leaders": [ccf(node, "become_leader", "Leader") for node in "12"],
    "CCF's votes": [ccf("1", "send_request_vote_response", to=node, **GRANTED) for node in "23"],
    "events": [
        {"event": "entry_applied", "node": n, "index": 1, "entry_term": 1, "value": n} for n in "ab"
    ],
    "Paxos": [
        "p a Prepare 1 p:1",
        "a p Promise 1 p:1 p:1 None None True",
        "p a Decide 1 p:1 x",
        "p a Decide 1 p:1 y",
    ],
    "mapped": [
        "[n3] granted vote to n1 in term 1",
        "[n1] won election for term 1, last index 0",
        "[n2] won election for term 1, last index 0",
        "[n3] won election for term 2, last index 0",
    ],
    "clocks below": ["send", 'host {"host":2}', "recv", 'host {"host":2}', "stop", 'b {"b":1}'],
    "clocks beside": ['host {"host":2} send', 'host {"host":2} recv', 'b {"b":1} stop'],
}


def damage(line, rng):
    for word in _WORD.finditer(line):
        head, text, tail = line[: word.start()], word[0], line[word.end() :]
        at = rng.randrange(1, len(text) - 1)
        yield head + text[:at]
        yield (
            head + text[:at] + rng.choice(["", "q", "\ufffd", text[at] * 2]) + text[at + 1 :] + tail
        )
        yield head + "other" + tail
    for digit in re.finditer(r"(?<=[ =:])\d\b", line):
        yield line[: digit.start()] + "?" + line[digit.end() :]


def check(lines, **options):
    return spanproof.check("".join(f"{line}\n" for line in lines).encode(), **options)


def remarks(report):
    """What the text says of lines that were skipped or guessed."""
    return set(re.findall(r"\d+ \w+ (?:without an event skipped|taken for a start)", report.text()))


@pytest.mark.parametrize("name", LOGS)
def test_damage_is_never_passed_in_silence(name):
    lines = [line if isinstance(line, str) else json.dumps(line) for line in LOGS[name]]
    options = {"log_map": MAP} if name == "mapped" else {"fail_on": Severity.WARNING}
    whole = check(lines, **options)
    broken = {row.check for row in whole.checks if row.verdict is Verdict.VIOLATED}
    assert broken
    rng, silent, n_noticed = random.Random(30), [], 0
    for at, line in enumerate(lines):
        for damaged in damage(line, rng):
            try:
                report = check([*lines[:at], damaged, *lines[at + 1 :]], **options)
            except TraceError:
                n_noticed += 1
                continue
            rows = [row for row in report.checks if row.check in broken]
            n_noticed += any(row.verdict is Verdict.UNKNOWN for row in rows)
            if all(row.verdict is Verdict.HOLDS for row in rows) and remarks(report) <= remarks(
                whole
            ):
                silent.append(damaged)
    assert silent == []
    assert n_noticed
