"""Which members are peers? Those of one Raft group, and those that the evidence joins."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.formats.journals.identity.addresses import is_specific
from spanproof.formats.journals.observations import Entry
from spanproof.journal.signs import Shows
from spanproof.table.disjoint_sets import DisjointSets

_ROUTINE: Final = {Shows.SNAPSHOT_ARRIVED, Shows.END}
_Key = tuple[str, bool]  # a cluster's name, and whether it runs hashicorp/raft


class Cluster(NamedTuple):
    """`name` is "" unless the input has several."""

    name: str
    is_hashicorp: bool
    entries: list[Entry]


def split_clusters(entries: Sequence[Entry]) -> list[Cluster]:
    """The entries have their nodes. Those that fit no cluster are left out. O(entries)."""
    homes: dict[str, _Key] = {}  # by the name or address of a node that names no group
    for is_hashicorp in (False, True):
        own = [e for e in entries if not e.group and (e.state if is_hashicorp else e.event)]
        names = _name_clusters(own, entries)
        homes |= {node: (name, is_hashicorp) for node, name in names.items()}
    by_path: defaultdict[str, set[_Key]] = defaultdict(set)
    for entry in entries:
        if entry.node in homes:
            by_path[entry.path].add(homes[entry.node])
    clusters: defaultdict[_Key, list[Entry]] = defaultdict(list)
    every = set(homes.values())
    for entry in entries:
        key = (entry.group, False) if entry.group else _find_home(entry, homes, by_path, every)
        clusters[key].append(entry)
    ends = {(e.path, e.message.server): e for e in entries if e.shows(Shows.END)}
    found = [Cluster(*key, _settle_ends(own, ends)) for key, own in clusters.items()]
    kept = [one for one in found if (one.name, one.is_hashicorp) in every or _has_news(one)]
    return kept or found[:1]


def _find_home(
    entry: Entry, homes: dict[str, _Key], by_path: dict[str, set[_Key]], every: set[_Key]
) -> _Key:
    """By its node, else by a peer that it names, else the only cluster of its file or of all."""
    for name in (entry.node, *(phrase.peer for phrase in entry.phrases)):
        if name in homes:
            return homes[name]
    for keys in (by_path[entry.path], every):
        if len(keys) == 1:
            return min(keys)
    return "", bool(entry.state)


def _has_news(cluster: Cluster) -> bool:
    """Of a group, or of the lines that fit none: whether they are worth a report of their own."""
    if any(entry.event or entry.state or entry.panic is not None for entry in cluster.entries):
        return True
    shown = {phrase.shows for entry in cluster.entries for phrase in entry.phrases}
    return bool(cluster.name) and not shown <= _ROUTINE


def _settle_ends(entries: list[Entry], ends: dict[tuple[str, str], Entry]) -> list[Entry]:
    """Return them with the last line of each of their streams, which may be another cluster's.

    A server with many groups has one node in each. Otherwise that line is of no known node here.
    """
    lines = [entry for entry in entries if not entry.shows(Shows.END)]
    nodes = {entry.node for entry in lines}
    own = [entry for entry in entries if entry.node in nodes or not entry.shows(Shows.END)]
    streams: defaultdict[tuple[str, str], set[str]] = defaultdict(set)
    for entry in lines:
        streams[entry.path, entry.message.server] |= {entry.node} if entry.group else set()
    has = set(own)
    for key, members in streams.items():
        if (end := ends.get(key)) and end not in has:
            node = min(members) if len(members) == 1 else ""
            own.append(replace(end, node=node, file_name=""))
    return own


def _name_clusters(events: Sequence[Entry], entries: Sequence[Entry]) -> dict[str, str]:
    """Return the name of the cluster of each node that has these events, and of its peers.

    Nodes are of one cluster unless several sets of them are closed: each has a list of voters or a
    cluster id, and nothing joins them.
    """
    sets, listed = DisjointSets[str](), list[str]()
    nodes = {entry.node for entry in events} - {""}
    known = set(nodes)
    for entry in (entry for entry in events if entry.node):
        if voters := _list_voters(entry):
            listed.append(entry.node)
        for name in (*voters, *_list_others(entry)):
            sets.join(entry.node, name)
            known.add(name)
    first_of_id: dict[str, str] = {}
    for node, cluster_id in _list_cluster_ids(entries, nodes):
        sets.join(node, first_of_id.setdefault(cluster_id, node))
        listed.append(node)
    # Baselines know a cluster by this name, which is that of its first node.
    closed = {sets.find(node): f"the cluster of {node}" for node in reversed(listed)}
    if len(closed) < 2:
        return dict.fromkeys(known, "")
    return {name: closed.get(sets.find(name), "") for name in known}


def _list_voters(entry: Entry) -> Sequence[str]:
    """etcd's list has one voter while a node replays its log, so such a list shows nothing."""
    if entry.state:
        voters: Sequence[str] = [server.address for server in entry.state.servers]
    else:
        voters = entry.event.members if entry.event else ()
    return voters if len(voters) > 1 else ()


def _list_others(entry: Entry) -> list[str]:
    """Its own address, and the leader, candidate or voter that it deals with."""
    fields = entry.event.fields if entry.event else {}
    names = [fields[key] for key in ("leader", "candidate", "voter") if key in fields]
    return [*names, entry.address] if is_specific(entry.address) else names


def _list_cluster_ids(entries: Sequence[Entry], nodes: set[str]) -> Iterator[tuple[str, str]]:
    for entry in entries:
        for phrase in entry.phrases:
            if phrase.shows is Shows.CLUSTER_ID and entry.node in nodes:
                yield entry.node, phrase.detail
