"""`spanproof completion SHELL`: a completion script, which shtab generates from the parsers."""

from __future__ import annotations

import argparse
import re
import sys
from collections.abc import Collection
from typing import Final

from spanproof.cli import usage

_FILE: Final = re.compile(  # the placeholders of arguments that may name a file
    r"(\w+\|)?(FILE|PATH|IN|OUT|A|B|SYSTEM|MACHINE|PROGRAM|CASES|SCENARIOS|CERTIFICATE"
    r"|MORE|OTHER|GATEWAY)([.|]\w.*)?"
)


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "completion",
        "Print a script that completes commands, options and file names in your shell.",
        "The script does not call spanproof. If you save it to a file, your shell starts faster,\n"
        "but you have to save it again after an upgrade.",
    )
    parser.add_argument(
        "shell", metavar="SHELL", choices=("bash", "zsh", "fish"), help="bash, zsh or fish"
    )
    return parser


def run(args: argparse.Namespace) -> int:
    import shtab

    root = argparse.ArgumentParser(prog="spanproof")
    root.add_argument("-V", "--version", action="version", help="show the version")
    _add_subcommands(root, "")
    script = shtab.complete(root, args.shell)
    if args.shell == "zsh":  # shtab 1.14 writes PATH… as "(*):", which completes only one path
        script = re.sub(r'(?m)^  "\(\*\)::?', '  "*:', script)
    sys.stdout.write(script + "\n")
    return 0


def _add_subcommands(parent: argparse.ArgumentParser, command: str) -> None:
    """Join the parsers into the one tree that shtab reads. A command loads only its own."""
    from spanproof.cli.screens import groups_of
    from spanproof.cli.tree import parser_of, subcommands

    children = parent.add_subparsers()
    for word, summary in subcommands(command).items():
        name = f"{command} {word}".strip()
        if subcommands(name):
            _add_subcommands(children.add_parser(word, help=summary), name)
            continue
        own = parser_of(name)
        for _title, actions in groups_of(own):
            for action in actions:
                _add_candidates(name, action)
        children.add_parser(word, help=summary, parents=[own], add_help=False)


def _add_candidates(command: str, action: argparse.Action) -> None:
    import shtab

    placeholder = str(action.metavar or "")
    if action.metavar:  # shtab copies it into zsh's specification, where a colon ends a field
        action.metavar = re.sub(r"\W+", " ", placeholder).strip()
    if action.choices:
        return
    if names := _names(command, placeholder):
        action.choices = list(names)
    elif placeholder == "DIR" or _FILE.fullmatch(placeholder):
        vars(action)["complete"] = shtab.DIRECTORY if placeholder == "DIR" else shtab.FILE


def _names(command: str, placeholder: str) -> Collection[str]:
    """Candidates for arguments that accept more than a fixed list, and so have no `choices`."""
    from spanproof.cli import COMMANDS
    from spanproof.cli.help import TOPICS
    from spanproof.cli.protocols import PROTOCOLS
    from spanproof.topics.registry import CHECKS, CODES

    if "CODE" in placeholder and command in ("check", "explain"):
        return [*CHECKS, *CODES]
    known = {("help", "TOPIC"): [*TOPICS, *COMMANDS], ("explore", "PROTOCOL"): [*PROTOCOLS]}
    return known.get((command, placeholder), ())
