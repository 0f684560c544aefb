"""`spanproof diff A B`: what differs between the orders of two traces."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms

FORMATS: Final = ("text", "json")

_EPILOG: Final = f"""\
Two recordings of the same trace are compared by span id. Two runs of a program are compared by the
places of their spans in the tree. If the files hold several traces, diff compares those whose id
is in both files, or the two that --trace and --trace-b name.

{usage.SEE_FORMATS}

Exit status: 0 the order is the same, 1 it is different, 2 usage or unreadable input, 3 no
difference was found, but not everything could be compared.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "diff",
        "Compare two traces: which spans disappeared, appeared or moved, and which pairs of spans "
        "changed order. Durations and attributes are not compared.",
        _EPILOG,
    )
    parser.add_argument(
        "a",
        type=options.input_path,
        metavar="A",
        help="a file, directory, glob or URL; - is standard input",
    )
    parser.add_argument(
        "b", type=options.input_path, metavar="B", help="the file to compare it with"
    )
    options.add_trace(parser)
    parser.add_argument(
        "--trace-b",
        default="",
        metavar="ID",
        help="the trace of B to compare with the --trace of A (default: the one with the same id, "
        "or the only one)",
    )
    parser.add_argument(
        "--match",
        choices=("auto", "id", "place"),
        default="auto",
        help="how to match spans: by span id, or by service, name, kind and place in the tree "
        "(default: by id where most ids are in both)",
    )
    parser.add_argument(
        "--causal",
        action="store_true",
        help="compare only the order from parents and links (default: also the order in time "
        "within each resource)",
    )
    parser.add_argument("--all", action="store_true", help="list every difference, one by one")
    options.add_output(parser, FORMATS)
    options.add_config(parser)
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.causality.diff.answer import diff
    from spanproof.topics.causality.diff.report import json, text

    output = options.output(args, [args.a, args.b])
    with options.analysing(args, args.a, args.b) as open_:
        report = diff(
            open_(args.a),
            open_(args.b),
            trace=args.trace,
            trace_b=args.trace_b,
            match=args.match,
            causal=args.causal,
            every=args.all,
        )
    forms: Forms = {"text": lambda: text(report, every=args.all), "json": lambda: json(report)}
    return output.write(Answer(forms, report.exit_status))
