"""`spanproof run failures`: every protocol under every failure model."""

from __future__ import annotations

import argparse
from contextlib import ExitStack
from typing import Final

from spanproof.cli import experiments, options, protocols, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing

_EPILOG: Final = """\
The models are none, asynchrony, partial-synchrony, loss, duplication, partition, send-omission,
receive-omission, general-omission, deaf-leader, timing, clocks, gray, crash-stop, crash-recovery,
lying-fsync and byzantine.

results:
  unsafe   a safety property failed
  stuck    a liveness property failed, although the network had stabilised
  unknown  the run had no event that a check examines

Each unsafe or stuck result comes with a command that repeats and shrinks its run. To avoid
unknown, your own protocol must have a `request` and must record events.

Exit status: 0 for any results, 2 usage.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run failures",
        "Run every protocol under every failure model, and check its safety and liveness.",
        _EPILOG,
    )
    parser.add_argument(
        "--protocols",
        metavar="NAME,…",
        help="protocols of `spanproof run`, or FILE.py:NAME (default: all)",
    )
    parser.add_argument(
        "--models", metavar="NAME,…", help="the failure models to use (default: all)"
    )
    parser.add_argument(
        "--nodes", type=options.rows, default=3, metavar="N", help="nodes (default: 3)"
    )
    parser.add_argument(
        "--runs",
        type=options.rows,
        default=20,
        metavar="N",
        help="runs for each cell (default: 20)",
    )
    parser.add_argument(
        "--seed", type=protocols.seed, default=0, metavar="S", help="the first seed (default: 0)"
    )
    experiments.add_outputs(parser, "the runs that failed")
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.cli.loading import owned
    from spanproof.errors import UsageError, suggestion
    from spanproof.experiments import failures

    output = experiments.output(args)
    names = args.protocols.split(",") if args.protocols else protocols.PROTOCOLS
    chosen = {name: protocols.protocol_of(name) for name in names}
    models = list(dict.fromkeys(args.models.split(",") if args.models else failures.MODELS))
    if strange := [model for model in models if model not in failures.MODELS]:
        hint = suggestion(strange[0], failures.MODELS, f"choose from {', '.join(failures.MODELS)}")
        raise UsageError(f"there is no failure model {strange[0]!r:.40}", hint)
    with ExitStack() as stack:
        for name in chosen:
            stack.enter_context(owned(name))
        found = failures.matrix(
            chosen, models, args.nodes, range(args.seed, args.seed + args.runs), doing
        )
    experiments.write_extras(args, lambda: failures.svg(found), lambda: failures.traces(found))
    forms: Forms = {
        "text": lambda: failures.text(found),
        "json": lambda: failures.content(found),
        "svg": lambda: failures.svg(found),
    }
    return output.write(Answer(forms))
