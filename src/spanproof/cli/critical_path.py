"""`spanproof critical-path PATH…`: the operations that make requests slow."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.engine_options import add_scaling, read_scaling
from spanproof.cli.source_options import add_path_end

FORMATS: Final = ("text", "json", "svg")

_EPILOG: Final = f"""\
An operation's exclusive time is its time on the critical paths, minus the time in its calls.
spanproof assumes that a span waited for the calls that ended before it continued. Spans that only
wait, such as message polls, heartbeats and open streams, are left out and listed.

{usage.SEE_FORMATS}

Exit status: 0 paths were found, 2 usage or unreadable input, 3 no span has a trace id, a start and
an end.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "critical-path",
        "Find the operations that make requests slow, by adding up the critical paths of all "
        "traces. For a single trace, also show its path segment by segment.",
        _EPILOG,
    )
    options.add_paths(parser)
    options.add_trace(parser)
    options.add_output(parser, FORMATS)
    parser.add_argument(
        "--by",
        choices=("operation", "context", "trace"),
        default="operation",
        help="what each row of the table shows (default: operation)",
    )
    add_path_end(
        parser,
        "root: follow what the root span waited for (default); last: follow what led to the "
        "span that ends last, across messages and links",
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
        help="rows to show in each table (default: 20)",
    )
    parser.add_argument(
        "--what-if",
        action="append",
        default=[],
        metavar="OPERATION=N%",
        help="estimate how much sooner requests would end if 'SERVICE · OPERATION' took N%% less "
        "time of its own; may be repeated",
    )
    parser.add_argument(
        "--correct-skew",
        action="store_true",
        help="remove clock offsets first, as `convert --correct-skew` does",
    )
    parser.add_argument(
        "--keep-waits",
        action="store_true",
        help="also count spans that only wait, such as polls of a queue",
    )
    options.add_reading(parser)
    add_scaling(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.speed.critical.answer import critical_path
    from spanproof.topics.speed.critical.flame import svg
    from spanproof.topics.speed.critical.report import json
    from spanproof.topics.speed.critical.text import text

    output = options.output(args, args.paths)
    options.report_config(args)
    with options.reading(args, *args.paths) as how:
        report = critical_path(
            args.paths,
            trace=args.trace,
            until=args.until,
            across=args.across,
            what_if=args.what_if,
            correct_skew=args.correct_skew,
            keep_waits=args.keep_waits,
            config=args.config,
            **read_scaling(args),
            **how,
        )
    forms: Forms = {
        "text": lambda: text(report, by=args.by, top=args.top),
        "json": lambda: json(report),
        "svg": lambda: svg(report),
    }
    return output.write(Answer(forms, report.exit_status))
