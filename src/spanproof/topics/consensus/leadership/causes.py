"""The signs around a time without a stable leader → what the log shows of its cause, and advice."""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Sequence
from itertools import takewhile
from typing import Any, Final, NamedTuple

from spanproof.findings.durations import plural
from spanproof.findings.lists import few
from spanproof.journal.signs import Shows, Sign
from spanproof.topics.consensus.leadership.timeline import AT_ONCE_NS, CAMPAIGNS, Timeline, is_after

_LINES_MAX: Final = 100
_SIGNS_BEFORE: Final = 8  # the end of a reign, among which its reason is looked for
# The least share of a node's campaigns that a partition must have met to be their cause. Without
# pre-votes, a node that returns loses several more elections before its outage is over.
_CUT_SHARE: Final = 0.5
_CUT_SHARE_OF_PAST: Final = 0.2
_REACH: Final = "start those peers, or fix their addresses, firewall or certificates"
_READ_PEERS: Final = (
    "read those peers' logs: they are down or unreachable, or they ignore the requests because "
    "they still have a leader"
)
_CONTACTS: Final = (Shows.REACHED, Shows.ANSWERED, Shows.REJECTED)
_DISK: Final = (
    "check the disk's fsync latency and the CPU load; give the data a faster disk, or raise the "
    "heartbeat interval and the election timeout"
)
# In the order in which they explain each other: name, sentence, advice.
_PLAIN: Final = {
    Shows.OTHER_CLUSTER: (
        "cluster_id_mismatch",
        "{nodes} and a peer had different cluster IDs, so they ignored each other",
        (
            "remove the member that was bootstrapped separately, clear its data directory, "
            "and add it to the existing cluster"
        ),
    ),
    Shows.REMOVED: (
        "removed",
        "{nodes} had been removed from the cluster",
        "clear the node's data directory, and add it as a new member",
    ),
    Shows.NO_PEERS: (
        "no_peers",
        "{nodes} knew no peers, and so started no election",
        (
            "check that the cluster was bootstrapped, that as many servers have joined as the "
            "bootstrap expects, and the addresses that they join"
        ),
    ),
    Shows.NOT_VOTER: (
        "not_a_voter",
        "{nodes} had no vote in the configuration, and so started no election",
        (
            "compare the node's id and address with the member list, and check that a leader can "
            "reach it"
        ),
    ),
    Shows.REFUSES_STRANGER: (
        "not_in_configuration",
        "{nodes} rejected {peers} as not a voter in the configuration",
        "add that node to the cluster again with an empty data directory, or stop it",
    ),
    Shows.WRITE_FAILED: (
        "write_failed",
        "{nodes} could not write the Raft state to disk",
        "check the free space and the permissions of the data directory",
    ),
    Shows.SLOW_DISK: ("slow_disk", "{nodes} reported slow writes to disk", _DISK),
    Shows.LATE_HEARTBEAT: (
        "late_heartbeats",
        "{nodes} sent heartbeats late, which points to a slow disk or an overloaded CPU",
        _DISK,
    ),
    Shows.REFUSES_FOR_LEADER: (
        "leader_alive",
        "{nodes} still had a leader, and so refused to vote for {peers}",
        "check that the leader can reach the candidate, and that the candidate is still a member",
    ),
    Shows.REFUSES_STALE_LOG: (
        "stale_log",
        "{nodes} refused to vote for {peers}, whose log is behind",
        (
            "only a node with an up-to-date log can win: check why that node does not campaign or "
            "cannot reach the others"
        ),
    ),
    Shows.QUORUM_LOST: (
        "quorum_lost",
        "{nodes} stepped down as leader after losing contact with a quorum",
        "check the network between the nodes, and the followers' disks and CPU load",
    ),
    Shows.HIGHER_TERM: (
        "higher_term",
        "a higher term from {peers} deposed the leader",
        "check why that node misses the leader's heartbeats, and enable pre-vote",
    ),
    Shows.PENDING_CHANGE: (
        "pending_change",
        "{nodes} could not campaign before applying a change of the configuration",
        "check what keeps the node from applying entries",
    ),
    Shows.REJECTED: (
        "rejected",
        "{peers} rejected the vote requests of {nodes}",
        "add the voters' logs, which say why they reject the requests",
    ),
}
_DECISIVE: Final = tuple(takewhile(Shows.SLOW_DISK.__ne__, _PLAIN))  # even with all peers in reach
_OF_HEALTH: Final = frozenset(
    {"cluster_id_mismatch", "removed", "write_failed", "slow_disk", "late_heartbeats"}
)


class Cause(NamedTuple):
    name: str
    sentence: str
    advice: str
    signs: Sequence[Sign]

    @property
    def is_of_health(self) -> bool:
        """Whether it is worth knowing even while the cluster has a stable leader."""
        return self.name in _OF_HEALTH

    @property
    def is_of_reach(self) -> bool:
        """Whether messages between the nodes did not arrive."""
        return self.name in ("unreachable", "no_answer")


def list_names(names: Iterable[str]) -> str:
    """ "a, b and c"; of many, the first."""
    return few([*dict.fromkeys(names)], rest="{:,} others")


def name_nodes(names: Iterable[str], nobody: str = "a node") -> str:
    known = list(dict.fromkeys(filter(None, names)))
    noun = "nodes" if len(known) > 1 else "node"
    return f"{noun} {list_names(known)}" if known else nobody


def to_sentence(text: str) -> str:
    return f"{text[:1].upper()}{text[1:]}."


def locate(signs: Sequence[Sign]) -> str:
    """ "line 3", "12 lines from line 3", "2 lines from a.log:3"."""
    first = f"{signs[0].path}:{signs[0].line}" if signs[0].path else f"line {signs[0].line}"
    n = len({(sign.path, sign.line) for sign in signs})
    return first if n == 1 else f"{n:,} lines from {first}"


def list_lines(signs: Sequence[Sign]) -> list[dict[str, Any]]:
    places = list(dict.fromkeys((sign.path, sign.line) for sign in signs))[:_LINES_MAX]
    return [{"line": line, **({"input": path} if path else {})} for path, line in places]


def find_causes(timeline: Timeline, begin: int, end: int, node: str = "") -> list[Cause]:
    """Of these signs of the timeline; with `node`, of those that concern it. Likeliest first.

    When a partition heals, the peers refuse the returning node: it lags, or they have a leader.
    Those refusals are effects of the partition, unless they go on for much longer than it did.
    """
    causes = _list_causes(timeline, begin, end, node)
    share = _CUT_SHARE_OF_PAST if end < len(timeline.signs) else _CUT_SHARE
    healed = _find_healing(timeline.signs[begin:end], node, share) if node else None
    if healed is None:
        return causes
    earlier = _list_causes(timeline, begin, begin + healed, node)
    if not any(cause.is_of_reach for cause in earlier):
        return causes
    decisive = {_PLAIN[shows][0] for shows in _DECISIVE}
    return [
        *(cause for cause in causes if cause.name in decisive),
        *(cause for cause in earlier if cause.name not in decisive),
    ]


def _find_healing(signs: Sequence[Sign], node: str, share: float) -> int | None:
    """Return the first contact with a peer that was silent for that share of the campaigns."""
    kinds: defaultdict[tuple[Shows, str], list[int]] = defaultdict(list)
    for at, sign in enumerate(signs):
        if sign.node == node and sign.shows in CAMPAIGNS:
            kinds[sign.shows, sign.peer].append(at)
    if len(campaigns := max(kinds.values(), key=len, default=[])) < 2:
        return None
    firsts: dict[str, int] = {}
    for at, sign in enumerate(signs[campaigns[0] :], campaigns[0]):
        if sign.node == node and sign.shows in _CONTACTS:
            firsts.setdefault(sign.peer, at)
        elif _is_answer(sign, node):
            firsts.setdefault(sign.node, at)
    silent_until = campaigns[max(int(share * len(campaigns)), 1)]
    return min((at for at in firsts.values() if at > silent_until), default=None)


def _list_causes(timeline: Timeline, begin: int, end: int, node: str) -> list[Cause]:
    found: defaultdict[Shows, list[Sign]] = defaultdict(list)
    for sign in timeline.signs[begin:end]:
        if not node or sign.node in (node, "") or _is_answer(sign, node):
            found[sign.shows].append(sign)
    found[Shows.HIGHER_TERM] = _find_disruptions(timeline, begin, end, node)
    if node:  # what it answers to others does not keep it from winning
        for shows in (Shows.REFUSES_FOR_LEADER, Shows.REFUSES_STALE_LOG, Shows.REFUSES_STRANGER):
            found[shows] = [sign for sign in found[shows] if _may_matter(sign, node)]
    if found[Shows.REFUSES_STALE_LOG]:
        found[Shows.REJECTED] = []
    causes = [describe_plain(shows, found[shows]) for shows in _PLAIN if found[shows]]
    n_before = sum(bool(found[shows]) for shows in _DECISIVE) if node else len(causes)
    causes[n_before:n_before] = _describe_peers(timeline, begin, end, found, node)
    return causes


def _is_answer(sign: Sign, node: str) -> bool:
    return Shows.GRANTS <= sign.shows <= Shows.REFUSES_STRANGER and sign.peer == node


def _may_matter(sign: Sign, node: str) -> bool:
    """A leader's lease is over once its follower campaigns."""
    return sign.node != node or sign.shows is not Shows.REFUSES_FOR_LEADER


def describe_plain(shows: Shows, signs: list[Sign]) -> Cause:
    name, sentence, advice = _PLAIN[shows]
    nodes = name_nodes(sign.node for sign in signs)
    peers = name_nodes((sign.peer for sign in signs), "a peer")
    if shows is Shows.REJECTED and not signs[0].peer:
        sentence = "a majority refused or did not answer the pre-votes of {nodes}"
    return Cause(
        name, f"{sentence.format(nodes=nodes, peers=peers)} ({locate(signs)})", advice, signs
    )


def _find_disruptions(timeline: Timeline, begin: int, end: int, node: str) -> list[Sign]:
    """The higher terms that ended a reign, unless they may have come from a newer leader.

    A follower sees one in every split vote, so there it takes two from the same node.
    """
    led = {reign.term for reign in timeline.reigns} - {-1}
    wins = [reign.begin for reign in timeline.reigns if reign.leader == reign.node]
    own, seen = list[Sign](), list[Sign]()
    for reign in timeline.reigns:
        if reign.is_planned or node not in ("", reign.node) or not begin <= (reign.end or -1) < end:
            continue
        last = reign.end or 0
        if bisect_right(wins, reign.begin) < bisect_right(wins, last):
            continue
        found = [
            sign
            for sign in timeline.signs[max(reign.begin, last - _SIGNS_BEFORE) : last]
            if (sign.shows, sign.node) == (Shows.HIGHER_TERM, reign.node) and sign.term not in led
        ]
        (own if reign.leader == reign.node else seen).extend(found[-1:])
    n_terms = Counter(peer for peer, _term in {(sign.peer, sign.term) for sign in seen})
    return own or [sign for sign in seen if n_terms[sign.peer] > 1]


def _drop_aliases(timeline: Timeline, peers: dict[str, list[Sign]]) -> dict[str, list[Sign]]:
    """hashicorp/raft names a peer by address and by id, which an excerpt may not connect."""
    if not any(":" in peer for peer in peers):
        return peers
    return {
        peer: own
        for peer, own in peers.items()
        if ":" in peer or own[0].detail or peer in timeline.last_signs
    }


def describe_unreachable(timeline: Timeline, by_peer: dict[str, list[Sign]]) -> Cause:
    by_peer = _drop_aliases(timeline, by_peer)
    signs = [sign for own in by_peer.values() for sign in own]
    signs.sort(key=lambda sign: (sign.time_ns, sign.line))
    peers = list_names(_name_peer(timeline, *each) for each in by_peer.items())
    who = name_nodes(sign.node for sign in signs)
    return Cause("unreachable", f"{who} could not reach {peers} ({locate(signs)})", _REACH, signs)


def _describe_peers(
    timeline: Timeline, begin: int, end: int, found: dict[Shows, list[Sign]], node: str
) -> list[Cause]:
    """The peers that could not be reached, those that did not answer, and those that missed it."""
    unreachable, missing = _list_unreachable(timeline.signs[begin:end], node)
    unreachable = _drop_aliases(timeline, unreachable)
    causes = [describe_unreachable(timeline, unreachable)] if unreachable else []
    if not node:
        return causes
    asked = [sign for sign in found[Shows.ASKED] if sign.term >= 0]
    silent = [
        s for s in _list_unanswered(timeline, asked, found, node) if s.peer not in unreachable
    ]
    if silent and not found[Shows.REFUSES_FOR_LEADER]:
        names = list_names(_name_peer(timeline, sign.peer, []) for sign in silent)
        sentence = f"node {node} got no answer from {names} ({locate(silent)})"
        causes.append(Cause("no_answer", sentence, _READ_PEERS, silent))
    if causes:
        absent = {*unreachable, *(sign.peer for sign in silent)}
        quorum = _describe_quorum(timeline, node, end, {sign.peer for sign in asked}, absent)
        causes[-1] = causes[-1]._replace(sentence=causes[-1].sentence + quorum)
    if missing and not unreachable:
        causes.append(describe_unreachable(timeline, {node: missing}))
    return causes


def _list_unreachable(signs: Sequence[Sign], node: str) -> tuple[dict[str, list[Sign]], list[Sign]]:
    """Return the node's last failures by peer, and the others' last failures to reach it."""
    unreachable: defaultdict[str, list[Sign]] = defaultdict(list)
    missing: list[Sign] = []
    for sign in signs:
        is_about_it = bool(node) and sign.peer == node != sign.node
        is_its_own = not node or sign.node in (node, "")
        if sign.shows is Shows.UNREACHABLE and is_about_it:
            missing.append(sign)
        elif sign.shows is Shows.UNREACHABLE and is_its_own:
            unreachable[sign.peer].append(sign)
        elif is_about_it and (sign.shows is Shows.REACHED or _is_answer(sign, node)):
            missing = [failure for failure in missing if failure.node != sign.node]
        elif node and is_its_own and sign.shows in _CONTACTS:
            unreachable.pop(sign.peer, None)
    return unreachable, missing


def _list_unanswered(
    timeline: Timeline, asked: list[Sign], found: dict[Shows, list[Sign]], node: str
) -> list[Sign]:
    """Only an excerpt that has the node's own vote would have the others' answers."""
    answered = {sign.peer for shows in (Shows.ANSWERED, Shows.REJECTED) for sign in found[shows]}
    if not (asked and answered):
        return []
    answered |= {sign.node for signs in found.values() for sign in signs if _is_answer(sign, node)}
    last = timeline.ends[node]

    def is_overdue(sign: Sign) -> bool:
        return sign.term < asked[-1].term or not sign.time_ns or is_after(sign, last, AT_ONCE_NS)

    return [sign for sign in asked if sign.peer not in answered and is_overdue(sign)]


def _name_peer(timeline: Timeline, peer: str, signs: list[Sign]) -> str:
    errors = Counter(sign.detail for sign in signs if sign.detail).most_common(1)
    address = timeline.addresses.get(peer, peer)
    about = [] if address in peer else [address]
    about += (error for error, _n in errors)
    return f"{peer} ({', '.join(about)})" if about else peer


def _describe_quorum(
    timeline: Timeline, node: str, end: int, asked: Collection[str], absent: Collection[str]
) -> str:
    """Empty unless the other voters are too few. A candidate asks all voters."""
    logged = [s for s in timeline.signs[:end] if (s.shows, s.node) == (Shows.VOTERS, node)]
    n_voters = max(len(asked) + 1 if asked else 0, len(logged[-1].voters) if logged else 0)
    n_left, n_needed = n_voters - len(absent), n_voters // 2 + 1
    if not 0 < n_left < n_needed:
        return ""
    return f"; that leaves {n_left} of {plural(n_voters, 'voter')}, and a quorum needs {n_needed}"
