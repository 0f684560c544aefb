"""Terms, leaders and the time without one; and the notes on elections and flapping."""

import gzip
import json

import pytest
from tests.support.paths import ROOT
from tests.support.raft_logs import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    PREFIXES,
    check,
    repeated,
    tikv,
    timed,
)

import spanproof
from spanproof import Verdict
from spanproof.formats.journals.times import time_of
from spanproof.report import json_report

ENDLESS, NO_LEADER, FLAPPING = "raft.endless_elections", "raft.no_leader", "raft.flapping_leader"
SECOND_NS = 10**9


def causes(report):
    return [cause["cause"] for cause in report.findings[0].evidence["causes"]]


VOTER = "a1 [logterm: 4, index: 90, vote: 0] {} from b2 [logterm: 4, index: {}] at term 4"

# Three nodes on loopback. In turn: they start; the leader is killed and restarted; the leader is
# restarted three times; the leader is paused six times; both followers are killed.
STAGES = {
    "healthy": set(),
    "failover": set(),
    "rolling": set(),
    "flap": {FLAPPING},
    "quorum": {FLAPPING, ENDLESS},
}


@pytest.mark.extended
@pytest.mark.parametrize(
    ("name", "n_won"),
    [("etcd-3.4-capnslog", 11), ("etcd-3.4-zap-prevote", 11), ("consul-1.7", 11), ("vault-2.0", 9)],
)
def test_recorded_clusters(tmp_path, name, n_won):
    run = json.loads(gzip.decompress((ROOT / f"tests/data/raft/{name}.json.gz").read_bytes()))
    paths = [tmp_path / f"n{n}.log" for n in range(3)]
    for stage, lengths in run["stages"].items():
        for path, lines, n in zip(paths, run["logs"], lengths, strict=True):
            path.write_text("\n".join(lines[:n]) + "\n")
        report = spanproof.check(paths)
        assert set(report.counts) == STAGES[stage], stage
        if stage in ("rolling", "flap"):
            assert all(set(spanproof.check(path).counts) == STAGES[stage] for path in paths), stage
    (cluster,) = report.leadership
    assert len(cluster["leaders"]) == len(cluster["losses"]) == n_won
    lost = [loss["cause"] for loss in cluster["losses"]]
    assert (lost[0], lost[-1]) == ("restart", "quorum_lost")
    assert lost.count("transfer") == 3 * ("etcd" in name)  # etcd hands over when it is stopped
    assert sorted(node["ends_leaderless"] for node in cluster["nodes"].values()) == [0, 0, 1]
    assert causes(report)[0] == "unreachable"
    assert "connection refused" in report.findings[0].details[0]
    assert "1 of 3 voters, and a quorum needs 2" in report.findings[0].details[0]


FORMS = {
    "capnslog": "2026-01-05 {0}.000123 I | raft: {1}",
    "etcd 3.4": "raft2026/01/05 {0} INFO: {1}",
    "zap": '{{"level":"info","ts":"2026-01-05T{0}.000+0100","logger":"raft","msg":"{1}"}}',
    "zap console": "2026-01-05T{0}.000Z\tINFO\traft\traft/raft.go:1\t{1}",
    "logrus": 'time="2026-01-05T{0}.5Z" level=info msg="{1}" module=raft node.id=x7',
    "syslog": "Jan  5 {0} host etcd: {1}",
    "klog": "I0105 {0}.000001      17 raft.go:1] {1}",
    "CRI": '2026-01-05T{0}.1Z stderr F {{"level":"info","msg":"{1}"}}',
    "Docker": '{{"log":"INFO: {1}\\n","stream":"stderr","time":"2026-01-05T{0}.1Z"}}',
    "goreman": "{0} etcd1 | {1}",
    "journald": 'Jan 05 {0} host k3s[7]: {{"level":"info","msg":"{1}"}}',
}


@pytest.mark.integration
@pytest.mark.parametrize("form", FORMS)
def test_endless_pre_votes_in_every_form(form):
    asked = "a1 [logterm: 4, index: 9] sent MsgPreVote request to {} at term 4"
    lines = ("a1 became pre-candidate at term 4", "a1 received MsgPreVoteResp from a1 at term 4")
    report = check(timed(repeated(4, *lines, *map(asked.format, ("b2", "c3"))), FORMS[form]))
    (note,) = report.findings
    assert note.message.startswith(
        "node a1 started 4 pre-votes in 6 s, all in term 4, and won none"
    )
    assert "no answer from b2 and c3" in note.details[0]
    assert "1 of 3 voters" in note.details[0]


@pytest.mark.integration
@pytest.mark.parametrize("prefix", PREFIXES)
def test_a_prefix_names_the_node_of_a_line_without_one(prefix):
    lines = timed(repeated(3, "Election timeout reached, restarting election"))
    report = check(PREFIXES[prefix].format("s1", line) for line in lines)
    assert "s1" in report.findings[0].evidence["node"]


EXCERPTS = {
    "old hashicorp": (
        [
            "Node at 10.0.0.1:8300 [Candidate] entering Candidate state",
            "Failed to make RequestVote RPC to 10.0.0.2:8300: dial tcp 10.0.0.2:8300: i/o timeout",
        ],
        ENDLESS,
        "could not reach 10.0.0.2:8300 (i/o timeout)",
    ),
    "only failed requests": (
        ['failed to make requestVote RPC: target="{Voter n2 db-2.svc:8201}" error="EOF" term=7'],
        ENDLESS,
        "could not reach db-2.svc:8201 (EOF)",
    ),
    "only requests": (
        ["a1 [logterm: 4, index: 9] sent MsgVote request to b2 at term {t}"],
        ENDLESS,
        "does not show the cause",
    ),
    "refused pre-votes": (
        [CANDIDATE.replace("{t}", "7"), "pre-vote campaign failed, waiting for election timeout"],
        ENDLESS,
        "majority refused",
    ),
    "rejected pre-votes": (
        [
            "a1 became pre-candidate at term 4",
            "a1 received MsgPreVoteResp rejection from b2 at term 4",
            "a1 became follower at term 4",
        ],
        ENDLESS,
        "b2 rejected",
    ),
    "another cluster": (
        [
            "a1 is starting a new election at term {t}",
            "request sent was ignored (cluster ID mismatch: peer[b2]=77, local=88)",
        ],
        ENDLESS,
        "different cluster IDs",
    ),
    "a stale log": ([VOTER.format("rejected MsgVote", 89)], ENDLESS, "b2, whose log is behind"),
    "a vote given away": ([VOTER.format("rejected MsgVote", 90)], ENDLESS, "not show the cause"),
    "a lease": (
        [VOTER.format("ignored MsgPreVote", 90) + ": lease is not expired (remaining ticks: 3)"],
        ENDLESS,
        "still had a leader, and so refused to vote for node b2",
    ),
    "a live leader": (
        ["Rejecting vote request from 10.0.0.2:8300 since we have a leader: 10.0.0.3:8300"],
        ENDLESS,
        "refused to vote for node 10.0.0.2:8300",
    ),
    "an older term": (
        ["rejecting vote request since our last term is greater: candidate=h:1 last-term=4"],
        ENDLESS,
        "h:1, whose log is behind",
    ),
    "a stranger": (
        ["rejecting pre-vote request since node is not in configuration: from=h:1"],
        ENDLESS,
        "rejected node h:1 as not a voter",
    ),
    "dropped requests": (["a1 no leader at term 4; dropping index reading msg"], NO_LEADER, ""),
    "Consul": (['Coordinate update error: error="No cluster leader"'], NO_LEADER, ""),
    "no peers": (["no known peers, aborting election"], NO_LEADER, "knew no peers"),
    "no voter": (["not part of stable configuration, aborting election"], NO_LEADER, "no vote"),
    "lost quorums": (
        [LEADER, "failed to contact quorum of nodes, stepping down", FOLLOWER, CANDIDATE, LEADER],
        FLAPPING,
        "losing contact with a quorum",
    ),
    "only warnings": (
        [
            "Heartbeat timeout from h:1 reached, starting election",
            "Failed to contact quorum of nodes",
        ],
        {FLAPPING, NO_LEADER},
        "losing contact with a quorum",
    ),
    "a slow disk": (
        [
            "sync duration of 2.5s, expected less than 1s",
            "raft.node: a1 elected leader b{t} at term {t}",
        ],
        FLAPPING,
        "slow writes",
    ),
    "a disruptive node": (
        [
            "a1 [term: 1] received a MsgAppResp message with higher term from c3 [term: {t}0]",
            "a1 became follower at term {t}0",
            "a1 became leader at term {t}1",
        ],
        FLAPPING,
        "higher term from node c3 deposed",
    ),
}


@pytest.mark.integration
@pytest.mark.parametrize("name", EXCERPTS)
def test_excerpts(name):
    messages, code, cause = EXCERPTS[name]
    report = check(timed(repeated(4, *messages)))
    assert set(report.counts) == (code if isinstance(code, set) else {code})
    assert cause in " ".join(report.findings[0].details)
    assert report.verdict is Verdict.VIOLATED
    assert report.findings[0].message in report.text().splitlines()[0]


def test_a_line_without_an_election_passes_no_property():
    report = check(["agent: error=No cluster leader"])
    assert Verdict.HOLDS not in {row.verdict for row in report.checks}


def test_each_region_has_its_own_elections():
    lines = [tikv("became pre-candidate at term 6", 11, region=2) for _ in range(3)]
    report = check([*lines, tikv("became leader at term 6", 21, region=3)])
    assert [note.evidence["cluster"] for note in report.findings] == ["region 2"]
    assert [len(cluster["leaders"]) for cluster in report.leadership] == [0, 1]


START = (0, "newRaft a1 [peers: [], term: 4, commit: 0, applied: 0, lastindex: 0, lastterm: 0]")
ELECTED = "raft.node: a1 elected leader {} at term {}"
QUIET = {
    "a start that waits for its peers": [
        START,
        *repeated(20, "a1 became candidate at term {t}"),
        (41, ELECTED.format("b2", 30)),
    ],
    "a split vote": [*repeated(3, "a1 became candidate at term {t}"), (5, ELECTED.format("b2", 8))],
    "a follower that names no leader": [*repeated(3, CANDIDATE), (5, FOLLOWER)],
    "a log that goes on": [*repeated(2, CANDIDATE), (600, "snapshot complete")],
    "a late error": [(0, "New leader elected: payload=n2"), (1, "No cluster leader")],
    "a request that fails after the election": [
        (0, LEADER),
        *repeated(3, "Failed to make RequestVote RPC to h:1: EOF"),
    ],
    "old announcements": [(0, f"New leader elected: payload=n{k % 2}") for k in range(8)],
    "a rolling restart of five": [(30 * k, ELECTED.format(f"b{k}", 5 + k)) for k in range(6)],
    "a change every hour": [(3600 * k, ELECTED.format(f"b{k % 2}", 5 + k)) for k in range(9)],
    "transfers": repeated(
        8,
        "a1 [term 1] received MsgTimeoutNow from b2 and starts an election to get leadership.",
        "a1 became candidate at term {t}",
        "a1 became leader at term {t}",
    ),
}


@pytest.mark.integration
@pytest.mark.parametrize("name", QUIET)
def test_ordinary_life_has_no_note(name):
    report = check(timed(QUIET[name]))
    assert report.counts == {}
    assert "at the end no leader" not in report.text()


def test_an_outage_that_ended_is_measured():
    lost = [(0, ELECTED.format("b2", 4)), *repeated(9, "a1 became candidate at term {t}", start=60)]
    report = check(timed([*lost, (90, ELECTED.format("c3", 14))]))
    assert "9 elections in 30 s, from term 5 to 13, without winning" in report.findings[0].message
    assert json_report.content(report)["leadership"] == [
        {
            "summary": "terms 4 to 14; 2 elections won (by b2 and c3), the last by c3 in term 14; "
            "leaderless for 30 s in all; this is only what node a1 knew",
            "first_term": 4,
            "last_term": 14,
            "leaders": [{"node": "b2", "term": 4}, {"node": "c3", "term": 14}],
            "losses": [
                {
                    "summary": "node a1 lost its leader b2 of term 4: it started an election, and "
                    "the log does not show the cause (line 2)",
                    "leader": "b2",
                    "term": 4,
                    "cause": "unknown",
                    "lines": [{"line": 2}],
                }
            ],
            "nodes": {
                "a1": {"elections": 9, "leaderless_ns": 30 * SECOND_NS, "ends_leaderless": False}
            },
            "cut_off": [],
            "forced": [],
        }
    ]
    assert all("leaderless for 30 s" in form for form in (report.text(), report.markdown()))


def test_the_page_has_the_summary():
    from spanproof.report.banner import describe_faults, describe_outcome

    report = check(timed(repeated(3, CANDIDATE)))
    outcome = describe_outcome(report, describe_faults(report))
    assert "no leader for 4 s" in str(outcome.caveats[0])


def test_lines_without_times_are_counted():
    report = check(f"a1 became candidate at term {term}" for term in range(3))
    assert report.leadership[0]["nodes"]["a1"]["leaderless_ns"] is None
    assert "no leader after 3 elections" in report.leadership[0]["summary"]


def test_a_log_with_its_newest_line_first():
    lines = timed([(0, ELECTED.format("b2", 4)), *repeated(4, "a1 became candidate at term {t}")])
    assert "4 elections in 6 s" in check(reversed(lines)).findings[0].message


def test_a_node_that_is_cut_off_is_not_the_whole_cluster():
    alone = repeated(20, "a1 became pre-candidate at term 4", start=5)
    others = [
        (0, "b2 became leader at term 4"),
        (50, "b2 [commit: 9] restored snapshot [index: 9]"),
    ]
    report = check(timed(sorted([*alone, *others])))
    assert "node b2 had a leader" in report.findings[0].details[-1]


def test_a_follower_has_the_leader_that_another_node_s_line_shows():
    def on(n, message):
        return message.replace("10.0.0.1", f"10.0.0.{n}")

    lines = []
    for k in range(4):
        lines += [(9 * k, on(k % 2, m.replace("{t}", str(k + 1)))) for m in (CANDIDATE, LEADER)]
        lines.append((9 * k + 8, on(k % 2, FOLLOWER)))
    (cluster,) = check(timed(lines)).leadership
    assert [node["leaderless_ns"] for node in cluster["nodes"].values()] == [0, 0]


def test_an_excerpt_that_ends_before_another_node_wins():
    lines = [*repeated(2, "a1 became candidate at term {t}"), (3, "b2 became leader at term 7")]
    assert check(timed(lines)).counts == {}


def test_endless_elections_have_a_row_only_if_they_fail_the_run():
    events = [{"event": "voted_for_self", "node": "a", "term": term} for term in range(1, 5)]
    lines = [json.dumps(line) for line in ({"recorded": ["became_leader"]}, *events)]
    report = check(lines)
    assert report.counts == {ENDLESS: 1}
    assert [row.check for row in report.checks if row.verdict is Verdict.VIOLATED] == [ENDLESS]
    assert ENDLESS not in {row.check for row in check(lines, fail_on="never").checks}
    assert check(lines[1:]).counts == {}  # it would not show a node that wins


@pytest.mark.parametrize(
    "line",
    [
        "2026-01-05T11:00:01.5+01:00 x",
        "[2026/01/05 05:00:01.500 -05:00] x",
        '{"level":"info","ts":1767607201.5}',
        '{"__REALTIME_TIMESTAMP" : "1767607201500000"}',
    ],
)
def test_times(line):
    assert time_of(line).ns == 1767607201_500_000_000


def campaign(node, second, term, logterm, peers):
    asking = f"{node} [logterm: {logterm}, index: 9] sent MsgVote request to {{}} at term {term}"
    return [
        (second, f"{node} became candidate at term {term}"),
        (second, f"{node} received MsgVoteResp from {node} at term {term}"),
        *((second, asking.format(peer)) for peer in peers),
    ]


@pytest.mark.parametrize(("logterm", "code"), [(4, ENDLESS), (898, NO_LEADER)])
def test_an_old_last_entry_shows_the_elections_before_an_excerpt(logterm, code):
    report = check(timed(campaign("a1", 0, 900, logterm, ["b2", "c3"])))
    assert set(report.counts) == {code}
    assert ("896 terms since term 4" in report.text()) is (code == ENDLESS)
    assert causes(report) == [], "the peers have had no time to answer"


def test_a_peer_that_logged_its_refusal_is_not_silent():
    refusal = "b2 [logterm: 4, index: 90, vote: 0] rejected MsgVote from a1 [logterm: 4, index: 9]"
    lines = [*campaign("a1", 0, 5, 4, ["b2"]), (0, f"{refusal} at term 5")]
    report = check(timed([*lines, (1, "a1 no leader at term 5; dropping index reading msg")]))
    assert causes(report) == ["stale_log"]


@pytest.mark.parametrize(("length", "is_flapping"), [(3, True), (20, False)])
def test_two_short_reigns_are_flapping_whichever_node_saw_them(length, is_flapping):
    lines = [
        (0, "raft.node: a1 elected leader c3 at term 5"),
        (length, "a1 became candidate at term 6"),
        (25, "raft.node: b2 elected leader a1 at term 8"),
        (25 + length, "b2 became candidate at term 9"),
    ]
    assert (FLAPPING in check(timed(lines)).counts) is is_flapping
