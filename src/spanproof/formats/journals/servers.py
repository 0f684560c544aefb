"""The ordinary log of one or more servers that embed a Raft library → the lines that matter.

Such a log shows elections and panics, and no entries. This reads one file, and refuses to know
whose its lines are: `identity` decides that for all files together.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

import pyarrow as pa
import pyarrow.compute as pc

from spanproof.errors import NotATraceError
from spanproof.formats.journals import etcd_messages, hashicorp, panics, phrases
from spanproof.formats.journals.lines import Lines
from spanproof.formats.journals.lookalikes import Lookalikes
from spanproof.formats.journals.messages import Message, message_of, server_of
from spanproof.formats.journals.observations import Entry
from spanproof.formats.journals.phrases import Phrase, find_phrases
from spanproof.formats.journals.times import time_of
from spanproof.formats.recognition import QUIET_LOGS
from spanproof.journal.signs import Shows

_LOOKALIKES: Final = Lookalikes((*etcd_messages.PHRASES, *hashicorp.PHRASES, ") is out of range ["))
_SIEVE: Final = (
    rf"{_LOOKALIKES.sieve}|{panics.SIEVE}|\bterm\b|newRaft|{hashicorp.SIEVE}"
    rf'|{phrases.SIEVE}|\{{".*[^}}]$'
)
_LAST_LINES: Final = 2000  # in which servers without a line about Raft are looked for too


class ServerLog(NamedTuple):
    """One file. `missed`: its unread lines. `other_panic` describes one outside the library."""

    path: str
    format: str
    entries: list[Entry]
    missed: list[tuple[int, str]]
    other_panic: str


def read_log(lines: Lines, path: str, name: str) -> ServerLog:
    """`name` is the format's. O(lines). Raises NotATraceError if no line is the library's."""
    numbered = list(lines)
    entries = _drop_groupless(list(_Reader(lines, path).read(numbered)), lines)
    by_line = {entry.message.line: entry for entry in entries}
    for panic in (panic for panic in lines.panics.found if panic.of_library):
        by_line.setdefault(panic.message.line, Entry(path, panic.message)).panic = panic.error
    if not by_line and not any(re.search(marks, lines.text) for marks in QUIET_LOGS.values()):
        raise NotATraceError(
            "not a trace: it mentions Raft, but no line can be read as an election or a panic",
            hint="map the lines to events with --log-map",
        )
    entries = _add_times([by_line[number] for number in sorted(by_line)], numbered, path)
    return ServerLog(path, name, entries, lines.list_missed(), lines.panics.describe_others())


class _Reader:
    def __init__(self, lines: Lines, path: str) -> None:
        self._lines, self._path = lines, path
        self._etcd = etcd_messages.EtcdReader()
        self._not_leaders: set[tuple[str, int]] = set()

    def read(self, numbered: list[tuple[int, str]]) -> Iterator[Entry]:
        """Most lines are sifted out at once."""
        lines = self._lines
        texts = pa.array([line for _number, line in numbered], pa.large_string())
        may_matter = pc.match_substring_regex(texts, _SIEVE, ignore_case=True).to_pylist()
        unended = 0 if lines.text.endswith(b"\n") else numbered[-1][0]
        for (number, line), matters in zip(numbered, may_matter, strict=True):
            if not (matters or lines.panics.is_waiting):
                lines.notes["other_lines"] += 1
                continue
            entry = self._read_line(message_of(number, line), line, is_unended=number == unended)
            if entry.event or entry.state or entry.phrases:
                yield entry

    def _read_line(self, message: Message, line: str, *, is_unended: bool) -> Entry:
        entry = Entry(self._path, message._replace(is_cut=is_unended))
        entry.phrases = tuple(self._find_phrases(message.text))
        try:
            entry.event = self._etcd.read(entry.message)
            entry.state = None if entry.event else hashicorp.read_state(entry.message)
        except ValueError:
            self._lines.miss(message.line, line)
            return entry
        if entry.event or entry.state or self._lines.panics.read(message):
            return entry
        parts = {message.text, message.text.partition("\t")[0]}
        if message.is_cut or any(part in _LOOKALIKES for part in parts):
            self._lines.miss(message.line, line)
        elif not entry.phrases:
            self._lines.notes["other_lines"] += 1
        return entry

    def _find_phrases(self, text: str) -> Iterator[Phrase]:
        """Old etcd takes the sender of a response for its leader."""
        for one in find_phrases(text):
            if one.shows is Shows.HIGHER_TERM and "Resp message" in text:
                self._not_leaders.add((one.peer, one.term))
            is_false = "changed leader" in text and (one.peer, one.term) in self._not_leaders
            yield one._replace(shows=Shows.LOST_LEADER) if is_false else one


def _drop_groupless(entries: list[Entry], lines: Lines) -> list[Entry]:
    """An event that names no group cannot be placed, if its server's other events name one."""
    servers = {entry.message.server for entry in entries if entry.event and entry.event.group}
    for entry in entries:
        if entry.event and not entry.event.group and entry.message.server in servers:
            lines.miss(entry.message.line, entry.message.text)
            entry.event = None
    return [entry for entry in entries if entry.event or entry.state or entry.phrases]


def _add_times(entries: list[Entry], numbered: Sequence[tuple[int, str]], path: str) -> list[Entry]:
    """Return them with their times, and with the last line of each server that has a time.

    Only the times of the file's usual style count, since others cannot be compared with them.
    """
    texts = dict(numbered)
    times = [time_of(texts[entry.message.line]) for entry in entries]
    styles = Counter(time.style for time in times if time)
    style = max(styles, key=styles.__getitem__, default="date")
    for entry, time in zip(entries, times, strict=True):
        entry.time_ns = time.ns if time and time.style == style else 0
    ends: dict[str, Entry] = {}
    known = {entry.message.server for entry in entries if entry.time_ns}
    for nth, (number, line) in enumerate(reversed(numbered)):
        if nth >= _LAST_LINES and known <= ends.keys():
            break
        server = server_of(line)
        is_wanted = server not in ends and (nth < _LAST_LINES or server in known)
        if is_wanted and (time := time_of(line)) and time.style == style:
            ends[server] = Entry(path, message_of(number, line), time.ns, (Phrase(Shows.END),))
    return [*entries, *ends.values()]
