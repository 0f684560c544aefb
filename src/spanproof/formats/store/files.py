"""The logs and segments of a directory that a writer may be changing."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final, TypeVar

from spanproof.formats.store.directory import LOG, Listing, list_names, parse_names
from spanproof.formats.store.logs import Log
from spanproof.formats.store.records import Summary
from spanproof.formats.store.segments import DamagedIndexError, Segment

T = TypeVar("T")
_DAMAGE_LINES_MAX: Final = 1000


class StoreFiles:
    """Opens each file once, and follows it from log to segment. Thread-safe."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._lock = threading.Lock()
        self._names: list[str] = []
        self._listing = parse_names(())
        self._opened: dict[str, Log | Segment] = {}
        self._damage: dict[str, None] = {}

    @property
    def damage(self) -> list[str]:
        """One line for each damage that reading has met."""
        return list(self._damage)

    def refresh(self) -> Listing:
        """List the directory."""
        with self._lock:
            names = self._names
            # One pass may miss both the old and the new name of a file that is being replaced.
            while (again := list_names(self._directory)) != names:
                names = again
            if names != self._names:
                self._names, self._listing = names, parse_names(names)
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
        if len(self._damage) < _DAMAGE_LINES_MAX:
            self._damage[line] = None
