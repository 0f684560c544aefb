"""The messages of hashicorp/raft: with hclog's keys, and the sentences of older versions.

Source: `raft.go` and `api.go`, with their history. Only the lines on entering a state name the
node, by its address, and in JSON not even those. "entering candidate state" has the term that the
node is about to ask for; "election won" has its term only in newer versions. A voter does not log
its vote.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from spanproof.formats.journals.messages import Message
from spanproof.formats.journals.observations import Entry, Observation, Server, State
from spanproof.formats.journals.phrases import Phrase
from spanproof.journal.events import whole
from spanproof.journal.signs import Shows
from spanproof.vocabulary.consensus import TERM_MAX, Kind

PHRASES: Final = (
    "entering candidate state", "entering leader state", "raft: vote granted",
    "election won: t", "election won. t", "election won\t",
)  # fmt: skip
SIEVE: Final = "initial conf|entering |tally|updating conf|added peer"
"""A regular expression that is found in every line that `read_state` takes, if case is ignored."""
_FORM: Final = re.compile(
    r"entering (?P<state>[Ff]ollower|[Cc]andidate|[Ll]eader) state"
    r"|(?P<won>[Ee]lection won)(?=.*[Tt]ally)"
    r"|(?<![\w-])(?P<granted>[Vv]ote granted)(?=.*[Tt]ally)"
    r"|(?P<started>[Ii]nitial configuration)(?=s: |.*index=)"
    r"|(?P<reconfigured>[Uu]pdating configuration)(?=.*Suffrage:)"
    r"|(?P<replicates>added peer, starting replication)(?=.*\bpeer=)"
)
_ADDRESS: Final = re.compile(r"Node at (\S+) \[")
_TERM: Final = re.compile(r'(?:\bterm"?[=:] ?|in term )(\d{1,20})(?![^\s,.}\]"])')
_VOTER: Final = re.compile(r'\bfrom"?[=: ] ?"?([^\s",]+?)\.?(?![^\s",])')
_SERVER: Final = re.compile(r"(?:Suffrage:(\w{1,20}) ID:(\S{1,200}) )?Address:([^\s}]+)")
_PEER: Final = re.compile(r'\bpeer="?([^\s"]+)')
_ALONE: Final = re.compile(r"[Tt]ally(?:=|: )1\b")


def read_state(message: Message) -> State | None:
    """Return None unless the message is the library's. Raises ValueError if a part is missing."""
    text = message.text
    found = _FORM.search(text)
    if found is None:
        return None
    what = (found["state"] or str(found.lastgroup)).lower()
    if what == "replicates":
        peer = _PEER.search(text, found.end())
        return State(what, "", -1, peer=peer[1] if peer else "")
    term, address = _find_term(text, found, what), _ADDRESS.search(text)
    servers = tuple(
        Server(name, where, suffrage != "Nonvoter")
        for suffrage, name, where in _SERVER.findall(text, found.end())
    )
    return State(what, address[1] if address else "", term, servers)


def _find_term(text: str, form: re.Match[str], what: str) -> int:
    if term := _TERM.search(text, form.end()):
        return whole(term[1], "term", TERM_MAX)
    is_old = form[0] != form[0].lower() and "in term" not in text  # such lines had no term
    needs_term = what in ("candidate", "granted") or (what == "won" and "term=" in text)
    if needs_term and not is_old:
        raise ValueError("no term")
    return -1


def add_events(entries: Iterable[Entry]) -> dict[Kind, Entry]:
    """Give each state its event. The entries have their nodes, and are in each node's order.

    Return the first candidacy and the first victory whose term or node is not known. O(entries).
    """
    nodes: defaultdict[str, _Node] = defaultdict(_Node)
    unknown: dict[Kind, Entry] = {}
    for entry in entries:
        if (state := entry.state) is None or state.what == "replicates":
            continue
        if not entry.node:
            if state.what == "won":
                unknown.setdefault(Kind.BECAME_LEADER, entry)
            continue
        entry.event = seen = nodes[entry.node].observe(entry, state)
        if seen.term < 0 and seen.kind in (Kind.BECAME_LEADER, Kind.TERM_CHANGED):
            unknown.setdefault(seen.kind, entry)
            seen.kind = Kind.LOGGED
    return unknown


@dataclass(slots=True)
class _Node:
    asked: int = -1  # the term of its candidacy
    has_won: bool = False  # "entering leader state" is then no second victory

    def observe(self, entry: Entry, state: State) -> Observation:
        seen = Observation(entry.message, entry.node, Kind.LOGGED)
        seen.members = tuple(server.address for server in state.servers if server.is_voter)
        match state.what:
            case "leader" if self.has_won:
                self.has_won = False
            case "won" | "leader":
                seen.kind = Kind.BECAME_LEADER
                seen.term = state.term if state.term >= 0 else self.asked
                self.asked, self.has_won = -1, state.what == "won"
                if _ALONE.search(entry.message.text):  # a majority of one
                    seen.members = (entry.node,)
            case "candidate":
                seen.kind, seen.term = Kind.TERM_CHANGED, state.term
                self.asked, self.has_won = state.term, False
            case "granted":
                if state.term >= 0 and (voter := _VOTER.search(entry.message.text)):
                    seen.kind, seen.term = Kind.VOTE_RECEIVED, state.term
                    seen.fields = {"voter": voter[1]}
            case "started" | "follower":
                seen.kind = Kind.RESTARTED if state.what == "started" else Kind.STEPPED_DOWN
                self.asked, self.has_won = -1, False
            case _:
                pass
        return seen


def add_transfers(entries: list[Entry]) -> None:
    """Mark the candidacies that a transfer of the leadership began.

    The library logs a transfer only at the debug level. But a follower becomes a candidate in just
    two ways: after a timeout, which it logs, or at the leader's request (`timeoutNow`).
    """
    if not any(entry.shows(Shows.TIMEOUT, Shows.REACHED) for entry in entries):
        return  # the log may be filtered down to the changes of state
    last: dict[str, str] = {}  # by node: its last state, "timeout", or "" for other lines
    unprompted: dict[str, Entry] = {}  # by node: its last candidacy, if no timeout came before
    for entry in entries:
        node, what = entry.node, entry.state.what if entry.state else ""
        if what == "candidate":
            may_have_timed_out = last.pop("", "") == "timeout"  # on a line of no known node
            unprompted.pop(node, None)
            if last.get(node) in ("follower", "") and not may_have_timed_out:
                unprompted[node] = entry
        elif what == "won" and (candidacy := unprompted.pop(node, None)):
            candidacy.phrases = (Phrase(Shows.TRANSFER), *candidacy.phrases)
        last[node] = "timeout" if entry.shows(Shows.TIMEOUT) else what or last.get(node, "")
