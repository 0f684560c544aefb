"""Turns the edit of a fix into a diff. Nothing here writes to a file, or runs what it reads.

The guard of `report/project/files.py` holds here too.
"""

from __future__ import annotations

from difflib import unified_diff
from typing import Final

from spanproof.findings.credentials import hide_credentials
from spanproof.findings.fixes import LINE_MAX, Fix, Insertion
from spanproof.report.diffs.conflicts import find_conflict, write_condition
from spanproof.report.diffs.edits import list_insertions
from spanproof.report.diffs.modules import Module, parse, read_module, split_lines
from spanproof.report.diffs.sources import Sources
from spanproof.report.project.files import is_source, read_source
from spanproof.report.source_lines import make_relative

_CONTEXT: Final = 2  # lines


def add_diff(fix: Fix, sources: Sources) -> Fix:
    """The fix stays without one if the source no longer has the call that the program made."""
    if (place := make_relative(fix.place, sources.project)) is None:
        installed = read_source(sources.project, fix.place.path)  # it gets no diff
        return fix._replace(place=fix.place._replace(path=installed.path)) if installed else fix
    fix = fix._replace(place=place)
    if fix.edit is None or not (place.path.endswith(".py") and is_source(place.path)):
        return fix
    if (module := read_module(sources.project, place.path)) is None:
        return fix
    if conflict := find_conflict(sources, module, fix.edit, place.line):
        return fix._replace(condition=write_condition(conflict))
    insertions = tuple(list_insertions(module, fix.edit, place.line))
    diff = _write_diff(module, insertions)
    return fix._replace(insertions=insertions, diff=diff) if diff else fix


def _write_diff(module: Module, insertions: tuple[Insertion, ...]) -> str:
    """Return "" if it could not be shown as it is, since then it could not be applied either."""
    lines = module.lines.copy()
    for line, before, text, removed in reversed(sorted(insertions, key=lambda one: one[:2])):  # noqa: C413 - equal ones too
        lines[line - 1] = before + text + lines[line - 1][len(before) + len(removed) :]
    if parse(changed := "".join(lines)) is None:
        return ""
    names = f"a/{module.path}", f"b/{module.path}"
    for n_context in (_CONTEXT, 1):
        rows = [*unified_diff(module.lines, split_lines(changed), *names, n=n_context)]
        if all(map(_can_be_shown, rows)):
            ending = "\n\\ No newline at end of file\n"
            return "".join(row if row.endswith("\n") else row + ending for row in rows)
    return ""


def _can_be_shown(row: str) -> bool:
    is_visible = row.rstrip("\r\n").expandtabs().isprintable()
    return is_visible and len(row) <= LINE_MAX and hide_credentials(row) == row
