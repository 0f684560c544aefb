"""Python sources in which «marks» enclose what a diff must insert. Without any, it has no diff."""

import re

from spanproof.findings.fixes import Call, Edit, Fix
from spanproof.findings.spans import SourceLine
from spanproof.report.diffs import add_diff
from spanproof.report.diffs.sources import Sources

JOIN = Edit("after", "all", (0, 0), (Call("select_related", ('"a"',)),))
PREFETCH = JOIN._replace(calls=(Call("prefetch_related", ('"a__b"',)),))
OPTION = JOIN._replace(calls=(Call("options", ("selectinload(Book.a)",)),))
SUMMARY = "expect 1 query"


def make_fix(folder, source, edit=JOIN, *, path="views.py", line=0):
    """Write the file and return its fix. The default line is the first with the edit's name."""
    (file := folder / path).parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(source.encode())
    line = line or re.split(rf"\b{edit.name}\b", source)[0].count("\n") + 1
    fix = add_diff(Fix(SourceLine(str(file), line), SUMMARY, 1, edit), Sources(folder))
    assert file.read_bytes() == source.encode()
    return fix


def remove_marked(marked):
    return re.sub("«[^»]*»", "", marked)


def remove_marks(marked):
    return re.sub("[«»]", "", marked)


def assert_inserts(folder, marked, edit=JOIN, **place):
    """The diff, and the insertions that SARIF has, must both add just what is marked."""
    source = remove_marked(marked)
    fix = make_fix(folder, source, edit, **place)
    assert _apply_diff(source, fix.diff) == remove_marks(marked)
    assert _apply_insertions(source, fix.insertions) == remove_marks(marked)
    assert bool(fix.diff) == (source != marked)


def _split(text):
    return re.findall(r".*\n|.+", text)


def _apply_diff(source, diff):
    lines = _split(source)
    hunks = re.findall(r"(?m)^@@ -(\d+).*\n((?:[-+ \\].*\n)+)", diff)
    for first_line, hunk in reversed(hunks):
        rows = _split(hunk.replace("\n\\ No newline at end of file\n", "\0\n"))
        old, new = (
            [row[1:].replace("\0\n", "") for row in rows if row[0] != other] for other in "+-"
        )
        replaced = slice(int(first_line) - 1, int(first_line) - 1 + len(old))
        assert lines[replaced] == old
        lines[replaced] = new
    return "".join(lines)


def _apply_insertions(source, insertions):
    lines = _split(source)
    in_order = sorted(insertions, key=lambda insertion: (insertion.line, insertion.before))
    for line, before, text, removed in reversed(in_order):
        lines[line - 1] = before + text + lines[line - 1].removeprefix(before + removed)
    return "".join(lines)
