"""The guard on source files: only code and templates are read, and only in two places.

Those are the project's folder, and installed packages, since the application may be one of them.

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
from spanproof.guards.text import decode
from spanproof.probe.files import APPLICATION, rank_file
from spanproof.report.source_lines import make_relative

CODE: Final = (
    ".py", ".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx",
    ".java", ".kt", ".go", ".rs",
)  # fmt: skip
_TEMPLATES: Final = (
    ".html", ".htm", ".djhtml", ".jinja", ".jinja2", ".j2", ".mako", ".ejs", ".hbs", ".njk", ".pug",
)  # fmt: skip
_OTHER_TEMPLATES: Final = (".txt", ".xml")  # only in a folder of templates
# The package, and the path within it. That of npm may have a scope.
_INSTALLED: Final = re.compile(
    r"(.*/(?:site-packages|dist-packages|node_modules)/((?:@[^/]++/)?[^/]++))(.*)", re.DOTALL
)
_VERSIONS_MAX: Final = 50  # of a file; they share their equal lines
_BYTES_MAX: Final = 2**21


class SourceFile(NamedTuple):
    """`path` is relative to the project if it is below that. `changed_ns` is its last change."""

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


def find_package(path: str) -> str:
    """Return the folder of the installed package that has this source file, or "".

    The libraries that the probe knows, such as Django, are never the application.
    """
    found = _INSTALLED.fullmatch(path.replace(os.sep, "/"))
    is_application = found and is_source(found[2] + found[3]) and rank_file(path) <= APPLICATION
    return path[: found.end(1)] if found and is_application else ""


def read_source(project: Path, path: str, at_ns: int = 0) -> SourceFile | None:
    """Return it as it was at that time, if that is known, and else as it is."""
    versions = list_versions(project, path)
    earlier = [file for file in versions if file.changed_ns <= at_ns]
    return (earlier or versions)[-1] if versions else None


def list_versions(project: Path, path: str) -> list[SourceFile]:
    """The current one is last. There is none unless the guard allows the path."""
    place = make_relative(SourceLine(path, 0), project)
    is_own = place is not None and is_source(place.path)
    if not (path := place.path if place and is_own else _resolve_installed(project, path)):
        return []
    try:
        status = (file := project / path).stat()
        if status.st_size >= _BYTES_MAX:
            return []
        changed_ns = read_change_time(status)
        if not is_own and changed_ns == _read_first_change(file):
            changed_ns = 1  # the oldest version, since its installation is no edit
        current = _read_lines(project, path, changed_ns, status.st_size)
    except OSError:
        return []
    versions = _find_versions(file)
    # While an editor saves a file, it can be empty and still have the time of its last version.
    if not status.st_size and versions and versions[-1].changed_ns == current.changed_ns:
        return versions.copy()
    if versions[-1:] != [current]:
        versions[:] = [*versions[1 - _VERSIONS_MAX :], current]
    return versions.copy()


def _resolve_installed(project: Path, path: str) -> str:
    """Return the path of an installed source file after resolving its links, or ""."""
    try:
        file, root = Path(os.path.realpath(project / path)), os.path.realpath(project)
        if not (find_package(str(file)) and file.is_file()):
            return ""
    except (OSError, ValueError):
        return ""
    return (file.relative_to(root) if file.is_relative_to(root) else file).as_posix()


@lru_cache(4096)
def _read_first_change(file: Path) -> int:
    """Return the time of change that it had when this process first asked."""
    return read_change_time(file.stat())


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
    text = decode((project / path).read_bytes())
    return SourceFile(
        path, tuple(map(sys.intern, re.split(r"\r\n?|\n", text.rstrip()))), changed_ns
    )
