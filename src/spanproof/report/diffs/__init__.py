"""Turns the edit of a fix into a diff. Nothing here writes to a file, or runs what it reads.

The guard of `report/project/files.py` holds here too.
"""

from __future__ import annotations

import re
from difflib import unified_diff
from typing import Final

from spanproof.findings.credentials import hide_credentials
from spanproof.findings.fixes import LINE_MAX, Fix, Insertion
from spanproof.report.diffs.conflicts import find_conflict, write_condition
from spanproof.report.diffs.edits import list_insertions
from spanproof.report.diffs.modules import Module, get_last_line, parse, read_module, split_lines
from spanproof.report.diffs.sources import Sources
from spanproof.report.project.files import is_source, read_source
from spanproof.report.source_lines import make_relative

_CONTEXT: Final = 2  # lines
_MARGIN: Final = 10  # lines around an edit that are compared: well over its context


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
    edited = sorted({one.line for one in insertions})
    if not edited or parse("".join(lines[n - 1] for n in _list_affected(module, edited))) is None:
        return ""
    for n_context in (_CONTEXT, 1):
        hunks = _list_hunks(module.lines, lines, edited, n_context)
        rows = [f"--- a/{module.path}\n", f"+++ b/{module.path}\n", *hunks]
        if hunks and all(map(_can_be_shown, rows)):
            ending = "\n\\ No newline at end of file\n"
            return "".join(row if row.endswith("\n") else row + ending for row in rows)
    return ""


def _list_affected(module: Module, edited: list[int]) -> list[int]:
    """Return these lines, and those of the module's own statements that contain them."""
    affected = {*edited}
    for statement in module.tree.body:
        first = min(one.lineno for one in (statement, *getattr(statement, "decorator_list", ())))
        own = range(first, get_last_line(statement) + 1)
        if any(line in own for line in edited):
            affected.update(own)
    return sorted(affected)


def _list_hunks(old: list[str], new: list[str], edited: list[int], n_context: int) -> list[str]:
    """Compare only the surroundings of the edited lines, each of which may have become several."""
    stretches: list[slice] = []
    for line in edited:
        start = max(line - _MARGIN, 0)
        if stretches and start <= stretches[-1].stop:
            start = stretches.pop().start
        stretches.append(slice(start, line + _MARGIN))
    rows: list[str] = []
    n_added = 0
    for stretch in stretches:
        before, after = old[stretch], split_lines("".join(new[stretch]))
        own = [*unified_diff(before, after, n=n_context)][2:]  # without the files' names
        rows += (_shift(row, stretch.start, stretch.start + n_added) for row in own)
        n_added += len(after) - len(before)
    return rows


def _shift(row: str, n_old: int, n_new: int) -> str:
    """Add to the numbers of the lines, if it is the head of a hunk."""
    if not (head := re.fullmatch(r"@@ -(\d+)(\S*) \+(\d+)(\S*) @@\n", row)):
        return row
    return f"@@ -{int(head[1]) + n_old}{head[2]} +{int(head[3]) + n_new}{head[4]} @@\n"


def _can_be_shown(row: str) -> bool:
    is_visible = row.rstrip("\r\n").expandtabs().isprintable()
    return is_visible and len(row) <= LINE_MAX and hide_credentials(row) == row
