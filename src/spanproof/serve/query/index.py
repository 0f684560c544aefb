"""The index of a store's spans: `SpanColumns` for each log and segment.

It is derived data. A closed file's columns are written to `index/`, and are built again if they
are missing, damaged or of another version. Those of the open log are kept in memory.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final, TypeVar

from spanproof.formats.store.directory import locate_index
from spanproof.formats.store.disk import FOLDER_MODE, describe_error
from spanproof.formats.store.reader import StoreReader
from spanproof.formats.store.records import POSITIONS_PER_FILE, Summary
from spanproof.serve.query.building import ColumnsBuilder
from spanproof.serve.query.columns import (
    ColumnsFile,
    DamagedColumnsError,
    Source,
    SpanColumns,
    write_columns,
)
from spanproof.serve.query.operations import SpanScanner

T = TypeVar("T")
_END: Final = 2**64
_ATTEMPTS: Final = 3
_PAUSE_S: Final = 0.5
_FAILURE_PAUSE_S: Final = 30.0
_REST_S: Final = 2.0  # files close more often only in a burst, which needs the processor
_PAUSE_PER_PREPARATION: Final = 9


class SpanIndex:
    """Thread-safe. It sees what its reader sees, at once, and builds what is missing when asked.

    Only an index that is `kept_current` writes files, so any process may have one.
    """

    def __init__(self, directory: Path, reader: StoreReader) -> None:
        self._directory, self._files = directory, reader.files
        self._lock = threading.Lock()  # for building
        self._scanner = SpanScanner()
        self._tested: dict[str, ColumnsFile] = {}  # by stem
        self._open: tuple[str, ColumnsBuilder] | None = None
        self._newest: SpanColumns | None = None
        self._notify: Callable[[str], None] | None = None
        self._preparations: list[Callable[[threading.Event], None]] = []
        self._is_failing = self._has_reported = False

    def read_newest_first(
        self,
        since: int = 0,
        until: int = _END,
        stop: int = _END,
        numbers: Container[int] | None = None,
    ) -> Iterator[SpanColumns]:
        """The files that may have a span that starts from `since` to before `until`.

        With `stop`, only those that have a record before that position; with `numbers`, only the
        files of those numbers. Raises OSError.
        """
        files = self._files.refresh().files
        for number in reversed(files):
            if numbers is not None and number not in numbers:
                continue
            summary, _size = self._files.summarize(number)
            if _may_have(summary, since, until) and summary.first < stop:
                source = Source(number, Path(files[number]).stem, summary.records, summary.spans)
                yield self._load(source, summary.end, is_open=number == max(files))

    def find_files(self, since: int, until: int) -> set[int]:
        """The numbers of the same files. This builds nothing."""
        numbers = self._files.refresh().files
        return {one for one in numbers if _may_have(self._files.summarize(one)[0], since, until)}

    def call_at_rest(self, prepare: Callable[[threading.Event], None]) -> None:
        """While it is `kept_current`: whenever the files have changed, and then stayed a while.

        It gets an event that asks it to stop. Such calls take at most a tenth of the time.
        """
        self._preparations.append(prepare)

    def retry(self, query: Callable[[], T]) -> T:
        """The answer of a query, which starts again if one of its files is evicted or damaged."""
        for _ in range(_ATTEMPTS - 1):
            with suppress(FileNotFoundError, DamagedColumnsError):
                return query()
        return query()

    @contextmanager
    def kept_current(self, notify: Callable[[str], None]) -> Iterator[None]:
        """Within the block, a thread indexes each closed file. It needs the lock."""
        stopping, self._notify = threading.Event(), notify
        thread = threading.Thread(target=self._run, args=(stopping,), name="index", daemon=True)
        thread.start()
        try:
            yield
        finally:
            stopping.set()
            thread.join()
            self._notify = None

    def _run(self, stopping: threading.Event) -> None:
        done: list[str] = []
        is_prepared, due = True, 0.0
        while not stopping.wait(_FAILURE_PAUSE_S if self._is_failing else _PAUSE_S):
            try:
                files = self._files.refresh().files
                stems = [Path(name).stem for name in files.values()]
                if stems == done and not self._is_failing:
                    if not is_prepared and (begun := time.monotonic()) >= due:
                        is_prepared = True
                        for prepare in self._preparations:
                            prepare(stopping)
                        due = (now := time.monotonic()) + (now - begun) * _PAUSE_PER_PREPARATION
                    continue
                is_prepared, due = False, max(due, time.monotonic() + _REST_S * bool(done))
                self._tested = {s: one for s, one in self._tested.copy().items() if s in stems}
                done, self._is_failing = stems, False
                for _file in self.read_newest_first(
                    stop=max(files, default=0) * POSITIONS_PER_FILE
                ):
                    if stopping.is_set() or self._is_failing:
                        break
            except Exception as error:  # noqa: BLE001 - queries then build what they need
                self._report_failure(error)

    def _load(self, source: Source, end: int, *, is_open: bool) -> SpanColumns:
        if (columns := self._find(source)) is None:
            with self._lock:
                columns = self._find(source) or (None if is_open else self._reopen(source))
                columns = columns or self._build(source, end, is_open=is_open)
        return columns

    def _find(self, source: Source) -> SpanColumns | None:
        file, newest = self._tested.get(source.stem), self._newest
        if file and file.header.source == source and file.is_unchanged():
            return SpanColumns(source, file.read)
        return newest if newest and newest.source == source and self._is_open(source) else None

    def _is_open(self, source: Source) -> bool:
        return source.number == max(self._files.refresh().files, default=0)

    def _reopen(self, source: Source) -> SpanColumns | None:
        """Records that were damaged when it was built may have been restored since."""
        columns = self._test(source)
        if columns and columns.n_unread:
            self._tested.pop(source.stem, None)
            return None
        return columns

    def _test(self, source: Source) -> SpanColumns | None:
        path = locate_index(self._directory, source.stem)
        try:
            self._tested[source.stem] = ColumnsFile(path)
        except DamagedColumnsError as error:
            if self._notify:
                self._notify(f"building {path.parent.name}/{path.name} again, since {error}")
                path.unlink(missing_ok=True)
        except OSError:
            return None
        return self._find(source)

    def _build(self, source: Source, end: int, *, is_open: bool) -> SpanColumns:
        is_begun = self._open is not None and self._open[0] == source.stem
        builder = self._open[1] if self._open and is_begun else ColumnsBuilder(self._scanner)
        if builder.end > end:  # a failed write was taken back, or the caller has waited
            builder = ColumnsBuilder(self._scanner)
        builder.add(self._files.read(source.number, lambda file: file.read_range(builder.end, end)))
        members = builder.list_members(source.n_spans)
        columns = SpanColumns(source, members.__getitem__)
        if is_open:
            self._open, self._newest = (source.stem, builder), columns
            return columns
        if is_begun:
            self._open = self._newest = None
        if self._notify and source.number in self._files.refresh().files:
            path = locate_index(self._directory, source.stem)
            try:
                path.parent.mkdir(FOLDER_MODE, exist_ok=True)
                write_columns(path, source, members)
                self._has_reported = False
                return self._test(source) or columns
            except OSError as error:
                self._report_failure(error)
        return columns

    def _report_failure(self, error: Exception) -> None:
        """Only the first of the failures in a row."""
        if self._notify and not self._has_reported:
            self._notify(f"cannot write the index, so searches are slower: {describe_error(error)}")
        self._is_failing = self._has_reported = True


def _may_have(summary: Summary, since: int, until: int) -> bool:
    return bool(summary.spans) and summary.latest_start >= since and summary.earliest_start < until
