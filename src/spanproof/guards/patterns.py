"""A user's regular expression: Python's syntax, and a limit on the time that it may backtrack.

Python's `re` can be stopped only by a signal, so only in the main thread. It checks the syntax
here, and the `regex` package searches: it accepts the same expressions and takes a time-out
(https://github.com/mrabarnett/mrab-regex, README, "Timeout").
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from time import thread_time
from typing import Any, Final

from spanproof.errors import LimitError, UsageError

SECONDS_MAX: Final = 3.0  # of processor time that slow searches may take beyond what they earn
_QUICK_S: Final = 0.002  # a search that ends within this is not counted
_EARNED_S: Final = 5e-5  # for each character that a slow search has got past
_AHEAD_S: Final = 1e-6  # for each character that it may have to look through
_REPEATS_MAX: Final = 200_000  # `regex` writes out what must repeat, in 300 bytes each time
_BRACE: Final = r"(?s)\\N\{[^}]*\}|\\.|(?P<literal>\{)(?!(?:\d+|\d*,\d*)\})"
_HINT: Final = r"avoid a repeat within a repeat, such as (\w+\s?)+, or make it possessive: \w++"


class PatternTimeoutError(LimitError):
    """A search was stopped: nobody knows whether the pattern matches there."""


class Pattern:
    """An expression for one input, read by one thread. `where` names it in errors.

    Raises UsageError for an expression that Python's `re` refuses.
    """

    def __init__(self, expression: str | re.Pattern[str], where: str, flags: int = 0) -> None:
        import regex

        self._where, self._left_s = where, SECONDS_MAX
        try:
            checked = re.compile(expression, flags)
            tree = re._parser.parse(checked.pattern, checked.flags)  # type: ignore[attr-defined] # noqa: SLF001 - it has no public name
            if _size(tree) > _REPEATS_MAX:
                raise UsageError(f"{where}: over {_REPEATS_MAX:,} repetitions", "use + or *")
            same = sum(
                getattr(regex, flag) for flag in "AIMSX" if checked.flags & re.RegexFlag[flag]
            )
            # To `regex`, a{d} is an approximate match; to `re`, four characters.
            text = re.sub(_BRACE, lambda m: r"\{" if m["literal"] else m[0], checked.pattern)
            self._search = regex.compile(text, same | regex.VERSION0).search
        except (re.error, regex.error, OverflowError, RecursionError, TypeError) as error:
            found = f"{where} is not a valid regular expression: {error}"
            raise UsageError(found, "its syntax is that of Python's re") from None
        self.pattern, self.groupindex = checked.pattern, checked.groupindex
        self.literal = "" if checked.flags & re.IGNORECASE else _longest_literal(tree)

    def search(self, text: str, begin: int = 0, end: int = sys.maxsize) -> re.Match[str] | None:
        """As `re.Pattern.search`. Raises PatternTimeoutError, whose place the caller knows."""
        if text.find(self.literal, begin, end) < 0:  # ten times as fast as setting a time-out
            return None
        end = min(end, len(text))  # `regex` takes a C long, which has 32 bits on Windows
        try:
            return self._search(text, begin, end, concurrent=False, timeout=_QUICK_S)
        except TimeoutError:
            return self._search_slowly(text, begin, end)

    def _search_slowly(self, text: str, begin: int, end: int) -> re.Match[str] | None:
        """Slow searches share one allowance, so that many of them cannot add up to hours."""
        if self._left_s > 0:
            begun, allowed = thread_time(), self._left_s + _AHEAD_S * (end - begin)
            with suppress(TimeoutError):
                found = self._search(text, begin, end, concurrent=False, timeout=allowed)
                earned = _EARNED_S * ((found.end() if found else end) - begin)
                self._left_s = min(SECONDS_MAX, self._left_s + earned - (thread_time() - begun))
                return found
        self._left_s = 0
        raise PatternTimeoutError(f"{self._where} takes too long to match", hint=_HINT)

    def finditer(self, text: str, begin: int, end: int) -> Iterator[re.Match[str]]:
        """The matches that are not empty. Raises PatternTimeoutError with the line it began at."""
        try:
            while begin < end and (found := self.search(text, begin, end)):
                if found.end() > found.start():
                    yield found
                begin = max(found.end(), found.start() + 1)
        except PatternTimeoutError as error:
            place = "line " + str(text.count("\n", 0, begin + 1) + 1)
            raise PatternTimeoutError(f"{error.found}, here or below", place, _HINT) from None


def _longest_literal(tree: Any) -> str:
    """Text that every match contains."""
    text = "".join(chr(value) if kind.name == "LITERAL" else "\0" for kind, value in tree)
    return max(text.split("\0"), key=len)


def _size(part: Any) -> int:
    """The items of a parsed expression, with the least number of each repeat written out."""
    if isinstance(part, tuple) and part and getattr(part[0], "name", "").endswith("_REPEAT"):
        least, _most, repeated = part[1]
        return max(least, 1) * _size(repeated)
    if isinstance(part, tuple | list) or hasattr(part, "data"):
        return max(sum(map(_size, part)), 1)
    return 0
