"""The nodes of hashicorp/raft, whose lines have no id: by prefix, by address, or by elimination."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from itertools import dropwhile
from typing import Final, NamedTuple

from spanproof.formats.journals.identity.streams import BLUR_NS, Stream
from spanproof.formats.journals.observations import Entry, Server, State
from spanproof.journal.signs import Shows
from spanproof.vocabulary.consensus import TERM_MAX

_ANY_HOST: Final = ("0.0.0.0:", "[::]:", ":")
_OF_PEERS: Final = (Shows.UNREACHABLE, Shows.REACHED, Shows.REFUSES_FOR_LEADER)
_NO_STEPS: Final = {("follower", "follower"), ("follower", "won")}  # of a single node


class _Line(NamedTuple):
    entry: Entry
    state: State


def is_specific(address: str) -> bool:
    """Whether only one node can have it."""
    return bool(address) and not address.startswith(_ANY_HOST)


def name_nodes(streams: Sequence[Stream]) -> list[Entry]:
    """Set the node and the address of the streams' states.

    Return a line of each stream that has several nodes and names none of them.
    """
    mixed, single = [], []
    for stream in streams:
        lines = [_Line(entry, entry.state) for entry in stream.entries if entry.state]
        found = _find_addresses(lines)
        if len(found) > 1:
            _name_several(stream, lines)
        elif not (found or stream.prefix) and (sign := _find_second_node(lines)):
            _name_winners(lines)
            mixed.append(sign)
        else:
            single.append((stream, "".join(found)))
    _name_single(single)
    return mixed


def _find_addresses(lines: Sequence[_Line]) -> set[str]:
    """Vault initialises its first node under its id, before that node has an address."""
    named = [state.address for _entry, state in lines if state.address]
    later = set(dropwhile(lambda address: address == named[0] and ":" not in address, named))
    return later if len(later) == 1 and ":" in min(later) else set(named)


def _name_single(streams: Sequence[tuple[Stream, str]]) -> None:
    """Of streams that have one node each, with the address that their lines give it.

    A prefix names a node. Files without one are of the same node if they have the same address.
    """
    addresses = [logged or _eliminate(stream.entries) for stream, logged in streams]
    keys = [
        stream.prefix or (address if is_specific(address) else stream.entries[0].path)
        for (stream, _logged), address in zip(streams, addresses, strict=True)
    ]
    names = {key: stream.name for key, (stream, _) in zip(keys, streams, strict=True)}
    n_nodes = Counter(names.values())
    for (stream, logged), address, key in zip(streams, addresses, keys, strict=True):
        name = names[key] if n_nodes[names[key]] == 1 else key  # as in a/raft.log and b/raft.log
        node = logged if is_specific(logged) and not stream.prefix else name
        for entry in stream.entries:
            entry.node, entry.address, entry.file_name = node, address, name


def _list_servers(entries: Iterable[Entry]) -> list[Server]:
    return [server for entry in entries if entry.state for server in entry.state.servers]


def _eliminate(entries: Sequence[Entry]) -> str:
    """Return the address of the only member that the lines never name as a peer; else ""."""
    peers = {p.peer for entry in entries for p in entry.phrases if p.shows in _OF_PEERS}
    peers |= {entry.state.peer for entry in entries if entry.state and entry.state.peer}
    left = {one.address for one in _list_servers(entries) if peers.isdisjoint(one[:2])}
    return min(left) if len(left) == 1 else ""


def _name_several(stream: Stream, lines: Sequence[_Line]) -> None:
    for (entry, _state), address in zip(lines, _trace_addresses(lines), strict=True):
        if address:
            entry.node, entry.address = f"{stream.prefix} {address}".strip(), address


def _trace_addresses(lines: Sequence[_Line]) -> list[str]:
    """The address of each line of several nodes that share one output, where that is certain.

    A start belongs to the next follower, and a victory to the next leader that asked for its term
    or whose candidacy is not in the log.
    """
    addresses = [state.address for _entry, state in lines]
    campaigns: dict[str, int] = {}
    starts: list[int] = []
    wins: defaultdict[int, list[int]] = defaultdict(list)  # by term
    for at, (_entry, state) in enumerate(lines):
        waiting: list[int] = []
        if state.what == "candidate":
            campaigns[state.address] = state.term
        elif state.what == "started":
            addresses[at] = _find_sorted_follower(lines, at)
            starts += [] if addresses[at] else [at]
        elif state.what == "won":
            wins[state.term].append(at)
        elif state.what == "follower":
            campaigns.pop(state.address, None)
            waiting = starts
        elif state.what == "leader":
            waiting = _take_wins(wins, campaigns.pop(state.address, None))
        if waiting:
            addresses[waiting.pop()] = state.address
    for at, address in _match_last_wins(wins, campaigns).items():
        addresses[at] = address
    return addresses


def _find_sorted_follower(lines: Sequence[_Line], start: int) -> str:
    """`sort` puts the follower before its start, if both have one time. Return its address."""
    time_ns = lines[start].entry.time_ns
    tied = [
        line.state for line in lines[max(start - 2, 0) : start] if line.entry.time_ns == time_ns
    ]
    # A follower that comes after a start of the same time is that start's.
    is_waiting = [state.what for state in tied] in (["follower"], ["follower", "follower"])
    return tied[-1].address if time_ns and is_waiting else ""


def _take_wins(wins: defaultdict[int, list[int]], asked: int | None) -> list[int]:
    """Return the victories of which the last is that of a new leader."""
    if asked is None:
        asked = next(iter(wins)) if len(wins) == 1 else -1
    term = asked if asked in wins else -1
    return wins[term] if len(wins[term]) > 1 else wins.pop(term)


def _match_last_wins(wins: dict[int, list[int]], campaigns: dict[str, int]) -> dict[int, str]:
    """Of victories after which the log ends, or the line of the leader was left out."""
    winners: dict[int, str] = {}
    for term, left in wins.items():
        asking = [address for address, asked in campaigns.items() if asked == term]
        if len(asking) == len(left):
            winners.update(zip(left, asking, strict=True))
    return winners


def _find_second_node(lines: Sequence[_Line]) -> Entry | None:
    """Return the first line that the node of the lines before it cannot have written."""
    steps = [line for line in lines if line.state.what not in ("replicates", "reconfigured")]
    life: list[_Line] = []  # since the last start
    top = won = -1
    for line in steps:
        entry, state = line
        before = life[-1] if life else None
        signs = (
            before and (before.state.what, state.what) in _NO_STEPS,
            before and 0 < entry.time_ns < before.entry.time_ns - BLUR_NS,  # files were appended
            before and _is_same_start(life[0], line),
            0 <= state.term < top < TERM_MAX,  # a running node's term falls only if it wraps
            state.what == "won" and 0 <= state.term == won,
        )
        if any(signs):
            return entry
        if state.what == "started":
            life, top, won = [], -1, -1
        life.append(line)
        top = max(top, state.term)
        won = state.term if state.what == "won" else won
    return None


def _is_same_start(first: _Line, second: _Line) -> bool:
    """Whether two starts are closer than those of a server that crashes and is started again."""
    are_starts = first.state.what == second.state.what == "started"
    return are_starts and 0 < first.entry.time_ns > second.entry.time_ns - BLUR_NS // 2


def _name_winners(lines: Sequence[_Line]) -> None:
    """Of several nodes' lines, only victories can be told apart: each is one leader's.

    Two victories in one term break Raft, unless all nodes have started anew between them.
    """
    lines = sorted(lines, key=lambda line: line.entry.time_ns)
    servers = set(_list_servers(entry for entry, _state in lines))
    top, n_starts = -1, 0
    for at, (entry, state) in enumerate(lines):
        n_starts += state.what == "started"
        if state.what != "won" or state.term < 0:
            continue
        if state.term <= top and n_starts >= max(len(servers), 1):
            return
        top, n_starts = max(top, state.term), 0
        # A new leader at once names each other member.
        peers = {line.state.peer for line in lines[at : at + len(servers) + 1]}
        left = [server.address for server in servers if server.id not in peers]
        entry.address = left[0] if len(left) == 1 else ""
        entry.node = entry.address or f"unnamed@{entry.message.line}"
