"""`spanproof lts ACTION …`: processes as transition systems; each action has options of its own."""

from __future__ import annotations

import argparse
import sys
from importlib import import_module
from typing import Final

from spanproof.cli import usage
from spanproof.topics.processes.lts.bounds import BoundError

ACTIONS: Final = {  # name: what it does; its code is the module of that name here
    "info": "count states, transitions and deadlocks",
    "draw": "list or draw the states: text, SVG, DOT",
    "explain": "derive each transition of a CCS term from the rules",
    "compare": "decide whether two systems are equivalent, and show why",
    "check": "check a formula of Hennessy–Milner logic with fixed points",
    "play": "play the game behind compare or check",
    "minimise": "find the smallest equivalent system",
    "determinise": "find a deterministic system with the same traces",
    "convert": "write the state space as .aut or Parquet",
    "models": "list or print the models that come with spanproof",
}

_EPILOG: Final = f"""\
actions:
{usage.listed(ACTIONS)}
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "lts",
        "Analyse a CCS, CSP or π-calculus process, or a labelled transition system (LTS).",
        _EPILOG,
    )
    parser.add_argument(
        "action",
        metavar="ACTION",
        type=lambda name: name.replace("ize", "ise"),
        choices=ACTIONS,
        help=", ".join(ACTIONS),
    )
    rest = parser.add_argument("rest", metavar="…", nargs=argparse.REMAINDER, help="its options")
    rest.required = False
    return parser


def run(args: argparse.Namespace) -> int:
    action = import_module(f"{__name__}.{args.action}")
    try:
        status: int = action.run(action.parser().parse_intermixed_args(args.rest))
    except BoundError as error:  # where there is no answer to put it in
        sys.stderr.write(f"unknown: {error}\n")
        return 3
    return status
