"""Follows the folder to which the probes append, and passes their spans and logs to the server.

Each process appends whole lines to a file `PID-RUN.jsonl`, which it opens anew each time:

    {"resourceSpans": […]}                  spans, as OTLP/JSON
    {"resourceLogs": […]}                   log records, likewise
    {"open": ID, "resourceSpans": […]}      a span that may grow; its last version counts
    {"request": ID, "span": ID, "state": STATE, "resourceSpans": […]}
                                            one span of a request (`requests`)
    {"request": ID, "rows": {ID: N, …}}     the rows that its queries have returned from SQLite
    {"table": NAME, "model": {…}}           an ORM's model (`calls/catalog.py`)
    {"started": LANGUAGE}                   a probe has started
    {"reloads": true}                       this process loads edited code without a restart
    {"unseen": SENTENCE, "library": NAME}   something is not traced; the library is optional
    {"unseen": SENTENCE, "isHookOff": true} likewise, because a hook has failed
    {"obstacle": SENTENCE, "remedy": TEXT}  likewise, and it is the reason if no span arrives
    {"seen": BY, "library": NAME}           that library is traced after all
    {"remark": SENTENCE}                    worth a warning, but no reason for an unknown verdict
    {"withoutExtension": CAUSE}             a JVM has OpenTelemetry's agent alone
    {"unwritten": N, "cause": TEXT}         so many earlier writes have failed

A probe whose write fails also deletes the file `complete`, since it may never write again.
"""

from __future__ import annotations

import math
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Final, Self

import msgspec

from spanproof.calls.catalog import Model
from spanproof.calls.unfinished import describe_unfinished
from spanproof.findings.durations import plural
from spanproof.probe.spool import COMPLETE
from spanproof.serve.dev.catalogs.attaching import Catalogs
from spanproof.serve.dev.java.compiling import describe_agent_alone
from spanproof.serve.dev.marks import Marker, read_version
from spanproof.serve.dev.pace import PERIOD_S, Pace
from spanproof.serve.dev.requests import RunningRequests
from spanproof.serve.dev.versions import CodeVersions
from spanproof.serve.dev.writers import has_ended, is_open_for_writing, read_pid
from spanproof.vocabulary.calls import TEST

_TAKEN_S: Final = 5  # for which a process may still write to a file that it had opened
_OPEN_S: Final = 10  # the probe begins a new trace after half of this
_BATCH_BYTES: Final = 1 << 20
_CLOSED_MAX: Final = 100_000
_NOTICES_MAX: Final = 20
_UNWRITTEN: Final = "the application could not write some of its spans"
_TOO_OLD: Final = ", so findings can be missed; that library may be too old or too new for `dev`"
_KEYS: Final = {"traces": "resourceSpans", "logs": "resourceLogs"}


class _Line(msgspec.Struct, rename="camel"):
    resource_spans: list[msgspec.Raw] = []
    resource_logs: list[msgspec.Raw] = []
    open: str = ""
    started: str = ""
    reloads: bool = False
    unseen: str = ""
    is_hook_off: bool = False
    seen: str = ""
    obstacle: str = ""
    remedy: str = ""
    remark: str = ""
    without_extension: str = ""
    library: str = ""
    request: str = ""
    span: str = ""
    state: str = ""
    unwritten: int = 0
    cause: str = ""
    rows: dict[str, int] = {}
    table: str = ""
    model: Model | None = None


@dataclass
class _Taken:
    path: Path
    since: float
    offset: int = 0


class Spool:
    """Follows the folder within `with`, and reads the rest at its end.

    `store` gets a signal and its OTLP/JSON, and `warn` each new sentence on what is not traced.
    With a `project`, each request is marked with the version of that folder's code.
    """

    def __init__(
        self,
        folder: Path,
        store: Callable[[str, bytes], object],
        warn: Callable[[str], None],
        project: Path | None = None,
        *,
        reads_catalogs: bool = False,
    ) -> None:
        self.languages: set[str] = set()  # of the probes that have started
        self.obstacle: tuple[str, str] | None = None  # with its remedy
        self._folder, self._store, self._warn = folder, store, warn
        self._taken: list[_Taken] = []
        self._numbers, self._pace = count(), Pace()
        self._open: dict[str, tuple[float, list[msgspec.Raw]]] = {}
        self._closed: dict[str, None] = {}
        self._unseen: dict[str, str] = {}  # a sentence, and its library
        self._seen: set[str] = set()
        self._remarks: set[str] = set()
        self.versions: Counter[int] = Counter()  # the stored requests of each
        self._code = CodeVersions(project) if project else None
        folder.mkdir(exist_ok=True)
        self._catalogs = None
        if project and self._code and reads_catalogs:
            self._catalogs = Catalogs(folder, project, self._code.note_migration)
        marker = Marker(self._code) if self._code else None
        self._requests = RunningRequests(warn, marker, self._catalogs)
        self._last_read_ns, self._n_readings = time.time_ns(), 0
        self._unwritten: Counter[str] = Counter()  # by cause
        self._is_complete = True
        (folder / COMPLETE).touch()
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._follow, name="spool", daemon=True)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._stopping.set()
        self._thread.join()
        if self._catalogs:
            self._catalogs.close()

    @property
    def has_probe(self) -> bool:
        """Whether a process writes its spans here. Java's agent exports them, as an SDK does."""
        return bool(self.languages - {"Java"})

    @property
    def has_agent(self) -> bool:
        return "Java" in self.languages

    def find_last_edit(self, writer: str) -> int:
        """Return when the code of a process was edited. Its first lines may be on their way."""
        n_enough = self._n_readings + 2  # the one under way may have missed them
        while self._code:
            is_final = self._n_readings >= n_enough or not self._thread.is_alive()
            if (edited_ns := self._code.find_last_edit(writer)) is not None or is_final:
                return edited_ns or 0
            time.sleep(PERIOD_S)
        return 0

    def list_losses(self) -> list[str]:
        """Return a sentence for each thing that the probes did not see."""
        losses = [text for text, library in self._unseen.items() if library not in self._seen]
        if self._unwritten:
            n_failed = plural(self._unwritten.total(), "write")
            losses.append(f"{_UNWRITTEN}: {n_failed} failed ({', '.join(sorted(self._unwritten))})")
        elif not self._is_complete:
            losses.append(f"{_UNWRITTEN}: its disk was full, or it had no file descriptor left")
        if unfinished := self._requests.unfinished:
            losses.append(describe_unfinished(unfinished))
        return losses

    def _follow(self) -> None:
        is_last = False
        while not is_last:
            n_changes = self._catalogs.n_changes if self._catalogs else 0
            is_last = self._stopping.wait(self._pace.choose_period(time.monotonic(), n_changes))
            try:
                self.read(math.inf if is_last else time.monotonic())
            except OSError as error:
                self.note_loss(f"cannot read the probes' files: {error.strerror or error}")
            self._n_readings += 1

    def read(self, now: float) -> None:
        """Store what has been written. `now` is in seconds, and infinite at the end."""
        batches: dict[str, list[msgspec.Raw]] = {}
        size = last_version = 0
        if self._code:
            self._code.expire()
        for signal, part in self._list_parts(now):
            if version := read_version(memoryview(part)):
                self.versions[version] += 1
            version = version or last_version  # the judge takes one version for a whole batch
            if size + len(part) > _BATCH_BYTES or last_version not in (0, version):
                self._store_batches(batches)
                batches, size = {}, 0
            last_version = version
            batches.setdefault(signal, []).append(part)
            size += len(part)
        self._store_batches(batches)
        if self._is_complete and not (self._folder / COMPLETE).exists():
            self._is_complete = False
            self._warn(f"{_UNWRITTEN}; check the free space in {self._folder}, and `ulimit -n`")

    def _store_batches(self, batches: dict[str, list[msgspec.Raw]]) -> None:
        for signal, batch in batches.items():
            self._store(signal, msgspec.json.encode({_KEYS[signal]: batch}))

    def _list_parts(self, now: float) -> Iterator[tuple[str, msgspec.Raw]]:
        # A process that is gone before this reading has written all that it will.
        gone = set(filter(has_ended, self._requests.list_writers()))
        last_seen_ns, self._last_read_ns = self._last_read_ns, time.time_ns()
        for writer, line in self._list_lines(now):
            self._note_activity(writer, line, now)
            self._note_notice(line)
            if line.started:
                # A reloader may replace its program by `exec`, which keeps the process id.
                others = self._requests.list_writers() - {writer}
                gone |= {other for other in others if read_pid(other) == read_pid(writer)}
            yield from self._take_telemetry(writer, line, now)
        for writer in sorted(self._requests.list_writers() if now == math.inf else gone):
            yield from (("traces", part) for part in self._requests.close(writer, last_seen_ns))
        for root in [root for root, (since, _) in self._open.items() if now >= since + _OPEN_S]:
            yield from (("traces", part) for part in self._open.pop(root)[1])
            self._closed[root] = None
            if len(self._closed) > _CLOSED_MAX:
                del self._closed[next(iter(self._closed))]

    def _note_activity(self, writer: str, line: _Line, now: float) -> None:
        """Note that a process runs, and whether a request or a test does."""
        if self._code:
            self._code.note_process(writer, reloads=line.reloads)
        if line.open or (line.request and line.span == line.request):
            is_test = any(TEST[0].encode() in bytes(part) for part in line.resource_spans)
            if is_test or line.request:  # an open span may be a query
                self._pace.note_root(now, is_test=is_test)

    def _note_notice(self, line: _Line) -> None:
        """Note what a probe says about itself, if the line has that."""
        if line.unwritten:
            self._unwritten[line.cause] += line.unwritten
        elif line.started:
            self.languages.add(line.started)
        elif line.seen:
            self._seen |= {line.library} - {""}
        elif line.obstacle:
            self.obstacle = line.obstacle, line.remedy
            self.note_loss(line.obstacle)
        elif line.remark:
            self._remark(line.remark)
        elif line.without_extension:
            self._remark(describe_agent_alone(line.without_extension))
        elif line.unseen:
            self.note_loss(line.unseen, line.library, is_hook_off=line.is_hook_off)

    def _remark(self, sentence: str) -> None:
        if sentence not in self._remarks:
            self._remarks.add(sentence)
            self._warn(sentence)

    def _take_telemetry(
        self, writer: str, line: _Line, now: float
    ) -> Iterator[tuple[str, msgspec.Raw]]:
        """Yield the spans and logs that this line completes, and keep what may still grow."""
        if not line.request:
            line.resource_spans = [
                self._requests.attach_catalog(writer, part) for part in line.resource_spans
            ]
        if line.rows:
            self._requests.add_row_counts(line.request, line.rows)
        elif line.model and self._catalogs:
            self._catalogs.note_model(line.table, line.model)
        elif line.request:
            keys = writer, line.request, line.span, line.state
            yield from (("traces", p) for p in self._requests.add(*keys, *line.resource_spans))
        elif not line.open:
            yield from (("traces", part) for part in line.resource_spans)
            yield from (("logs", part) for part in line.resource_logs)
        elif line.open not in self._closed:
            self._open[line.open] = now, line.resource_spans

    def _list_lines(self, now: float) -> Iterator[tuple[str, _Line]]:
        """Each with its writer, `PID-RUN`."""
        for path in sorted(self._folder.glob("*.jsonl")):
            try:
                taken = path.rename(path.with_suffix(f".{next(self._numbers)}"))
            except PermissionError:  # on Windows, while it is open
                if now < math.inf:
                    continue
                taken = path
            self._taken.append(_Taken(taken, now))
        for file in self._taken[:]:
            is_old, writer = now >= file.since + _TAKEN_S, file.path.stem
            is_last = now == math.inf or (is_old and not is_open_for_writing(file.path))
            for text in filter(bytes.strip, _read_further(file, is_last=is_last)):
                try:
                    yield writer, msgspec.json.decode(text, type=_Line)
                except (msgspec.DecodeError, UnicodeDecodeError):
                    self.note_loss("a process was ended while it wrote spans, or the disk is full")
            if is_last:
                with suppress(PermissionError):  # likewise; it goes with the folder
                    file.path.unlink()
                self._taken.remove(file)

    def note_loss(self, sentence: str, library: str = "", *, is_hook_off: bool = False) -> None:
        """Warn once that something was not seen, which makes the verdict unknown."""
        if sentence not in self._unseen and len(self._unseen) < _NOTICES_MAX:
            self._unseen[sentence] = library
            if library not in self._seen:
                self._warn(sentence + _TOO_OLD if is_hook_off else sentence)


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
