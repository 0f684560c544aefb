"""The ordinary logs of servers that embed etcd's Raft, hashicorp/raft or raft-rs."""

import json
from itertools import chain

import pytest
from tests.support.consensus_verdicts import COMPLETE, failed, verdicts
from tests.support.raft_logs import (
    PREFIXES,
    election,
    go_stack,
    hclog,
    hclog_json,
    old_election,
    tikv,
    zap,
)

import spanproof

PANIC, LEADERS = "raft.implementation_panic", "raft.election_safety"
VOTES, TERMS = "raft.one_vote_per_term", "raft.term_monotonic"
TO_COMMIT = "tocommit(9) is out of range [lastIndex(2)]"
FOLLOWS = "INFO: a1 became follower at term 5"
HASHICORP = election("h1", 2)


@pytest.fixture
def log(tmp_path):
    def write(lines, name="server.log"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text("".join(f"{line}\n" for line in lines))
        return tmp_path / name

    return write


def reason(source, code):
    return next(row.reason for row in spanproof.check(source).checks if row.check == code)


def start(node, term, peers=""):
    return [
        f"INFO: {node} became follower at term {term}",
        f"INFO: newRaft {node} [peers: [{peers}], term: {term}, commit: 0, applied: 0]",
    ]


@pytest.mark.integration
@pytest.mark.parametrize(
    "lines",
    [
        [FOLLOWS, f"2026-01-05 10:00:00.1 C | raft: {TO_COMMIT}", f"panic: {TO_COMMIT}"],
        [zap(FOLLOWS), zap(TO_COMMIT, "panic"), *go_stack(TO_COMMIT, "go.etcd.io/raft/v3.f")],
        ["panic: a1 state.commit 9 is out of range [1, 5]"],
        [FOLLOWS, *go_stack("new", "go.uber.org/zap.(*L).Panicf", "go.etcd.io/raft/v3.(*raft).f")],
        [FOLLOWS, zap("new", "panic", stacktrace="go.etcd.io/etcd/raft/v3.(*raft).f\n\ta.go:1")],
        [*HASHICORP, "panic: log not found [recovered]", "\tpanic: log not found"],
        go_stack("disk full", "panic", "github.com/hashicorp/raft.(*Raft).run"),
        [
            (
                '[2026/01/05 10:00:00.000 +00:00] [FATAL] [lib.rs:1] ["to_commit 9 is out of range '
                '[last_index 0], raft_id: 5, region_id: 4"] [backtrace="0: hook"] [location=a.rs:1]'
            )
        ],
        ["thread 'main' panicked at 'not leader, raft_id: 5', /c/raft-0.6.0/src/raw_node.rs:1:9"],
        ["ERROR db: Panic occurred in file /c/raft-0.7.0/src/raft.rs at line 7: assertion failed"],
        ["thread 'main' panicked at /c/raft-0.7.0/src/raft.rs:1:9:", "assertion failed: a > 0"],
    ],
)
def test_the_library_s_panic_is_one_finding(log, lines):
    assert spanproof.check(log(lines)).counts == {PANIC: 1}
    prefixed = [PREFIXES["kubectl"].format("s", line) for line in lines]
    (finding,) = spanproof.check(log(prefixed)).findings
    assert finding.evidence["error"] in "\n".join(lines)
    assert len(finding.evidence["error"]) > 2


@pytest.mark.parametrize(
    "lines",
    [
        go_stack("nil map", "main.(*store).Apply", "github.com/hashicorp/raft.(*Raft).runFSM"),
        ["panic: runtime error: index out of range [5] with length 2"],
        ["thread 'main' panicked at src/main.rs:1:9:", "no such file"],
    ],
)
def test_another_panic_is_named_and_is_no_finding(log, lines):
    path = log([FOLLOWS, *lines])
    assert verdicts(path)[PANIC] == "unknown"
    assert reason(path, PANIC).startswith("line 2 has a panic that is not known to be the Raft")


def test_no_panic_is_a_pass_only_where_one_would_show(log):
    harmless = hclog("failed to get previous log", error="log not found")
    assert verdicts(log([*HASHICORP, harmless]))[PANIC] == "unknown"
    assert verdicts(log(f"s-1 | {line}" for line in [*HASHICORP, harmless]))[PANIC] == "holds"
    assert verdicts(log([FOLLOWS]))[PANIC] == "holds"


@pytest.mark.integration
@pytest.mark.parametrize("prefix", PREFIXES.values(), ids=PREFIXES)
@pytest.mark.parametrize(
    "elect", [election, old_election, lambda host, term: election(host, term, hclog_json)]
)
def test_servers_in_one_file_are_told_apart_by_their_prefix(log, prefix, elect):
    def interleaved(*terms):
        logs = [[prefix.format(f"s{t[0]}", x) for x in elect("0.0.0.0", t[1])] for t in terms]
        return log(chain(*zip(*logs, strict=True)))

    found = verdicts(interleaved((1, 8), (2, 3)))
    assert (found[LEADERS], found[TERMS]) == ("holds", "holds")
    assert failed(interleaved((1, 7), (2, 7))) == {LEADERS}


@pytest.mark.integration
@pytest.mark.parametrize("elect", [election, old_election])
def test_servers_without_a_prefix_are_told_apart_by_their_address(log, elect):
    found = verdicts(log(chain(*zip(elect("h1", 8), elect("h2", 3), strict=True))))
    assert (found[LEADERS], found[TERMS]) == ("holds", "holds")
    assert failed(log([*elect("h1", 7), *elect("h2", 7)])) == {LEADERS}
    assert failed([log(elect(host, 7), f"{host}/raft.log") for host in ("h1", "h2")]) == {LEADERS}
    assert failed([log(elect("h1", 7), f"{run}/raft.log") for run in ("one", "two")]) == set()


def test_a_single_node_and_a_leader_without_a_term_leave_elections_unknown(log):
    assert "only one node" in reason(log(HASHICORP), LEADERS)
    files = [log(HASHICORP, "a.log"), log(old_election("h2", 2)[1:], "b.log")]
    assert "b.log: line 1 shows a new leader" in reason(files, LEADERS)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("line", "is_wrong"),
    [
        ("raft.node: c3 elected leader b2 at term 4", True),
        ("raft.node: c3 changed leader from a1 to b2 at term 4", True),
        ("c3 [term: 3] received a MsgApp message with higher term from b2 [term: 4]", True),
        ("c3 [term: 5] ignored a MsgApp message with lower term from b2 [term: 4]", True),
        ("c3 [term: 5] ignored a MsgVote message with lower term from b2 [term: 4]", False),
        ("raft.node: c3 elected leader a1 at term 4", False),
        ("raft.node: c3 lost leader b2 at term 4", False),
        (
            (
                "c3 [term: 3] received a MsgAppResp message with higher term from b2 [term: 4]\n"
                "raft.node: c3 changed leader from c3 to b2 at term 4"
            ),
            False,
        ),
    ],
)
def test_a_follower_is_a_witness_of_its_leader(log, line, is_wrong):
    verdict = verdicts(log(["a1 became leader at term 4", line]))[LEADERS]
    assert verdict == ("violated" if is_wrong else "holds")


def cast(candidate):
    logs = "logterm: 1, index: 1"
    return f"[{logs}, vote: 0] cast vote for {candidate} [{logs}] at term 4"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("vote", "pre_vote"),
    [
        (
            lambda n: "c3 " + cast(n).replace("cast vote", "cast MsgVote"),
            lambda n: "c3 " + cast(n).replace("cast vote", "cast MsgPreVote"),
        ),
        (
            lambda n: f"{n} received MsgVoteResp from c3 at term 4",
            lambda n: f"{n} received MsgVoteResp rejection from c3 at term 4",
        ),
        (
            lambda n: tikv(cast(n), 3, msg__type="MsgRequestVote"),
            lambda n: tikv(cast(n), 3, msg__type="MsgRequestPreVote"),
        ),
        (
            lambda n: f"INFO {cast(n)}, msg type: MsgRequestVote, term: 4, raft_id: 3",
            lambda n: f"INFO {cast(n)}, msg type: MsgRequestPreVote, term: 4, raft_id: 3",
        ),
        (
            lambda n, vote="true": tikv(
                "received votes response",
                n,
                term=4,
                type="MsgRequestVoteResponse",
                **{"from": 3, "vote": vote},
            ),
            lambda n: tikv(
                "received votes response",
                n,
                term=4,
                type="MsgRequestVoteResponse",
                **{"from": 3, "vote": "false"},
            ),
        ),
    ],
)
def test_two_votes_are_found_and_pre_votes_and_refusals_are_none(log, vote, pre_vote):
    assert spanproof.check(log([vote(1), vote(2)])).counts == {VOTES: 1}
    assert verdicts(log([vote(1), pre_vote(2)]))[VOTES] == "holds"


@pytest.mark.integration
@pytest.mark.parametrize(
    "leads",
    [
        lambda node, group: tikv("became leader at term 6", node, group, term=6),
        lambda node, group: json.dumps(
            {"message": "became leader at term 6", "raft_id": node, "region_id": group}
        ),
        lambda node, group: f"raft.rs:1: [INFO] [region {group}] {node} became leader at term 6",
        lambda node, group: f"I260105 [n1,s1,r{group}/{node}:/Min] {node} became leader at term 6",
        lambda node, group: f"INFO {node} became leader at term 6 channel=c{group} node={node}",
    ],
)
def test_a_group_is_a_cluster(log, leads):
    assert failed(log([leads(1, 2), leads(2, 3)])) == set()
    stores = [log([leads(1, 2), leads(3, 4)], "a.log"), log([leads(2, 3), leads(4, 4)], "b.log")]
    (finding,) = spanproof.check(stores).findings
    assert (finding.evidence["nodes"], finding.evidence["cluster"][-1]) == (["3", "4"], "4")


def test_nodes_that_list_different_members_are_different_clusters(log):
    def leaders(one, other):
        lines = [*start("a1", 1, one), *start("b1", 1, other)]
        return log([*lines, "a1 became leader at term 2", "b1 became leader at term 2"])

    assert failed(leaders("a1,a2,a3", "b1,b2,b3")) == set()
    assert failed(leaders("a1,a2,a3", "b1,a2,b3")) == failed(leaders("a1", "b1")) == {LEADERS}


def test_votes_are_counted_by_the_logged_configuration(log):
    lines = ["a switched to configuration voters=(10 11 12)", "a became candidate at term 2"]
    vote, won = "a received MsgVoteResp from b at term 2", "a became leader at term 2"
    assert verdicts(log([*lines, vote, won]))["raft.votes_suffice"] == "holds"
    assert failed(log([*lines, won]), threads=COMPLETE) == {"raft.votes_suffice"}


def test_a_term_that_falls_fails_unless_something_explains_it(log):
    assert failed(log([FOLLOWS, "a1 became follower at term 3"])) == {TERMS}
    assert verdicts(log([FOLLOWS, *start("a1", 5)]))[TERMS] == "holds"
    assert "after a restart" in reason(log([FOLLOWS, *start("a1", 4)]), TERMS)
    assert failed(log([*start("a1", 5), *start("a1", 0)])) == {TERMS, "raft.lost_state"}
    keys = {"last__term": 2, "term": 6}
    again = [tikv("became follower at term 6", 1), tikv("newRaft", 1, **keys)]
    again.append(tikv("newRaft", 1, **dict(reversed(keys.items()))))
    assert verdicts(log(again))[TERMS] == "holds"
    newest_first = [f"2026/01/05 10:00:0{n} {line}" for n in (3, 2, 1) for line in start("a1", n)]
    assert "not in order of time" in reason(log(newest_first), TERMS)


def test_a_vote_that_a_crash_may_have_kept_back_is_no_second_vote(log):
    again = "a1 " + cast("b2").replace("cast vote", "cast MsgVote")
    path = log(["a1 became candidate at term 4", *start("a1", 3), again])
    assert verdicts(path)[VOTES] == "unknown"


def test_a_line_that_cannot_be_read_is_counted_and_named(log):
    path = log([FOLLOWS, "listening", "b2 became leader at term x", "c3 became laeder at term 5"])
    report = spanproof.check(path)
    assert report.inputs[0].notes == {"other_lines": 1, "unread_lines": 2}
    assert {row.verdict.value for row in report.checks} == {"unknown"}
    assert reason(path, LEADERS).startswith("2 lines could not be read: line 3: b2 became leader")


@pytest.mark.integration
@pytest.mark.parametrize("other", ["listening", zap("listening", trace_id="1")])
def test_the_first_line_of_raft_may_come_late(log, other):
    assert failed(log([*[other] * 7000, f"panic: {TO_COMMIT}"])) == {PANIC}


@pytest.mark.integration
def test_spans_of_a_log_keep_its_doubts(log, tmp_path):
    for lines in (
        HASHICORP,
        [FOLLOWS, "panic: nil map"],
        [FOLLOWS, "b2 became leader at"],
        ["a1 became leader at term 4", "raft.node: c3 elected leader b2 at term 4"],
        [tikv("became leader at term 6", node, region=node) for node in (1, 2)],
    ):
        spanproof.convert(log(lines), str(tmp_path / "spans.json"))
        assert verdicts(tmp_path / "spans.json") == verdicts(log(lines))


@pytest.mark.parametrize(
    "spelt",
    [
        'time="2026-01-05T10:00:00Z" level=info msg="{}" module=raft'.format,
        '10:00:00\tINFO\traft\t{}\t{{"member": "m"}}'.format,
        "2026-01-05 10:00:00.1 I | raft: {}".format,
        lambda line: json.dumps({"log": zap(line) + "\n", "stream": "stderr"}),
    ],
)
def test_the_ways_in_which_loggers_wrap_a_message(log, spelt):
    assert failed(log(spelt(f"{node} became leader at term 4") for node in "ab")) == {LEADERS}


def test_ordinary_lines_do_not_look_like_events(log):
    lines = [
        "a1 no leader at term 5; dropping proposal",
        "a1 received MsgPreVoteResp from b2 at term 5",
        "a1 received MsgVoteResp rejection from b2 at term 5",
        "failed to start raft node: no peers: []",
        "raft: heartbeat timeout reached, starting election",
        "raft: pre-vote granted: from=b term=5 tally=1",
        "election in progress",
    ]
    assert "unread_lines" not in spanproof.check(log([FOLLOWS, *lines])).inputs[0].notes


def test_a_file_that_ends_within_a_term_is_no_finding():
    assert (
        verdicts(b"a1 became candidate at term 12\na1 became leader at term 1")[TERMS] == "unknown"
    )


def test_a_log_with_vector_clocks_stays_one():
    report = spanproof.check(b'a {"a":1}\nbecame leader at term 1\n')
    assert report.inputs[0].format == "vector-clock-log"
