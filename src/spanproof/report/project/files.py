"""The guard on source files: only code and templates below the project's folder are read."""

from __future__ import annotations

import os
import re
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


def read_source(project: Path, path: str) -> SourceFile | None:
    """Return None unless the path leads to a source file of the project, after any links."""
    place = make_relative(SourceLine(path, 0), project)
    if place is None or not is_source(place.path):
        return None
    try:
        status = (project / place.path).stat()
        if status.st_size >= _BYTES_MAX:
            return None
        return _read_lines(project, place.path, read_change_time(status), status.st_size)
    except OSError:
        return None


def read_change_time(status: os.stat_result) -> int:
    """Unlike the time of modification, no program can set it. Windows does not have it."""
    return status.st_ctime_ns if os.name == "posix" else status.st_mtime_ns


@lru_cache(64)
def _read_lines(project: Path, path: str, changed_ns: int, _size: int) -> SourceFile:
    text = (project / path).read_bytes().decode("utf-8-sig", "replace")
    return SourceFile(path, tuple(re.split(r"\r\n?|\n", text.rstrip())), changed_ns)
