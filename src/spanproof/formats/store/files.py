"""The logs and segments of a directory that a writer may be changing."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final, TypeVar

import numpy as np

from spanproof.formats.store.directory import (
    LOG,
    Listing,
    announce_damage,
    list_damage,
    list_settled_names,
    parse_names,
    parse_number,
)
from spanproof.formats.store.filters import Filters
from spanproof.formats.store.inventory import list_lost
from spanproof.formats.store.logs import Log
from spanproof.formats.store.records import POSITIONS_PER_FILE, Summary
from spanproof.formats.store.segments import DamagedIndexError, Segment

T = TypeVar("T")
FILTER_BYTES_MAX: Final = 8 << 20  # a segment beyond this costs each lookup one read
DAMAGE_LINES_MAX: Final = 1000


class StoreFiles:
    """Opens each file once, and follows it from log to segment. Thread-safe.

    With `skips_hidden`, the listing begins after what a user has hidden.
    """

    def __init__(self, directory: Path, *, skips_hidden: bool = False) -> None:
        self._directory, self._skips_hidden = directory, skips_hidden
        self._lock = threading.Lock()
        self._names: list[str] = []
        self._listing = parse_names(())
        self._opened: dict[str, Log | Segment] = {}
        self._filtered: tuple[Listing, Filters, list[int]] = self._listing, Filters({}), []
        self._damage: dict[str, None] = {}

    @property
    def damage(self) -> list[str]:
        """One line for each damage that reading has met, unless a user has cleared its file."""
        listing = self._listing
        start = max(listing.deleted.end, listing.hidden.end if self._skips_hidden else 0)
        first = start // POSITIONS_PER_FILE
        return [line for line in list(self._damage) if (parse_number(line) or 0) >= first]

    def list_losses(self) -> list[str]:
        """One line for each damage that was set aside, and for each run of deleted files."""
        return list_damage(self._directory) + list_lost(self._directory, self.refresh())

    def refresh(self) -> Listing:
        """List the directory."""
        with self._lock:
            names = list_settled_names(self._directory, self._names)
            if names != self._names:
                self._names = names
                self._listing = parse_names(names, skips_hidden=self._skips_hidden)
                present = set(self._listing.files.values())
                self._opened = {n: one for n, one in self._opened.copy().items() if n in present}
            return self._listing

    def read(self, number: int, question: Callable[[Log | Segment], Iterator[T]]) -> Iterator[T]:
        """The answers from the file of that number; none if it was evicted.

        A file can only be found missing before the first answer, so none is given twice.
        """
        name = self._listing.files.get(number)
        while name is not None:
            try:
                yield from self._ask(name, question)
            except FileNotFoundError:
                missing, name = name, self.refresh().files.get(number)
                if name != missing:
                    continue
                self._report(f"{name} cannot be opened")
            return

    def summarize(self, number: int) -> tuple[Summary, int]:
        """The totals and the size of the file of that number; zeros if it was evicted."""
        return next(self.read(number, lambda file: iter([file.summarize()])), (Summary(), 0))

    def choose(self, keys: np.ndarray) -> list[tuple[int, np.ndarray]]:
        """The number of each file that may have some of the keys, ascending, with those keys."""
        listing = self.refresh()
        filtered, filters, others = self._filtered
        if filtered is not listing:
            filters = self._load_filters(listing, filters.by_number)
            others = [number for number in listing.files if number not in filters.by_number]
            self._filtered = listing, filters, others
        return sorted((dict(filters.sift(keys)) | dict.fromkeys(others, keys)).items())

    def _load_filters(self, listing: Listing, loaded: dict[int, np.ndarray]) -> Filters:
        """Those of the newest segments, as many as fit."""
        chosen, room = {}, FILTER_BYTES_MAX
        for number, name in reversed(listing.files.items()):
            words = loaded.get(number)
            if words is None and not name.endswith(LOG):
                words = next(self.read(number, _read_filter), None)
            if words is not None:
                if (room := room - words.nbytes) < 0:
                    break
                chosen[number] = words
        return Filters(chosen)

    def _ask(self, name: str, question: Callable[[Log | Segment], Iterator[T]]) -> Iterator[T]:
        try:
            if (file := self._opened.get(name)) is None:
                kind = Log if name.endswith(LOG) else Segment
                file = self._opened[name] = kind(self._directory / name, self._report)
            return question(file)
        except DamagedIndexError as error:
            self._report(f"{name}: {error.found}, so records may be missing")
            return question(Log(self._directory / name, lambda _line: None))

    def _report(self, line: str) -> None:
        if line not in self._damage and len(self._damage) < DAMAGE_LINES_MAX:
            self._damage[line] = None
            announce_damage(self._directory, line)


def _read_filter(file: Log | Segment) -> Iterator[np.ndarray]:
    return iter([file.read_filter()] if isinstance(file, Segment) else [])
