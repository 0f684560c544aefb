"""`spanproof run busy-beaver SIZE`: all Turing machines of a size, decided."""

from __future__ import annotations

import argparse
import re
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing

FORMATS: Final = ("text", "json")
_EPILOG: Final = """\
Every machine starts on a blank tape. It either halts, gets a certificate that it never halts, or
stays undecided. Machines that differ only in names, by mirroring or in unreachable entries count
as one. If no machine is undecided, the longest halting run is the maximum for that size.

Exit status: 0 every machine is decided, 2 usage, 3 some are undecided.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run busy-beaver",
        "Enumerate all Turing machines of a size, to find those that run longest and those that "
        "never halt.",
        _EPILOG,
    )
    parser.add_argument(
        "size", type=size, metavar="SIZE", help="states x symbols: up to 4x2 or 2x4"
    )
    parser.add_argument(
        "--max-steps",
        type=options.rows,
        default=200,
        metavar="N",
        help="the step limit of each machine; one that halts later stays undecided (default: 200)",
    )
    options.add_output(parser, FORMATS)
    return parser


def size(text: str) -> tuple[int, int]:
    """`3x2`, or `3×2`: 3 states, 2 symbols."""
    found = re.fullmatch(r"([1-9])[x×]([1-9])", text)
    if not found:
        raise argparse.ArgumentTypeError(
            f"{text!r} is not a size: write 3x2 for 3 states, 2 symbols"
        )
    return int(found[1]), int(found[2])


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.machines.deciders import report
    from spanproof.topics.machines.deciders.census import take

    output = options.output(args)
    n_states, n_symbols = args.size
    census = take(n_states, n_symbols, args.max_steps, doing)
    forms: Forms = {"text": lambda: report.text(census), "json": lambda: report.json(census)}
    return output.write(Answer(forms, 3 if census.undecided else 0))
