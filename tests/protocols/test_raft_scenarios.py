"""Our Raft does what the scenarios of etcd and CCF assert, but for the differences listed here."""

import pytest
from tests.support import ccf_scenarios, etcd_scenarios

from spanproof.experiments.verdicts import judged
from spanproof.protocols.raft.mutants import MUTANTS

# Scenario → how many of its comparisons agree, at least.
ETCD = {
    "async_storage_writes": 83,
    "campaign": 31,
    "checkquorum": 44,
    "confchange_disable_validation": 16,
    "confchange_v1_add_single": 28,
    "confchange_v1_remove_leader_stepdown": 54,
    "confchange_v2_add_double_auto": 85,
    "confchange_v2_add_single_auto": 28,
    "confchange_v2_add_single_explicit": 55,
    "confchange_v2_replace_leader": 136,
    "forget_leader": 157,
    "forget_leader_prevote_checkquorum": 81,
    "lagging_commit": 23,
    "prevote": 39,
    "probe_and_replicate": 107,
    "replicate_pause": 52,
    "single_node": 12,
    "slow_follower_after_compaction": 35,
    "snapshot_succeed_via_app_resp": 39,
}
CCF = {
    "ackuracy": 12,
    "bad_network": 15,
    "candidate_viability": 20,
    "check_quorum_012_0": 13,
    "check_quorum_0_012": 12,
    "election_while_reconfiguration": 13,
    "fancy_election.1": 9,
    "liveness_through_conflict": 8,
    "multi_election": 13,
    "pre_vote_split": 16,
    "reconfiguration": 8,
    "reconnect": 10,
    "replicate": 6,
    "retire_backup": 10,
    "rollback_safety": 17,
    "soft_rollback": 8,
    "startup_2nodes": 4,
    "suffix_collision.1": 10,
    "suffix_collision.3": 9,
}

RETIREMENT = "CCF's removed nodes lead and vote through phases of retirement, ended by a command"
NOT_RUN = {
    "reconfig_01_12": RETIREMENT,
    "reconfig_01_el0_12": RETIREMENT,
    "reconfig_01_el0_23": RETIREMENT,
    "reconfig_01_el2_12": RETIREMENT,
    "reconfig_01_el2_23": RETIREMENT,
}

# These run with a new leader's no-op switched off, which CCF does not have.
WITHOUT_NO_OP = {
    "candidate_viability": "the no-op of view 4 would cost node 0 its votes for view 5",
    "rollback_safety": "node 1 would hold a no-op, and refuse node 0 its vote for view 4",
    "suffix_collision.3": "no-ops decide the elections that are to build the two branches",
}

GROUP_COMMIT = "one fsync of ours covers every write so far, so we commit an entry sooner"
APPENDED = "a configuration takes effect when it is appended, so another quorum commits it"
HEARTBEAT = "our heartbeat is an AppendEntries, and is itself rejected, a round earlier"
SNAPSHOT = "our heartbeat to a follower behind the snapshot is the snapshot, a round earlier"
ONE_CHANGE = "ours takes a change only when the last is committed, so followers hear of it later"
REMOVED = "ours steps down at the answer that commits its removal, before the next"
LOYAL = "our leader grants no pre-vote, even without check-quorum"
COMPACT = "ours compacts all that it has applied, not up to a given index"
REPAIR = "ours repairs the followers' logs with one request, so it commits a period sooner"
# (scenario, steps, aspects, why): comparisons that differ on purpose.
LEFT_OUT = [
    ("async_storage_writes", (20, 22, 26, 28), ("commit",), GROUP_COMMIT),
    ("confchange_v1_remove_leader_stepdown", (12, 14), ("commit", "configuration"), APPENDED),
    ("confchange_v1_remove_leader_stepdown", (12, 13), ("role", "leader"), APPENDED),
    ("confchange_v1_remove_leader_stepdown", (13,), ("voter",), APPENDED),
    ("confchange_v1_remove_leader_stepdown", (16,), ("commit",), REMOVED),
    ("confchange_v2_add_double_auto", (6, 16, 17), ("commit", "configuration"), APPENDED),
    ("prevote", (15,), ("pre-vote granted",), LOYAL),
    ("replicate_pause", (25, 27), ("rejections",), HEARTBEAT),
    ("slow_follower_after_compaction", (19,), ("log",), COMPACT),
    ("snapshot_succeed_via_app_resp", (11,), ("commit",), SNAPSHOT),
    ("snapshot_succeed_via_app_resp", (13,), ("match", "probing"), SNAPSHOT),
    ("probe_and_replicate", (73,), ("rejections",), "the paper's hint skips one term at a time"),
    ("candidate_viability", (81,), ("commit_idx",), REPAIR),
    ("pre_vote_split", (17, 20), ("commit_idx",), ONE_CHANGE),
    ("retire_backup", (15, 16), ("commit_idx",), ONE_CHANGE),
]


def run(name, **changes):
    if name in ETCD:
        return etcd_scenarios.Etcd(etcd_scenarios.scenarios()[name], **changes)
    commands = ccf_scenarios.scenarios()[name]
    return ccf_scenarios.Ccf(commands, no_op=name not in WITHOUT_NO_OP, **changes)


def listed(name, table):
    return {
        (step, aspect)
        for scenario, steps, aspects, _why in table
        if scenario == name
        for step in steps
        for aspect in aspects
    }


def differences(cluster):
    return [each for each in cluster.comparisons if each.theirs != each.ours]


def unexplained(name, cluster):
    known = listed(name, LEFT_OUT)
    return [each for each in differences(cluster) if (each.step, each.aspect) not in known]


@pytest.mark.integration
@pytest.mark.parametrize("name", ETCD | CCF)
def test_our_raft_does_what_the_scenario_asserts(name):
    cluster = run(name)
    assert unexplained(name, cluster) == []
    different = differences(cluster)
    assert listed(name, LEFT_OUT) <= {(each.step, each.aspect) for each in different}
    assert len(cluster.comparisons) - len(different) >= (ETCD | CCF)[name]
    outcome = judged(cluster.world)
    assert (outcome.violations, outcome.undecided) == ([], {})
    assert "raft.election_safety" in outcome.passed


def test_the_tables_name_every_scenario_once():
    assert sorted(ETCD) == sorted(etcd_scenarios.scenarios())
    assert sorted([*CCF, *NOT_RUN]) == sorted(ccf_scenarios.scenarios())
    assert not ETCD.keys() & CCF.keys()
    assert {row[0] for row in LEFT_OUT} <= {*ETCD, *CCF}


def test_only_scenarios_of_retirement_are_not_run():
    for name, commands in ccf_scenarios.scenarios().items():
        assert any(command[0] == "cleanup_nodes" for command in commands) == (name in NOT_RUN)


@pytest.mark.parametrize("name", WITHOUT_NO_OP)
def test_with_its_no_op_our_raft_takes_another_course_safely(name):
    cluster = ccf_scenarios.Ccf(ccf_scenarios.scenarios()[name])
    assert unexplained(name, cluster)
    assert judged(cluster.world).violations == []


@pytest.mark.integration
@pytest.mark.parametrize(
    ("mutant", "name"),
    [
        ("no-up-to-date-check", "prevote"),
        ("index-before-term", "probe_and_replicate"),
        ("pre-vote-raises-term", "prevote"),
        ("no-check-quorum", "checkquorum"),
        ("joint-one-majority", "confchange_v2_add_double_auto"),
        ("vote-granted-twice", "suffix_collision.3"),
        ("half-quorum", "bad_network"),
        ("truncate-always", "ackuracy"),
        ("configuration-applied-late", "election_while_reconfiguration"),
    ],
)
def test_the_comparisons_catch_a_mutant(mutant, name):
    assert unexplained(name, run(name, node=MUTANTS[mutant].node))


@pytest.mark.parametrize(
    ("name", "wrong"),
    [
        ("checkquorum", {"check_quorum": False}),
        ("prevote", {"pre_vote": False}),
        ("replicate_pause", {"inflight": 4}),
        ("check_quorum_012_0", {"check_quorum": False}),
    ],
)
def test_the_comparisons_catch_a_wrong_setting(name, wrong):
    assert unexplained(name, run(name, **wrong))
