"""What `run PROTOCOL`, `run mutants` and `explore` share: names, options, saved schedules."""

from __future__ import annotations

import argparse
import re
from typing import TYPE_CHECKING, Final

from spanproof.cli import options
from spanproof.findings.printable import shell_line

if TYPE_CHECKING:
    from spanproof.protocols import Protocol
    from spanproof.simulation.schedules import Replay

PROTOCOLS: Final = {  # as in `protocols/catalogue.py`, which --help does not load
    "raft": "a replicated log, with snapshots and membership changes",
    "paxos": "single-decree Paxos",
    "multi-paxos": "a replicated log, with leases and reconfiguration",
    "ben-or": "randomised consensus on one bit",
    "chandra-toueg": "consensus with a rotating coordinator",
    "two-phase-commit": "a coordinator (node 0) and N participants",
    "reliable-broadcast": "all correct nodes deliver the same messages",
    "causal-broadcast": "messages are delivered after their causes",
    "total-order-broadcast": "all nodes deliver in the same order, by Multi-Paxos",
    "abd": "a linearizable store without a leader",
    "quorum": "a store that reads from r and writes to w of its nodes",
    "lww": "a store in which the last writer wins",
    "crdt": "registers, counters and sets that merge by gossip",
}


def protocol_of(name: str) -> Protocol:
    """One of ours, or FILE.py:NAME. Raises UsageError."""
    from spanproof.cli.loading import loaded
    from spanproof.protocols import Protocol, catalogue

    return (
        catalogue.protocol(name)
        if name in PROTOCOLS
        else loaded(name, Protocol, "a protocol", PROTOCOLS)
    )


def add_setup(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--nodes", type=options.rows, metavar="N", help="the number of nodes (default: 3)"
    )
    add_variant(parser)
    parser.add_argument(
        "--save",
        metavar="FILE",
        help="write a failing schedule to FILE (default: a name made of protocol, mutant and seed)",
    )


def add_variant(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "--mutant",
        metavar="NAME",
        help="inject a known bug; `spanproof run mutants --list` shows them",
    )
    parser.add_argument(
        "--set",
        action="extend",
        type=_settings,
        default=[],
        metavar="NAME=VALUE,…",
        help="set options of the protocol, such as pre_vote=false",
    )


def _settings(text: str) -> list[tuple[str, str]]:
    pairs = [word.partition("=") for word in text.split(",")]
    if not all(equals for _name, equals, _value in pairs):
        raise argparse.ArgumentTypeError(f"{text!r} is not NAME=VALUE,…")
    return [(name.strip(), value.strip()) for name, _equals, value in pairs]


def seed(text: str) -> int:
    if not (text.isascii() and text.isdecimal() and len(text) < 20 and int(text) < 2**63):
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number from 0 to 2^63 − 1")
    return int(text)


def file_name(*parts: object, ending: str = "replay") -> str:
    return (
        re.sub(r"[^\w.-]+", "-", "-".join(str(part) for part in parts if part != ""))
        + f".{ending}.json"
    )


def saved(replay: Replay, code: str, name: str, path: str) -> str | None:
    """Write the schedule; the command that repeats it. None, and no file, unless the property
    `code` fails again in what is read back: JSON cannot hold every request and setting."""
    import json

    from spanproof.cli.loading import owned
    from spanproof.errors import UsageError
    from spanproof.experiments.verdicts import judged
    from spanproof.recording.output import written
    from spanproof.simulation.schedule_files import parse, text_of
    from spanproof.simulation.schedules import Replay

    try:
        text = text_of(replay)
        setup, steps = parse(json.loads(text), path, replay.world.setup.protocol, None, [])
    except (TypeError, UsageError):
        return None
    with owned(name):
        if not judged(Replay(setup, steps).world, [code]).first_of([code]):
            return None
    with written(path) as file:
        file.write(text.encode())
    return shell_line("spanproof", "run", name, "--replay", f"./{path}" if path[0] == "-" else path)
