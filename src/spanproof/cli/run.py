"""`spanproof run SYSTEM …`: play a system on virtual time; each has options of its own."""

from __future__ import annotations

import argparse
from importlib import import_module

from spanproof.cli import usage
from spanproof.cli.protocols import PROTOCOLS
from spanproof.cli.systems import SYSTEMS
from spanproof.errors import suggestion


def parser() -> argparse.ArgumentParser:
    width = max(map(len, [*SYSTEMS, *PROTOCOLS]))
    parser = usage.parser(
        "run",
        "Simulate a system in virtual time, and report what happened.",
        "systems:\n"
        + "".join(f"  {name:<{width}}  {what}\n" for name, what in SYSTEMS.items())
        + "\nprotocols, in a simulated world of faults; or FILE.py:NAME for one of yours:\n"
        + "".join(f"  {name:<{width}}  {what}\n" for name, what in PROTOCOLS.items())
        + "\n`spanproof run SYSTEM --help` shows a system's options.",
    )
    parser.add_argument("system", metavar="SYSTEM", type=_system, help="one of those below")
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
