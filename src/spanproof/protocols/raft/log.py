"""A Raft log: a snapshot, the entries after it, and the configurations among them."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from operator import itemgetter

from spanproof.protocols.raft.configuration import Configuration
from spanproof.protocols.raft.messages import Entry, Snapshot


class Log:
    """Indexes count from 1; terms never fall along it."""

    def __init__(self, snapshot: Snapshot, entries: Iterable[Entry] = ()) -> None:
        self.snapshot, self.last = snapshot, snapshot.last
        self.entries: list[Entry] = []
        self.configurations = [(snapshot.last, snapshot.configuration)]
        self.replace(snapshot.last + 1, entries)

    def __getitem__(self, index: int) -> Entry:
        assert self.snapshot.last < index <= self.last, f"there is no entry {index}"
        return self.entries[index - self.snapshot.last - 1]

    def term(self, index: int) -> int:
        """−1 where the log has no such entry, or no longer."""
        if self.snapshot.last < index <= self.last:
            return self.entries[index - self.snapshot.last - 1].term
        return self.snapshot.term if index == self.snapshot.last else -1

    @property
    def end(self) -> tuple[int, int]:
        """(last term, last index): the greater is the more up to date (the paper, 5.4.1)."""
        return self.term(self.last), self.last

    def after(self, index: int, most: int | None = None) -> tuple[Entry, ...]:
        start = max(index - self.snapshot.last, 0)
        return tuple(self.entries[start : None if most is None else start + most])

    def first_of(self, term: int) -> int:
        """Where the entries of this term or a later one begin."""
        return self.snapshot.last + 1 + bisect_left(self.entries, term, key=itemgetter(0))

    def last_of(self, term: int) -> int:
        """Where the entries of this term or an earlier one end."""
        return self.snapshot.last + bisect_right(self.entries, term, key=itemgetter(0))

    def configuration_at(self, index: int) -> Configuration:
        return next(each for at, each in reversed(self.configurations) if at <= index)

    def outgoing_at(self, commit: int) -> Configuration:
        """The configuration before the latest, while that is not committed; else the latest."""
        return self.configurations[-2 if self.configurations[-1][0] > commit else -1][1]

    def replace(self, first: int, entries: Iterable[Entry]) -> None:
        """Drop everything from `first` on, which rolls configurations back, and append these."""
        assert self.snapshot.last < first <= self.last + 1, f"entry {first} is outside the log"
        del self.entries[first - self.snapshot.last - 1 :]
        while self.configurations[-1][0] >= first:
            self.configurations.pop()
        self.last = first - 1
        for entry in entries:
            self.entries.append(entry)
            self.last += 1
            if isinstance(entry.command, Configuration):
                self.configurations.append((self.last, entry.command))
