"""`spanproof run SYSTEM …`: play a system on virtual time; each has options of its own."""

from __future__ import annotations

import argparse
from importlib import import_module
from typing import Final

from spanproof.cli import usage
from spanproof.cli.protocols import PROTOCOLS
from spanproof.cli.systems import SYSTEMS
from spanproof.errors import suggestion

_EPILOG: Final = f"""\
systems:
{usage.listed(SYSTEMS)}

protocols, which run with simulated faults (or FILE.py:NAME for your own):
{usage.listed(PROTOCOLS)}
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run",
        "Simulate a system in virtual time, and report what happened.",
        _EPILOG,
    )
    parser.add_argument(
        "system",
        metavar="SYSTEM",
        type=_system,
        help=f"{', '.join([*SYSTEMS, *PROTOCOLS])}, or FILE.py:NAME",
    )
    rest = parser.add_argument("rest", metavar="…", nargs=argparse.REMAINDER, help="its options")
    rest.required = False
    return parser


def _system(name: str) -> str:
    known = [*SYSTEMS, *PROTOCOLS]
    if name not in known and ".py:" not in name:
        raise argparse.ArgumentTypeError(
            f"there is no system {name!r}; {suggestion(name, known, 'choose ' + ', '.join(known))}"
        )
    return name


def run(args: argparse.Namespace) -> int:
    if args.system not in SYSTEMS:
        from spanproof.cli.systems import protocol

        return protocol.run(protocol.parser(args.system).parse_args(args.rest))
    system = import_module(f"spanproof.cli.systems.{args.system.replace('-', '_')}")
    status: int = system.run(system.parser().parse_args(args.rest))
    return status
