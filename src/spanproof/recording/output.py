"""A file is written whole or not at all; what is no file is written to as it is."""

from __future__ import annotations

import os
import stat
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from errno import EACCES
from pathlib import Path
from typing import BinaryIO, Final

from spanproof.errors import UsageError
from spanproof.recording.files import Paths, expand

_STREAMS: Final = ("/dev/stdout", "/dev/stderr", "/dev/fd/", "/proc/self/fd/")  # open already


def refuse_inputs(out: str, paths: Paths) -> None:
    """Raises UsageError where the output is a file that is read."""
    if not paths or not Path(out).is_file():
        return
    for path in expand(paths):
        if Path(path).is_file() and Path(path).samefile(out):
            raise UsageError(f"{out} is also an input", "write to another file")


@contextmanager
def written(out: str) -> Iterator[BinaryIO]:
    """A binary file that takes its place when the block ends well, and leaves nothing if not.

    "-" is standard output. A link is followed, and a file that was there keeps its permissions;
    a device, a pipe, a socket or an open file's number is written to directly. Raises UsageError
    where that cannot be.
    """
    if out == "-":
        yield sys.stdout.buffer
        sys.stdout.buffer.flush()
        return
    path = Path(out)
    try:
        if not out or path.is_dir():
            raise UsageError(f"{out!r} is a directory", "name a file in it")
        if out.startswith(_STREAMS) or (path.exists() and not path.is_file()):
            with path.open("ab") as file:
                yield file
            return
        with _replacing(path.resolve()) as file:
            yield file
    except BrokenPipeError:
        raise
    except OSError as error:
        raise UsageError(f"{out}: {error.strerror or error}", "check the path") from None


@contextmanager
def _replacing(path: Path) -> Iterator[BinaryIO]:
    import tempfile

    permissions = _permissions(path)
    handle, name = tempfile.mkstemp(prefix=f".{path.name}.", dir=path.parent)
    partial = Path(name)
    try:
        with os.fdopen(handle, "wb") as file:
            yield file
        partial.chmod(permissions)
        partial.replace(path)
    except BaseException:
        partial.unlink(missing_ok=True)
        raise


def _permissions(path: Path) -> int:
    """Those of the file that is replaced, which must be one to write to; else the usual."""
    if path.exists():
        if not os.access(path, os.W_OK):
            raise PermissionError(EACCES, os.strerror(EACCES))
        return stat.S_IMODE(path.stat().st_mode)
    mask = os.umask(0)
    os.umask(mask)
    return 0o666 & ~mask
