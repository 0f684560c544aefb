"""`spanproof explore PROTOCOL`: every interleaving of a small configuration."""

from __future__ import annotations

import argparse
import sys
import time
from typing import Final

from spanproof.cli import options, protocols, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing

_EPILOG: Final = """\
Any message may overtake another or never arrive, and any timer may fire. A bound of 0 means no
limit. With its default bounds, each protocol takes less than half a minute. The number of states
per second is printed to standard error.

Exit status: 0 passed within the bounds, 1 failed, 2 usage, 3 unknown.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "explore",
        "Explore all interleavings of a few nodes, and check the protocol's properties in every "
        "state.",
        _EPILOG,
    )
    parser.add_argument(
        "protocol", metavar="PROTOCOL", help=f"{', '.join(protocols.PROTOCOLS)}, or FILE.py:NAME"
    )
    protocols.add_setup(parser)
    bounds = parser.add_argument_group("bounds")
    for option, what in (
        ("terms", "the highest term or ballot round (default: the protocol's)"),
        (
            "messages",
            "messages in flight; beyond that, any may be lost (default: the protocol's)",
        ),
        ("depth", "the most steps in a run (default: the protocol's)"),
        ("crashes", "crashes followed by a restart (default: none)"),
        ("stops", "crashes without a restart (default: none)"),
        ("max-states", "states to keep in memory (default: 2000000)"),
    ):
        bounds.add_argument(f"--{option}", type=protocols.seed, metavar="N", help=what)
    parser.add_argument(
        "--network",
        choices=("unordered", "duplicating"),
        help="whether a message can arrive more than once (default: the protocol's)",
    )
    parser.add_argument(
        "--symmetry",
        nargs="?",
        const="exact",
        choices=("exact", "sorted"),
        help="count states that differ only in the nodes' names as one. exact: all such states; "
        "sorted: those that sorting the nodes finds",
    )
    options.add_output(parser, ("text", "json"))
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.cli.loading import owned
    from spanproof.experiments import explorations
    from spanproof.experiments.trials import trial
    from spanproof.simulation.exploration import STATES_MAX, Bounds, explored

    output = options.output(args)
    protocol = protocols.protocol_of(args.protocol)
    space = protocol.space
    settings = {**space.settings, **dict(args.set)}
    setup = trial(
        protocol, nodes=args.nodes, faults="none", settings=settings, mutant=args.mutant or ""
    ).setup(0)
    bounds = Bounds(
        epochs=space.epochs if args.terms is None else args.terms,
        messages=space.messages if args.messages is None else args.messages,
        depth=space.depth if args.depth is None else args.depth,
        crashes=args.crashes or 0,
        stops=args.stops or 0,
        states=STATES_MAX if args.max_states is None else args.max_states or sys.maxsize,
        network=args.network or space.network,
        symmetry=args.symmetry or "",
    )
    began = time.perf_counter()
    with owned(args.protocol):
        found = explored(setup, bounds, lambda n: doing(f"exploring: {n:,} states"))
        rate = found.n_states / (time.perf_counter() - began)
        replay = explorations.replayed(found)
    path = args.save or protocols.file_name(protocol.name, setup.mutant, "explored")
    failed, command = found.counterexample, None
    if failed and replay:
        command = protocols.saved(replay, failed.name, args.protocol, path)
    forms: Forms = {
        "text": lambda: explorations.text(found, replay, command),
        "json": lambda: explorations.content(found, command),
    }
    status = output.write(Answer(forms, explorations.verdict_of(found).exit_status))
    output.inform(f"{rate:,.0f} states/s")
    return status
