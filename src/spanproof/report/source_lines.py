"""The line of a project's own source that a finding's spans name in their `code.*` attributes."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from spanproof.calls.library_code import is_package_file
from spanproof.findings.faults import NamedFinding, name_tests
from spanproof.findings.fixes import Fix
from spanproof.findings.spans import SourceLine
from spanproof.report.project.layouts import list_candidates

_INSTALLED: Final = frozenset({"site-packages", "dist-packages", "node_modules"})


@dataclass(frozen=True, slots=True)
class OwnFiles:
    """The `FindOwnFile` of a project."""

    root: Path

    def __call__(self, path: str, function: str) -> str:
        place = make_relative(SourceLine(path, 0), self.root, function)
        return place.path if place else ""


def find_source(finding: NamedFinding, root: Path | None) -> SourceLine | None:
    """With its path from the root, if it is a file below the root and not of a library."""
    if not (root and finding.source):
        return None
    functions = (frame.function for frame in finding.frames if frame.place == finding.source)
    return make_relative(finding.source, root, next(functions, ""))


def make_relative(source: SourceLine, root: Path, function: str = "") -> SourceLine | None:
    """The same for any line. Links are resolved first. `function` has the package of a JVM's file.

    If several files may be meant, none is chosen, since a wrong line is worse than none.
    """
    if is_package_file(source.path):
        return None
    try:
        root = Path(os.path.realpath(root))
        is_there = (root / source.path).is_file()
        files = [root / source.path] if is_there else list_candidates(root, source.path, function)
        if len(files) != 1:
            return None
        relative = Path(os.path.realpath(files[0])).relative_to(root)
    except (OSError, ValueError):
        return None
    is_own = _INSTALLED.isdisjoint(relative.parts)
    return source._replace(path=relative.as_posix()) if is_own else None


def relocate_fix(fix: Fix, root: Path | None) -> Fix:
    """With its place and its diff from the root, instead of from the working directory."""
    absolute = fix.place._replace(path=str(Path(fix.place.path).absolute()))
    place = (root and make_relative(absolute, root)) or fix.place
    old, new = (f"--- a/{one.path}\n+++ b/{one.path}\n" for one in (fix.place, place))
    return fix._replace(place=place, diff=fix.diff.replace(old, new, 1))


def describe_location(finding: NamedFinding, sentences: Iterable[str]) -> str:
    """`file:line`, or "" if there is none, or if one of these sentences names it already."""
    if finding.source is None:
        return ""
    named = re.compile(re.escape(re.split(r"[/\\]", str(finding.source))[-1]) + r"(?!\d)")
    return "" if any(map(named.search, sentences)) else str(finding.source)


def summarise(finding: NamedFinding, *, with_tests: bool = True) -> str:
    """Its message, its place and its tests, for one line."""
    tests = f"; in {name_tests(finding.tests)}" * bool(with_tests and finding.tests)
    if finding.fix:
        return f"{finding.message}; fix at {finding.fix.place}{tests}"
    location = describe_location(finding, [finding.message])
    return finding.message + f"; at {name_source(finding)}" * bool(location) + tests


def name_source(finding: NamedFinding) -> str:
    """`file:line`, relative to the project if its source was read."""
    places = (str(frame.place) for frame in finding.excerpts)
    return next(
        filter(str(finding.source).replace("\\", "/").endswith, places), str(finding.source)
    )
