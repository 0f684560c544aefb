"""A split cluster, lost state, and advice that could cause them: both sides of each boundary."""

import json

import pytest
from tests.support.raft_logs import check, configure, repeated, start, switch, timed, vote

from spanproof import Verdict
from spanproof.report.known import baseline_of

SPLIT, LOST = "raft.split_cluster", "raft.lost_state"
MISSES_A = "health check for peer a1 could not connect: i/o timeout"


def judge(**logs):
    """Each keyword is a server's prefix, with its (second, message)."""
    return check(f"{name}-1 | {line}" for name, own in logs.items() for line in timed(own))


def grave(report):
    return [(f.code, f.harm.label) for f in report.findings if f.code in (SPLIT, LOST)]


def follow(node, leader="b2", late=0):
    elected = (late + 1, f"raft.node: {node} elected leader {leader} at term 2")
    return [*start(late, node, 0, "abc"), elected]


B_LEADS = [*start(0, "b2", 0, "abc"), (1, "b2 became leader at term 2")]
FORCES = [(100, "forcing restart of member a1 in cluster 7 at commit index 9")]
ALONE = [*start(100, "a1", 2, "abc"), switch(100, "a1", "a"), (101, "a1 became leader at term 3")]
FORCED = [*follow("a1"), *FORCES, *ALONE]
REMOVED = "the member has been permanently removed from the cluster"
NO_QUORUM = "b2 stepped down to follower since quorum is not active"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("later", "expected"),
    [
        ([(103, MISSES_A)], "error"),
        ([(102, MISSES_A)], "damage"),  # whole seconds leave the order open
        ([(99, MISSES_A)], None),  # it died before
        ([(103, MISSES_A), (106, REMOVED)], "error"),
        ([(103, MISSES_A), (104, REMOVED)], None),  # it learns of the new cluster, and exits
        ([(103, MISSES_A), (119, NO_QUORUM)], "error"),
        ([(103, MISSES_A), (110, NO_QUORUM)], None),  # it had not noticed yet
        ([(50, NO_QUORUM), (200, "b2 became leader at term 9")], "error"),
    ],
)
def test_a_split_needs_a_line_on_which_the_other_side_leads(later, expected):
    report = judge(a=FORCED, b=[*B_LEADS, *later], c=follow("c3"))
    assert grave(report) == ([(SPLIT, expected)] if expected else [])
    assert report.verdict is Verdict.VIOLATED or not expected
    assert report.leadership[0]["forced"] == ["a1"]


def test_a_forced_node_alone_is_a_suspicion_that_asks_for_the_other_logs():
    (finding,) = judge(a=FORCED).findings
    assert (finding.code, finding.harm.label) == (SPLIT, "damage")
    assert "nodes b2 and c3 stopped" in finding.details[0]


def test_a_follower_is_a_witness_of_the_other_side():
    assert grave(judge(a=FORCED, c=[*follow("c3"), (110, MISSES_A)])) == [(SPLIT, "error")]


def test_voters_that_shrink_at_a_start_need_no_line_that_says_so():
    b = [*B_LEADS, (110, MISSES_A)]
    assert grave(judge(a=[*follow("a1"), *ALONE], b=b)) == [(SPLIT, "error")]
    assert grave(judge(a=[*follow("a1"), *ALONE])) == []
    one_left = [*follow("a1"), *start(100, "a1", 2, "ac"), (101, "a1 became leader at term 3")]
    assert grave(judge(a=one_left, b=b)) == []  # b2 was removed, and has not heard of it


def ahead(seconds, own):
    return [(second + seconds, line) for second, line in own]


VOTED = [*follow("a1")[:-1], vote(1, "a1", "b2", 2), *FORCED[3:]]
B_ASKS = [*B_LEADS[:-1], (1, "b2 became candidate at term 2"), B_LEADS[-1]]


@pytest.mark.parametrize("seconds", [-3600, -30, -2, 2, 30, 3600])
@pytest.mark.parametrize(("last", "expected"), [(99, []), (103, [(SPLIT, "error")])])
def test_a_vote_corrects_a_clock(seconds, last, expected):
    assert grave(judge(a=VOTED, b=ahead(seconds, [*B_ASKS, (last, MISSES_A)]))) == expected


@pytest.mark.parametrize("seconds", [-3600, -30, 30, 3600])
@pytest.mark.parametrize("last", [99, 103])
def test_without_a_vote_clocks_that_disagree_leave_a_split_unknown(seconds, last):
    report = judge(a=FORCED, b=ahead(seconds, [*B_LEADS, (last, MISSES_A)]))
    assert (report.verdict, grave(report)) == (Verdict.UNKNOWN, [(SPLIT, "minor")])
    assert "depends on the clocks of nodes a1 and b2" in report.text().splitlines()[0]
    assert [row.verdict for row in report.checks if row.check == SPLIT] == [Verdict.UNKNOWN]


def test_a_clock_that_was_set_between_two_votes_is_not_corrected():
    a = [*VOTED[:5], vote(50, "a1", "b2", 3), *ahead(100, FORCED[4:])]
    b = [*B_ASKS, (80, "b2 became candidate at term 3"), (80, "b2 became leader at term 3")]
    assert (SPLIT, "minor") in grave(judge(a=a, b=[*b, (215, MISSES_A)]))


@pytest.mark.parametrize(("last", "expected"), [(3721, "minor"), (3722, "error")])
def test_missing_a_node_for_longer_than_it_took_to_leave_needs_no_clocks(last, expected):
    a = [*follow("a1"), (90, "raft.node: a1 lost leader b2 at term 2"), *FORCED[4:]]
    b = [*ahead(3600, B_LEADS), (3704, MISSES_A), (last, MISSES_A)]
    assert [one for one in grave(judge(a=a, b=b)) if one[0] == SPLIT] == [(SPLIT, expected)]


def test_a_side_that_was_shut_down_leads_no_longer():
    b = [*B_LEADS, (50, NO_QUORUM), (200, "b2 became leader at term 9")]
    stopped = [*FORCED, (150, "received terminated signal, shutting down...")]
    assert (SPLIT, "error") not in grave(judge(a=stopped, b=b))


def test_a_new_member_of_the_recovered_cluster_is_no_other_side():
    d = [*start(200, "d4", 0, "abc"), switch(200, "d4", "ad"), (300, "d4 became leader at term 4")]
    assert grave(judge(a=FORCED, b=B_LEADS, c=follow("c3"), d=d)) == []


def test_an_old_baseline_is_not_failed_by_the_new_codes(tmp_path):
    lines = [f"a-1 | {x}" for x in timed(FORCED)] + [
        f"b-1 | {x}" for x in timed([*B_LEADS, (110, MISSES_A)])
    ]
    baseline = json.loads(baseline_of([])[0])
    baseline["codes"].remove(SPLIT)
    (path := tmp_path / "known.json").write_text(json.dumps(baseline))
    assert check(lines).verdict is Verdict.VIOLATED
    assert check(lines, baseline=path).verdict is not Verdict.VIOLATED


HEARS = (5, "a1 became follower at term 4")
WINS = (5, "a1 became leader at term 4")
COUNTED = (5, "b2 received MsgVoteResp from a1 at term 4")
GOES_ON = (70, "b2 became follower at term 5")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("own", "others", "term", "expected"),
    [
        (HEARS, [GOES_ON], 4, None),
        (HEARS, [GOES_ON], 3, "damage"),
        (HEARS, [COUNTED, GOES_ON], 3, "error"),
        (WINS, [GOES_ON], 3, "error"),
        (WINS, [], 1, "damage"),  # it may be the first node of a restore
    ],
)
def test_a_term_that_falls_at_a_restart(own, others, term, expected):
    report = judge(a=[own, *start(60, "a1", term, "abc")], b=others)
    assert grave(report) == ([(LOST, expected)] if expected else [])
    assert (f"its term fell from 4 to {term} at a restart" in report.text()) == bool(expected)


def test_files_that_were_concatenated_newest_first_lose_no_state():
    assert grave(judge(a=[(90, "a1 became follower at term 4"), *start(0, "a1", 0, "abc")])) == []


def test_a_member_that_etcd_refuses_to_start():
    refused = (60, "etcdmain: member a1 has already been bootstrapped")
    (finding,) = judge(a=[*follow("a1"), refused]).findings
    assert (finding.code, finding.evidence["cause"]) == (LOST, "refused_to_start")


def servers(*hosts):
    return "[" + " ".join(f"{{Suffrage:Voter ID:n{n} Address:h{n}:7000}}" for n in hosts) + "]"


def at(second, lines):
    return [(second, line) for line in lines]


@pytest.mark.parametrize(("asked", "is_lost"), [(5, False), (4, True)])
def test_a_candidate_of_hashicorp_raft_asks_for_a_term_above_its_own(asked, is_lost):
    asks = 'entering candidate state: node="Node at h1:7000 [Candidate]" term={}'.format
    own = [
        (0, "election won: term=4 tally=2"),
        (5, asks(5)),
        *at(60, configure(1, servers(1, 2, 3))),
    ]
    assert bool(grave(judge(a=[*own, (62, asks(asked))]))) == is_lost


@pytest.mark.parametrize("was_removed", [False, True])
def test_a_member_of_hashicorp_raft_starts_blank(was_removed):
    own = [*at(0, configure(1, servers(1, 2, 3))), *at(60, configure(1, "[]", index=0))]
    removes = f'updating configuration: command=RemoveServer server-id=n1 servers="{servers(2, 3)}"'
    leader = [*at(0, configure(2, servers(1, 2, 3))), *[(30, removes)] * was_removed]
    assert grave(judge(a=own, b=leader)) == ([] if was_removed else [(LOST, "damage")])
    assert grave(judge(a=own[2:])) == []  # a new server


@pytest.mark.parametrize("seconds", [-3600, 0, 3600])
def test_a_new_member_has_lost_nothing_whatever_its_clock(seconds):
    leader = [(0, "election won: term=2 tally=2")]
    leader += [(61, 'pipelining replication: peer="{Voter n1 h1:7000}"')]
    report = judge(a=at(60 + seconds, configure(1, "[]", index=0)), b=leader)
    assert report.verdict is Verdict.UNKNOWN
    assert all("depends on the clocks" in finding.message for finding in report.findings)


def isolate(error):
    misses = (f"health check for peer {peer} could not connect: {error}" for peer in ("b2", "c3"))
    return [*follow("a1"), *repeated(8, "a1 became pre-candidate at term 2", *misses, start=10)]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("error", "others", "advice"),
    [
        ("i/o timeout", {}, "lost quorum"),
        ("i/o timeout", {"b": [*B_LEADS, (20, MISSES_A)]}, "works without this node"),
        ("i/o timeout", {"b": B_LEADS}, "start those peers"),  # it may be quiet, or dead
        ("connection refused", {"b": B_LEADS}, "lost quorum"),
        ("i/o timeout", {"b": [*B_LEADS, (12, NO_QUORUM)], "c": follow("c3")}, "lost quorum"),
    ],
)
def test_no_recovery_is_advised_while_another_log_shows_a_leader(error, others, advice):
    report = judge(a=isolate(error), **others)
    assert advice in report.findings[0].advice
    assert ("lost quorum" in report.text()) == (advice == "lost quorum")
    assert ("at the end no leader" in report.text()) == (advice == "lost quorum")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("n_cut", "n_refused", "has_ended", "cause"),
    [
        (6, 2, False, "no_answer"),
        (3, 6, False, "rejected"),
        (3, 6, True, "no_answer"),
        (1, 12, True, "rejected"),
    ],
)
def test_refusals_after_a_partition_are_not_its_cause(n_cut, n_refused, has_ended, cause):
    asks = ["a1 became candidate at term {t}", "a1 received MsgVoteResp from a1 at term {t}"]
    asks += ["a1 [logterm: 2, index: 9] sent MsgVote request to b2 at term {t}"]
    lines = repeated(
        n_cut + n_refused, *asks, "a1 received MsgVoteResp rejection from b2 at term {t}"
    )
    lines = [
        (second, line) for second, line in lines if second >= 2 * n_cut or "reject" not in line
    ]
    lines += [(40, "raft.node: a1 elected leader b2 at term 30")] * has_ended
    assert judge(a=lines).findings[0].evidence["causes"][0]["cause"] == cause


@pytest.mark.parametrize(("times_out", "cause"), [(False, "transfer"), (True, "unknown")])
def test_a_candidacy_without_a_timeout_is_a_transfer(times_out, cause):
    timeout = "heartbeat timeout reached, starting election: last-leader-addr="
    state = 'entering {0} state: node="Node at h{1}:7000 [X]" term={2}'.format
    a = [(0, timeout), (0, state("candidate", 1, 2)), (0, "election won: term=2 tally=2")]
    a += [(60, configure(1, "")[1])]
    b = [*at(0, configure(2, servers(1, 2))), *[(59, timeout)] * times_out]
    b += [(59, state("candidate", 2, 3)), (60, "election won: term=3 tally=2")]
    assert [loss["cause"] for loss in judge(a=a, b=b).leadership[0]["losses"]] == [cause]


def test_a_leader_that_lost_its_quorum_has_not_handed_over():
    state = 'entering {0} state: node="Node at h{1}:7000 [X]" term={2}'.format
    logs = {1: [(0, "heartbeat timeout reached, starting election: last-leader-addr=")], 2: []}
    for term in range(2, 10):
        node, second = 1 + term % 2, 2 * term
        logs[node] += [
            (second, state("candidate", node, term)),
            (second, f"election won: term={term} tally=2"),
            (second + 1, "failed to contact quorum of nodes, stepping down"),
            (second + 1, state("follower", node, term)),
        ]
    found = {finding.code: finding for finding in judge(a=logs[1], b=logs[2]).findings}
    assert found["raft.flapping_leader"].evidence["changes"] == 8


def test_a_new_member_that_misses_the_forced_node_at_its_start_is_no_other_side():
    d = [(129, MISSES_A), *start(130, "d4", 0, "ad")]
    assert grave(judge(a=FORCED, b=[*B_LEADS, *d], c=follow("c3"))) == []


@pytest.mark.parametrize(("second", "expected"), [(110, [(SPLIT, "error")]), (128, [])])
def test_a_line_without_a_node_is_a_witness_unless_another_node_starts_then(second, expected):
    lines = [*FORCED, *B_LEADS, *follow("c3"), (second, MISSES_A), *start(130, "c3", 2, "abc")]
    assert grave(check(timed(sorted(lines, key=lambda line: line[0])))) == expected


def test_other_logs_without_an_election_leave_it_to_the_clocks():
    others = {
        n: [(0, f"{node} [commit: 9] restored snapshot ["), (115, MISSES_A)]
        for n, node in (("b", "b2"), ("c", "c3"))
    }
    assert grave(judge(a=FORCED, **others)) == [(SPLIT, "minor")]


def test_two_nodes_that_are_forced_at_once_are_split():
    b = [*B_LEADS, (100, FORCES[0][1].replace("a1", "b2")), *start(100, "b2", 3, "b")]
    assert grave(judge(a=FORCED, b=[*b, (101, "b2 became leader at term 4")])) == [(SPLIT, "error")]


@pytest.mark.parametrize(
    ("error", "expected"), [("connection refused", "damage"), ("i/o timeout", "error")]
)
def test_the_others_start_again_after_the_forced_node_was_killed(error, expected):
    b = [*B_LEADS, *start(200, "b2", 2, "abc"), (202, "b2 became leader at term 4")]
    b += [(205, MISSES_A.replace("i/o timeout", error))]
    assert grave(judge(a=FORCED, b=b, c=follow("c3"))) == [(SPLIT, expected)]


def test_an_excerpt_of_hashicorp_raft_shows_its_leader_by_what_it_sends():
    lost = "heartbeat timeout reached, starting election: last-leader-addr=h2:7000"
    asks = 'entering candidate state: node="Node at h1:7000 [Candidate]" term=3'
    fails = 'failed to make requestVote RPC: target="{Voter n2 h2:7000}" error="i/o timeout"'
    leader = repeated(20, 'failed to heartbeat to: peer=h1:7000 error="i/o timeout"')
    cut_off = [(0, lost), *repeated(6, asks, fails, every=3)]
    assert "works without this node" in judge(a=cut_off, b=leader).findings[0].advice
    alone = [*at(20, configure(1, servers(1))), (21, "election won: term=3 tally=1")]
    assert grave(judge(a=[*cut_off, *alone], b=leader)) == [(SPLIT, "error")]


@pytest.mark.parametrize(
    ("next_index", "had_caught_up", "is_lost"),
    [(2, True, True), (3, True, False), (2, False, False)],
)
def test_a_leader_goes_back_to_the_first_entry_of_a_follower(next_index, had_caught_up, is_lost):
    peer = 'peer="{Voter n2 h2:7000}"'
    lines = [
        (0, "election won: term=2 tally=2"),
        *[(1, f"pipelining replication: {peer}")] * had_caught_up,
    ]
    report = judge(
        a=[*lines, (60, f"appendEntries rejected, sending older logs: {peer} next={next_index}")]
    )
    assert [found.evidence["node"] for found in report.findings] == ["h2:7000"] * is_lost


def test_a_node_that_has_started_blank_too_does_not_prove_a_loss():
    b = [COUNTED, *start(61, "b2", 2, "abc"), (70, MISSES_A)]
    assert (LOST, "error") not in grave(judge(a=[WINS, *start(60, "a1", 2, "abc")], b=b))


@pytest.mark.integration
def test_many_notes_on_new_runs_fail_nothing():
    lives = (
        [*start(9 * n, "a1", 0, "a"), (9 * n, "a1 became leader at term 2")] for n in range(110)
    )
    report = judge(a=[line for life in lives for line in life])
    assert (report.counts, report.verdict) == ({LOST: 109}, Verdict.UNKNOWN)


def test_a_follower_that_misses_the_growth_of_its_cluster_has_left_nothing():
    grows = f'updating configuration: command=AddVoter servers="{servers(1, 2, 3, 4, 5)}"'
    a = [*at(0, configure(1, servers(1, 2))), (60, "election won: term=3 tally=3")]
    c = [*at(5, configure(3, servers(1, 2, 3))), (90, "election won: term=4 tally=3")]
    assert grave(judge(a=a, b=[*at(0, configure(2, servers(1, 2))), (9, grows)], c=c)) == []
