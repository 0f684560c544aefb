"""Files as a feed: tasks read them side by side, a piece at a time."""

from __future__ import annotations

import errno
import os
import shutil
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.formats.how import How
from spanproof.formats.pieces.content import Room
from spanproof.formats.pieces.reading import read_share
from spanproof.formats.pieces.shares import PIECES_PER_SHARE, Share, plan_shares
from spanproof.formats.pieces.summary import Ending, join_shares
from spanproof.formats.reading import Reading
from spanproof.formats.source import is_remote, is_stored, over_limit
from spanproof.formats.storage import Uri, refuse_change, stamp_of
from spanproof.formats.store.input import StoredInput, open_stored
from spanproof.guards.pipes import open_input
from spanproof.recording.files import (
    Paths,
    conclude,
    is_whole_id,
    list_files,
    may_skip,
    refuse_prose,
)
from spanproof.recording.sizes import estimate_from_sizes
from spanproof.scale.engine import Task
from spanproof.table import Table

_SAMPLE_BYTES: Final = 4096
_REMOTE_CUTS_MAX: Final = 64  # files; finding where to cut one may fetch all of it
_PARQUET_RATIO: Final = 16  # a file so much smaller than a share may still unpack to several


class _File(NamedTuple):
    """`path` is where it is read. `stamp` is its size, and what else shows a change."""

    name: str
    found: bool
    path: str
    stamp: tuple[int, int]
    stored: StoredInput | None = None  # of a server's directory or segment
    version: tuple[int, ...] = ()  # of a local file: `_read_version`


@dataclass(frozen=True, slots=True, kw_only=True)
class _Skipped(Reading):
    error: TraceError


class FileFeed:
    """A `Feed` of files, folders, globs and URIs. A reading has about `piece_bytes` of table.

    Standard input, pipes and URLs are copied into the directory `spool`, which also takes the
    temporary files of reading; by default they go to the system's. Servers' directories and
    segments keep their copies (`DistinctFeed`), and may lack all but `trace`. Raises UsageError.
    """

    reads: tuple[str, ...] = ()

    def __init__(
        self, paths: Paths, how: How, piece_bytes: int, spool: str | None = None, trace: str = ""
    ) -> None:
        self._trace = trace if is_whole_id(trace) else ""
        self._how, self._room = how, Room.of(piece_bytes, spool)
        self._temporary: TemporaryDirectory[str] | None = None
        self._files = [self._locate(i, *file) for i, file in enumerate(list_files(paths))]
        total = sum(file.stamp[0] for file in self._files)
        plans = [self._plan(file, total) for file in self._files]
        self._shares = [share for shares in plans for share in shares]
        self.input_numbers = [i for i, shares in enumerate(plans) for _share in shares]
        sizes = ((file.path, file.stamp[0]) for file in self._files if not file.stored)
        stored = [file.stored.estimate_table_bytes() for file in self._files if file.stored]
        self.table_bytes, self.has_stored = estimate_from_sizes(sizes) + sum(stored), bool(stored)

    def __getstate__(self) -> dict[str, object]:
        return {**vars(self), "_how": self._options, "_temporary": None}

    @property
    def _options(self) -> How:
        return replace(self._how, progress=None, warn=None)

    @property
    def fingerprint(self) -> str:
        """A text without secrets that differs if the files, the options or the tasks do."""
        files = [(file.name, file.found, file.stamp, file.version) for file in self._files]
        stored = [file.stored.fingerprint for file in self._files if file.stored]
        endpoints = sorted({file.path.query for file in self._files if isinstance(file.path, Uri)})
        where = zlib.crc32(repr(endpoints).encode())
        return repr((files, stored, where, self._options, self._room.target, self._room.limit))

    def is_stored(self, task: int) -> bool:
        """Whether that task reads from a server's directory or segment."""
        return self._files[self.input_numbers[task]].stored is not None

    def _locate(self, number: int, path: str, found: bool) -> _File:
        if is_stored(path):
            stored = open_stored(path, self._trace)
            return _File(str(path), found, path, (stored.stored_bytes, stored.end), stored)
        try:
            if path != "-" and (isinstance(path, Uri) or Path(path).is_file()):
                return _File(str(path), found, path, stamp_of(path), version=_read_version(path))
            return _File(str(path), found, *self._spool(number, path))
        except (OSError, ValueError) as error:
            if getattr(error, "errno", None) in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG):
                raise LimitError(
                    f"there is no room for a copy of {'standard input' if path == '-' else path}",
                    hint="free some space, or use --spill DIR to put the temporary files elsewhere",
                ) from None
            where = getattr(error, "filename", None) or ("standard input" if path == "-" else path)
            reason = getattr(error, "strerror", None) or error
            raise UsageError(f"{where}: {reason}", "check the path") from None

    def _spool(self, number: int, path: str) -> tuple[str, tuple[int, int]]:
        """Copy what can be read only once. Returns (the copy, (its size, its checksum))."""
        size = checksum = 0
        if is_remote(path):
            from spanproof.guards.http import download

            with Path(copy := self._name_copy(number)).open("wb") as out:
                download(path, self._how.max_bytes or shutil.disk_usage(copy).free // 2, out)
                return copy, (out.tell(), 0)
        with open_input(path) as pipe, Path(copy := self._name_copy(number)).open("wb") as out:
            while chunk := pipe.read(2**20):
                size, checksum = size + out.write(chunk), zlib.crc32(chunk, checksum)
                if (most := self._how.max_bytes) and size > most:
                    raise over_limit("more input", most).within(path)
        return copy, (size, checksum)

    def _name_copy(self, number: int) -> str:
        if self._room.folder is None and self._temporary is None:
            self._temporary = TemporaryDirectory(prefix="spanproof-")
        folder = self._temporary.name if self._temporary else self._room.folder
        return os.path.abspath(f"{folder}/input-{number}")  # noqa: PTH100 - a text is wanted

    def _plan(self, file: _File, total: int) -> list[Share]:
        if file.stored:
            return [Share(begin=number) for number in range(file.stored.n_shares)]
        size, share_bytes = file.stamp[0], PIECES_PER_SHARE * self._room.target
        is_one_of_many = isinstance(file.path, Uri) and size * _REMOTE_CUTS_MAX < total
        is_prose = file.found and file.name.lower().endswith(".md")
        if size * _PARQUET_RATIO <= share_bytes or is_one_of_many or is_prose:
            return [Share()]
        return plan_shares(file.path, self._how, self._room)

    def read(self, task: Task) -> Iterator[Reading]:
        file, share = self._files[self.input_numbers[task.number]], self._shares[task.number]
        try:
            refuse_prose(file.name, found=file.found)
            if file.stored:
                yield from file.stored.read(self._how, share.begin, self._room.target)
            else:
                yield from read_share(file.name, file.path, share, self._how, self._room)
            if share.format and _has_shrunk(file):  # its later shares would be taken for empty
                raise refuse_change(file.name)
        except TraceError as error:
            is_shared = share.format or (file.stored and file.stored.n_shares > 1)
            if is_shared or not may_skip(error, self._how, found=file.found):
                raise
            empty = Table.empty()
            yield _Skipped(
                path=file.name, format="", compression="", stored_bytes=0, table=empty, error=error
            )

    def join(self, readings: Sequence[Sequence[Reading]]) -> list[Reading]:
        by_input = groupby(zip(self.input_numbers, readings, strict=True), lambda task: task[0])
        results = [_join(self._files[i], [own for _i, own in tasks]) for i, tasks in by_input]
        files = [(f.path if f.path == f.name else f.name, f.found) for f in self._files]
        return conclude(files, results, self._how)


def _read_version(path: str) -> tuple[int, ...]:
    """What changes with a local file's content even if its size and time of modification stay.

    No program can set the time of the last status change (inode(7)). Not every file system keeps
    that time, so the first and last bytes count too.
    """
    if isinstance(path, Uri):  # an object store sets the time itself
        return ()
    with Path(path).open("rb") as file:
        status, head = os.fstat(file.fileno()), file.read(_SAMPLE_BYTES)
        file.seek(max(status.st_size - _SAMPLE_BYTES, len(head)))
        return status.st_ino, status.st_ctime_ns, zlib.crc32(head + file.read(_SAMPLE_BYTES))


def _has_shrunk(file: _File) -> bool:
    try:
        return stamp_of(file.path)[0] < file.stamp[0]
    except OSError:
        return True


def _join(file: _File, by_task: list[Sequence[Reading]]) -> Reading | TraceError:
    """What a file gave, from the readings of each of its tasks."""
    last = [own[-1] for own in by_task]
    if isinstance(last[0], _Skipped):
        return last[0].error
    if file.stored:
        return file.stored.join([reading for own in by_task for reading in own])
    endings = [reading for reading in last if isinstance(reading, Ending)]
    return join_shares(endings) if endings else last[0]
