"""Which lines are of which member, cluster and run: each kind of evidence, and its absence."""

import pytest
from tests.support.consensus_verdicts import failed
from tests.support.paths import ROOT
from tests.support.raft_logs import (
    PREFIXES,
    check,
    configure,
    election,
    hclog,
    hclog_json,
    start,
    timed,
    vote,
    zap,
)

import spanproof

LEADERS, TERMS = "raft.election_safety", "raft.term_monotonic"
SERVERS = "[" + " ".join(f"{{Suffrage:Voter ID:n{n} Address:h{n}:7000}}" for n in (1, 2, 3)) + "]"


@pytest.fixture
def files(tmp_path):
    def write(by_name):
        for name, lines in by_name.items():
            (tmp_path / name).parent.mkdir(exist_ok=True)
            (tmp_path / name).write_text("".join(f"{line}\n" for line in lines))
        return [tmp_path / name for name in by_name]

    return write


def leads(second, node, term):
    return second, f"{node} became leader at term {term}"


def reason(report, code):
    return next(row.reason for row in report.checks if row.check == code)


def test_a_replaced_member_hides_no_second_leader(files):
    a = [*start(0, "a1", 0, "abc"), *start(60, "d4", 0, "bcd"), leads(70, "d4", 3)]
    b = [*start(0, "b2", 0, "abc"), leads(71, "b2", 3)]
    (finding,) = spanproof.check(files({"a.log": timed(a), "b.log": timed(b)})).findings
    assert (finding.code, finding.evidence["nodes"]) == (LEADERS, ["d4", "b2"])


@pytest.mark.integration
@pytest.mark.parametrize("older", ["a.log.1", "previous.log", "z/a.log"])
@pytest.mark.parametrize("has_times", [True, False])
def test_an_older_file_hides_none_and_keeps_its_name_in_the_finding(files, older, has_times):
    form = "2026-01-05T{0}.000Z {1}" if has_times else "{1}"
    logs = {"a.log": [leads(90, "a1", 7)], older: [leads(5, "a1", 3)], "b.log": [leads(6, "b2", 3)]}
    report = spanproof.check(files({name: timed(lines, form) for name, lines in logs.items()}))
    assert report.counts == {LEADERS: 1}
    assert f"{older}:1 and " in report.findings[0].message


@pytest.mark.integration
@pytest.mark.parametrize(
    "quiet",
    [zap("compacted", **{"local-member-id": "a1"}), "2026-01-05 10:00:00.1 I | mvcc: compacted"],
)
def test_a_rotated_file_without_an_election_is_read(files, quiet):
    logs = {"a.log": [quiet], "a.log.1": timed([leads(0, "a1", 3), leads(0, "b2", 3)])}
    assert failed(files(logs)) == {LEADERS}
    assert reason(check([quiet]), LEADERS) == "the log shows no election and no term"


def test_a_term_that_falls_between_two_files_is_no_violation(files):
    first, second = timed([leads(0, "a1", 9)]), timed([(50, "a1 became follower at term 4")])
    assert failed(files({"a.log": [*first, *second]})) == {TERMS}
    assert failed(files({"a.log": second, "a.log.1": first})) == set()


def test_one_node_twice_at_once_is_of_two_runs(files):
    def run(leader, late):
        lines = [(late, "a1 became follower at term 2"), leads(5, leader, 3)]
        return timed([*lines, (9, "a1 became follower at term 4")])

    report = spanproof.check(files({"one.log": run("b2", 0), "two.log": run("c3", 1)}))
    assert not report.counts
    assert "neither file continues the other" in reason(report, LEADERS)
    logs = {"1/a.log": run("b2", 0), "1/d.log": timed([leads(5, "d4", 3)]), "2/a.log": run("c3", 1)}
    (finding,) = spanproof.check(files(logs)).findings
    assert finding.evidence["nodes"] == ["b2", "d4"]


def test_a_merged_file_beside_its_parts_counts_no_line_twice(files):
    a, b = [*start(0, "a1", 0, "ab"), leads(5, "a1", 2)], start(1, "b2", 0, "ab")
    logs = {"a.log": timed(a), "b.log": timed(b)}
    alone = spanproof.check(files(logs))
    both = spanproof.check(files(logs | {"all.log": timed(sorted(a + b, key=lambda x: x[0]))}))
    assert [row.verdict for row in both.checks] == [row.verdict for row in alone.checks]
    assert (both.counts, len(both.leadership)) == ({}, 1)


@pytest.mark.parametrize(("other", "n_clusters"), [("c1", 1), ("c2", 2)])
def test_cluster_ids_join_and_separate(other, n_clusters):
    def member(node, cluster):
        return [(0, f"starting member {node} in cluster {cluster}"), leads(1, node, 2)]

    report = check(timed([*member("a1", "c1"), *member("b2", other)]))
    assert (len(report.leadership), LEADERS in report.counts) == (n_clusters, n_clusters == 1)


def restore(restored, *, old_goes_on=False, voters="abc"):
    """a1 led term 2. The restored nodes start in term 1, and b2 wins term 2."""
    lines = [line for node in ("a1", "b2", "c3") for line in start(0, node, 0, "abc")]
    lines += [(1, "a1 became candidate at term 2"), leads(1, "a1", 2)]
    lines += [vote(1, node, "a1", 2) for node in ("b2", "c3")]
    lines += [line for node in restored for line in start(60, node, 1, voters)]
    lines += [leads(62, "b2", 2), *[(70, "a1 became follower at term 2")] * old_goes_on]
    return check(timed(lines))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("report", "is_new_run"),
    [
        (lambda: restore(["a1", "b2", "c3"]), True),
        (lambda: restore(["b2", "c3"]), True),  # the third is not started yet
        (lambda: restore(["b2"], voters="b"), True),  # as a cluster of one
        (lambda: restore(["b2"]), False),
        (lambda: restore(["b2", "c3"], old_goes_on=True), False),
    ],
)
def test_a_restore_is_a_new_run_unless_the_old_one_goes_on(report, is_new_run):
    report = report()
    assert len(report.leadership) == 1 + is_new_run
    assert (LEADERS in report.counts) != is_new_run
    assert ("started anew after term 2" in report.text()) == is_new_run


def test_a_restore_whose_first_leader_has_a_new_term_is_a_new_run_too():
    lines = [vote(1, "b2", "a1", 2), leads(1, "a1", 2)]
    lines += [*start(60, "a1", 1, "ab"), *start(60, "b2", 1, "ab")]
    report = check(timed([*lines, (61, "b2 became candidate at term 2"), leads(64, "a1", 3)]))
    assert [(one.code, one.severity.label) for one in report.findings] == [
        ("raft.lost_state", "note")
    ]


@pytest.mark.parametrize("seconds", [-3600, -30, 0, 30, 3600])
@pytest.mark.parametrize("skewed", ["a1", "b2", "c3"])
def test_a_restore_without_shared_moments_is_unknown_whatever_the_clocks(skewed, seconds):
    logs = {
        "a1": [*start(0, "a1", 0, "abc"), leads(1, "a1", 2), (55, "a1 became follower at term 2")],
        "b2": [*start(0, "b2", 0, "abc"), (1, "b2 became follower at term 2")],
        "c3": [*start(0, "c3", 0, "abc"), (1, "c3 became follower at term 2")],
    }
    logs["b2"] += [*start(60, "b2", 1, "abc"), leads(62, "b2", 2)]
    logs["c3"] += start(60, "c3", 1, "abc")
    logs[skewed] = [(second + seconds, line) for second, line in logs[skewed]]
    report = check(f"{node}-1 | {line}" for node, own in logs.items() for line in timed(own))
    assert report.verdict is spanproof.Verdict.UNKNOWN
    assert "depends on the clocks of nodes a1, b2, c3" in reason(report, LEADERS)


def test_an_empty_file_is_skipped_only_among_logs(files):
    logs = {"a.log.1": timed([leads(0, "a1", 3), leads(0, "b2", 3)]), "a.log": []}
    assert failed(files(logs)) == {LEADERS}
    for others in ([], [ROOT / "examples/shop/recorded/one.jsonl.gz"]):
        with pytest.raises(spanproof.TraceError, match="empty file"):
            spanproof.check([*others, *files({"a.log": []})])


def test_a_node_that_lags_and_hears_of_an_old_leader_begins_no_run():
    lines = [leads(0, "a1", 3), leads(5, "b2", 4), *start(9, "c3", 2, "abc")]
    assert (
        len(check(timed([*lines, (10, "raft.node: c3 elected leader a1 at term 3")])).leadership)
        == 1
    )


@pytest.mark.parametrize(("n_restarts", "is_new_run"), [(3, True), (2, False)])
def test_a_silent_follower_of_hashicorp_raft_may_still_run(files, n_restarts, is_new_run):
    def lines(n):
        wins = ["election won: term=2 tally=2"]
        own = [(0, line) for line in (*configure(n, SERVERS), *wins * (n == 1))]
        if n <= n_restarts:
            own += [(60, line) for line in (*configure(n, SERVERS), *wins * (n == 2))]
        return timed((second + 2 * line.startswith("election"), line) for second, line in own)

    assert (failed(files({f"n{n}.log": lines(n) for n in (1, 2, 3)})) == set()) == is_new_run


@pytest.mark.parametrize("prefix", ["compose", "kubectl"])
def test_a_prefix_and_an_address_are_one_node(prefix):
    asks = 'entering candidate state: node="Node at h1:7000 [Candidate]" term={}'
    refuses = "rejecting vote request since node is not a voter: from=h1:7000"
    lines = []
    for n in range(6):
        (asked, refused) = timed([(3 * n, asks.format(n + 5)), (3 * n, refuses)])
        lines += [PREFIXES[prefix].format("s1", asked), PREFIXES[prefix].format("s2", refused)]
    (finding,) = check(lines).findings
    assert [cause["cause"] for cause in finding.evidence["causes"]] == ["not_in_configuration"]
    assert not any("more such" in detail for detail in finding.details)


@pytest.mark.integration
def test_json_that_names_no_node_has_no_falling_term_but_can_have_two_leaders():
    def merged(*terms):
        return check(line for term in terms for line in election("h", term, hclog_json))

    assert not merged(4, 3).counts
    assert "several nodes' lines" in reason(merged(4, 3), TERMS)
    assert merged(4, 4).counts == {LEADERS: 1}
    assert "several nodes' lines" not in reason(merged(4), LEADERS)
    assert failed("".join(f"{x}\n" for t in (4, 3) for x in election("h", t, hclog)).encode()) == {
        TERMS
    }


def test_no_node_fails_to_reach_itself():
    lines = [(0, "b2 became leader at term 2"), (0, "raft.node: a1 elected leader b2 at term 2")]
    lines += [(1, "b2 [term: 2] ignored a MsgVote message with lower term from c3 [term: 1]")]
    for n in range(8):
        lines += [(2 + 3 * n, "a1 became pre-candidate at term 2")]
        lines += [(3 + 3 * n, "health check for peer a1 could not connect: i/o timeout")]
    (finding,) = check(timed(lines)).findings
    assert finding.details[0].startswith("A node could not reach a1")
    assert "node b2 had a leader" in finding.details[1]


@pytest.mark.integration
def test_a_file_that_may_continue_another_is_named(files):
    logs = {f"n{n}.log": timed((0, line) for line in configure(n, SERVERS)) for n in (1, 2, 3)}
    later = timed([(90, "failed to heartbeat to: peer=h2:7000")])
    assert "more.log counts as a node" in reason(
        spanproof.check(files(logs | {"more.log": later})), LEADERS
    )
    assert "counts as" not in reason(spanproof.check(files(logs | {"n1.log.2": later})), LEADERS)
