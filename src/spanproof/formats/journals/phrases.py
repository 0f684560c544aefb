"""The phrases by which a server's log shows who leads, and why no node does.

Sources: `raft.go` and `node.go` of etcd-io/raft; `etcdserver/`, `rafthttp/` and `wal/` of etcd 3.2
and 3.6; `raft.go` and `replication.go` of hashicorp/raft from 0.1 to 1.7; `src/raft.rs` of
tikv/raft-rs; TiKV's raftstore; Consul's `agent/structs/errors.go`; Vault's HTTP handler; the
recovery from `peers.json` of both; and the logs of etcd 3.4, Consul 1.7 and Vault 2.0.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from spanproof.journal.signs import Shows

_IS: Final = r'\\?"?[=:] ?\\?"?'  # between a key and its value, in text and in JSON
_NAME: Final = r"[\w\[][\w.:\[\]@/-]{0,200}(?<![.:])"
_ID: Final = r"(?P<peer>\w{1,32})"
_HEX_ID: Final = r"(?P<peer>[0-9a-f]{1,16})\b"
_CLUSTER_ID: Final = r"(?P<detail>[0-9a-f]{1,16})\b"
_TERM: Final = r"(?P<term>\d{1,20})\b"
_TYPE: Final = r"(?P<detail>Msg\w{0,12}Vote|vote)"
_LOG: Final = r"\[log_?term: (\d{1,20}), index: (\d{1,20})"
_LAST_ENTRY: Final = re.compile(r"\[logterm: ([0-9]{1,20}), ")
_OWN_TERM: Final = re.compile(rf"\[term {_TERM}\] $")
_LOGS: Final = re.compile(rf"{_LOG}.{{1,120}}?{_LOG}")
# A server of hashicorp/raft: "{Voter id address}", the same in JSON, or the address alone.
_BEFORE_ADDRESS: Final = r"""\{(?:Voter|Nonvoter|Staging) \S+ |\{[^}]{0,200}Address['"]: ?['"]"""
_SERVER: Final = rf"(?:{_BEFORE_ADDRESS})?(?P<peer>{_NAME})"
_TARGET: Final = rf"(?:.*?\b(?:target|peer){_IS}| to )(?!error){_SERVER}"
_CANDIDATE: Final = rf".*?(?<!-)\b(?:from(?:{_IS}| )|candidate{_IS})(?P<peer>{_NAME})"
_PEER_ID: Final = rf".*?\b(?:remote-peer-id|remote-member-id|peer-id){_IS}{_ID}"
_ERROR: Final = re.compile(
    r"connection refused|actively refused|no route to host|no such host|network is unreachable"
    r"|i/o timeout|timed out|deadline exceeded|connection reset|x509: [\w ,]{1,60}"
    r"|tls: [\w ]{1,60}|cluster ID mismatch|\bEOF\b"
)
_INDEX: Final = r"(?P<detail>\d{1,20})"
_TO_PEER: Final = rf"(?=.*?\bto{_IS}id: {_ID})"  # of TiKV
# The whole error of a line: under its key, or at the end of an older version's sentence.
_KEYED_ERROR: Final = re.compile(rf'\berror{_IS}((?:[^"\t\\]|\\.)+)')
_LAST_ERROR: Final = re.compile(r"^ \((.+)\)|: (?![\w-]+=)([^\t]+)")
_DIALLED: Final = re.compile(r"(?:dial|read|write) tcp (?:\S+->|: lookup )?([\w.:\[\]-]+)(?<!:)")


class _Rule(NamedTuple):
    """`phrase` is in lower case. `rest` must match the text after it."""

    phrase: str
    shows: Shows
    rest: str = ""


_OF_ETCD_RAFT: Final = (  # the node's id stands before the phrase
    _Rule("is starting a new election", Shows.TIMEOUT, rf"(?: at term {_TERM})?"),
    _Rule("became pre-candidate at term", Shows.PRE_VOTE, f" {_TERM}"),
    _Rule("became candidate at term", Shows.ELECTION, f" {_TERM}"),
    _Rule("became leader at term", Shows.LEADS, f" {_TERM}"),
    _Rule("became follower at term", Shows.FOLLOWER, f" {_TERM}"),
    _Rule("elected leader", Shows.NEW_LEADER, rf" {_ID} at term {_TERM}"),
    _Rule("changed leader from", Shows.NEW_LEADER, rf" \w+ to {_ID} at term {_TERM}"),
    _Rule("lost leader", Shows.LOST_LEADER, rf" {_ID} at term {_TERM}"),
    _Rule("no leader at term", Shows.NO_LEADER, rf" {_TERM}; dropping"),
    _Rule("stepped down to follower since quorum is not active", Shows.QUORUM_LOST),
    _Rule("is unpromotable", Shows.NOT_VOTER),
    _Rule("cannot campaign at term", Shows.PENDING_CHANGE),
    _Rule("starts to transfer leadership to", Shows.TRANSFER),
    _Rule("received msgtimeoutnow from", Shows.TRANSFER),
    _Rule("sent msgvote request to", Shows.ASKED, rf" {_ID} at term {_TERM}"),
    _Rule("sent msgprevote request to", Shows.ASKED, rf" {_ID} at term {_TERM}"),
    _Rule("sent vote request to", Shows.ASKED, rf" {_ID} at term {_TERM}"),
    *(
        _Rule(f"received {kind}{word} from", shows, rf" {_ID} at term {_TERM}")
        for kind in ("vote", "msgvoteresp", "msgprevoteresp")
        for word, shows in (("", Shows.ANSWERED), (" rejection", Shows.REJECTED))
    ),
    _Rule("] cast ", Shows.GRANTS, rf"{_TYPE} for {_ID} \["),
    _Rule("] voted for", Shows.GRANTS, rf" {_ID} \["),
    _Rule("] rejected ", Shows.REFUSES, rf"{_TYPE} from {_ID} \["),
    _Rule("] ignored ", Shows.REFUSES_FOR_LEADER, rf"{_TYPE} from {_ID} \[.*lease is not expired"),
    _Rule("] ignored ", Shows.HAS_LEADER, r".*lease is not expired"),
    _Rule("message with higher term from", Shows.HIGHER_TERM, rf" {_ID}(?: \[term: {_TERM})?"),
    _Rule("changed leader from", Shows.DEPOSED, rf" {_ID} to "),
    _Rule("[commit: ", Shows.SNAPSHOT_ARRIVED, r"\d+(?:, term: \d+)?\] restored snapshot"),
    # -- TiKV, whose keys name the node and its region
    _Rule("report snapshot status", Shows.SNAPSHOT_FAILED, rf"{_TO_PEER}.*status{_IS}Failure"),
    _Rule("report snapshot status", Shows.SNAPSHOT_ARRIVED, rf"{_TO_PEER}.*status{_IS}Finish"),
)
_OF_SERVERS: Final = (
    # -- raft-rs
    _Rule('["starting a new election"]', Shows.TIMEOUT),
    # -- etcd
    _Rule("etcdserver: no leader", Shows.NO_LEADER),
    _Rule("/health false; no leader", Shows.NO_LEADER),
    _Rule("/health error; no leader", Shows.NO_LEADER),
    _Rule("raft no leader", Shows.NO_LEADER),
    _Rule("health check for peer", Shows.UNREACHABLE, f" {_ID} could not connect"),
    _Rule("prober detected unhealthy status", Shows.UNREACHABLE, _PEER_ID),
    _Rule("failed to reach the peer", Shows.UNREACHABLE, _PEER_ID),
    _Rule("failed to reach the peerurl(", Shows.UNREACHABLE, rf"\S+ of member {_ID}"),
    _Rule("failed to dial", Shows.UNREACHABLE, f" {_ID} on stream"),
    _Rule("peer became inactive", Shows.UNREACHABLE, _PEER_ID),
    _Rule("rafthttp: peer", Shows.UNREACHABLE, f" {_ID} became inactive"),
    _Rule("peer became active", Shows.REACHED, _PEER_ID),
    _Rule("rafthttp: peer", Shows.REACHED, f" {_ID} became active"),
    _Rule("added member", Shows.ADDRESS, rf" {_ID} \[\w+://(?P<detail>[^\s\]]+)"),
    _Rule("added remote peer", Shows.ADDRESS, rf"{_PEER_ID}.*?://(?P<detail>{_NAME})"),
    _Rule("failed to send out heartbeat on time", Shows.LATE_HEARTBEAT),
    _Rule("a tick missed to fire", Shows.LATE_HEARTBEAT),
    _Rule("slow fdatasync", Shows.SLOW_DISK),
    _Rule("sync duration of", Shows.SLOW_DISK, r" \S+ expected less than"),
    _Rule("cluster id mismatch", Shows.OTHER_CLUSTER),
    _Rule("has been permanently removed from the cluster", Shows.REMOVED),
    _Rule("removed member", Shows.REMOVES, rf"(?: |.*?removed-remote-peer-id{_IS}){_HEX_ID}"),
    _Rule("starting local member", Shows.CLUSTER_ID, rf".*?\bcluster-id{_IS}{_CLUSTER_ID}"),
    _Rule("starting member", Shows.CLUSTER_ID, rf" \w+ in cluster {_CLUSTER_ID}"),
    _Rule("forcing restart", Shows.FORCED, "(?: of)? member"),
    _Rule("has already been bootstrapped", Shows.KNOWN_MEMBER),
    _Rule("received signal; shutting down", Shows.STOPS),
    _Rule(" signal, shutting down...", Shows.STOPS),
    _Rule("failed to send database snapshot", Shows.SNAPSHOT_FAILED, _PEER_ID),
    _Rule("snapshot [index: ", Shows.SNAPSHOT_FAILED, rf"\d+, to: {_ID}\] failed to be sent out"),
    _Rule("failed to save incoming database snapshot", Shows.SNAPSHOT_FAILED),
    _Rule("failed to save kv snapshot", Shows.SNAPSHOT_FAILED),
    _Rule("sent database snapshot", Shows.SNAPSHOT_ARRIVED, _PEER_ID),
    _Rule("snapshot [index: ", Shows.SNAPSHOT_ARRIVED, rf"\d+, to: {_ID}\] sent out success"),
    _Rule("received and saved database snapshot", Shows.SNAPSHOT_ARRIVED),
    # -- hashicorp/raft
    _Rule(
        "heartbeat timeout",
        Shows.HAS_LEADER,
        rf'(?: from \\?"|.*?last-leader(?:-addr)?{_IS})(?!last-leader)(?P<peer>{_NAME})',
    ),
    _Rule(
        "heartbeat timeout", Shows.TIMEOUT, r".{0,200} reached, starting election| reached, start"
    ),
    _Rule("election timeout reached, restarting election", Shows.TIMEOUT),
    _Rule("entering candidate state", Shows.ELECTION),
    _Rule("election won", Shows.LEADS, r".*tally"),
    _Rule("entering leader state", Shows.LEADS),
    _Rule("entering follower state", Shows.FOLLOWER),
    _Rule(
        "entering follower state",
        Shows.HAS_LEADER,
        rf".*?\bleader(?:-address)?{_IS}(?!leader-id)(?P<peer>{_NAME})",
    ),
    _Rule("failed to get previous log", Shows.HAS_LEADER),
    _Rule("previous log term mis-match", Shows.HAS_LEADER),
    _Rule("clearing log suffix", Shows.HAS_LEADER),
    _Rule("installed remote snapshot", Shows.HAS_LEADER),
    _Rule("pre-vote campaign failed", Shows.REJECTED),
    _Rule("failed to contact quorum of nodes", Shows.QUORUM_LOST),
    _Rule("no known peers", Shows.NO_PEERS, r"[,.] aborting election"),
    _Rule("not part of stable configuration", Shows.NOT_VOTER),
    _Rule("not part of a stable configuration", Shows.NOT_VOTER),
    _Rule("starting leadership transfer", Shows.TRANSFER),
    _Rule("removed ourself", Shows.REMOVED),
    _Rule("updating configuration", Shows.REMOVES, rf".*?RemoveServer.*?server-id{_IS}{_SERVER}"),
    _Rule("initial configuration", Shows.BLANK, r'(?=.*\bindex=0\b).*\[\]"?(?:$|\s)'),
    _Rule("failed to make requestvote rpc", Shows.ASKED, _TARGET),
    _Rule("failed to make requestvote rpc", Shows.UNREACHABLE, _TARGET),
    _Rule("failed to contact", Shows.REPLICATES, rf".*?server-id{_IS}| \S+ in \d"),
    _Rule("failed to heartbeat", Shows.REPLICATES, _TARGET),
    _Rule("failed to heartbeat", Shows.UNREACHABLE, _TARGET),
    _Rule("failed to appendentries", Shows.UNREACHABLE, _TARGET),
    _Rule(
        "failed to contact",
        Shows.UNREACHABLE,
        rf"(?:.*?server-id{_IS}| (?=\S+ in \d))(?P<peer>{_NAME})",
    ),
    _Rule("pipelining replication", Shows.REACHED, rf"(?:.*?\bpeer{_IS}| to peer ){_SERVER}"),
    _Rule("has newer term, stopping replication", Shows.HIGHER_TERM, f"(?:{_TARGET})?"),
    *(
        _Rule(f"rejecting {kind} request", shows, rf"(?=.*since {why}){_CANDIDATE}")
        for kind in ("vote", "pre-vote")
        for why, shows in (
            ("we have a leader", Shows.REFUSES_FOR_LEADER),
            ("our last", Shows.REFUSES_STALE_LOG),
            ("node is not", Shows.REFUSES_STRANGER),
        )
    ),
    _Rule("since we have a leader", Shows.HAS_LEADER, rf"(?:.*?\bleader{_IS}|: )(?P<peer>{_NAME})"),
    _Rule("failed to persist vote", Shows.WRITE_FAILED),
    _Rule("failed to commit logs", Shows.WRITE_FAILED),
    _Rule("failed to append to logs", Shows.WRITE_FAILED),
    _Rule("raft: peer ", Shows.HIGHER_TERM, rf"{_SERVER}\}}? has newer term"),
    _Rule("lost leadership because received a requestvote with a newer term", Shows.HIGHER_TERM),
    _Rule("new leader elected, stepping down", Shows.HIGHER_TERM),
    _Rule("new leader elected, stepping down", Shows.DEPOSED),
    _Rule("has newer term, stopping replication", Shows.DEPOSED),
    _Rule("removed ourself", Shows.DEPOSED),
    _Rule("failed to commit logs", Shows.DEPOSED),
    _Rule("failed to get previous log", Shows.BEHIND, rf".*?\blast(?:-index)?{_IS}{_INDEX}"),
    _Rule(
        "appendentries",
        Shows.BEHIND,
        rf"(?=.{{0,300}}rejected, sending older logs.*?\bnext{_IS}{_INDEX}){_TARGET}",
    ),
    _Rule("failed to send snapshot", Shows.SNAPSHOT_FAILED, rf"(?!.* because snapshot){_TARGET}"),
    _Rule("installsnapshot", Shows.SNAPSHOT_FAILED, rf"(?=(?: to .{{1,300}})? rejected){_TARGET}"),
    _Rule("failed to create snapshot to install", Shows.SNAPSHOT_FAILED),
    *(  # one with an id is the node's own, which it loads at its start
        _Rule(f"failed to {verb} snapshot", Shows.SNAPSHOT_FAILED, r"(?=[:\t])(?!.*\bid=)")
        for verb in ("copy", "receive whole", "finalize", "restore")
    ),
    _Rule("installed remote snapshot", Shows.SNAPSHOT_ARRIVED),
    _Rule("pipelining replication", Shows.CAUGHT_UP, rf"(?:.*?\bpeer{_IS}| to peer ){_SERVER}"),
    _Rule("pipelining replication", Shows.CAUGHT_UP, rf".*?(?:voter |'ID': ')(?P<peer>{_NAME})"),
    # -- Consul, Nomad, Vault and Docker Swarm
    _Rule("new leader elected", Shows.NEW_LEADER, rf"(?:.*?payload{_IS}|: )(?P<peer>{_NAME})"),
    _Rule("cluster leadership acquired", Shows.LEADS),
    _Rule("cluster leadership lost", Shows.FOLLOWER),
    _Rule("cluster leadership lost", Shows.DEPOSED),
    _Rule("found peers.json file, recovering", Shows.FORCED),
    _Rule("raft recovery initiated", Shows.FORCED),
    _Rule("no cluster leader", Shows.NO_LEADER),
    _Rule("active cluster node not found", Shows.NO_LEADER),
    _Rule("the swarm does not have a leader", Shows.NO_LEADER),
)
_RULES: Final = [
    (rule.phrase, rule.shows, re.compile(rule.rest, re.IGNORECASE), rule in _OF_ETCD_RAFT)
    for rule in (*_OF_ETCD_RAFT, *_OF_SERVERS)
]
SIEVE: Final = "|".join(dict.fromkeys(re.escape(phrase) for phrase, *_ in _RULES))
"""A regular expression that is found in every line with a phrase, if case is ignored."""
_ASCII_LOWER: Final = {code: code + 32 for code in range(ord("A"), ord("Z") + 1)}


class Phrase(NamedTuple):
    """`node_end`: where the node's id ends in the text, or 0. The others are as in `Sign`."""

    shows: Shows
    term: int = -1
    peer: str = ""
    detail: str = ""
    node_end: int = 0


def find_phrases(text: str) -> Iterator[Phrase]:
    """O(text · phrases)."""
    lower = text.lower() if text.isascii() else text.translate(_ASCII_LOWER)
    for phrase, shows, rest, names_node in _RULES:
        if phrase not in lower:
            continue
        at = lower.find(phrase)
        if (found := rest.match(text, at + len(phrase))) is None:
            continue
        parts = found.groupdict("")
        term = int(parts.get("term") or -1)
        peer, detail = parts.get("peer", ""), parts.get("detail", "")
        if shows is Shows.UNREACHABLE:
            detail = error[0].strip() if (error := _ERROR.search(text, at)) else ""
            if (dialled := _DIALLED.search(text, at)) and ":" not in peer:
                yield Phrase(Shows.ADDRESS, peer=peer, detail=dialled[1])
        elif shows is Shows.SNAPSHOT_FAILED:
            if _is_quoted(lower, at):
                continue
            error = _KEYED_ERROR.search(text, at) or _LAST_ERROR.search(text[found.end() :])
            detail = error[error.lastindex or 0].strip() if error and not names_node else ""
        elif shows is Shows.SNAPSHOT_ARRIVED:
            detail = phrase
        elif shows is Shows.TRANSFER and (own := _OWN_TERM.search(text, 0, at)):
            term = int(own["term"])
        elif Shows.ASKED <= shows <= Shows.REFUSES_STRANGER:
            is_pre_vote = "pre" in (phrase + detail.lower())
            detail = "pre-vote" if is_pre_vote else "vote"
        if names_node:  # "a1 [term: 2] received a MsgApp message with …"
            before = lower.rfind("received a ", 0, at) if shows is Shows.HIGHER_TERM else at
            at = max(before, 0) + 2 * phrase.startswith("]")
        is_stale = shows is Shows.REFUSES and _is_stale(text)
        kind = Shows.REFUSES_STALE_LOG if is_stale else shows
        yield Phrase(kind, term if term < 2**64 else -1, peer, detail, at * names_node)
        if shows is Shows.ASKED and (entry := _LAST_ENTRY.search(text, 0, at)):
            yield Phrase(Shows.LAST_ENTRY, term if term < 2**64 else -1, detail=entry[1])


def _is_quoted(lower: str, at: int) -> bool:
    """Whether the phrase stands in the error of another message, which may be another node's."""
    return "failed to " in lower[:at] or "error=" in lower[:at]


def _is_stale(text: str) -> bool:
    """Whether the candidate's log, which the line gives second, is behind the voter's."""
    logs = _LOGS.search(text)
    return logs is not None and (int(logs[3]), int(logs[4])) < (int(logs[1]), int(logs[2]))
