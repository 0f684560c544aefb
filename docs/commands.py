"""The reference of the command line, from the parsers."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from importlib import import_module
from typing import Any

from cells import code, table


def commands() -> str:
    """Every command with its arguments, from the parsers themselves."""
    from spanproof.cli import COMMANDS
    from spanproof.cli.lts import ACTIONS
    from spanproof.cli.systems import SYSTEMS

    text = "# Commands\n\n"
    text += table(
        ("command", "what it does"),
        ((f"[`{name}`](#spanproof-{name})", does) for name, does in COMMANDS.items()),
    )
    text += (
        "\nExit status: 0 holds, 1 violated, 2 usage or unreadable input, 3 unknown; "
        "130 interrupted.\n`spanproof --version` prints the version, `spanproof COMMAND --help` "
        "what a command takes.\n"
    )
    modules = {}
    for name in COMMANDS:
        modules[name] = name
        if name == "run":
            modules |= {f"run {system}": f"systems.{system}" for system in SYSTEMS}
            modules["run PROTOCOL"] = "systems.protocol"
        if name == "lts":
            modules |= {f"lts {action}": f"lts.{action}" for action in ACTIONS}
    for name, module in modules.items():
        face = import_module(f"spanproof.cli.{module.replace('-', '_')}")
        parser = face.parser("raft") if name == "run PROTOCOL" else face.parser()
        text += f"\n## spanproof {name}\n\n{parser.description}\n"
        rows = [option for group in parser._action_groups for option in _options(group)]  # noqa: SLF001 - argparse has no public list
        if rows:
            text += "\n" + table(("argument", "meaning", "default"), rows)
        if parser.epilog:
            text += f"\n{parser.epilog.strip()}\n"
    return text


def _options(group: Any) -> Iterator[tuple[str, str, str]]:
    for action in group._group_actions:  # noqa: SLF001 - as above
        if isinstance(action, argparse._HelpAction):  # noqa: SLF001 - as above
            continue
        values = "|".join(action.choices) if action.choices else action.metavar or ""
        if action.nargs == 0:
            values = ""
        if action.option_strings:
            shown = ", ".join(code(f"{o} {values}".strip()) for o in action.option_strings)
        else:
            many = {"+": "…", "?": " (may be left out)"}.get(action.nargs, "")
            shown = code(values + ("…" if many == "…" else "")) + (many if many != "…" else "")
        plain = action.default not in (None, [], "", False)
        yield shown, (action.help or "").replace("\n", " "), str(action.default) if plain else ""
