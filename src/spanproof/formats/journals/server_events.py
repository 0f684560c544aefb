"""The logs of servers → a journal for each run of each cluster, with what the logs cannot show."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import chain, pairwise
from typing import Any, Final, NamedTuple

from spanproof.formats.journals.identity import Doubt, Run, find_runs
from spanproof.formats.journals.observations import Entry, Observation
from spanproof.formats.journals.servers import ServerLog
from spanproof.formats.journals.signs import list_signs
from spanproof.journal import Answers, Journal, Writer
from spanproof.journal.signs import Shows
from spanproof.vocabulary.consensus import Kind

_NO_ENTRIES: Final = dict.fromkeys(
    (
        Kind.APPENDED_LOCALLY, Kind.ENTRY_COMMITTED, Kind.ENTRY_APPLIED, Kind.FOLLOWER_ACKNOWLEDGED,
        Kind.ENTRIES_ACKNOWLEDGED,
    ),
    Doubt("a server's log shows no entries, commits or fsyncs"),
)  # fmt: skip
_NO_VOTERS: Final = Doubt("the log does not show who may vote")
_NO_VOTES: Final = Doubt("hashicorp/raft does not log the votes that a node gives")
_NO_TERMS: Final = Doubt("the log shows no election and no term")
_NO_PANICS: Final = Doubt(
    "the library writes a panic to standard error, which this log may not include"
)
_TIES_MIN: Final = 5
_VOTES: Final = (Kind.VOTED_FOR_SELF, Kind.VOTE_GRANTED)


class _Event(NamedTuple):
    kind: Kind
    node: str | None
    fields: Mapping[str, Any]
    path: str
    line: int


def journals_of(logs: Sequence[ServerLog]) -> list[tuple[str, Journal]]:
    """Return each journal with its file, or with "" if it has several. O(lines log lines)."""
    by_path = {log.path: log for log in logs}
    runs = list(find_runs(chain.from_iterable(log.entries for log in logs)))
    runs = runs or [Run("", False, [], {})]
    paths = [list(dict.fromkeys(entry.path for entry in run.entries)) for run in runs]
    placed = set(chain(*paths))
    paths[0] += (path for path in by_path if path not in placed)
    journals, reported = [], set[str]()
    for run, own in zip(runs, paths, strict=True):
        writer = _RunWriter(run, {path: by_path[path] for path in own})
        for path in own:  # what belongs to no run is reported once
            if path not in reported:
                writer.add_strays(by_path[path])
        reported.update(own)
        journals.append(("" if len(own) > 1 else own[0], writer.to_journal()))
    return journals


class _RunWriter:
    def __init__(self, run: Run, logs: Mapping[str, ServerLog]) -> None:
        self._run, self._logs = run, logs
        self._doubts: dict[Kind, Doubt] = {}
        self._events: defaultdict[Entry | None, list[_Event]] = defaultdict(list)
        self._observed = [entry for entry in run.entries if entry.event]
        by_node: defaultdict[str, list[Entry]] = defaultdict(list)
        for entry in run.entries:
            if entry.event:
                by_node[entry.node].append(entry)
            if entry.panic is not None:
                self._add(Kind.PANICKED, entry, error=entry.panic)
        for own in by_node.values():
            self._add_node(own)

    def _add(self, kind: Kind, entry: Entry, **fields: object) -> None:
        node = entry.file_name or entry.node or None
        self._events[entry].append(_Event(kind, node, fields, entry.path, entry.message.line))

    def _doubt(self, kind: Kind, entry: Entry, why: str) -> None:
        self._doubts.setdefault(kind, Doubt(why, entry.path))

    def add_strays(self, log: ServerLog) -> None:
        """Add the file's unread lines, and its panic outside the library."""
        for line, value in log.missed:
            event = _Event(Kind.EVENTS_MISSING, None, {"value": value}, log.path, line)
            self._events[None].append(event)
        if log.other_panic:
            self._doubts.setdefault(Kind.PANICKED, Doubt(log.other_panic, log.path))

    def _add_node(self, own: list[Entry]) -> None:
        """A term that falls is a finding, unless a restart or the order of lines explains it."""
        late = _find_late_line(own)
        term, has_restarted, path = -1, False, own[0].path
        observations = [entry.event for entry in own if entry.event]
        rows = zip(own, _drop_preambles(observations), _list_next_starts(observations), strict=True)
        for entry, seen, next_start in rows:
            if 0 <= seen.term < term:
                if seen.message.is_cut and seen.message.text[-1].isdigit():
                    why = f"the file ends within line {seen.message.line}, perhaps within its term"
                    self._doubts |= dict.fromkeys(
                        (Kind.TERM_CHANGED, seen.kind), Doubt(why, entry.path)
                    )
                    break
                may_have_started = has_restarted or seen.kind is Kind.RESTARTED
                self._explain_fall(entry, term, late, may_have_started or entry.path != path)
            if seen.kind is Kind.RESTARTED:
                has_restarted = seen.term < 0
                self._add(seen.kind, entry, term=None if has_restarted or late else seen.term)
            else:
                if seen.term >= 0 and (seen.term != term or has_restarted):
                    self._add(Kind.TERM_CHANGED, entry, term=seen.term)
                has_restarted &= seen.term < 0
                self._add_step(entry, seen, next_start)
            if seen.term >= 0:
                term, path = seen.term, entry.path

    def _explain_fall(
        self, entry: Entry, before: int, late: Entry | None, may_have_started: bool
    ) -> None:
        node = entry.file_name or entry.node
        if late:
            why = f"the lines of node {node} are not in order of time (line {late.message.line})"
            self._doubt(Kind.TERM_CHANGED, late, why)
        elif may_have_started:
            why = (
                f"node {node} has term {entry.term} after a restart, and had {before} before (line "
                f"{entry.message.line}): it lost its state, or crashed before that term was on disk"
            )
            self._doubt(Kind.TERM_CHANGED, entry, why)
        else:
            return
        self._add(Kind.RESTARTED, entry)

    def _add_step(self, entry: Entry, seen: Observation, next_start: int) -> None:
        if seen.kind in _VOTES and 0 <= next_start < seen.term:  # it may never have left
            why = (
                f"node {entry.node} restarted without its vote of term {seen.term} (line "
                f"{seen.message.line}), and the log does not show whether that vote had left"
            )
            self._doubt(Kind.VOTE_GRANTED, entry, why)
        elif seen.kind is not Kind.TERM_CHANGED:
            known = {"term": seen.term} if seen.term >= 0 else {}
            self._add(seen.kind, entry, **{**known, **seen.fields})

    def to_journal(self) -> Journal:
        run, has_files = self._run, len(self._logs) > 1
        events = [event for entry in (*run.entries, None) for event in self._events[entry]]
        if any(log.missed for log in self._logs.values()):
            events.insert(0, _Event(Kind.EVENTS_MISSING, None, {}, min(self._logs), 0))
        if not has_files:
            events.sort(key=lambda event: event.line)
        writer = Writer()
        for event in events:
            writer.add(event.kind, event.node, event.fields, event.line)
        declared, doubts = self._list_declared(), self._list_doubts()
        return writer.journal(
            sum(not entry.shows(Shows.END) for entry in run.entries),
            signs=list_signs(run.entries, with_paths=has_files),
            declared=declared,
            answers=Answers.QUEUED,
            doubts={k: f"{d.path}: {d.why}" if d.path and has_files else d.why for k, d in doubts},
            from_log=True,
            cluster=run.cluster,
            paths=[event.path for event in events] if has_files else (),
        )

    def _is_hashicorp(self) -> bool:
        formats = {log.format for log in self._logs.values()}
        return self._run.is_hashicorp or (not self._observed and formats == {"raft-hashicorp"})

    def _list_declared(self) -> frozenset[Kind]:
        votes = () if self._is_hashicorp() else (Kind.VOTE_GRANTED, Kind.VOTE_RECEIVED)
        panics = (Kind.PANICKED,) if self._shows_panics() else ()
        return frozenset((Kind.BECAME_LEADER, *votes, *panics))

    def _shows_panics(self) -> bool:
        """etcd's library and TiKV log their panics; a prefix comes with standard error too."""
        if not self._observed:
            return any(entry.panic is not None for entry in self._run.entries)
        return all(
            entry.message.server
            or self._logs[entry.path].format == "raft-etcd-server"
            or "region" in entry.message.text
            for entry in self._observed
        )

    def _list_doubts(self) -> list[tuple[Kind, Doubt]]:
        doubts = dict(_NO_ENTRIES)
        if self._is_hashicorp():
            doubts[Kind.VOTE_GRANTED] = _NO_VOTES
        if not self._observed:
            doubts |= dict.fromkeys((Kind.BECAME_LEADER, Kind.VOTE_GRANTED), _NO_TERMS)
        if all(entry.term < 0 for entry in self._observed):
            doubts[Kind.TERM_CHANGED] = _NO_TERMS
        if all(entry.kind is not Kind.CONFIGURATION_CHANGED for entry in self._observed):
            doubts[Kind.CONFIGURATION_CHANGED] = _NO_VOTERS
        if not self._shows_panics():
            doubts[Kind.PANICKED] = _NO_PANICS
        return list((doubts | self._doubts | self._run.doubts).items())


def _find_late_line(own: list[Entry]) -> Entry | None:
    """Return the first line that has an earlier time than the one before it in its file.

    Or an early line, if those of equal times are all sorted as text, which no node's own order is.
    """
    timed = [(time, entry) for entry in own if (time := entry.message.time)]
    for (before, last), (after, entry) in pairwise(timed):
        if after < before and entry.path == last.path:
            return entry
    ties = [(a.message.text, b.message.text) for (t, a), (u, b) in pairwise(timed) if t == u]
    is_sorted = len(ties) >= _TIES_MIN and any(
        all(key(a) <= key(b) for a, b in ties) for key in (str, _collate)
    )
    return timed[1][1] if is_sorted else None


def _collate(text: str) -> str:
    """As `sort` compares lines in most locales."""
    return "".join(filter(str.isalnum, text.lower()))


def _drop_preambles(own: list[Observation]) -> list[Observation]:
    """A start logs "became follower" before it says that it is a start."""
    return [
        replace(seen, kind=Kind.LOGGED, term=-1)
        if seen.kind is Kind.STEPPED_DOWN and after and after.kind is Kind.RESTARTED
        else seen
        for seen, after in zip(own, [*own[1:], None], strict=True)
    ]


def _list_next_starts(own: list[Observation]) -> list[int]:
    """For each line, the term with which the node starts before it hears from another; else −1."""
    terms, term = [], -1
    for seen in reversed(own):
        terms.append(term)
        if seen.kind is Kind.RESTARTED:
            term = seen.term
        elif seen.kind in (Kind.BECAME_LEADER, Kind.LEADER_TRUSTED, *_VOTES):
            term = -1
    return terms[::-1]
