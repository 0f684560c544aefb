"""The output that a caller names: never an input, and written whole or not at all."""

from __future__ import annotations

import errno
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from io import BufferedIOBase
from pathlib import Path
from typing import Any, BinaryIO, cast

from spanproof.errors import UsageError
from spanproof.findings.printable import inert
from spanproof.formats.source import has_store
from spanproof.guards.writing import replacing
from spanproof.recording.files import Paths, expand


def refuse_inputs(out: str, paths: Paths) -> None:
    """Raises UsageError where the output is a file that is read, or lies in a server's store."""
    _refuse_store(out)
    if not paths or not Path(out).is_file():
        return
    for path in expand(paths):
        if Path(path).is_file() and Path(path).samefile(out):
            raise UsageError(f"{out} is also an input", "write to another file")


def _refuse_store(out: str) -> None:
    """A store's own files lie in it, or one directory deeper."""
    with suppress(ValueError):
        for directory in Path(os.path.realpath(out)).parents[:2] if out != "-" else ():
            if has_store(directory):
                raise UsageError(f"{out} is in a server's store", "write to another directory")


@contextmanager
def written(out: str) -> Iterator[BinaryIO]:
    """A binary file that takes its place when the block ends well, and leaves nothing if not.

    "-" is standard output. A link is followed, and a file that was there keeps its permissions;
    a device, a pipe, a socket or an open file's number is written to directly. Raises UsageError
    where that cannot be.
    """
    if out == "-":
        yield _guarded(sys.stdout.buffer)
        sys.stdout.buffer.flush()
        return
    _refuse_store(out)
    path = Path(out)
    try:
        if not out or path.is_dir():
            raise UsageError(f"{out!r} is a directory", "name a file in it")
        with replacing(path) as file:
            yield _guarded(file)
    except BrokenPipeError:
        raise
    except OSError as error:
        is_full = error.errno in (errno.ENOSPC, errno.EDQUOT)
        hint = (
            "free some space there, or name a file on another disk" if is_full else "check the path"
        )
        raise UsageError(f"{out}: {error.strerror or error}", hint) from None


def _guarded(file: BinaryIO) -> BinaryIO:
    """Converted data keeps its names as they are, except on a terminal."""
    return cast("BinaryIO", _Terminal(file)) if file.isatty() else file


class _Terminal(BufferedIOBase):
    def __init__(self, file: BinaryIO) -> None:
        self._file = file

    def write(self, data: Any) -> int:
        self._file.write(inert(str(data, "utf-8", "backslashreplace")).encode())
        return len(data)
