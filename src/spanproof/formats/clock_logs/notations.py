"""How logs with vector clocks are written: recognised by content, said by the log, or by the user.

Decides how one event of a log looks, as a regular expression with the groups host, clock
and event. The built-in shapes match whole lines and from a line's begin only, so that their
cost is linear in the text. A user's expression is stopped when it takes too long. One that
stands in the log only chooses among the built-in ones.

Source: ShiViz (Beschastnikh et al., "Debugging distributed systems", CACM 2016), whose
examples the shapes are taken from; its JavaScript spelling of groups is understood. GoVector
and TSViz begin their logs with such an expression.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from spanproof.errors import TraceError, UsageError
from spanproof.findings.printable import shell_line
from spanproof.guards.patterns import Pattern
from spanproof.vocabulary.clock_text import clock_of_json

NEEDED: Final = ("host", "clock", "event")
DELIMITER: Final = re.compile(r"^===(?P<name>.*)===[ \t]*$", re.MULTILINE)
SHOWN: Final = re.compile(r"\S.*")  # what is left of a line, unless it is blank

_DATE: Final = r"(?P<date>[\d/]+ [\d:]+ (?:AM|PM))"
_HOST: Final = r"(?P<host>\S+)"
_CLOCK: Final = r"(?P<clock>\{.*\})"  # greedy: a broken clock is told whole
_STAMP: Final = r"(?P<timestamp>\d{10,19})"
_FORMATS: Final = {  # of shapes that fit a text alike, the first is taken
    "akka": (
        r"^\[\w+\] \[(?P<date>[^ \n]+ [^ \n]+)\] [^ \n]+ \[akka://[^\]\s]*/(?P<host>[^/\]\s]+)\] "
        r"(?P<clock>\{.*?\}) (?P<event>.*)"
    ),
    "address and date": (
        rf"^(?P<ip>[\d.]+) {_DATE} (?P<action>INFO|GET|POST) (?P<event>.*)\n{_HOST} {_CLOCK}[ \t]*$"
    ),
    "stamp and clock, then event": rf"^{_STAMP} {_HOST} {_CLOCK}[ \t]*\n(?P<event>.*)",
    "stamp and event, then clock": rf"^{_STAMP} (?P<event>.*)\n{_HOST} {_CLOCK}[ \t]*$",
    "clock, then event": rf"^{_HOST} {_CLOCK}[ \t]*\n(?P<event>.*)",
    "event, then clock": rf"^(?P<event>.*)\n{_HOST} {_CLOCK}[ \t]*$",
    "clock and event": rf"^{_HOST} (?P<clock>\{{.*?\}})(?:[ \t]+(?P<event>.*))?$",
    # Looks ahead, or a line without an end to its clock would be searched once for each word.
    "event and clock": rf"^(?=.*\}}[ \t]*$)(?P<event>\S.*) {_HOST} {_CLOCK}[ \t]*$",
    # A state of TLC's with the variables Host and Clock, one below the other.
    "model checker": (
        r'^State \d+: <(?P<event>\w+).*\n(?:/\\ (?!Host ).*\n)*/\\ Host = "?(?P<host>[^"\n]+)"?\n'
        r'/\\ Clock = "(?P<clock>\{.*\})"(?:\n/\\ .*)*'
    ),
}
_TOKEN: Final = re.compile(
    r"\\k<(?P<back>\w+)>|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|(?P<group>\(\?<(?![=!]))", re.DOTALL
)

# What logs begin with, as `_plain` has it, and the shape that reads the same.
_OWN: Final = {
    r"(?<host>\S+) (?<clock>{.*})\n(?<event>.*)": "clock, then event",
    r"(?<event>.*)\n(?<host>\S+) (?<clock>{.*})": "event, then clock",
    r"(?<timestamp>\d+) (?<host>\S+) (?<clock>{.*})\n(?<event>.*)": "stamp and clock, then event",
    r"(?<timestamp>\d+) (?<event>.*)\n(?<host>\S+) (?<clock>{.*})": "stamp and event, then clock",
    r"(?<host>\S+) (?<clock>{.*}) (?<event>.*)": "clock and event",
    r"(?<event>.*) (?<host>\S+) (?<clock>{.*})": "event and clock",
}
_PLAIN: Final = (  # (spelling, the same or nearly so)
    (re.compile(r"\(\?P<"), "(?<"),
    (re.compile(r"\\([{}])"), r"\1"),
    (re.compile(r"\((\\d[*+])\)"), r"\1"),
    (re.compile(r"\\d[*+]"), r"\\d+"),
    (re.compile(r"\\[Sw][*+]"), r"\\S+"),
    (re.compile(r"\.(?:\*\?|\+\??)"), ".*"),
    (re.compile(r"(?<=\(\?<clock>)\.\*(?=\))"), "{.*}"),
    (re.compile(r"^\^|\$$"), ""),
)
_GROUP: Final = re.compile(r"\(\?P?<(host|clock|event)>")
_OWN_DELIMITER: Final = re.compile(r"\^?===? ?(?:\(\?P?<trace>)?(?:\.[*+]\??)?\)? ?===?\$?")
_COMMENT: Final = re.compile(r"#|//|--|;|%")
_EXPRESSION_SHOWN: Final = 200


class Header(NamedTuple):
    """An expression that a log begins with, which says how its events look."""

    regex: str
    line: int
    end: int  # behind it, and behind one for what stands between executions
    delimiter: str  # that one, where it is not the usual


def header_of(text: str) -> Header | None:
    """What a log says about itself, if it does."""
    first = SHOWN.search(text)
    if first is None or len(set(_GROUP.findall(first[0]))) < len(NEEDED):
        return None
    line = text.count("\n", 0, first.start()) + 1
    second = re.compile(r"\n(.*\S)[ \t]*(\n[ \t]*(?:\n|\Z))?").match(text, first.end())
    end, delimiter = first.end(), ""
    if second and _OWN_DELIMITER.fullmatch(second[1]):
        end = second.end(1)
    elif second and second[2] and '{"' not in second[1] and not DELIMITER.fullmatch(second[1]):
        end, delimiter = second.end(1), second[1]
    return Header(first[0].rstrip(), line, end, delimiter)


def shape_said(header: Header) -> re.Pattern[str]:
    """The built-in shape that a log's own expression means. Raises TraceError where none does."""
    plain = header.regex
    for spelling, same in _PLAIN:
        plain = spelling.sub(same, plain)
    if plain not in _OWN:
        short = len(header.regex) <= _EXPRESSION_SHOWN
        argument = shell_line(header.regex) if short else "with that line"
        raise TraceError(
            "the log's header has an unfamiliar regular expression for its events",
            f"line {header.line}",
            f"to read the log with it: --log-regex {argument}",
        )
    if header.delimiter:
        raise TraceError(
            "the log's header has an unfamiliar separator between executions",
            f"line {header.line + 1}",
            "write === name === between them, and leave that line out",
        )
    # Said to be a time, any number is one.
    return re.compile(_FORMATS[_OWN[plain]].replace(r"\d{10,19}", r"\d+"), re.MULTILINE)


def executions(text: str, begin: int = 0) -> Iterator[tuple[str, int, int]]:
    """(name, begin, end) of what stands between the delimiters, unless it is blank."""
    name = ""
    for line in [*DELIMITER.finditer(text, begin), None]:
        end = line.start() if line else len(text)
        if SHOWN.search(text, begin, end):
            yield name, begin, end
        if line:
            begin, name = line.end(), line["name"].strip()


def n_lines(text: str, begin: int, end: int) -> int:
    """Lines, and parts of lines, that are not blank."""
    return sum(1 for _ in SHOWN.finditer(text, begin, end)) if begin < end else 0


class _Fit(NamedTuple):
    """How well a shape fits a text: the least is the best."""

    left_over: int  # lines that it does not account for, and events whose clock is broken
    gaps: int  # places where they stand: a preamble is one
    events: int  # negative
    first: int  # where the first event stands


def shape_of(text: str) -> re.Pattern[str] | None:
    """The built-in shape that accounts for most of a text, or None where it is no log.

    Events must make up half of its lines, or begin where the text does, after comments.
    """
    begin = 0
    while (line := SHOWN.search(text, begin)) and (
        _COMMENT.match(line[0]) or DELIMITER.fullmatch(line[0])
    ):
        begin = line.end()
    start = line.start() if line else len(text)
    clocks: dict[tuple[str, str], bool] = {}
    fits = []
    for number, shape in enumerate(_FORMATS.values()):
        pattern = re.compile(shape, re.MULTILINE)
        if (fit := _fit(pattern, text, begin, clocks)) is not None:
            fits.append((fit, number, pattern))
    if not fits:
        return None
    fit, _number, pattern = min(fits, key=lambda one: one[:2])
    usual = fit.first <= start or 2 * fit.left_over <= n_lines(text, begin, len(text))
    return pattern if usual else None


def _fit(
    shape: re.Pattern[str], text: str, begin: int, clocks: dict[tuple[str, str], bool]
) -> _Fit | None:
    """None where no event has a clock; `clocks` keeps what is known of each."""
    left_over = gaps = events = 0
    first = -1
    for _name, at, end in executions(text, begin):
        for found in shape.finditer(text, at, end):
            told = (found["host"], found["clock"])
            if told not in clocks:
                clocks[told] = _counts_itself(*told)
            events += clocks[told]
            first = found.start() if first < 0 else first
            # A clock in the last line has no line for its event.
            lacking = found.end() == end and text.endswith("\n", at, end)
            left = n_lines(text, at, found.start())
            left_over += left + lacking + (not clocks[told])
            gaps += left > 0
            at = found.end()  # noqa: PLW2901 - what is behind it is next
        left = n_lines(text, at, end)
        left_over, gaps = left_over + left, gaps + (left > 0)
    return _Fit(left_over, gaps, -events, first) if events else None


def counts_of(clock: str) -> dict[str, int]:
    """A clock in JSON, or in JSON within a string, as TLC prints it. Raises TraceError."""
    escaped = clock.lstrip('"{ ').startswith('\\"')
    return clock_of_json(clock.strip('"').replace('\\"', '"') if escaped else clock)


def _counts_itself(host: str, clock: str) -> bool:
    """Or counts nothing, as that of a start does."""
    try:
        counts = counts_of(clock)
    except TraceError:
        return False
    return host in counts or (not counts and clock != "{}")


def pattern_of(regex: str) -> Pattern:
    """A user's expression, compiled; `^` and `$` match at every line, as ShiViz has it.

    Raises UsageError where it is none, or lacks a group that is needed.
    """
    pattern = Pattern(_in_python(regex), "--log-regex", re.MULTILINE)
    missing = [name for name in NEEDED if name not in pattern.groupindex]
    if missing:
        raise UsageError(
            f"--log-regex has no group {', '.join(missing)}",
            r"such as (?P<host>\S+) (?P<clock>\{.*\})\n(?P<event>.*)",
        )
    return pattern


def _in_python(regex: str) -> str:
    """JavaScript's spelling of named groups and references to them, as Python has it."""

    def told(token: re.Match[str]) -> str:
        if token["group"]:
            return "(?P<"
        return f"(?P={token['back']})" if token["back"] else token[0]

    return _TOKEN.sub(told, regex)
