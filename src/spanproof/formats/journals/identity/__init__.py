"""Which lines of servers' logs belong to which member, cluster and run. Nothing else decides it.

The files are only where lines happen to lie: a member can have several, and a file can have several
members, clusters and runs. So the lines of all files are taken together, in five steps:

    members.py   whose is each line?       ids, prefixes, addresses, and the lines around it
    clusters.py  which members are peers?  Raft groups, lists of voters, votes, cluster ids
    ordering.py  which file comes first?   times, or else terms
    clocks.py    whose times can be compared?  votes and elections that both nodes logged
    runs.py      where do terms begin anew?  all members start again without their state

The law: one file for each member, rotated files, and a merged file with or without prefixes give
the same runs. Where the evidence does not suffice, a run has a doubt that says so.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from copy import copy
from pathlib import PurePath
from typing import Final, NamedTuple

from spanproof.formats.journals import hashicorp
from spanproof.formats.journals.identity.clocks import align_clocks
from spanproof.formats.journals.identity.clusters import Cluster, split_clusters
from spanproof.formats.journals.identity.members import name_members
from spanproof.formats.journals.identity.ordering import Overlap, order_files
from spanproof.formats.journals.identity.runs import split_runs
from spanproof.formats.journals.identity.streams import split_streams
from spanproof.formats.journals.observations import Entry
from spanproof.vocabulary.consensus import Kind

_TERMLESS: Final = {
    Kind.BECAME_LEADER: "line {} shows a new leader, but not which node leads which term",
    Kind.TERM_CHANGED: "line {} shows a candidate without its term",
}
_MIXED: Final = (
    "line {} shows that the file has several nodes' lines, which do not name their node; help: "
    "pass one file for each node, or keep the prefixes of docker compose logs or kubectl logs"
)


class Doubt(NamedTuple):
    """Why events of some kind may be missing or misread. `path` is set if it names a line."""

    why: str
    path: str = ""


class Run(NamedTuple):
    """The lines of one cluster, over a time in which its terms can be compared."""

    cluster: str
    is_hashicorp: bool
    entries: list[Entry]  # each node's in its own order
    doubts: dict[Kind, Doubt]


def find_runs(lines: Iterable[Entry]) -> Iterator[Run]:
    """`lines` are those of all files, file by file, and stay unchanged. O(lines log lines)."""
    entries = list(map(copy, lines))
    streams = split_streams(entries)
    mixed = name_members(streams)
    kept = {entry for stream in streams for entry in stream.entries}
    for cluster in split_clusters([entry for entry in entries if entry in kept]):
        for part, doubts in _order(cluster, {}):
            termless = hashicorp.add_events(part)
            hashicorp.add_transfers(part)
            of_files = _doubt_files(part) | doubts
            align_clocks(part)
            runs = split_runs(part)
            of_files |= _doubt_clocks(part) if len(runs) > 1 else {}
            for run in runs:
                at_lines = _doubt_lines(run, termless, mixed)
                yield Run(cluster.name, cluster.is_hashicorp, run, of_files | at_lines)


def _doubt_clocks(entries: list[Entry]) -> dict[Kind, Doubt]:
    """Two runs are one, with two leaders of a term, if a node went on with its old state."""
    clocks = {entry.node: entry.clock for entry in entries if entry.event and entry.time_ns}
    if len(set(clocks.values())) < 2:
        return {}
    why = (
        "whether all nodes had stopped before the cluster started anew depends on the clocks of "
        f"nodes {', '.join(sorted(clocks))}, and the logs do not show how far those differ"
    )
    return {Kind.BECAME_LEADER: Doubt(why)}


def _doubt_files(entries: list[Entry]) -> dict[Kind, Doubt]:
    """A file of hashicorp/raft without a prefix or an address counts as a node of its own."""
    members = {one.address for entry in entries if entry.state for one in entry.state.servers}
    lasts = {entry.node: entry for entry in entries if entry.node}
    if not 0 < len(members) < len(lasts):
        return {}
    for first in {entry.node: entry for entry in reversed(entries) if entry.node}.values():
        others = (last for last in lasts.values() if last.node != first.node)
        may_continue = any(last.time_ns <= first.time_ns for last in others)
        if may_continue and not (first.address or first.message.server):
            why = (
                f"{first.path} counts as a node of its own, but may continue another file; help: "
                "name a node's files alike, such as a.log and a.log.1"
            )
            return {Kind.BECAME_LEADER: Doubt(why)}
    return {}


def _doubt_lines(
    run: list[Entry], termless: dict[Kind, Entry], mixed: list[Entry]
) -> dict[Kind, Doubt]:
    own = set(run)
    doubts = {
        kind: Doubt(_TERMLESS[kind].format(entry.message.line), entry.path)
        for kind, entry in termless.items()
        if entry in own
    }
    paths = {entry.path for entry in run}
    if entry := next((entry for entry in mixed if entry.path in paths), None):
        doubts |= dict.fromkeys(_TERMLESS, Doubt(_MIXED.format(entry.message.line), entry.path))
    return doubts


def _order(
    cluster: Cluster, doubts: dict[Kind, Doubt]
) -> Iterator[tuple[list[Entry], dict[Kind, Doubt]]]:
    """Files in which one node is twice at once are of different runs: by folder, or else each."""
    ordered = order_files(cluster.entries)
    if not isinstance(ordered, Overlap):
        yield ordered, doubts
        return
    folders = {entry.path: str(PurePath(entry.path).parent) for entry in cluster.entries}
    has_folders = len(set(folders.values())) > 1
    parts: defaultdict[str, list[Entry]] = defaultdict(list)
    for entry in cluster.entries:
        parts[folders[entry.path] if has_folders else entry.path].append(entry)
    why = (
        f"node {ordered.node} is in both {ordered.first} and {ordered.second}, and neither file "
        "continues the other, so each file is checked alone; help: pass the logs of one run"
    )
    for part in parts.values():
        more = {} if has_folders else {Kind.BECAME_LEADER: Doubt(why)}
        yield from _order(cluster._replace(entries=part), more)
