"""The events of a YAML text, for readers that build their own nodes."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

import yaml

# Text that is pasted from a web page has these. To YAML they are letters, not white space.
_SPACES: Final = "[\u00a0\u2007\u202f]"
_IN_PLAIN_SCALAR: Final = re.compile(rf"(?:^|[-:,\s]){_SPACES}|{_SPACES}$")
_IN_LINE: Final = re.compile(rf"""^(?:[^#'"]|'[^']*+'|"[^"]*+"){{0,999}}?(?:^|[-:,\s]){_SPACES}""")
_PROBLEM: Final = "a no-break space stands where an ordinary space is needed"
_STRAY: Final = {"\t": "indent with spaces, not tabs", "`": "remove the Markdown fence"}


def parse_events(text: str) -> Iterator[Any]:
    """As `yaml.parse`, but a misplaced no-break space is a MarkedYAMLError at its own line."""
    line = 0  # what stands before it has been checked
    try:
        for event in yaml.parse(text, Loader=getattr(yaml, "CBaseLoader", yaml.BaseLoader)):
            line = event.start_mark.line
            _check_scalar(event)
            yield event
    except yaml.MarkedYAMLError as error:
        raise _blame_space(error, text, line) from None


def hint_at_stray(error: Any, text: str) -> str:
    """The advice for a MarkedYAMLError at a character that pasted text often has; else ""."""
    return _STRAY.get(text[error.problem_mark.index :][:1], "")


def _check_scalar(event: Any) -> None:
    is_plain = isinstance(event, yaml.ScalarEvent) and not event.style
    if is_plain and _IN_PLAIN_SCALAR.search(event.value):
        raise yaml.MarkedYAMLError(problem=_PROBLEM, problem_mark=event.end_mark)


def _blame_space(error: Any, text: str, first_line: int) -> Any:
    """The parser may notice such a space only in a later line."""
    lines = text.split("\n")[first_line : error.problem_mark.line + 1]
    for number, line in enumerate(lines, first_line):
        if _IN_LINE.match(line):
            mark = yaml.Mark("", len(text), number, 0, None, 0)
            return yaml.MarkedYAMLError(problem=_PROBLEM, problem_mark=mark)
    return error
