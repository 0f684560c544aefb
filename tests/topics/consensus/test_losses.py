"""Each lost leadership has its cause, and a node that never catches up is named."""

import json

import pytest
from tests.support.raft_logs import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    PREFIXES,
    check,
    hclog_json,
    repeated,
    tikv,
    timed,
    zap,
)

LAGGING = "raft.lagging_node"
LEADS, STEPS_DOWN = "a1 became leader at term 4", "a1 became follower at term 5"
HIGHER = "a1 [term: 4] received a MsgAppResp message with higher term from b2 [term: 5]"
FOLLOWS = "raft.node: c3 elected leader a1 at term 4"
TIMES_OUT = "c3 is starting a new election at term 4"
NEWER = 'peer has newer term, stopping replication: peer="{Voter n2 h:2}"'


@pytest.mark.integration
@pytest.mark.parametrize(
    ("lines", "cause", "words"),
    [
        ([NEWER], "higher_term", "node h:2 had a higher term (line 1); no earlier line shows why"),
        (["peer {Voter n2 h:2} has newer term, stopping replication"], "higher_term", "h:2 had"),
        (
            [LEADER, "failed to heartbeat to: peer=h:2 error=EOF", NEWER, FOLLOWER],
            "higher_term",
            "could not reach h:2 (EOF)",
        ),
        (
            [LEADER, "failed to heartbeat to: peer=h:3", NEWER, FOLLOWER],
            "higher_term",
            "no earlier",
        ),
        ([LEADER, FOLLOWER + "h:2"], "higher_term", "h:2 had"),
        ([LEADER, "failed to commit logs: error=full", FOLLOWER], "write_failed", "to disk"),
        ([LEADER, "removed ourself, shutting down"], "removed", "removed"),
        ([LEADER, FOLLOWER, "cluster leadership lost"], "unknown", "does not show the cause"),
        (["failed to contact quorum of nodes, stepping down", FOLLOWER], "quorum_lost", "quorum"),
        (
            ["heartbeat timeout reached, starting election: last-leader=h:2"],
            "heartbeat_timeout",
            "h:2",
        ),
        ([LEADS, "slow fdatasync", HIGHER, STEPS_DOWN], "higher_term", "slow writes"),
        ([LEADS, FOLLOWS, TIMES_OUT, HIGHER, STEPS_DOWN], "higher_term", "c3 got no heartbeat"),
        ([HIGHER, STEPS_DOWN, "raft.node: a1 lost leader a1 at term 5"], "higher_term", "b2 had"),
        ([TIMES_OUT, "raft.node: c3 lost leader a1 at term 5"], "heartbeat_timeout", "leader a1"),
        (["raft.node: c3 changed leader from a1 to b2 at term 5"], "unknown", "leader a1"),
        (
            [LEADS, "a1 [term 4] starts to transfer leadership to b2", HIGHER, STEPS_DOWN],
            "transfer",
            "request",
        ),
    ],
)
@pytest.mark.parametrize("form", ["raft: {1}", "Jan 05 {0} s1 store[7]: raft: {1}"])
def test_a_single_loss_has_its_cause(lines, cause, words, form):
    report = check(timed(enumerate(lines), form))
    (loss,) = report.leadership[0]["losses"]
    assert loss["cause"] == cause
    assert words in loss["summary"]
    assert loss["summary"] in report.text()


def test_a_loss_in_tikv():
    keys = {"term": 4, "message_term": 5, "msg__type": "MsgHeartbeat"}
    higher = tikv("received a message with higher term from 12", 11, **keys)
    text = check([tikv(LEADS[3:], 11), higher, tikv(STEPS_DOWN[3:], 11)]).text()
    assert "region 2: node 11 lost the leadership of term 4: node 12 had a higher term" in text


@pytest.mark.parametrize(
    ("event", "cause"), [("restarted", "restart"), ("stepped_down", "unknown")]
)
def test_a_loss_in_a_log_of_events(event, cause):
    report = check(
        json.dumps({"event": e, "node": "a", "term": 4}) for e in ("became_leader", event)
    )
    assert [loss["cause"] for loss in report.leadership[0]["losses"]] == [cause]


def test_a_follower_that_finds_its_leader_again_has_not_lost_it():
    assert check([FOLLOWS, TIMES_OUT, FOLLOWS]).leadership[0]["losses"] == []


def test_the_text_counts_the_causes_of_many_losses():
    assert "higher term (3)" in check(timed(repeated(8, LEADER, NEWER, FOLLOWER))).text()


def test_two_quick_elections_are_not_endless():
    quick, slow = (timed(repeated(2, CANDIDATE, every=every)) for every in (1, 5))
    assert check(quick).counts == {"raft.no_leader": 1}
    assert check(slow).counts == {"raft.endless_elections": 1}


COPY = 'failed to copy snapshot: error="i/o timeout"'
SEND = 'failed to send snapshot to: peer="{Voter n2 h:2}" error="failed to restore snapshot: bad"'
REJECTS = 'failed to get previous log: previous-index=9{t} last-index=1 error="log not found"'
REFUSES = "installSnapshot rejected to: peer=n2 id=1-2-3"
INSTALLED, PIPELINES = "Installed remote snapshot", 'pipelining replication: peer="{Voter n2 h:2}"'


@pytest.mark.integration
@pytest.mark.parametrize(
    ("line", "node", "words"),
    [
        (COPY, "s1", "Error: i/o timeout"),
        (SEND, "h:2", "Error: failed to restore snapshot: bad"),
        (REFUSES, "n2", "The log does not show why"),
        ("Failed to send snapshot to {Voter n2 h:2}: EOF", "h:2", "Error: EOF"),
        ("Failed to copy snapshot: no space left on device", "s1", "free space"),
        (
            hclog_json("failed to send snapshot to", error="EOF", peer={"Address": "h:2"}),
            "h:2",
            "EOF",
        ),
        (REJECTS, "s1", "stays at index 1"),
        ("Failed to get previous log: 9 log not found (last: 2)", "s1", "stays at index 2"),
        (
            'appendEntries rejected, sending older logs: peer="{Voter n2 h:2}" next=7',
            "h:2",
            "index 7",
        ),
        ("AppendEntries to h:2 rejected, sending older logs (next: 7)", "h:2", "index 7"),
        (INSTALLED, "s1", "needed 3 snapshots"),
        ("database snapshot [index: 9, to: b2] failed to be sent out (EOF)", "b2", "Error: EOF"),
        (
            zap("failed to send database snapshot", error="EOF", **{"remote-peer-id": "b2"}),
            "b2",
            "EOF",
        ),
        (
            zap("failed to save incoming database snapshot", **{"local-member-id": "b2"}),
            "b2",
            "3 tr",
        ),
        ("b2 [commit: 9] restored snapshot [index: 9, term: 2]", "b2", "needed 3 snapshots"),
        (
            '["report snapshot status"] [status=Failure] [to="id: 5"] [peer_id=4] [region_id=2]',
            "5",
            "region 2",
        ),
    ],
)
def test_a_node_that_does_not_catch_up(line, node, words):
    lines = timed(repeated(3, line, every=20), "Jan 05 {0} s1 store[7]: raft: {1}")
    report = check(lines)
    assert [(one.code, one.evidence["node"]) for one in report.findings] == [(LAGGING, node)]
    assert words in report.text()
    assert check(lines[:1]).counts == {}


@pytest.mark.integration
@pytest.mark.parametrize("prefix", PREFIXES)
def test_each_lagging_node_is_named(prefix):
    lines = timed(repeated(2, COPY))
    text = check(PREFIXES[prefix].format(n, line) for n in ("s1", "s2") for line in lines).text()
    assert text.count(f"error {LAGGING}") == 2


@pytest.mark.integration
@pytest.mark.parametrize(
    "messages",
    [
        [*repeated(3, REJECTS, COPY, every=20), (70, INSTALLED)],
        [*repeated(3, SEND, REFUSES), (9, PIPELINES)],
        [*repeated(3, COPY), (9, LEADER)],
        [*repeated(3, COPY), (900, "compacted")],
        repeated(20, REJECTS, every=0),
        repeated(3, INSTALLED, every=7200),
        repeated(3, "initial configuration: index=1 servers=[]", REJECTS, INSTALLED, every=60),
    ],
)
def test_a_node_that_catches_up_has_no_note(messages):
    assert check(timed(messages)).counts == {}
