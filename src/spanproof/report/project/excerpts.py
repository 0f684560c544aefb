"""Gives a finding the lines of the user's code, its diff, and the project's own short names."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from spanproof.findings.credentials import HIDDEN
from spanproof.findings.faults import NamedFinding
from spanproof.findings.fixes import UNREAD_RESPONSES
from spanproof.findings.frames import CodeFrame
from spanproof.findings.printable import printable
from spanproof.report.diffs import add_diff
from spanproof.report.diffs.sources import Sources
from spanproof.report.project.files import read_source
from spanproof.report.project.layouts import lacks_folder
from spanproof.report.source_lines import OwnFiles

_CONTEXT: Final = 2  # lines before and after
_FRAMES_MAX: Final = 8  # of those at fault
_CALLERS_MAX: Final = 4
_READ_MAX: Final = 2000  # characters of a line
_SENSITIVE_NAME: Final = (
    r"(?i)(?:passw(?:or)?d|(?<![a-z])pass(?:phrase)?|pwd|secret|token|credentials?|salt|dsn"
    r"|(?<!primary)(?<!foreign)[_-]key|(?-i:\bKEY)|(?:api|secret|access|private|signing|jwt)key|\bauth(?:orization)?)"
    r"""(?-i:S?(?>(?:_[A-Z\d]++)*))["'\])]*+"""
    r"(?: ++(?:string|\[\]byte))?\s*+[=!:,(]"  # in Go, the type follows the name
)
_STRING: Final = r"""(["'`])((?>(?:(?!\1)[^\\]|\\.)*))\1"""
_VARIABLE: Final = r"[A-Z]++(?>(?:_[A-Z]++)+)|"  # of the environment; or nothing
# In `user:password@tcp(host)/db`, which has no scheme (github.com/go-sql-driver/mysql, "DSN").
_IN_DSN: Final = r"""(["`][\w.%-]++:)[^\s"`]+?(?=@(?:tcp\(|unix\(|/))"""
_RANDOM: Final = r"(?<![A-Za-z\d])(?=(?:[A-Za-z]*+\d){3})(?=\d*+[A-Za-z])[A-Za-z\d]{20,}+"


def add_code(findings: Iterable[NamedFinding], project: Path, version: int) -> list[NamedFinding]:
    """`version` is the time of the last edit that their code has, or 0 if that is unknown."""
    sources = Sources(project)
    return [_add_diff(_add_lines(one, project, version), sources) for one in findings]


def _add_diff(finding: NamedFinding, sources: Sources) -> NamedFinding:
    """A condition is part of the advice, which every output shows."""
    fix = finding.fix and add_diff(finding.fix, sources)
    if not (fix and (fix.diff or fix.condition)):
        return replace(finding, fix=fix)
    advice = "; ".join(filter(None, (finding.advice, fix.condition)))
    return replace(
        finding,
        fix=fix,
        advice=advice,
        details=tuple(one for one in finding.details if one != UNREAD_RESPONSES),
        series=tuple(
            replace(one, advice=advice) if fix.condition else one for one in finding.series
        ),
    )


def _add_lines(finding: NamedFinding, project: Path, version: int) -> NamedFinding:
    is_late = finding.about.measure == "replay"  # its code may be older than that of its window
    ran_at = finding.time_ns if is_late else version or finding.time_ns
    frames = [*filter(None, (read_frame(one, project, ran_at) for one in _list_frames(finding)))]
    if finding.about.measure == "loops":
        frames = [*map(_explain_definition, frames)]
    outer = {(frame.path, frame.function): frame for frame in reversed(frames) if frame.is_caller}
    callers = [frame for frame in frames if frame in outer.values()]
    callers[_CALLERS_MAX - 1 : -1] = []  # the outermost is the view, or the test
    kept = [*[frame for frame in frames if not frame.is_caller][:_FRAMES_MAX], *callers]
    shorten, template = partial(shorten_names, project), finding.template
    return replace(
        finding,
        message=shorten(finding.message),
        details=tuple(map(shorten, finding.details)),
        template=template and template._replace(text=shorten(template.text)),
        excerpts=tuple(frame for frame in frames if frame in kept),
    )


def _explain_definition(frame: CodeFrame) -> CodeFrame:
    """A query without a line of its own has that of its view or serializer."""
    is_definition = frame.text.startswith(("@", "class ", "def ", "async def "))
    if frame.label and is_definition and not frame.path.endswith((".java", ".kt")):  # as by Lombok
        return replace(
            frame, label=f"{frame.label}, to serialize or render the result of this code"
        )
    return frame


def shorten_names(project: Path, text: str) -> str:
    """Without the project's folder, and without the service that is only named after it."""
    names = map(re.escape, (f"{project}{os.sep}", f"{project.name} · "))
    return re.sub(rf"(?<![^\s(])(?:{'|'.join(names)})", "", text) if project.name else text


def _list_frames(finding: NamedFinding) -> Iterator[CodeFrame]:
    """Each line once. The finding's own line counts too, unless the fix names it."""
    own = [CodeFrame(*finding.source)] if finding.source and not finding.fix else []
    has_lines = not all(frame.is_caller for frame in finding.frames)
    frames = (*finding.frames, *own) if has_lines else (*own, *finding.frames)
    seen, at_fault = set(), {frame.place for frame in frames if not frame.is_caller}
    for frame in frames:
        if frame.place not in seen and not (frame.is_caller and frame.place in at_fault):
            seen.add(frame.place)
            yield frame


def read_frame(frame: CodeFrame, project: Path, ran_at_ns: int) -> CodeFrame | None:
    """Return None if its file may not be read. It gets its text as it was then, if known."""
    is_bare = lacks_folder(frame.path)
    path = OwnFiles(project)(frame.path, frame.function) if is_bare else frame.path
    if (file := read_source(project, path, ran_at_ns)) is None:
        return None
    function, label = printable(frame.function.partition(".<locals>.<")[0]), printable(frame.label)
    frame = replace(frame, path=printable(file.path, _READ_MAX), function=function, label=label)
    if file.changed_ns > ran_at_ns or not 0 < frame.line <= len(file.lines):
        return frame
    rows = range(max(frame.line - 1 - _CONTEXT, 0), min(frame.line + _CONTEXT, len(file.lines)))
    lines = tuple(clean_line(file.lines[row], file.lines[row - 1] * bool(row)) for row in rows)
    return replace(frame, first=rows[0] + 1, lines=lines)


def clean_line(line: str, before: str = "") -> str:
    """Return a line of source as it may be shown. `before` is the line above it.

    Code has more ways to spell a credential than a span has. So every string after the name of
    one is hidden, and so is every long word that looks random.
    """
    line, before = line[:_READ_MAX].expandtabs(4).rstrip(), before[-_READ_MAX:].rstrip()
    start = name.end() if (name := re.search(_SENSITIVE_NAME, line)) else len(line)
    if re.search(_SENSITIVE_NAME + r"""[\s\w.(\\"']*+(?<![\w"'])$""", before):
        start = 0  # its value is in this line

    def hide(string: re.Match[str]) -> str:
        is_kept = string.start() < start or re.fullmatch(_VARIABLE, string[2])
        return string[0] if is_kept else f"{string[1]}{HIDDEN}{string[1]}"

    line = re.sub(_IN_DSN, rf"\g<1>{HIDDEN}", re.sub(_STRING, hide, line))
    return printable(re.sub(_RANDOM, HIDDEN, line))
