"""Separating a file's intact records from its damage."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from spanproof.formats.store import disk, frames
from spanproof.formats.store.directory import DAMAGED, parse_marker

_COPY_BYTES: Final = 2**20


class IntactFrames:
    """The frames of a log or segment whose checksums are right, with their payloads.

    Iterating fills in `gaps`, the ranges of bytes before and between them, and `tail`.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self.gaps: list[range] = []
        self.tail = range(0)

    def __iter__(self) -> Iterator[tuple[frames.Frame, bytes]]:
        with self._path.open("rb") as file:
            end, size = 0, os.fstat(file.fileno()).st_size
            for frame in frames.scan_frames(file, parse_marker(self._path), 0, size):
                if (payload := frames.read_payload(file, frame)) is not None:
                    if frame.offset > end:
                        self.gaps.append(range(end, frame.offset))
                    end = frame.end
                    yield frame, payload
        self.tail = range(end, size)


def set_aside(path: Path, damaged: range, notify: Callable[[str], None]) -> None:
    """Copy a range of a file into the directory for damage, unless it is there already."""
    directory, name = path.parent, f"{DAMAGED}/{path.name}-{damaged.start}"
    if (directory / name).exists():
        return
    (directory / DAMAGED).mkdir(disk.FOLDER_MODE, exist_ok=True)
    disk.sync_directory(directory)
    with path.open("rb") as source, disk.write_atomically(directory, name) as copy:
        source.seek(damaged.start)
        for start in damaged[::_COPY_BYTES]:
            copy.write(source.read(min(_COPY_BYTES, damaged.stop - start)))
    notify(
        f"{path.name} is damaged at byte {damaged.start}: {len(damaged):,} bytes were set aside "
        f"as {name}, and its intact records are kept"
    )
