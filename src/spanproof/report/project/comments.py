"""Comments that accept a finding where it is: `# spanproof: ignore[pattern.n_plus_one]`.

One counts for its own line, or for the next if it stands alone. In Python, one above a statement,
or on its first or last line, counts for all of its lines, since formatters move comments there.
"""

from __future__ import annotations

import re
import tokenize
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from typing import Final

from spanproof.findings.faults import NamedFinding
from spanproof.findings.frames import parse_place
from spanproof.findings.spans import SourceLine
from spanproof.report.plan import Plan
from spanproof.report.project.files import SourceFile, find_line, list_versions, read_source

_COMMENT: Final = re.compile(r"(?:#|//|/\*|<!--)\s*+spanproof:\s*+ignore ?\[([\w.,\s]++)\]")
_NO_CODE: Final = (tokenize.COMMENT, tokenize.NL, tokenize.INDENT, tokenize.DEDENT)


def find_comment(finding: NamedFinding, plan: Plan) -> SourceLine | None:
    """Return the line at which a comment accepts the finding, or the first if it takes several.

    The place of a fix covers all. Otherwise each of its series needs a comment at one of its lines.
    """
    if (project := plan.project) is None:
        return None

    def test(place: SourceLine | None, *, may_be_later: bool = False) -> SourceLine | None:
        """A live check asks the code that ran. A report asks the line where it is now."""
        if not (place and (old := read_source(project, place.path, ran_at))):
            return None
        versions = [old] if plan.code_version else list_versions(project, place.path)
        later = [file for file in versions if file.changed_ns > old.changed_ns] * may_be_later
        for line in (
            find_line(file, versions[-1], place.line) for file in (old, *later) if versions
        ):
            if {finding.code, finding.check} & _list_ignored(versions[-1]).get(line, set()):
                return SourceLine(old.path, line)
        return None

    ran_at = plan.code_version or finding.time_ns
    if finding.fix and (place := test(finding.fix.place, may_be_later=True)):  # than its spans
        return place
    if finding.series:
        places = [find_comment(one, plan) for one in finding.series]
        return places[0] if all(places) else None
    known = (plan.places.get(span.span_id) for span in finding.spans[finding.culprit :][:1])
    frames = (frame.place for frame in finding.frames if not frame.is_caller)
    # Other lines that repeat the same statement need comments of their own.
    others = {parse_place(other) for other in finding.clues.get("other_sources", ())}
    own = (line for line in (finding.source, *frames, *known) if line not in others)
    return next(filter(None, map(test, own)), None) if all(map(test, others)) else None


@lru_cache(64)
def _list_ignored(file: SourceFile) -> dict[int, set[str]]:
    """The codes and checks, by line."""
    ignored: dict[int, set[str]] = defaultdict(set)
    if any("spanproof:" in line for line in file.lines):
        read = _list_python_comments if file.path.endswith(".py") else _list_other_comments
        for text, numbers in read(file.lines):
            for names in _COMMENT.findall(text):
                for number in numbers:
                    ignored[number].update(names.replace(",", " ").split())
    return ignored


def _list_other_comments(lines: tuple[str, ...]) -> Iterator[tuple[str, range]]:
    for number, line in enumerate(lines, 1):
        is_alone = bool(_COMMENT.match(line.lstrip(" \t{")))
        yield line, range(number, number + 1 + is_alone)


def _list_python_comments(lines: tuple[str, ...]) -> Iterator[tuple[str, range]]:
    """Text in a string is no comment. A file that is being edited is read up to its mistake."""
    first, comments = 0, list[tuple[str, int]]()
    with suppress(tokenize.TokenError, SyntaxError, ValueError):
        for token in tokenize.generate_tokens((f"{line}\n" for line in lines).__next__):
            number, column = token.start
            if token.type == tokenize.COMMENT:
                comments.append((token.string, number + (not token.line[:column].strip())))
            elif token.type == tokenize.NEWLINE:
                for text, at in comments:
                    is_whole = at in (first, number)
                    yield text, range(first, number + 1) if is_whole else range(at, at + 1)
                first, comments = 0, []
            elif token.type not in _NO_CODE:
                first = first or number
