"""The argument parser of every command. `screens` draws its help, and is loaded only for that."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Mapping
from functools import partial
from itertools import takewhile
from typing import Any, Final, NoReturn

from spanproof.cli.terminal import complain
from spanproof.errors import suggestion

SEE_FORMATS: Final = "`spanproof help formats` lists the input formats."


class Parser(argparse.ArgumentParser):
    """A parser with a short help (-h) and a full one (--help), and errors like all our others.

    In the description and the epilog, lines that are not indented are wrapped as paragraphs;
    indented lines keep their layout. A command's examples and main options are in `examples`.
    """

    def __init__(self, **settings: Any) -> None:
        # argparse makes a formatter for each argument, and would ask the terminal each time.
        settings.setdefault("formatter_class", partial(argparse.HelpFormatter, width=80))
        super().__init__(**settings, add_help=False, allow_abbrev=False)
        group = self.add_argument_group("help")
        group.add_argument("-h", action=_Help, help="show examples and the main options")
        group.add_argument("--help", action=_Help, help="show all options")

    def parse_intermixed_args(self, args: Any = None, namespace: Any = None) -> Any:
        """Help is answered first, because argparse alters the parser during this kind of parse."""
        for word in takewhile("--".__ne__, args or ()):
            if word in ("-h", "--help"):
                self.parse_args([word])
        return super().parse_intermixed_args(args, namespace)

    def error(self, message: str) -> NoReturn:
        complain(f"spanproof: {message}\n  help: {self.prog} --help\n")
        self.exit(2)

    def format_help(self) -> str:
        from spanproof.cli.screens import format_full

        return format_full(self)


class CommandParser(Parser):
    """Only what follows `--` is the `command` of a program, in every version of argparse."""

    def __init__(self, program: str, *, is_required: bool, **settings: Any) -> None:
        super().__init__(**settings)
        self._program, self._is_required = program, is_required

    def parse_args(self, args: Any = None, namespace: Any = None) -> Any:
        words = list(args or ())
        at = words.index("--") if "--" in words else len(words)
        found, strange = self.parse_known_args(words[:at], namespace)
        found.command = words[at + 1 :]
        hint = f"the {self._program}'s command goes last, after --"
        if len(strange) == 1 and strange[0].startswith("--"):
            hint = suggestion(strange[0], self._option_string_actions, hint)
        if strange:
            self.error(f"unrecognized arguments: {' '.join(strange)}; {hint}")
        if not found.command and (self._is_required or "--" in words):
            self.error(f"no {self._program} to run; {hint}")
        return found


class _Help(argparse._HelpAction):  # noqa: SLF001 - shtab recognises help by this class
    def __call__(self, parser: argparse.ArgumentParser, *_given: Any, **_named: Any) -> None:
        from spanproof.cli.screens import format_full, format_short

        sys.stdout.write((format_short if self.option_strings == ["-h"] else format_full)(parser))
        parser.exit()


def parser(command: str, description: str, epilog: str = "") -> Parser:
    return Parser(prog=f"spanproof {command}", description=description, epilog=epilog)


def listed(meanings: Mapping[str, str]) -> str:
    """Names and their meanings as an indented table, for an epilog."""
    width = max(map(len, meanings))
    return "\n".join(f"  {name:<{width}}  {meaning}" for name, meaning in meanings.items())
