"""The page of every finding code, as `spanproof explain CODE` prints it."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.errors import UsageError
from spanproof.findings.printable import printable, shell_line
from spanproof.guards.text import decode
from spanproof.topics.registry import BUILT_IN, Registry
from spanproof.topics.requests.codes import INCIDENT

if TYPE_CHECKING:
    from spanproof.report.model import Report
    from spanproof.rules.check import Check

_PAGE_MAX: Final = 100_000  # bytes of a user's page
_MEANING: Final = "\n## What it means\n"
_SOUNDNESS: Final = """
A *sound* check reports only what is true of the data. A *complete* check misses no such problem.
"""
_EXAMPLES: Final = "\n## Before and after\n"
_SPANS: Final = """
Spans are written as `name@service start-end`. `<a` means that span a is the parent, `~a` is a link
to span a, and `|web1db2` is a vector clock. Only the first example has the problem.
"""
_THREADS: Final = """
Events are written as `thread|operation(object)`, in the order in which they happened. `r` and `w`
read and write a variable. `req`, `acq` and `rel` request, acquire and release a lock. `post` sends
a signal, and `take` receives it.
"""
_INCIDENT_PAGE: Final = f"""\
# {INCIDENT}

Requests got worse, and a suspect is known. Only `spanproof serve` and `dev` raise this note.

## What it means

The server compares the last half minute with the minutes before it, as `spanproof why` does. One
cause made several requests at least twice as slow, made them fail, or left their work undone.

## What to do

Follow the finding's advice. `spanproof why DIR --at TIME` shows all the evidence. The finding is
not seen once enough requests are as they were. `--ignore incident` switches the comparison off.
"""
_NOTATIONS: Final = {  # the start of an example's line, and the legend that it needs
    re.compile(r"^\w+@\w+ \d", re.MULTILINE): _SPANS,
    re.compile(r"^\w+\|\w+\(", re.MULTILINE): _THREADS,
}


def page(code: str, registry: Registry = BUILT_IN) -> str:
    """The page of a code, in Markdown. Raises UsageError where there is no such code."""
    if code == INCIDENT:
        return _INCIDENT_PAGE
    check = registry.check_of(code)
    if check is None or code not in check.codes:
        raise UsageError(f"there is no finding code {code!r}", _suggest_codes(code, registry))
    text = _read_page(check, code) or _write_page(check, code)
    if check in registry.own:
        return text
    legend = "".join(words for example, words in _NOTATIONS.items() if example.search(text))
    return text.replace(_MEANING, _SOUNDNESS + _MEANING).replace(_EXAMPLES, _EXAMPLES + legend)


def write_explain_command(report: Report, codes: Sequence[str]) -> str:
    """The command that explains these codes, or "" if none of them can be named to it."""
    options, explained = [], set()
    for code in codes:
        check = report.registry.check_of(code)
        if check and check in report.registry.own:
            if not check.origin.option:
                continue
            options.append(check.origin.option)
        explained.add(code)
    if not explained:
        return ""
    flags = "".join(f" --check {shell_line(option)}" for option in dict.fromkeys(options))
    return (
        f"spanproof explain{flags} {printable(min(explained)) if len(explained) == 1 else 'CODE'}"
    )


def _suggest_codes(code: str, registry: Registry) -> str:
    from difflib import get_close_matches

    codes = registry.list_codes()
    near = [known for known in codes if code and code in known] or get_close_matches(code, codes)
    hint = "did you mean " + " or ".join(near) + "?" if near else "the codes: spanproof explain"
    is_foreign = "." in code and registry.check_of(code) is None
    return f"{hint} (a code of your own needs --check NAME)" if is_foreign else hint


def _read_page(check: Check, code: str) -> str:
    """`pages/CODE.md` in its package, or else beside the file that made it; "" if there is none."""
    from importlib.resources import files

    file, pages = check.origin.file, check.origin.pages
    home = files(check.package) if check.package else Path(pages or Path(file).parent)
    try:
        with home.joinpath(f"pages/{code}.md").open("rb") as opened:
            return decode(opened.read(_PAGE_MAX)).replace("\r\n", "\n")
    except OSError:
        return ""


def _write_page(check: Check, code: str) -> str:
    from spanproof.findings.markdown import escape_markdown

    about = check.codes[code]
    title = f"{about.title[:1].upper()}{about.title[1:].removesuffix('.')}."
    facts = {
        "Severity": about.severity.label,
        "Check": check.name,
        "Question": check.question,
        "Sound": check.sound,
        "Complete": check.complete,
        "Source": check.source,
    }
    rows = "\n".join(f"- {name}: {escape_markdown(text)}" for name, text in facts.items() if text)
    sections = {"Why it matters": about.why, "What to do": about.todo}
    blocks = (f"## {name}\n{escape_markdown(text)}" for name, text in sections.items() if text)
    heading = code if "._" not in code and code[0] != "_" else escape_markdown(code)
    return "\n\n".join((f"# {heading}", escape_markdown(title), rows, *blocks)) + "\n"
