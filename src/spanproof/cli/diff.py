"""`spanproof diff A B`: what differs between the orders of two traces."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage

FORMATS: Final = ("text", "json")


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "diff",
        "Compare the orders of two traces: which spans vanished, appeared or moved, and which\n"
        "pairs of spans changed order. Durations and attributes are not compared.",
        "The same trace, recorded twice, is compared span by span; two runs of one program by\n"
        "the places of their spans in the tree. If a file holds several traces, those whose id\n"
        "is in both files are compared, or the two that --trace and --trace-b name.\n\n"
        "try:\n"
        "  spanproof diff before-collector.json after-collector.json\n"
        "  spanproof diff monday.jsonl tuesday.jsonl --trace 0f3a --trace-b 77c1\n"
        "  spanproof diff --causal old.json new.json\n\n"
        + usage.SEE_FORMATS
        + "\nexit status: 0 the order is the same, 1 it is different, 2 usage or unreadable\n"
        "input, 3 unknown: no difference was found, but not everything could be compared",
    )
    parser.add_argument("a", metavar="A", help="a file, directory, glob, or -")
    parser.add_argument("b", metavar="B", help="the file to compare it with")
    parser.add_argument(
        "--trace", default="", metavar="ID", help="the trace of A: its id, or the first digits"
    )
    parser.add_argument(
        "--trace-b",
        default="",
        metavar="ID",
        help="the trace of B (default: the one with the same id, or the only one)",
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
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.causality.diff import report as wording
    from spanproof.topics.causality.diff.answer import diff

    form = options.output_form(args, FORMATS, [args.a, args.b])
    with options.reading(args, args.a, args.b) as how:
        report = diff(
            args.a,
            args.b,
            trace=args.trace,
            trace_b=args.trace_b,
            match=args.match,
            causal=args.causal,
            every=args.all,
            **how,
        )
    said = wording.json(report) if form == "json" else wording.text(report, every=args.all)
    options.write(args, said)
    return report.exit_status
