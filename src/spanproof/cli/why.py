"""`spanproof why`: what changed between two periods, and where it began."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms

FORMATS: Final = ("text", "json", "html", "markdown")

_EPILOG: Final = f"""\
Give two periods with --before and --during, or one recording or the directory of `spanproof \
serve`. A recording is divided at --at, by --by, or else where it changes most. Logs and metrics \
in the input are compared too.

A TIME is 14:05, 14:05:30+02:00, 2026-03-01T14:05, a Unix time, or '10m ago', counted from the \
last request. Without an offset it is in UTC. With --from, it is counted from now, and ten minutes \
are fetched on each side of --at.

{usage.SEE_FORMATS}

Exit status: 0 nothing got worse, 1 something changed, 2 usage or unreadable input, 3 too few \
requests to say.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "why",
        "Compare a bad period with a good one, and name the service, instance and operation "
        "where the change began.",
        _EPILOG,
    )
    parser.add_argument(
        "paths",
        nargs="*",
        type=options.input_path,
        metavar="PATH",
        help="a file, directory, glob or URL with both periods; - is standard input",
    )
    for name, text in (("before", "good"), ("during", "bad")):
        parser.add_argument(
            f"--{name}",
            nargs="+",
            action="extend",
            type=options.input_path,
            metavar="PATH",
            help=f"the files of the {text} period",
        )
    parser.add_argument("--at", metavar="TIME", help="when the bad period began")
    parser.add_argument(
        "--window",
        metavar="DURATION",
        help="with --at, compare only this long before and after it, such as 10m",
    )
    parser.add_argument(
        "--by",
        metavar="KEY[=VALUE]",
        help="compare requests with this attribute value against the rest; without a value, try "
        "each one except the oldest version",
    )
    parser.add_argument(
        "--counts",
        action="store_true",
        help="for CI: ignore times, and fail only if a route makes more queries or calls for a "
        "request than before",
    )
    options.add_output(parser, FORMATS).add_argument(
        "--top",
        type=options.rows,
        default=10,
        metavar="N",
        help="operations, routes and findings to list (default: 10)",
    )
    parser.add_argument_group("large input").add_argument(
        "--memory",
        metavar="SIZE",
        help="use at most this much memory for all processes, such as 600MB or 2GiB, and compare a "
        "sample of whole traces if the input needs more (default, if it does not fit: half of what "
        "is free, at most 1GB for each core)",
    )
    options.add_config(parser)
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.report.why import markdown
    from spanproof.report.why.run import why
    from spanproof.report.why.text import Inputs, render

    paths = [*args.paths, *(args.before or ()), *(args.during or ())]
    output = options.output(args, paths)
    options.report_config(args)
    with options.reading(args, *paths) as how:
        report = why(
            args.paths or None,
            before=args.before,
            during=args.during,
            at=args.at,
            window=args.window,
            by=args.by,
            counts=args.counts,
            config=args.config,
            memory=args.memory,
            **how,
        )
    inputs = Inputs(args.before or args.paths, args.during or args.paths)
    forms: Forms = {
        "text": lambda: render(report, top=args.top, inputs=inputs),
        "json": report.json,
        "html": report.html,
        "markdown": lambda: markdown.render(report, top=args.top, inputs=inputs),
    }
    return output.write(Answer(forms, report.exit_status, report.headline))
