"""`spanproof critical-path PATH…`: what the ends of traces waited for."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING, Final

from spanproof.cli import options

if TYPE_CHECKING:
    from spanproof.topics.speed.critical.report import CriticalPathReport

FORMATS: Final = ("text", "json", "svg")


def parser() -> argparse.ArgumentParser:
    parser = options.parser(
        "critical-path",
        "Find the critical path of every trace and add the paths up: which operations did the\n"
        "ends of the traces wait for? Of a single trace, the path segment by segment.",
        "An operation's exclusive time is the time on the paths in which it waited for no\n"
        "call. That a span waited for the calls that ended before it went on is assumed.\n\n"
        "try:\n"
        "  spanproof critical-path traces.json\n"
        "  spanproof critical-path --by context --top 40 'exports/*.jsonl.gz'\n"
        "  spanproof critical-path traces.json --trace 4bf92f\n"
        "  spanproof critical-path traces.json -o flame.svg\n"
        "  spanproof critical-path traces.json --what-if 'cart · GET /items=50%'\n\n"
        + options.FORMATS_READ
        + "\nexit status: 0 paths were found, 2 usage or unreadable input, 3 unknown: no span of\n"
        "a trace has a start and an end",
    )
    parser.add_argument("paths", nargs="+", metavar="PATH", help="a file, directory, glob, or -")
    options.add_trace(parser)
    options.add_output(parser, FORMATS)
    parser.add_argument(
        "--by",
        choices=("operation", "context", "trace"),
        default="operation",
        help="the rows of the text's table (default: operation)",
    )
    parser.add_argument(
        "--until",
        choices=("root", "last"),
        default="root",
        help="root: what the root of a trace waited for (default); last: what led to the last "
        "end in the trace, across messages and links",
    )
    parser.add_argument(
        "--across",
        action="store_true",
        help="with --until last, follow links into other traces as well",
    )
    parser.add_argument(
        "--top",
        type=options.rows,
        default=20,
        metavar="N",
        help="rows of a table of text (default: 20)",
    )
    parser.add_argument(
        "--what-if",
        action="append",
        default=[],
        metavar="OPERATION=N%",
        help="how much sooner the roots would have ended if 'SERVICE · OPERATION' needed N%% "
        "less time of its own; may be given several times",
    )
    parser.add_argument(
        "--correct-skew",
        action="store_true",
        help="take the offset of each clock off its times first, as `convert --correct-skew` does",
    )
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.speed.critical.answer import critical_path

    form = options.output_form(args, FORMATS, args.paths)
    with options.reading(args, *args.paths) as how:
        report = critical_path(
            args.paths,
            trace=args.trace,
            until=args.until,
            across=args.across,
            what_if=args.what_if,
            correct_skew=args.correct_skew,
            **how,
        )
    options.write(args, _rendered(report, form, args))
    return report.exit_status


def _rendered(report: CriticalPathReport, form: str, args: argparse.Namespace) -> str:
    if form == "svg":
        from spanproof.topics.speed.critical.flame import svg

        return svg(report)
    from spanproof.topics.speed.critical import report as critical_path

    if form == "json":
        return critical_path.json(report)
    return critical_path.text(report, by=args.by, top=args.top)
