"""The folders that the tools may read, and the paths that lie below them."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator, Sequence
from glob import has_magic
from itertools import takewhile
from pathlib import Path
from typing import Literal, NamedTuple

from spanproof.errors import UsageError
from spanproof.recording.files import expand
from spanproof.recording.settings import find_in_folder
from spanproof.report.options import settled


class Stamp(NamedTuple):
    """It changes whenever the file does."""

    path: str
    size: int
    changed_ns: int


class Inputs(NamedTuple):
    """Paths that may be read. Equal ones read the same.

    `config` is None if the project has settings, and else False, so that none are sought above it.
    It is never their path, since settings that are named may import code.
    """

    paths: tuple[str, ...]
    config: Literal[False] | None
    stamps: tuple[Stamp, ...]
    keep_going: bool = False


class Folders:
    """Relative paths start from the working directory, which is to be the first folder."""

    def __init__(self, folders: Sequence[str]) -> None:
        self._roots = [Path(os.path.realpath(folder)) for folder in folders]

    def admit(self, paths: Sequence[str]) -> Inputs:
        """Raises UsageError if a path, or a link below it, leads anywhere else."""
        paths = [os.path.expanduser(path) for path in paths]  # noqa: PTH111 - it raises nothing
        for path in paths:
            self._check_pattern(path)
        files = [file for found in expand(paths) for file in _list_members(found)]
        for file in files:  # first, so that no error names a file in another folder
            self._check_place(str(Path(file).parent if os.path.isfile(file) else file), "a link")  # noqa: PTH113 - it raises nothing
        settings = find_in_folder()
        stamps = [self._stamp(file) for file in (*files, *filter(None, [settings]))]
        if settings and (baseline := settled(None).baseline):
            stamps.append(self._stamp(str(baseline)))
        return Inputs(tuple(paths), None if settings else False, tuple(stamps))

    def _check_pattern(self, path: str) -> None:
        """Before any directory is listed."""
        if not path or path == "-" or "://" in path or "\0" in path:
            raise UsageError(f"{path!r:.200} is not the path of a file", self._describe())
        parts = Path(path).parts
        plain = list(takewhile(lambda part: not has_magic(part), parts))
        self._check_place(str(Path(*plain)), path)
        if os.pardir in parts[len(plain) :]:
            raise UsageError(f"{path} has .. after a wildcard", "name the folder directly")

    def _check_place(self, path: str, given: str) -> None:
        real = Path(os.path.realpath(path))
        if not any(map(real.is_relative_to, self._roots)):
            raise UsageError(f"{given} leads outside the allowed folders", self._describe())

    def _stamp(self, path: str) -> Stamp:
        self._check_place(path, path)
        try:
            status = Path(path).stat()
        except OSError:  # the reader names the cause, or does without the file
            return Stamp(path, 0, 0)
        if not (stat.S_ISREG(status.st_mode) or stat.S_ISDIR(status.st_mode)):
            raise UsageError(f"{path} is a pipe or a device", "save its content to a file")
        return Stamp(path, status.st_size, max(status.st_mtime_ns, status.st_ctime_ns))

    def _describe(self) -> str:
        folders = ", ".join(map(str, self._roots))
        return f"name files below {folders}; the user can allow more with `spanproof mcp FOLDER…`"


def _list_members(path: str) -> Iterator[str]:
    """The file; or a server's directory with all that is in it."""
    yield path
    for folder, folders, files in os.walk(path):
        yield from (str(Path(folder, name)) for name in sorted([*folders, *files]))
