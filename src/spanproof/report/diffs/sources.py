"""The Python files of a project without its tests, to be searched before any is parsed."""

from __future__ import annotations

import re
from contextlib import suppress
from functools import cached_property, lru_cache
from pathlib import Path
from stat import S_ISREG
from typing import Final, NamedTuple

from spanproof.report.project.files import read_change_time
from spanproof.report.project.layouts import walk_folders

_ENTRIES_MAX: Final = 50_000  # folders and Python files
_DEFINITION: Final = rb"def \w+|class \w[^:\n(]*(?:\([^)]*)?"
_TEST: Final = r"(?:^|/)(?:tests?/|tests?(?:_\w*)?\.py|conftest\.py|\w*_test\.py)"


class UnfollowedError(Exception):
    """The source does not show where a query comes from or goes, or not within the limits."""


class _Files(NamedTuple):
    data: dict[str, bytes]  # by path
    matches: dict[str, list[str]]  # paths, by pattern
    names: set[str]  # of all modules and packages
    definitions: dict[bytes, list[str]]  # paths, by the name of a function, a class or its base


class Sources:
    """It lists the files when they are first needed, so it should serve only one report."""

    def __init__(self, project: Path) -> None:
        self.project = project

    def read(self, path: str) -> bytes:
        """Return it as UTF-8. Only its texts and comments are likely to be anything else."""
        return self._files.data[path].decode(errors="replace").encode()

    def has_module(self, name: str) -> bool:
        return name in self._files.names

    def list_defining(self, name: str) -> list[str]:
        """Return the paths of the files that may define a function, a class or a subclass of it."""
        return (
            self._files.definitions.get(name.encode(), []) if name.isascii() else self.search(name)
        )

    def search(self, pattern: str) -> list[str]:
        """Return the paths of the files that have it."""
        data, matches = self._files.data, self._files.matches
        if pattern not in matches:
            search = re.compile(pattern.encode()).search
            matches[pattern] = [path for path in data if search(data[path])]
        return matches[pattern]

    @cached_property
    def _files(self) -> _Files:
        stamps = []
        for n, (folder, names) in enumerate(walk_folders(self.project)):
            prefix = f"{folder.relative_to(self.project).as_posix()}/".removeprefix("./")
            for path in sorted(prefix + name for name in names if name.endswith(".py")):
                with suppress(OSError):
                    status = (self.project / path).lstat()  # a link may lead anywhere
                    if S_ISREG(status.st_mode) and not re.search(_TEST, path):
                        stamps.append((path, read_change_time(status), status.st_size))
            if n + len(stamps) > _ENTRIES_MAX:
                raise UnfollowedError
        return _read_files(self.project, tuple(stamps))


@lru_cache(1)
def _read_files(project: Path, stamps: tuple[tuple[str, int, int], ...]) -> _Files:
    files = _Files({}, {}, set(), {})
    for path, _changed_ns, _size in stamps:
        try:
            data = files.data[path] = (project / path).read_bytes()
        except OSError:  # it may have what is looked for
            raise UnfollowedError from None
        files.names.update(path.removesuffix(".py").split("/"))
        for name in {*re.findall(rb"\w+", b" ".join(re.findall(_DEFINITION, data)))}:
            files.definitions.setdefault(name, []).append(path)
    return files
