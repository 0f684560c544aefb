"""The guard on source files: only code and templates below the project's folder are read.

A process keeps the versions that it has read, since a span names a line as it was then.
"""

from __future__ import annotations

import os
import re
import sys
from difflib import SequenceMatcher, get_close_matches
from functools import lru_cache
from pathlib import Path, PurePosixPath
from typing import Final, NamedTuple

from spanproof.findings.spans import SourceLine
from spanproof.report.source_lines import make_relative

CODE: Final = (".py", ".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx")
_TEMPLATES: Final = (
    ".html", ".htm", ".djhtml", ".jinja", ".jinja2", ".j2", ".mako", ".ejs", ".hbs", ".njk", ".pug",
)  # fmt: skip
_OTHER_TEMPLATES: Final = (".txt", ".xml")  # only in a folder of templates
_VERSIONS_MAX: Final = 50  # of a file; they share their equal lines
_BYTES_MAX: Final = 2**21


class SourceFile(NamedTuple):
    """`path` is relative to the project, and `changed_ns` is when the file last changed."""

    path: str
    lines: tuple[str, ...]
    changed_ns: int


def is_source(relative: str) -> bool:
    """Whether this path in a project is that of code or a template. No hidden file is."""
    if not relative.endswith((*CODE, *_TEMPLATES, *_OTHER_TEMPLATES)):
        return False
    parts = PurePosixPath(relative).parts
    is_hidden = any(part.startswith(".") for part in parts)
    return not is_hidden and ("templates" in parts or not relative.endswith(_OTHER_TEMPLATES))


def read_source(project: Path, path: str, at_ns: int = 0) -> SourceFile | None:
    """Return it as it was at that time, if that is known, and else as it is."""
    versions = list_versions(project, path)
    earlier = [file for file in versions if file.changed_ns <= at_ns]
    return (earlier or versions)[-1] if versions else None


def list_versions(project: Path, path: str) -> list[SourceFile]:
    """The current one is last. There is none unless the path leads to the project's source."""
    place = make_relative(SourceLine(path, 0), project)
    if place is None or not is_source(place.path):
        return []
    try:
        status = (file := project / place.path).stat()
        if status.st_size >= _BYTES_MAX:
            return []
        current = _read_lines(project, place.path, read_change_time(status), status.st_size)
    except OSError:
        return []
    versions = _find_versions(file)
    # While an editor saves a file, it can be empty and still have the time of its last version.
    if not status.st_size and versions and versions[-1].changed_ns == current.changed_ns:
        return versions.copy()
    if versions[-1:] != [current]:
        versions[:] = [*versions[1 - _VERSIONS_MAX :], current]
    return versions.copy()


def follow_line(project: Path, place: SourceLine, since_ns: int) -> int:
    """Return the number that a line of that time has now."""
    old, new = read_source(project, place.path, since_ns), read_source(project, place.path)
    return find_line(old, new, place.line) if old and new else place.line


@lru_cache(1024)
def find_line(old: SourceFile, new: SourceFile, line: int) -> int:
    """If it was rewritten, return the most similar of the lines that took its place."""
    blocks = SequenceMatcher(None, old.lines, new.lines).get_opcodes() if old != new else ()
    for kind, start, end, new_start, new_end in blocks:
        if start < line <= end:
            if kind == "equal":
                return line + new_start - start
            own = new.lines[new_start:new_end]
            best = get_close_matches(old.lines[line - 1], own, 1, 0)
            return new_start + 1 + (own.index(best[0]) if best else 0)
    return line


@lru_cache(512)
def _find_versions(_file: Path) -> list[SourceFile]:
    return []


def read_change_time(status: os.stat_result) -> int:
    """Unlike the time of modification, no program can set it. Windows does not have it."""
    return status.st_ctime_ns if os.name == "posix" else status.st_mtime_ns


@lru_cache(64)
def _read_lines(project: Path, path: str, changed_ns: int, _size: int) -> SourceFile:
    text = (project / path).read_bytes().decode("utf-8-sig", "replace")
    return SourceFile(
        path, tuple(map(sys.intern, re.split(r"\r\n?|\n", text.rstrip()))), changed_ns
    )
