"""Codes of `consensus`: each error is a property, and a row of the report."""

from __future__ import annotations

from typing import Final

from spanproof.findings import Code, Harm

CODES: Final[dict[str, Code]] = {
    "raft.one_vote_per_term": Code.of(
        Harm.ERROR,
        "a node voted for two candidates in one term",
        "Both candidates can then win the election for that term.",
        "Write the vote to disk before responding, reload it after a restart, and reject other "
        "candidates in that term.",
    ),
    "raft.election_safety": Code.of(
        Harm.ERROR,
        "two nodes became leader in the same term",
        "The two leaders can create different entries with the same index and term.",
        "Check raft.one_vote_per_term and raft.votes_suffice for the cause.",
    ),
    "raft.votes_suffice": Code.of(
        Harm.ERROR,
        "a node became leader without a majority of votes",
        "Another node can win the same term with the remaining votes.",
        "Count each voter once, count only votes of the current term, and require both majorities "
        "in a joint configuration.",
    ),
    "raft.leader_append_only": Code.of(
        Harm.ERROR,
        "a leader deleted or overwrote an entry in its own log",
        "Followers may still store the old entry with the same index and term.",
        "Make a leader step down before it handles another leader's AppendEntries.",
    ),
    "raft.log_matching": Code.of(
        Harm.ERROR,
        "two logs differ at or before an entry with the same index and term",
        "The consistency check of AppendEntries then accepts logs that differ.",
        "Check prevLogIndex and prevLogTerm before appending, and discard conflicting entries when "
        "installing a snapshot.",
    ),
    "raft.leader_completeness": Code.of(
        Harm.ERROR,
        "a new leader lacks a committed entry",
        "The leader will overwrite that entry on its followers, so an acknowledged write is lost.",
        "Vote only for a candidate whose log is at least as up-to-date (last term, then last "
        "index); count replicas only for entries of the current term.",
    ),
    "raft.state_machine_safety": Code.of(
        Harm.ERROR,
        "two different entries were applied at the same index",
        "The replicas now have different states.",
        "Fix the first finding, and never let a follower commit beyond the last entry that "
        "AppendEntries matched.",
    ),
    "raft.commit_rule": Code.of(
        Harm.ERROR,
        "a leader committed an entry too early",
        "A later leader can overwrite that entry.",
        "Advance the commit index only to an entry of the leader's current term that a majority "
        "has stored.",
    ),
    "raft.term_monotonic": Code.of(
        Harm.ERROR,
        "a node's term decreased",
        "The node can vote a second time in an old term, or follow a deposed leader.",
        "Write the term to disk before responding, and reject messages with a lower term.",
    ),
    "raft.commit_monotonic": Code.of(
        Harm.ERROR,
        "a node's commit index decreased",
        "The node treats entries as uncommitted although clients may have seen them committed.",
        "Set the commit index to the maximum of its old value and the new one.",
    ),
    "raft.applied_monotonic": Code.of(
        Harm.ERROR,
        "a node applied entries out of order",
        "The state machine ran a command twice or skipped one.",
        "Apply entries in order from lastApplied + 1, and update lastApplied when a snapshot is "
        "installed.",
    ),
    "raft.durable_before_answer": Code.of(
        Harm.ERROR,
        "a node responded before its state was on disk",
        "A crash can then undo a vote or lose an entry that other nodes rely on.",
        "Fsync the term, the vote and the entries before responding, and check that the disk "
        "honours fsync.",
    ),
    "raft.implementation_panic": Code.of(
        Harm.ERROR,
        "an assertion in the Raft implementation failed",
        "The implementation reached a state that its authors consider impossible.",
        "Check earlier findings for the cause, and whether the node lost or restored its data.",
    ),
    "raft.leader_undisturbed": Code.of(
        Harm.ERROR,
        "a node deposed the leader without winning a pre-vote",
        "A partitioned node disrupts a healthy cluster each time it reconnects.",
        "Increment the term only after a majority has granted the pre-vote.",
    ),
    "raft.progress": Code.of(
        Harm.ERROR,
        "a correct node committed nothing after the faults ended",
        "The cluster is unavailable although a majority of nodes can communicate.",
        "Make a leader step down when it cannot reach a majority, and check that election timeouts "
        "are randomized.",
    ),
    "raft.endless_elections": Code.of(
        Harm.FAILURE,
        "a node starts one election after another and does not win",
        "The node serves no writes meanwhile, and neither does the cluster unless others lead it.",
        "Check that a majority of the voters run and can reach each other, and add their logs.",
    ),
    "raft.no_leader": Code.of(
        Harm.FAILURE,
        "a node knows no leader",
        "The node serves no writes meanwhile, and neither does the cluster unless others lead it.",
        "Check that a majority of the voters run and can reach each other, and add their logs.",
    ),
    "raft.flapping_leader": Code.of(
        Harm.FAILURE,
        "the leader changes again and again",
        "Requests fail or wait during every election.",
        "Check the nodes' disk latency, CPU load and network delay against the election timeout.",
    ),
    "raft.lagging_node": Code.of(
        Harm.FAILURE,
        "a node does not catch up with its leader",
        "The node has stale data. If it is a voter, the cluster survives one failure fewer.",
        "Compare the node's log with the leader's, and check its disk and the network between "
        "them.",
    ),
    "raft.split_cluster": Code.of(
        Harm.ERROR,
        "a node leads a cluster of its own while the others keep their leader",
        "Both sides take writes, and their data can no longer be joined.",
        "Stop one side, save its data, and add its nodes to the other side as new members with "
        "empty data directories.",
    ),
    "raft.lost_state": Code.of(
        Harm.ERROR,
        "a node started again without its term, vote or log",
        "The node can vote twice in a term, or help to elect a leader that lacks committed writes.",
        "Remove the node from the cluster, empty its data directory, and add it as a new member; "
        "keep that directory on a volume that outlives a restart.",
    ),
    "paxos.agreement": Code.of(
        Harm.ERROR,
        "two different values were chosen",
        "Learners act on different decisions.",
        "Check paxos.value_rule and paxos.promise_kept for the cause; count acceptances per "
        "proposal number, not per value.",
    ),
    "paxos.validity": Code.of(
        Harm.ERROR,
        "a value was chosen that no node proposed",
        "The protocol invented or corrupted a value.",
        "Check how values are copied into promises and accept requests.",
    ),
    "paxos.promise_kept": Code.of(
        Harm.ERROR,
        "an acceptor broke its promise",
        "An old proposal can still be chosen after a newer one has completed phase 1.",
        "Write the promise to disk before responding, and reject every lower-numbered proposal.",
    ),
    "paxos.value_rule": Code.of(
        Harm.ERROR,
        "a proposer ignored the accepted value that its promises reported",
        "A value that is already chosen can be replaced.",
        "Propose the value of the highest-numbered accepted proposal in the promises, if there is "
        "one.",
    ),
    "paxos.one_value_per_proposal": Code.of(
        Harm.ERROR,
        "one proposal number was used for two values",
        "Acceptors can then store different values under the same proposal number.",
        "Write each new proposal number to disk before starting phase 1.",
    ),
    "paxos.majority_before_decide": Code.of(
        Harm.ERROR,
        "phase 2 began without a majority of promises",
        "The proposer may have missed a value that is already chosen.",
        "Count each acceptor once, and count only promises for this proposal number.",
    ),
    "paxos.chosen_value_stays": Code.of(
        Harm.ERROR,
        "a higher-numbered proposal has a value other than the chosen one",
        "If a majority accepts that proposal, two values are chosen.",
        "Check paxos.value_rule and paxos.promise_kept for the cause.",
    ),
    "paxos.progress": Code.of(
        Harm.ERROR,
        "a correct node learned no value after the faults ended",
        "Clients that wait for the decision wait forever.",
        "Accept a proposal whose number equals the promised one, and make proposers back off for a "
        "random time.",
    ),
    "broadcast.no_creation": Code.of(
        Harm.ERROR,
        "a message was delivered that no node broadcast",
        "The application acts on a message that was invented or corrupted.",
        "Check how messages are identified and copied.",
    ),
    "broadcast.no_duplication": Code.of(
        Harm.ERROR,
        "a node delivered a message twice",
        "The message takes effect twice.",
        "Remember the ids of delivered messages, and keep them across restarts.",
    ),
    "broadcast.agreement": Code.of(
        Harm.ERROR,
        "a correct node never delivered a message that another node delivered",
        "Correct nodes end up in different states.",
        "Make every node relay each message that it delivers until the other nodes acknowledge it.",
    ),
    "broadcast.causal_order": Code.of(
        Harm.ERROR,
        "a message was delivered before a message that it depends on",
        "A node can see a reply before the message that it answers.",
        "Delay a message until all messages in its vector clock are delivered, including the "
        "sender's own earlier ones.",
    ),
    "broadcast.total_order": Code.of(
        Harm.ERROR,
        "nodes delivered messages in different orders",
        "Replicas that apply the messages end up in different states.",
        "Deliver messages in the order that consensus decided, without gaps.",
    ),
    "commit.atomicity": Code.of(
        Harm.ERROR,
        "a transaction was both committed and aborted",
        "Only some of the transaction's changes take effect.",
        "Write the decision to disk before announcing it, and never let a participant abort on its "
        "own after voting yes.",
    ),
    "commit.all_prepared": Code.of(
        Harm.ERROR,
        "a transaction was committed although a participant never prepared it",
        "That participant may be unable to commit.",
        "Commit only after every participant has voted yes.",
    ),
    "commit.termination": Code.of(
        Harm.ERROR,
        "a correct node neither committed nor aborted a transaction",
        "The node keeps holding the transaction's locks.",
        "Make prepared participants query the coordinator until they learn the decision.",
    ),
    "consensus.agreement": Code.of(
        Harm.ERROR,
        "two different values were decided",
        "Nodes act on different decisions.",
        "Check that any two quorums intersect, and that later rounds keep a value that may already "
        "be decided.",
    ),
    "consensus.validity": Code.of(
        Harm.ERROR,
        "the decided value was not the input of any node",
        "The protocol invented or corrupted a value.",
        "Take estimates only from inputs and messages, and flip a coin only after seeing both "
        "values.",
    ),
    "consensus.termination": Code.of(
        Harm.ERROR,
        "a correct node did not decide after the faults ended",
        "Clients that wait for the decision wait forever.",
        "Wait only for a majority, and resend messages until they are acknowledged.",
    ),
    "detector.eventual_agreement": Code.of(
        Harm.ERROR,
        "the correct nodes do not agree on one correct leader",
        "Protocols that need a leader make no progress.",
        "Make timeouts longer than the network delay, and suspect nodes that stop responding.",
    ),
    "node.panic": Code.of(
        Harm.ERROR,
        "a node raised an exception",
        "The node stopped on a state or message that its code does not handle.",
        "Replay the run and read the error.",
    ),
}
