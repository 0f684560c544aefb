"""Files as a feed: tasks read them side by side, a piece at a time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from spanproof.errors import TraceError
from spanproof.formats.how import How
from spanproof.formats.readers import Reading, read_file
from spanproof.recording.files import Paths, conclude, list_files, may_skip, refuse_prose
from spanproof.recording.sizes import estimate_table_bytes
from spanproof.scale.engine import Task
from spanproof.table import Table


@dataclass(frozen=True, slots=True, kw_only=True)
class _Skipped(Reading):
    error: TraceError


class FileFeed:
    """A `Feed` of files. `piece_bytes` is about how much table one reading may hold.

    Standard input and pipes are copied into the directory `spool`.
    """

    reads: tuple[str, ...] = ()

    def __init__(self, paths: Paths, how: How, piece_bytes: int, spool: str | None = None) -> None:
        self._files, self._how = list_files(paths), how
        self.input_numbers = range(len(self._files))
        self.table_bytes = estimate_table_bytes([path for path, _found in self._files])

    def __getstate__(self) -> dict[str, object]:
        return {**vars(self), "_how": replace(self._how, told=None, warn=None)}

    @property
    def fingerprint(self) -> str:
        """A text that differs if the files or the options do."""
        stats = [(path, Path(path).stat()) for path, _found in self._files if Path(path).exists()]
        files = [(path, stat.st_size, stat.st_mtime_ns) for path, stat in stats]
        return repr((files, replace(self._how, told=None, warn=None)))

    def read(self, task: Task) -> Iterator[Reading]:
        path, found = self._files[task.number]
        try:
            refuse_prose(path, found=found)
            yield read_file(path, self._how)
        except TraceError as error:
            if not may_skip(error, self._how, found=found):
                raise
            yield _Skipped(
                path=path,
                format="",
                compression="",
                stored_bytes=0,
                table=Table.empty(),
                error=error,
            )

    def join(self, readings: Sequence[Sequence[Reading]]) -> list[Reading]:
        results = [one.error if isinstance(one, _Skipped) else one for (one,) in readings]
        return conclude(self._files, results, self._how)
