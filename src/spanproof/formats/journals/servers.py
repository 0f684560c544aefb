"""The ordinary log of one or more servers that embed a Raft library → a journal for each cluster.

Such a log shows elections and panics, and no entries. Clusters are told apart by the Raft group
that lines name, and by the members that nodes list.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Final

import pyarrow as pa
import pyarrow.compute as pc

from spanproof.errors import NotATraceError
from spanproof.formats.journals import etcd_messages, hashicorp, panics, phrases
from spanproof.formats.journals.lines import Lines
from spanproof.formats.journals.lookalikes import Lookalikes
from spanproof.formats.journals.messages import Message, message_of
from spanproof.formats.journals.observations import Observation
from spanproof.formats.journals.signs import SignReader
from spanproof.journal import Answers, Journal, Writer
from spanproof.journal.signs import Shows, Sign
from spanproof.vocabulary.consensus import Kind

_LOOKALIKES: Final = Lookalikes((*etcd_messages.PHRASES, *hashicorp.PHRASES, ") is out of range ["))
_SIEVE: Final = (
    rf"{_LOOKALIKES.sieve}|{panics.SIEVE}|\bterm\b|newRaft|initial conf|entering |tally"
    rf'|{phrases.SIEVE}|\{{".*[^}}]$'
)
_NO_ENTRIES: Final = dict.fromkeys(
    (
        Kind.APPENDED_LOCALLY, Kind.ENTRY_COMMITTED, Kind.ENTRY_APPLIED, Kind.FOLLOWER_ACKNOWLEDGED,
        Kind.ENTRIES_ACKNOWLEDGED,
    ),
    "a server's log shows no entries, commits or fsyncs",
)  # fmt: skip
_NO_VOTERS: Final = {Kind.CONFIGURATION_CHANGED: "the log does not show who may vote"}
_NO_VOTES: Final = {Kind.VOTE_GRANTED: "hashicorp/raft does not log the votes that a node gives"}
_NO_TERMS: Final = "the log shows no election and no term"
_NO_PANICS: Final = "the library writes a panic to standard error, which this log may not include"
_TERMLESS: Final = {
    Kind.BECAME_LEADER: "line {} shows a new leader, but not which node leads which term",
    Kind.TERM_CHANGED: "line {} shows a candidate without its term",
}
_VOTES: Final = (Kind.VOTED_FOR_SELF, Kind.VOTE_GRANTED)


def journals_of(lines: Lines, path: str, name: str) -> list[Journal]:
    """`name` is the format's. O(lines). Raises NotATraceError if no line is the library's."""
    default = Path(path).name.partition(".")[0]
    of_etcd, of_hashicorp = etcd_messages.EtcdReader(default), hashicorp.HashicorpReader(default)
    of_signs, numbered = SignReader(default), list(lines)
    _read(lines, numbered, (of_etcd.read, of_hashicorp.read), of_signs)
    clusters = [
        *(
            _Cluster(*each, is_hashicorp=False)
            for each in _split(_with_groups(of_etcd.observations, lines))
        ),
        *(_Cluster(*each, is_hashicorp=True) for each in _split(of_hashicorp.observe())),
    ]
    doubts = {kind: _TERMLESS[kind].format(line) for kind, line in of_hashicorp.termless.items()}
    is_hashicorp = name == "raft-hashicorp"
    by_name = {cluster.name: cluster for cluster in reversed(clusters)}
    for panic in lines.panics.found:
        if panic.of_library:
            group = etcd_messages.group_of(panic.message.text[:1000])
            if group not in by_name:
                clusters.append(by_name.setdefault(group, _Cluster(group, [], is_hashicorp)))
            by_name[group].add_panic(panic, default)
    observed: defaultdict[str, list[Observation]] = defaultdict(list)
    for cluster in clusters:
        observed[cluster.name] += cluster.observations
    for group, signs in of_signs.assign(observed, numbered).items():
        is_routine = all(sign.shows in (Shows.SNAPSHOT_ARRIVED, Shows.END) for sign in signs)
        if group not in by_name and ((group and not is_routine) or not clusters):
            clusters.append(by_name.setdefault(group, _Cluster(group, [], is_hashicorp)))
        if group in by_name:  # else nothing tells which of the clusters the lines are of
            by_name[group].signs = signs
    if not clusters:
        raise NotATraceError(
            "not a trace: it mentions Raft, but no line can be read as an election or a panic",
            hint="map the lines to events with --log-map",
        )
    lines.add_missed(clusters[0].writer)
    if other := lines.panics.describe_others():
        clusters[0].doubts[Kind.PANICKED] = other
    for cluster in clusters:
        cluster.doubts |= doubts if cluster.is_hashicorp else {}
        cluster.may_lack_lines = bool(lines.notes.get("unread_lines"))
    return [cluster.to_journal(name) for cluster in clusters]


def _read(
    lines: Lines,
    numbered: list[tuple[int, str]],
    readers: Sequence[Callable[[Message], bool]],
    signs: SignReader,
) -> None:
    """Give each line to the first reader that takes it. Most are sifted out at once."""
    texts = pa.array([line for _number, line in numbered], pa.large_string())
    may_matter = pc.match_substring_regex(texts, _SIEVE, ignore_case=True).to_pylist()
    unended = 0 if lines.text.endswith(b"\n") else numbered[-1][0]
    for (number, line), matters in zip(numbered, may_matter, strict=True):
        if not (matters or lines.panics.is_waiting):
            lines.notes["other_lines"] += 1
            continue
        message = message_of(number, line)
        try:
            whole = message._replace(is_cut=number == unended)
            is_event, is_unread = any(read(whole) for read in readers), False
        except ValueError:
            is_event, is_unread = False, True
        is_sign = signs.read(message, line, is_event=is_event)
        if is_event or (not is_unread and lines.panics.read(message)):
            continue
        parts = {message.text, message.text.partition("\t")[0]}
        if is_unread or message.is_cut or any(part in _LOOKALIKES for part in parts):
            lines.miss(number, line)
        elif not is_sign:
            lines.notes["other_lines"] += 1


def _with_groups(observations: list[Observation], lines: Lines) -> list[Observation]:
    """Without the lines that name no group, of a server whose other lines do."""
    servers = {seen.message.server for seen in observations if seen.group}
    kept = []
    for seen in observations:
        if seen.group or seen.message.server not in servers:
            kept.append(seen)
        else:
            lines.miss(seen.message.line, seen.message.text)
    return kept


def _split(observations: list[Observation]) -> list[tuple[str, list[Observation]]]:
    """By group; and without one, by members, if these form several sets that share no node."""
    groups: defaultdict[str, list[Observation]] = defaultdict(list)
    for seen in observations:
        groups[seen.group].append(seen)
    parents: dict[str, str] = {}

    def find(name: str) -> str:
        while (parent := parents.setdefault(name, name)) != name:
            parents[name] = name = parents[parent]
        return name

    placed = set()
    for seen in groups.get("", ()):
        for member in seen.members if len(seen.members) > 1 else ():
            parents[find(member)] = find(seen.alias or seen.node)
            placed.add(member)
    nodes = {seen.alias or seen.node for seen in groups.get("", ())}
    if nodes <= placed and len(set(map(find, nodes))) > 1:
        for seen in groups.pop(""):
            groups[f"the cluster of {find(seen.alias or seen.node)}"].append(seen)
    return list(groups.items())


class _Cluster:
    def __init__(self, name: str, observations: list[Observation], is_hashicorp: bool) -> None:
        self.name, self.is_hashicorp = name, is_hashicorp
        self.writer, self.may_lack_lines = Writer(), False
        self.doubts: dict[Kind, str] = {}  # each names a line
        self.signs: list[Sign] = []
        self.observations, self._n_panics = observations, 0
        self._nodes: defaultdict[str, set[str]] = defaultdict(set)  # by server
        by_node: defaultdict[str, list[Observation]] = defaultdict(list)
        for seen in observations:
            by_node[seen.node].append(seen)
            self._nodes[seen.message.server].add(seen.node)
        for own in by_node.values():
            self._add_node(own)

    def _add(self, kind: Kind, seen: Observation, **fields: object) -> None:
        self.writer.add(kind, seen.node, fields, seen.message.line)

    def _add_node(self, own: list[Observation]) -> None:
        """A term that falls is a finding, unless a restart or the order of lines explains it."""
        times = [(time, seen) for seen in own if (time := seen.message.time)]
        late = next((b for (before, _), (after, b) in pairwise(times) if after < before), None)
        term, has_restarted = -1, False
        for seen, later in zip(_without_preambles(own), _next_starts(own), strict=False):
            if 0 <= seen.term < term and seen.message.is_cut and seen.message.text[-1].isdigit():
                why = f"the file ends within line {seen.message.line}, perhaps within its term"
                self.doubts |= dict.fromkeys((Kind.TERM_CHANGED, seen.kind), why)
                break
            if 0 <= seen.term < term and (late or has_restarted or seen.kind is Kind.RESTARTED):
                self.doubts.setdefault(Kind.TERM_CHANGED, _describe_fall(seen, term, late))
                self._add(Kind.RESTARTED, seen)
            if seen.kind is Kind.RESTARTED:
                has_restarted = seen.term < 0
                self._add(seen.kind, seen, term=None if has_restarted or late else seen.term)
            else:
                if seen.term >= 0 and (seen.term != term or has_restarted):
                    self._add(Kind.TERM_CHANGED, seen, term=seen.term)
                has_restarted &= seen.term < 0
                if seen.kind in _VOTES and 0 <= later < seen.term:  # it may never have left
                    self.doubts.setdefault(Kind.VOTE_GRANTED, _describe_lost_vote(seen))
                elif seen.kind is not Kind.TERM_CHANGED:
                    known = {"term": seen.term} if seen.term >= 0 else {}
                    self._add(seen.kind, seen, **{**known, **seen.fields})
            term = seen.term if seen.term >= 0 else term

    def add_panic(self, panic: panics.Panic, default: str) -> None:
        message = panic.message
        nodes = self._nodes.get(message.server, set())
        node = etcd_messages.node_of(panic.error) or (min(nodes) if len(nodes) == 1 else "")
        node = node or message.server or ("" if self._nodes else default)
        self.writer.add(Kind.PANICKED, node or None, {"error": panic.error}, message.line)
        self._n_panics += 1

    def to_journal(self, format_name: str) -> Journal:
        declared = {Kind.BECAME_LEADER}
        declared |= set() if self.is_hashicorp else {Kind.VOTE_GRANTED, Kind.VOTE_RECEIVED}
        doubts = _NO_ENTRIES | (_NO_VOTES if self.is_hashicorp else {}) | self.doubts
        kinds = {seen.kind for seen in self.observations}
        at_lines = frozenset(self.doubts)
        if not self.observations:
            of_elections = {Kind.BECAME_LEADER: _NO_TERMS, Kind.VOTE_GRANTED: _NO_TERMS}
            doubts |= of_elections
            at_lines = at_lines.difference(of_elections)
        if all(seen.term < 0 for seen in self.observations):
            doubts.setdefault(Kind.TERM_CHANGED, _NO_TERMS)
        doubts |= {} if Kind.CONFIGURATION_CHANGED in kinds else _NO_VOTERS
        if (self.observations or self._n_panics) and all(
            _shows_panics(seen.message, format_name) for seen in self.observations
        ):
            declared.add(Kind.PANICKED)
        else:
            doubts.setdefault(Kind.PANICKED, _NO_PANICS)
        if self.may_lack_lines:
            self.writer.add(Kind.EVENTS_MISSING, None, {}, 0)
        self.writer.rows.sort(key=lambda row: row[-2])
        aliases = {seen.alias for seen in self.observations}
        read = {sign.line for sign in self.signs if sign.shows is not Shows.END}
        journal = self.writer.journal(
            len(read | {seen.message.line for seen in self.observations}) + self._n_panics,
            signs=self.signs,
            declared=frozenset(declared),
            answers=Answers.QUEUED,
            doubts=doubts,
            doubts_at_lines=at_lines,
            from_log=True,
        )
        return replace(journal, cluster=self.name, alias=aliases.pop() if len(aliases) == 1 else "")


def _shows_panics(message: Message, format_name: str) -> bool:
    """etcd's library and TiKV log their panics; a prefix comes with all of a process's output."""
    return bool(message.server) or format_name == "raft-etcd-server" or "region" in message.text


def _without_preambles(own: list[Observation]) -> list[Observation]:
    """A start logs "became follower" before it says that it is a start."""
    return [
        replace(seen, kind=Kind.LOGGED, term=-1)
        if seen.kind is Kind.STEPPED_DOWN and after and after.kind is Kind.RESTARTED
        else seen
        for seen, after in zip(own, [*own[1:], None], strict=True)
    ]


def _next_starts(own: list[Observation]) -> list[int]:
    """For each line, the term with which the node starts before it hears from another; else −1."""
    terms, term = [], -1
    for seen in reversed(own):
        terms.append(term)
        if seen.kind is Kind.RESTARTED:
            term = seen.term
        elif seen.kind in (Kind.BECAME_LEADER, Kind.LEADER_TRUSTED, *_VOTES):
            term = -1
    return terms[::-1]


def _describe_fall(seen: Observation, before: int, late: Observation | None) -> str:
    if late:
        return f"the lines of node {seen.node} are not in order of time (line {late.message.line})"
    return (
        f"node {seen.node} has term {seen.term} after a restart, and had {before} before (line "
        f"{seen.message.line}): it lost its state, or crashed before that term was on disk"
    )


def _describe_lost_vote(seen: Observation) -> str:
    return (
        f"node {seen.node} restarted without its vote of term {seen.term} (line "
        f"{seen.message.line}), and the log does not show whether that vote had left"
    )
