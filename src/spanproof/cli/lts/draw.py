"""`spanproof lts draw SYSTEM`: the first states, listed or drawn."""

from __future__ import annotations

import argparse
from functools import partial
from typing import Final

from spanproof.cli import models, options
from spanproof.cli.answers import Answer
from spanproof.cli.lts import common

_FORMS: Final = ("text", "svg", "dot")


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts draw",
        "List or draw the states nearest to the initial state.",
        "To see the whole of a large system, draw its minimal form with `spanproof lts minimise`.",
    )
    parser.add_argument(
        "--states",
        type=options.rows,
        metavar="N",
        help="states to show (default: 50; for DOT 1000)",
    )
    options.add_output(parser, _FORMS)
    return parser


def run(args: argparse.Namespace) -> int:
    output = options.output(args, common.inputs(args))
    models.bounds(args).check("drawing", args.states or 0, terms=True)
    process = common.load(args, *args.systems)
    forms = {form: partial(common.picture, process, form, args.states) for form in _FORMS}
    return output.write(Answer(forms))
