"""The page of every finding code, as `spanproof explain CODE` prints it."""

from __future__ import annotations

import re
from difflib import get_close_matches
from importlib.resources import files
from typing import Final

from spanproof.errors import UsageError
from spanproof.topics.registry import CHECKS, CODES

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
_NOTATIONS: Final = {  # the start of an example's line, and the legend that it needs
    re.compile(r"^\w+@\w+ \d", re.MULTILINE): _SPANS,
    re.compile(r"^\w+\|\w+\(", re.MULTILINE): _THREADS,
}


def page(code: str) -> str:
    """The page of a code, in Markdown. Raises UsageError where there is no such code."""
    if code not in CODES:
        near = [known for known in CODES if code and code in known]
        near = near or get_close_matches(code, CODES)
        raise UsageError(
            f"there is no finding code {code!r}",
            "did you mean " + " or ".join(near) + "?" if near else "the codes: spanproof explain",
        )
    home = files(next(check.package for check in CHECKS.values() if code in check.codes))
    text = home.joinpath(f"pages/{code}.md").read_text("utf-8")
    legend = "".join(words for example, words in _NOTATIONS.items() if example.search(text))
    return text.replace(_MEANING, _SOUNDNESS + _MEANING).replace(_EXAMPLES, _EXAMPLES + legend)
