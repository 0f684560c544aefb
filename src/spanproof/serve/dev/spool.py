"""Follows the folder to which the probes append, and passes their spans and logs to the server.

Each process appends whole lines to a file `*.jsonl`, which it opens anew each time. A line is

    {"resourceSpans": […]}                  spans, as OTLP/JSON
    {"resourceLogs": […]}                   log records, likewise
    {"open": ID, "resourceSpans": […]}      a root that may grow; its last version counts
    {"started": LANGUAGE}                   a probe has started
    {"unseen": SENTENCE, "library": NAME}   something is not traced; the library is optional
    {"seen": BY, "library": NAME}           that library is traced after all
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Final, Self

import msgspec

_PERIOD_S: Final = 0.1
_TAKEN_S: Final = 5  # for which a process may still write to a file that it had opened
_OPEN_S: Final = 10  # the probe begins a new trace after half of this
_BATCH_BYTES: Final = 1 << 20
_CLOSED_MAX: Final = 100_000
_NOTICES_MAX: Final = 20
_KEYS: Final = {"traces": "resourceSpans", "logs": "resourceLogs"}


class _Line(msgspec.Struct, rename="camel"):
    resource_spans: list[msgspec.Raw] = []
    resource_logs: list[msgspec.Raw] = []
    open: str = ""
    started: str = ""
    unseen: str = ""
    seen: str = ""
    library: str = ""


@dataclass
class _Taken:
    path: Path
    since: float
    offset: int = 0


class Spool:
    """Follows the folder within `with`, and reads the rest at its end.

    `store` gets a signal and its OTLP/JSON, and `warn` each new sentence on what is not traced.
    """

    def __init__(
        self, folder: Path, store: Callable[[str, bytes], object], warn: Callable[[str], None]
    ) -> None:
        self.languages: set[str] = set()  # of the probes that have started
        self._folder, self._store, self._warn = folder, store, warn
        self._taken: list[_Taken] = []
        self._numbers = count()
        self._open: dict[str, tuple[float, list[msgspec.Raw]]] = {}
        self._closed: dict[str, None] = {}
        self._unseen: dict[str, str] = {}  # a sentence, and its library
        self._seen: set[str] = set()
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._follow, name="spool", daemon=True)

    def __enter__(self) -> Self:
        self._folder.mkdir()
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._stopping.set()
        self._thread.join()

    def list_losses(self) -> list[str]:
        """Return a sentence for each thing that the probes did not see."""
        return [text for text, library in self._unseen.items() if library not in self._seen]

    def _follow(self) -> None:
        try:
            while not self._stopping.wait(_PERIOD_S):
                self.read(time.monotonic())
            self.read(float("inf"))
        except OSError as error:
            self._note_loss(f"cannot read the probes' files: {error.strerror or error}")

    def read(self, now: float) -> None:
        """Store what has been written. `now` is in seconds, and infinite at the end."""
        batches: dict[str, list[msgspec.Raw]] = {}
        size = 0
        for signal, part in self._list_parts(now):
            if size + len(part) > _BATCH_BYTES:
                self._store_batches(batches)
                batches, size = {}, 0
            batches.setdefault(signal, []).append(part)
            size += len(part)
        self._store_batches(batches)

    def _store_batches(self, batches: dict[str, list[msgspec.Raw]]) -> None:
        for signal, batch in batches.items():
            self._store(signal, msgspec.json.encode({_KEYS[signal]: batch}))

    def _list_parts(self, now: float) -> Iterator[tuple[str, msgspec.Raw]]:
        for line in self._list_lines(now):
            if line.started:
                self.languages.add(line.started)
            elif line.seen:
                self._seen |= {line.library} - {""}
            elif line.unseen:
                self._note_loss(line.unseen, line.library)
            elif not line.open:
                yield from (("traces", part) for part in line.resource_spans)
                yield from (("logs", part) for part in line.resource_logs)
            elif line.open not in self._closed:
                self._open[line.open] = now, line.resource_spans
        for root in [root for root, (since, _) in self._open.items() if now >= since + _OPEN_S]:
            yield from (("traces", part) for part in self._open.pop(root)[1])
            self._closed[root] = None
            if len(self._closed) > _CLOSED_MAX:
                del self._closed[next(iter(self._closed))]

    def _list_lines(self, now: float) -> Iterator[_Line]:
        for path in sorted(self._folder.glob("*.jsonl")):
            with suppress(PermissionError):  # on Windows, while it is open
                taken = path.rename(path.with_suffix(f".{next(self._numbers)}"))
                self._taken.append(_Taken(taken, now))
        for file in self._taken[:]:
            is_last = now >= file.since + _TAKEN_S
            for text in _read_further(file, is_last=is_last):
                try:
                    yield msgspec.json.decode(text, type=_Line)
                except (msgspec.DecodeError, UnicodeDecodeError):
                    self._note_loss("a process was ended while it wrote spans, or the disk is full")
            if is_last:
                file.path.unlink()
                self._taken.remove(file)

    def _note_loss(self, sentence: str, library: str = "") -> None:
        if sentence not in self._unseen and len(self._unseen) < _NOTICES_MAX:
            self._unseen[sentence] = library
            if library not in self._seen:
                self._warn(sentence)


def _read_further(file: _Taken, *, is_last: bool) -> Iterator[bytes]:
    """The lines that are new. One without its end may still be written, until the last time."""
    if file.path.stat().st_size > file.offset:
        with file.path.open("rb") as opened:
            opened.seek(file.offset)
            for text in opened:
                if not (is_last or text.endswith(b"\n")):
                    return
                file.offset += len(text)
                yield text
