"""Every command and subcommand with its parser: for help, completion and the manual."""

from __future__ import annotations

import argparse
from importlib import import_module

from spanproof.cli import COMMANDS
from spanproof.cli.lts import ACTIONS
from spanproof.cli.protocols import PROTOCOLS
from spanproof.cli.systems import SYSTEMS


def subcommands(command: str = "") -> dict[str, str]:
    """The words that may follow a command, each with its summary. "" is `spanproof` itself."""
    return {"": COMMANDS, "run": SYSTEMS | PROTOCOLS, "lts": ACTIONS}.get(command, {})


def parser_of(command: str) -> argparse.ArgumentParser:
    """The parser of a command such as "check", "run raft" or "lts compare"."""
    first, _space, second = command.partition(" ")
    if first == "run" and second and second not in SYSTEMS:
        from spanproof.cli.systems import protocol

        return protocol.parser(second)
    module = f"systems.{second}" if first == "run" and second else command.replace(" ", ".")
    parser: argparse.ArgumentParser = import_module(
        f"spanproof.cli.{module.replace('-', '_')}"
    ).parser()
    return parser


def all_commands() -> list[str]:
    """Each command followed by its subcommands. "run PROTOCOL" represents every protocol."""
    below = {"run": [*SYSTEMS, "PROTOCOL"], "lts": [*ACTIONS]}
    return [f"{name} {word}".strip() for name in COMMANDS for word in ("", *below.get(name, ()))]
