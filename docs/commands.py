"""The reference of the command line, from the parsers."""

from __future__ import annotations

import argparse
import re
import textwrap
from collections import Counter
from collections.abc import Collection, Iterable

from cells import code, table

from spanproof.cli import COMMANDS, screens, tree
from spanproof.cli.help import FORMATS_READ

Row = tuple[str, str]  # how an argument is written, and what it means
_SHARED_MIN = 3  # commands that must have an option for it to be described once

_HEAD = """\
# Commands

`spanproof COMMAND -h` shows a command's examples and main options, and `--help` shows everything
that this page lists for it. `spanproof --version --verbose` prints the versions for a bug report.
[Configuration](configuration.md) describes the settings file and the environment variables.

"""
_STATUS = """
## Exit status

Unless a command's section lists other meanings, its exit status is one of these:

| status | meaning |
| --- | --- |
| 0 | The check passed, or the command finished. |
| 1 | The check failed. |
| 2 | The command line is wrong, the input cannot be read, or the output cannot be written. |
| 3 | The verdict is unknown. |
| 70 | spanproof has a bug. |
| 130, 141, 143 | The command was interrupted, its output pipe was closed, or it was terminated. |
"""
_FORMATS = """
## Input formats

spanproof detects a file's format from its content. Files may be compressed with gzip or zstd, and
`-` reads standard input. [Formats](formats.md) has the details.

"""
_SHARED = """
## Shared options

Each command's section names the shared options that it accepts.

"""


def commands() -> str:
    """Every command with its arguments. Options that many commands share are described once."""
    parsers = {name: tree.parser_of(name) for name in tree.all_commands()}
    shared = _shared(parsers.values())
    summaries = ((f"[`{name}`](#spanproof-{name})", does) for name, does in COMMANDS.items())
    formats = (row for rows in FORMATS_READ.values() for row in rows.items())
    return (
        _HEAD
        + table(("command", "what it does"), summaries)
        + _STATUS
        + _FORMATS
        + table(("format", "variants"), ((name, _prose(text)) for name, text in formats))
        + _SHARED
        + _table("option", shared)
        + "".join(_section(name, parser, shared) for name, parser in parsers.items())
    )


def _shared(parsers: Iterable[argparse.ArgumentParser]) -> list[Row]:
    """For each option, its most frequent description, if enough commands have that one."""
    counts = Counter(row for parser in parsers for row in _rows(parser) if row[0].startswith("-"))
    first: dict[str, Row] = {}
    for row, n in counts.most_common():
        if n >= _SHARED_MIN and not row[0].startswith("--format"):  # its choices are per command
            first.setdefault(_flags(row)[-1], row)
    return [first[flag] for flag in sorted(first)]


def _section(name: str, parser: argparse.ArgumentParser, shared: Collection[Row]) -> str:
    rows = _rows(parser)
    own = [row for row in rows if row not in shared]
    flags = ", ".join(code(flag) for row in rows if row in shared for flag in _flags(row))
    examples = screens.brief_of(parser).examples
    parts = (
        f"## spanproof {name}",
        f"```text\n{screens.usage_of(parser)}\n```",
        _markdown(parser.description or ""),
        "\n".join(("```sh", *examples, "```")),
        own and _table("argument", own).rstrip(),
        flags and f"[Shared options](#shared-options): {flags}.",
        _markdown(parser.epilog or ""),
    )
    return "".join(f"\n{part}\n" for part in parts if part)


def _rows(parser: argparse.ArgumentParser) -> list[Row]:
    actions = (action for _title, group in screens.groups_of(parser) for action in group)
    return [(screens.name_of(action), screens.meaning_of(action)) for action in actions]


def _flags(row: Row) -> list[str]:
    return re.findall(r"(?<![\w-])--?[\w-]+", row[0])


def _table(title: str, rows: Iterable[Row]) -> str:
    """Choices are separated by commas: Markdown dialects disagree about a bar in a cell's code."""
    cells = ((re.sub(r"\||, ", "`, `", code(name)), _prose(meaning)) for name, meaning in rows)
    return table((title, "meaning"), cells)


def _markdown(text: str) -> str:
    return "\n\n".join(
        f"```text\n{textwrap.dedent(block)}\n```" if block.startswith(" ") else _prose(block)
        for block in screens.blocks_of(text)
        if block
    )


def _prose(text: str) -> str:
    """Plain text as Markdown: only its backquotes keep a meaning."""
    parts = re.split(r"(`[^`]*`)", text)
    parts[::2] = (re.sub(r"[\\*\[\]]", r"\\\g<0>", p).replace("<", "&lt;") for p in parts[::2])
    return "".join(parts)
