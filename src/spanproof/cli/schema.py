"""`spanproof schema`: the JSON Schema of a report, for those who read it by machine."""

from __future__ import annotations

import argparse

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer


def parser() -> argparse.ArgumentParser:
    from spanproof.report.schema import NAMES

    parser = usage.parser(
        "schema",
        "Print the JSON Schema of a JSON report.",
    )
    parser.add_argument(
        "name",
        metavar="NAME",
        nargs="?",
        choices=NAMES,
        default="report",
        help="report: the JSON of `spanproof check` (default); consistency: the JSON of "
        "`spanproof consistency`",
    )
    options.add_output(parser, ("json",))
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.drawing.json_text import written
    from spanproof.report.schema import schema

    return options.output(args).write(Answer({"json": lambda: written(schema(args.name))}))
