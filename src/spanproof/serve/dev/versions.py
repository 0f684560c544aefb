"""The version of the code that serves a request: the time of the last edit that it has.

A process has the code that was on the disk when it started. Templates are read again while it
runs, and so is all code under the development servers of Next.js and Vite.
Otherwise a restart without an edit keeps the version, and so does an edit without a restart.
A migration that changes an index counts as an edit, which all processes have at once.
The code is that in the project's folder, and in the installed packages of `installed.py`.
"""

from __future__ import annotations

import os
import re
import time
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Final

from spanproof.guards.stopwatch import SLOWDOWN_MAX, measure_slowdown
from spanproof.report.project.files import CODE, is_source, read_change_time, read_source
from spanproof.serve.dev.installed import InstalledFiles
from spanproof.serve.dev.writers import read_pid

_ENTRIES_MAX: Final = 50_000
_WRITERS_MAX: Final = 10_000
_SKIPPED: Final = ("__pycache__", "node_modules", "site-packages", "dist-packages", "htmlcov")
_BUILT: Final = ("target", "build", "vendor")
BUILD_FILES: Final = {
    "go.mod": "Go",
    "Cargo.toml": "Rust",
    "pom.xml": "Java",
    "build.gradle": "Java",
    "build.gradle.kts": "Java",
}
_RELOAD_NS: Final = 2 * 10**9  # Django looks for changed templates once a second
_LOOKING_NS: Final = 2 * 10**8  # the work of one such look, in a large project


def is_certain(version: int) -> bool:
    """Just after its edit, a template may still be the old one. Such a version is even."""
    return version % 2 == 1


def _has_reloaded(writer: str, since_edit_ns: int) -> bool:
    """On a busy machine, the process takes longer to notice an edit."""
    late_ns = since_edit_ns - _RELOAD_NS
    if not 0 < late_ns < _LOOKING_NS * SLOWDOWN_MAX:  # the load cannot change the answer
        return late_ns > 0
    return late_ns > _LOOKING_NS * (measure_slowdown(read_pid(writer)) - 1)


def make_version(edited_ns: int, *, is_sure: bool) -> int:
    return edited_ns + edited_ns % 2 + is_sure


class CodeVersions:
    """It looks at the disk at most once between two calls of `expire`."""

    def __init__(self, project: Path) -> None:
        self._project = project
        self._paths = re.compile(re.escape(os.fsencode(project)) + rb'/[^"\\:]++')
        self._kept: tuple[int, set[bytes]] = 0, set()
        self._installed, self._started_ns = InstalledFiles(), time.time_ns()
        self._writers: dict[str, int] = {}
        self._migration = 0
        self._templates: list[str] = []
        self._reloading: set[str] = set()  # writers
        self._sources: list[str] = []
        self._source_times: list[int] | None = None
        self._scanned_ns = 0
        self._code_ns: int | None = None
        self._template_times: list[int] | None = None

    def expire(self) -> None:
        self._code_ns = self._template_times = self._source_times = None

    def note_process(self, writer: str, *, reloads: bool = False) -> None:
        """Call it for each line that a process writes."""
        if reloads:
            self._reloading.add(writer)
        if writer not in self._writers:
            if self._code_ns is None:
                self._code_ns = max(self._scan(), self._scan_installed())
            self._writers[writer] = self._code_ns
            if len(self._writers) > _WRITERS_MAX:
                del self._writers[next(iter(self._writers))]

    def note_migration(self, time_ns: int) -> None:
        self._migration = max(self._migration, make_version(time_ns, is_sure=True))

    def find_last_edit(self, writer: str) -> int | None:
        """Return when the code of this process was edited, if it is known. Any thread may ask."""
        version = self._writers.get(writer)
        return None if version is None else version - is_certain(version)

    def find_version(self, writer: str, start_ns: int) -> int:
        known = self._writers.get(writer, 0)
        edited = max((at for at in self._list_edits(writer) if at <= start_ns), default=0)
        self._writers[writer] = max(
            known, make_version(edited, is_sure=_has_reloaded(writer, start_ns - edited))
        )
        return max(self._writers[writer], self._migration)

    def keep_sources(self, version: int, spans: Sequence[bytes]) -> None:
        """Read the files that these spans name, so that their lines can be found after an edit."""
        if version > self._kept[0]:
            self._kept = version, set()
        for path in {path for span in spans for path in self._paths.findall(span)} - self._kept[1]:
            self._kept[1].add(path)
            read_source(self._project, os.fsdecode(path))
        for installed in self._installed.list_new(spans):
            read_source(self._project, installed)

    def _list_edits(self, writer: str) -> list[int]:
        """When each file was edited that this process reads again."""
        if writer not in self._reloading:
            if self._template_times is None:
                self._template_times = [*read_times(self._templates)]
            return self._template_times
        if self._source_times is None:
            if time.time_ns() > self._scanned_ns + _RELOAD_NS:  # for new files
                self._scan()
            self._source_times = [*read_times(self._sources)]
        return self._source_times

    def _scan(self) -> int:
        """In a folder that is too large to search, each new process counts as an edit."""
        paths = [*islice(_list_entries([str(self._project)]), _ENTRIES_MAX)]
        prefix = f"{self._project}{os.sep}"
        sources = [one for one in paths if is_source(one.removeprefix(prefix).replace(os.sep, "/"))]
        self._sources, self._scanned_ns = sources, time.time_ns()
        self._templates = [path for path in sources if not path.endswith(CODE)]
        latest = time.time_ns() if len(paths) == _ENTRIES_MAX else 0
        return make_version(max([latest, *read_times(sources)]), is_sure=True)

    def _scan_installed(self) -> int:
        """Return the version that the edits of installed packages give, or 0 if there are none."""
        packages = self._installed.packages
        paths = [*packages, *islice(_list_entries(packages), _ENTRIES_MAX)]
        sources = [path for path in paths if is_source(path.rpartition(os.sep)[2])]
        edited = max(read_times(sources), default=0)
        return make_version(edited, is_sure=True) if edited > self._started_ns else 0


def list_own_files(project: Path) -> list[str]:
    """Return the entries of a project, without what a compiler or a package manager has made."""
    return [*islice(_list_entries([str(project)], skips_builds=True), _ENTRIES_MAX)]


def _list_entries(tops: Iterable[str], *, skips_builds: bool = False) -> Iterator[str]:
    """Level by level, without hidden folders, links to folders and installed packages."""
    folders = deque(tops)
    while folders:
        with suppress(OSError), os.scandir(folders.popleft()) as entries:
            for entry in entries:
                yield entry.path
                is_skipped = entry.name.startswith(".") or entry.name in _SKIPPED
                is_skipped |= skips_builds and entry.name in _BUILT and _is_module(entry.path)
                if not is_skipped and entry.is_dir(follow_symlinks=False):
                    folders.append(entry.path)


def is_left_out(folder: Path) -> bool:
    """Return whether `list_own_files` leaves this folder out."""
    is_built = folder.name in _BUILT and _is_module(str(folder))
    return folder.name.startswith(".") or folder.name in _SKIPPED or is_built


def _is_module(inner: str) -> bool:
    """Whether this folder lies beside a build file. Any other may be a package of that name."""
    return any(Path(inner).with_name(name).exists() for name in BUILD_FILES)


def read_times(paths: list[str]) -> Iterator[int]:
    for path in paths:
        with suppress(OSError):
            yield read_change_time(os.stat(path))  # noqa: PTH116 - faster, for thousands
