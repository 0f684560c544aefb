"""The two help screens of a command, made from its parser: `-h` and `--help`.

The layout is ours because argparse's differs between versions of Python, and its usage line
lists every option. The manual's reference of commands is made from the same parts.
"""

# ruff: noqa: SLF001 - argparse has no public list of a parser's arguments

from __future__ import annotations

import argparse
import sys
import textwrap
from collections.abc import Iterable, Iterator
from itertools import groupby
from shutil import get_terminal_size
from typing import Final

from spanproof.cli.examples import BRIEFS, Brief
from spanproof.cli.terminal import fitting

_WIDTH: Final = 80  # of help in a pipe; a terminal gets its own width, up to _WIDTH_MAX
_WIDTH_MAX: Final = 100
_COLUMN: Final = 24  # where the text about an argument begins
_TITLES: Final = {"positional arguments": "arguments"}


def format_short(parser: argparse.ArgumentParser) -> str:
    """What `-h` prints: the first paragraph, examples, arguments and main options."""
    main = brief_of(parser).options.split()
    actions = [action for _title, group in groups_of(parser) for action in group]
    options = [a for flag in main for a in actions if flag in a.option_strings]
    n_options = sum(bool(action.option_strings) for action in actions)
    is_all = len(options) == n_options
    more = "more details" if is_all else f"all {n_options} options"
    has_more = not is_all or parser.epilog or "\n\n" in (parser.description or "")
    return _joined(
        *_head(parser, (parser.description or "").partition("\n\n")[0]),
        _section("arguments", [action for action in actions if not action.option_strings]),
        _section("options" if is_all else "main options", options),
        format_text(f"Use --help for {more}.") if has_more else "",
    )


def format_full(parser: argparse.ArgumentParser) -> str:
    """What `--help` prints: everything."""
    return _joined(
        *_head(parser, parser.description or ""),
        *(_section(title, actions) for title, actions in groups_of(parser)),
        _section("help", [a for a in parser._actions if isinstance(a, argparse._HelpAction)]),
        format_text(parser.epilog or ""),
    )


def format_text(text: str) -> str:
    """The text with its paragraphs wrapped, and its indented lines as they are."""
    return "\n".join(
        fitting(block) if block.startswith(" ") else "\n".join(_wrapped(block, _width()))
        for block in blocks_of(text)
    )


def format_rows(rows: Iterable[tuple[str, str]], column: int = _COLUMN) -> str:
    """Names and their meanings in two columns. A long name gets a line of its own."""
    lines = []
    column = min(column, _width() // 3)
    for name, meaning in rows:
        text = _wrapped(meaning, _width() - column)
        if len(name) + 4 > column or not text:
            parts = _wrapped(name.replace("|", "| "), _width() - 6)
            lines += [("      " if i else "  ") + p.replace("| ", "|") for i, p in enumerate(parts)]
        else:
            lines.append(f"  {name:<{column - 2}}{text.pop(0)}")
        lines += (" " * column + line for line in text)
    return "\n".join(lines)


def brief_of(parser: argparse.ArgumentParser) -> Brief:
    """The command's examples and main options. All protocols of `run` share theirs."""
    command = parser.prog.removeprefix("spanproof ")
    return BRIEFS[command if command in BRIEFS else f"{command.split()[0]} PROTOCOL"]


def usage_of(parser: argparse.ArgumentParser) -> str:
    """The command with its positional arguments and required options."""
    if parser.usage:
        return parser.usage % {"prog": parser.prog}
    actions = [action for _title, group in groups_of(parser) for action in group]
    words = [parser.prog]
    if any(action.option_strings and not action.required for action in actions):
        words.append("[options]")
    words += (name_of(a) for a in actions if not a.option_strings or a.required)
    return " ".join(words)


def groups_of(parser: argparse.ArgumentParser) -> Iterator[tuple[str, list[argparse.Action]]]:
    """The visible arguments under their titles, without -h and --help."""
    for group in parser._action_groups:
        actions = [
            action
            for action in group._group_actions
            if action.help != argparse.SUPPRESS and not isinstance(action, argparse._HelpAction)
        ]
        if actions:
            yield _TITLES.get(group.title or "", group.title or ""), actions


def name_of(action: argparse.Action) -> str:
    """How an argument is written: `-o, --output FILE`, `PATH…`."""
    value = str(action.metavar or "|".join(map(str, action.choices or ())) or action.dest.upper())
    if isinstance(action.nargs, int):
        value = " ".join([value] * action.nargs)
    else:
        value = {"?": "[{}]", "*": "[{}…]", "+": "{}…"}.get(action.nargs or "", "{}").format(value)
    return f"{', '.join(action.option_strings)} {value}".strip()


def meaning_of(action: argparse.Action) -> str:
    """An argument's help text, with `%(default)s` and the like filled in."""
    return " ".join(((action.help or "") % vars(action)).split())


def blocks_of(text: str) -> Iterator[str]:
    """Each paragraph as one line, each run of indented lines as it is, and "" between them."""
    for indented, lines in groupby(text.strip("\n").split("\n"), lambda line: line[:1].isspace()):
        if indented:
            yield "\n".join(lines)
        else:
            yield from (" ".join(run).strip() for _filled, run in groupby(lines, bool))


def _head(parser: argparse.ArgumentParser, description: str) -> tuple[str, ...]:
    examples = "".join(f"\n  {example}" for example in brief_of(parser).examples)
    return (
        f"usage: {usage_of(parser)}",
        format_text(description),
        examples and f"examples:{examples}",
    )


def _section(title: str, actions: list[argparse.Action]) -> str:
    rows = format_rows((name_of(action), meaning_of(action)) for action in actions)
    return rows and f"{title}:\n{rows}"


def _joined(*parts: str) -> str:
    return "\n\n".join(filter(None, parts)) + "\n"


def _wrapped(text: str, width: int) -> list[str]:
    return textwrap.wrap(text, max(width, 10), break_long_words=False, break_on_hyphens=False)


def _width() -> int:
    return min(get_terminal_size().columns, _WIDTH_MAX) if sys.stdout.isatty() else _WIDTH
