"""The line of a project's own source that a finding's spans name in their `code.*` attributes."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from spanproof.findings.faults import NamedFinding, name_tests
from spanproof.findings.fixes import Fix
from spanproof.findings.spans import SourceLine

_INSTALLED: Final = frozenset({"site-packages", "dist-packages", "node_modules"})


def find_source(finding: NamedFinding, root: Path | None) -> SourceLine | None:
    """With its path from the root, if it is a file below the root and not of a library."""
    return make_relative(finding.source, root) if root and finding.source else None


def make_relative(source: SourceLine, root: Path) -> SourceLine | None:
    """The same for any line. Links are resolved first."""
    try:
        path = Path(os.path.realpath(root / source.path))
        relative = path.relative_to(os.path.realpath(root))
        is_own = path.is_file() and _INSTALLED.isdisjoint(relative.parts)
    except (OSError, ValueError):
        return None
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
    return next(filter(str(finding.source).endswith, places), str(finding.source))
