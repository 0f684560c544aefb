"""`spanproof scaling PATH…`: how work gets faster with workers, and what holds it up."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms

if TYPE_CHECKING:
    from spanproof.topics.speed.scaling.report import ScalingReport

FORMATS: Final = ("text", "json", "svg")

_EPILOG: Final = f"""\
A run is a span named `parallel_execution`, as `spanproof run parallel` and
spanproof.runtime.parallel write it. Without such spans, the root of each trace is a run.

columns:
  serial     the serial fraction that would explain the speed-up (Karp-Flatt)
  single     the share of the time with at most one active span
  idle       the share of the time after the first worker ran out of work
  imbalance  how far the busiest worker is above the mean
  slower     the tasks' durations, compared with the same tasks run alone

{usage.SEE_FORMATS}

Exit status: 0 runs were found, 2 usage or unreadable input, 3 no run was found.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "scaling",
        "Measure how much faster work got with more workers, what limited the speed-up, and what "
        "more workers would gain.\n\n"
        "The report shows speed-up, efficiency and active spans over time. With enough runs, it "
        "fits the laws of Amdahl, Gustafson and Gunther (USL).",
        _EPILOG,
    )
    options.add_paths(parser)
    parser.add_argument(
        "--run", default="", metavar="NAME", help="treat the spans with this name as runs"
    )
    parser.add_argument(
        "--workers",
        default="",
        metavar="N|ATTRIBUTE",
        help="the number of workers in each run, or the span or resource attribute that holds it "
        "(default: spanproof.workers)",
    )
    parser.add_argument(
        "--predict",
        type=options.numbers,
        default=(),
        metavar="N,…",
        help="predict the result for these numbers of workers, by the best-fitting law",
    )
    options.add_trace(parser)
    add_output(parser)
    options.add_reading(parser)
    return parser


def add_output(parser: argparse.ArgumentParser) -> None:
    """The output options of a report on scaling."""
    group = options.add_output(parser, FORMATS)
    group.add_argument(
        "--top",
        type=options.rows,
        default=20,
        metavar="N",
        help="groups of runs to show (default: 20)",
    )
    options.add_ascii(group)


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.speed.scaling.answer import scaling

    output = options.output(args, args.paths)
    with options.analysing(args, *args.paths) as open_:
        report = scaling(
            open_(args.paths),
            run=args.run,
            workers=args.workers,
            predict=args.predict,
            trace=args.trace,
        )
    return output.write(answer_of(report, top=args.top, ascii_only=options.ascii_only(args)))


def answer_of(report: ScalingReport, *, top: int, ascii_only: bool) -> Answer:
    from spanproof.topics.speed.scaling.report import json
    from spanproof.topics.speed.scaling.svg import svg
    from spanproof.topics.speed.scaling.text import text

    forms: Forms = {
        "text": lambda: text(report, top=top, ascii_only=ascii_only),
        "json": lambda: json(report),
        "svg": lambda: svg(report),
    }
    return Answer(forms, report.exit_status)
