"""Keeps each version of the project's source files, to tell what an edit has changed.

A version is only the time of an edit (`serve/dev/versions.py`), which a comment changes too.
"""

from __future__ import annotations

import os
import zlib
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto
from functools import cached_property
from pathlib import Path
from typing import Final

from spanproof.report.project.files import find_package, read_change_time
from spanproof.serve.dev.restarts import list_edited_files
from spanproof.serve.edits.meaning import hash_code
from spanproof.serve.edits.records import Case, Request

_FILE_BYTES_MAX: Final = 2**21
_KEPT_BYTES_MAX: Final = 2**27  # of all files; beyond that, any change of a file is one of code


class Edit(Enum):
    """What differs between the code of two requests."""

    UNSEEN = auto()  # no source file, as after a migration
    COSMETIC = auto()  # comments, docstrings or formatting
    ELSEWHERE = auto()  # code, but in no file that the finding names
    AT_FAULT = auto()  # code in such a file; or any, if it names none


@dataclass
class _Text:
    """A file from a time on. Few are ever compared, so it is parsed only then."""

    path: str
    changed_ns: int
    content: bytes

    @cached_property
    def code(self) -> int:
        return hash_code(self.path, self.content)


class History:
    """It reads the files when it is made, and those that have changed with each new version."""

    def __init__(self, project: Path) -> None:
        self._project = project
        self._folders = {project}  # and the installed packages that findings name
        self._texts: dict[str, list[_Text]] = {}  # by absolute path, the oldest first
        self._version = self._n_bytes = 0
        self._read_files(list_edited_files(project))

    def note_version(self, version: int) -> None:
        if version > self._version:
            self._version = version
            listed = (path for folder in self._folders for path in list_edited_files(folder))
            self._read_files({*self._texts, *listed})

    def hash_files(self, paths: Iterable[str], request: Request) -> dict[str, int]:
        """Return a hash of the code that this request has run, for each of these source files."""
        hashes = {}
        for path in paths:
            if (file := self._locate(path)) not in self._texts:
                self._watch(file)
            hashes[path] = _hash(self._find_text(file, request))
        return hashes

    def find_edit(self, old: Case, now: Request) -> Edit:
        """The case has the hashes of its own files, since it may be of an earlier run."""
        if self.hash_files(old.code, now) != old.code:
            return Edit.AT_FAULT
        named, edit = {*map(self._locate, old.code)}, Edit.UNSEEN
        for file in self._texts:
            before, after = self._find_text(file, old.request), self._find_text(file, now)
            if before is after:
                continue
            if file not in named and _hash(before) != _hash(after):
                return Edit.ELSEWHERE if named else Edit.AT_FAULT
            edit = Edit.COSMETIC
        return edit

    def _locate(self, path: str) -> str:
        return str(self._project / path)

    def _watch(self, file: str) -> None:
        self._read_files([file])
        if (package := find_package(file)) and Path(package) not in self._folders:
            self._folders.add(Path(package))
            self._read_files(list_edited_files(Path(package)))

    def _find_text(self, file: str, request: Request) -> _Text | None:
        """Settings and installed files may be younger than a version, which they do not raise."""
        texts = self._texts.get(file, [])
        earlier = [text for text in texts if text.changed_ns <= request.version]
        if earlier:
            return earlier[-1]
        return texts[0] if texts and texts[0].changed_ns <= request.start_ns else None

    def _read_files(self, files: Iterable[str]) -> None:
        for file in files:
            with suppress(OSError, ValueError):  # it is gone, or its name is invalid
                self._read_file(file)

    def _read_file(self, file: str) -> None:
        status, texts = os.stat(file), self._texts.get(file, [])  # noqa: PTH116 - faster
        changed_ns = read_change_time(status)
        if (texts and texts[-1].changed_ns == changed_ns) or not Path(file).is_file():
            return
        is_large = status.st_size > _FILE_BYTES_MAX
        content = b"_%d" % changed_ns if is_large else Path(file).read_bytes()
        if self._n_bytes > _KEPT_BYTES_MAX:
            content = b"_%d" % zlib.crc32(content)
        self._n_bytes += len(content)
        self._texts[file] = [*texts, _Text(file, changed_ns, content)]


def _hash(text: _Text | None) -> int:
    return text.code if text else 0
