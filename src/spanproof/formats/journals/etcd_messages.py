"""The messages of go.etcd.io/raft since etcd 2.0, and of raft-rs, which began as its port.

Sources: `raft.go` and `node.go` of etcd-io/raft, and `src/raft.rs` of tikv/raft-rs, with their
histories. raft-rs names its node in the logger's key `raft_id`, and TiKV the group in `region_id`.
Before 2019 its messages were etcd's, with `[region 2] 11` for the node.
"""

from __future__ import annotations

import re
from typing import Any, Final

from spanproof.formats.journals.messages import Message
from spanproof.formats.journals.observations import Observation
from spanproof.journal.events import whole
from spanproof.vocabulary.consensus import TERM_MAX, Kind, voters_text

PHRASES: Final = (
    "became leader at term", "became candidate at term", "became follower at term", "t.node:",
    "cast MsgVote for", "cast vote for", "received MsgVoteResp from", "received votes response",
    "message with higher term from", "[peers:", "] cast ", "switched to configuration",
)  # fmt: skip
_TERM: Final = r"(?P<term>\d{1,20})\b(?![^\s,;.\"'\\\]])"
_PEER: Final = r"(?P<peer>\w{1,32})"
_LOG: Final = r"\[log_?term: [^\]]{1,60}\]"
_FORM: Final = re.compile(
    "|".join(
        f"(?P<{name}>{form.replace('(?P<', f'(?P<{name}_')})"
        for name, form in {
            "role": rf"became (?P<state>follower|pre-candidate|candidate|leader) at term {_TERM}",
            "leader": rf"(?:elected leader|changed leader from \w+ to) {_PEER} at term {_TERM}",
            "lost": rf"lost leader \w+ at term {_TERM}",
            "cast": rf"(?:cast vote|(?:cast )?(?P<type>voted|Msg\w{{1,20}})) for {_PEER} {_LOG} "
            rf"at term {_TERM}",
            "answer": rf"received (?P<type>vote|Msg\w+) from {_PEER} at term {_TERM}",
            "keyed": r"received (?:votes response|from (?P<peer>\d+)\b)",
            "higher": rf"received a (?P<type>Msg\w+ )?message with higher term from {_PEER}"
            r"(?: \[term: (?P<term>\d{1,20})\])?",
            "lower": rf"ignored a (?P<type>Msg\w+ )?message with lower term from {_PEER}"
            r"(?: \[term: (?P<term>\d{1,20})\])?",
            "start": r"newRaft(?: (?P<node>\w+))? \[peers: \[(?P<peers>[\w, ]*)\], term: "
            r"(?P<term>\d{1,20}),",
            "started": r"(?<![\w.])newRaft(?=[\",\t]| \w+=)",
            "voters": r"switched to configuration",
        }.items()
    )
)
_NODE: Final = re.compile(
    r"(?<![^\s\"'\]])([a-f]{1,16}|(?=[a-zA-Z_]*\d)\w{1,32}) (?:\[[^\]]*\] )?$"
)
_GROUP: Final = re.compile(  # TiKV, Fabric and others; old TiKV; CockroachDB
    r"\b(region|group|raft_group|shard|channel)(?:_id)?(?:=|: )([\w.-]+)"
    r"|\[(region) (\d+)\]|[\[,]s\d+,(r)(\d+)/"
)
_KEY: Final = re.compile(
    r"(?<!\w)(?<!last )(raft_id|msg term|term|message_term|type|vote|from)"
    r'"?(?:=|: )"?(\w{1,40})'
)
_ETCD_VOTERS: Final = re.compile(r"voters=\(([\d ]*)\)(?:&&\(([\d ]*)\))?")
_RUST_VOTERS: Final = re.compile(r"voters: \{([\d, ]*)\}")
_VOTES: Final = (
    "vote",
    "voted",
    "MsgVote",
    "MsgVoteResp",
    "MsgRequestVote",
    "MsgRequestVoteResponse",
)
_PRE_VOTES: Final = (
    "MsgPreVote", "MsgPreVoteResp", "MsgRequestPreVote", "MsgRequestPreVoteResponse",
)  # fmt: skip
_OF_LEADERS: Final = ("MsgApp", "MsgAppend", "MsgHeartbeat", "MsgSnap", "MsgSnapshot")
_ROLES: Final = {
    "follower": Kind.STEPPED_DOWN,
    "pre-candidate": Kind.LOGGED,
    "candidate": Kind.VOTED_FOR_SELF,
    "leader": Kind.BECAME_LEADER,
}


class EtcdReader:
    """Reads the messages of one file, in order."""

    def __init__(self) -> None:
        self._not_leaders: set[tuple[str, str, str, int]] = set()

    def read(self, message: Message) -> Observation | None:
        """Return None unless the message is the library's. Raises ValueError if a part is missing.

        The node is "" if the line names none, as raft-rs without a logger's keys.
        """
        text = message.text
        found = _FORM.search(text)
        if found is None:
            return None
        form = str(found.lastgroup)
        keys = dict(_KEY.findall(text, found.end()))
        parts = {
            name.removeprefix(f"{form}_"): part for name, part in found.groupdict().items() if part
        }
        if form in ("higher", "lower"):  # the sender's term counts, not the node's
            keys["term"] = keys.get("message_term", keys.get("msg term", ""))
        if form == "keyed" and "peer" in parts and "Vote" not in keys.get("type", ""):
            return None
        node = _find_node(text, found.start(), keys, parts)
        seen = Observation(message, node, Kind.LOGGED, group=group_of(text))
        try:
            self._fill(seen, form, keys | parts, text[found.end() :])
        except KeyError as error:
            raise ValueError(f"no {error}") from None
        if not node and seen.kind not in (*_ROLES.values(), Kind.RESTARTED):
            seen.kind, seen.members = Kind.LOGGED, ()  # it names others in another way than itself
        return seen

    def _fill(self, seen: Observation, form: str, parts: dict[str, str], rest: str) -> None:
        if form == "voters":
            halves = _voters(rest)
            seen.members = tuple(name for half in halves for name in half)
            if seen.members:
                seen.kind, seen.fields = (
                    Kind.CONFIGURATION_CHANGED,
                    {"voters": voters_text(*halves)},
                )
            return
        seen.term = whole(parts["term"], "term", TERM_MAX)
        fields: dict[str, Any] = {}
        match form:
            case "role":
                seen.kind = _ROLES[parts["state"]]
            case "start" | "started":
                seen.kind = Kind.RESTARTED
                seen.members = tuple(re.findall(r"\w+", parts.get("peers", "")))
            case "leader" | "higher":
                claim = (seen.group, seen.node, parts["peer"], seen.term)
                if form == "higher" and parts["type"].strip() not in _OF_LEADERS:
                    self._not_leaders.add(claim)  # old etcd logs any such sender as its leader
                if claim not in self._not_leaders:
                    seen.kind, fields = Kind.LEADER_TRUSTED, {"leader": parts["peer"]}
            case "lower":
                if parts["type"].strip() in _OF_LEADERS:
                    seen.kind = Kind.LEADER_TRUSTED
                    fields = {"leader": parts["peer"], "term": seen.term}
                seen.term = -1
            case "cast" if _is_vote(parts):
                seen.kind, fields = Kind.VOTE_GRANTED, {"candidate": parts["peer"]}
            case "answer" if _is_vote(parts):
                seen.kind, fields = Kind.VOTE_RECEIVED, {"voter": parts["peer"]}
            case "keyed" if _is_vote(parts):
                if "peer" in parts or {"true": True, "false": False}[parts["vote"]]:
                    voter = parts.get("peer") or parts["from"]
                    seen.kind, fields = Kind.VOTE_RECEIVED, {"voter": voter}
            case _:
                pass
        seen.fields = fields


def _find_node(text: str, begin: int, keys: dict[str, str], parts: dict[str, str]) -> str:
    """`begin`: where the message's words begin. Raises ValueError if the line should name one."""
    node = (
        keys.get("raft_id")
        or node_of(text[:begin])
        or parts.get("node")
        or node_before(text, begin)
    )
    if not node and ("raft::raft" not in text or "raft_" in text):
        raise ValueError("no node")
    return node


def _is_vote(parts: dict[str, str]) -> bool:
    """Rather than a pre-vote. Raises KeyError where the line does not tell."""
    kind = parts["type"]
    if kind not in (*_VOTES, *_PRE_VOTES):
        raise KeyError(kind)
    return kind in _VOTES


def _voters(text: str) -> list[tuple[str, ...]]:
    """The one or two sets; etcd has its ids in decimal here, and in hexadecimal elsewhere."""
    if found := _ETCD_VOTERS.search(text):
        return [tuple(f"{int(n):x}" for n in half.split()) for half in found.groups("")]
    if halves := _RUST_VOTERS.findall(text):
        return [tuple(re.findall(r"\d+", half)) for half in halves[:2]]
    raise KeyError("voters")


def group_of(text: str) -> str:
    """Such as "region 2"; "" if the line names none."""
    found = _GROUP.search(text)
    return " ".join(filter(None, found.groups())).replace("r ", "range ") if found else ""


def node_before(text: str, end: int) -> str:
    """The id with which a message of etcd's library begins, if its words begin at `end`."""
    found = _NODE.search(text, max(end - 150, 0), end)
    return found[1] if found else ""


def node_of(text: str) -> str:
    """The node that the logger's keys name; else ""."""
    return dict(_KEY.findall(text)).get("raft_id", "")
