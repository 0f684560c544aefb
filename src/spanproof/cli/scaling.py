"""`spanproof scaling PATH…`: how work gets faster with workers, and what holds it up."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms

if TYPE_CHECKING:
    from spanproof.topics.speed.scaling.report import ScalingReport

FORMATS: Final = ("text", "json", "svg")


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "scaling",
        "Measure how much faster work got with more workers, what limited the speed-up,\n"
        "and what more workers would bring: speed-up, efficiency, active spans over time, and\n"
        "the laws of Amdahl, Gustafson and Gunther (USL) where the runs can support them.",
        "A run is a span `parallel_execution`, as `spanproof run parallel` and\n"
        "spanproof.runtime.parallel write it; where there is none, the root of each trace.\n\n"
        "columns: serial: the part that would explain the speed-up if it ran serially\n"
        "(Karp and Flatt); single: share of the time with one span active, or none; idle:\n"
        "share of it after the first worker had nothing left to do; imbalance: the busiest worker\n"
        "above the mean; slower: the tasks' own times, against the same tasks alone\n\n"
        "try:\n"
        "  spanproof run parallel cpu -o cpu.jsonl && spanproof scaling cpu.jsonl\n"
        "  spanproof scaling cpu.jsonl --predict 16,32 -o cpu.svg\n"
        "  spanproof scaling --run 'nightly import' --workers import.pool_size exports/\n\n"
        + usage.SEE_FORMATS
        + "\nexit status: 0 there are runs, 2 usage or unreadable input, 3 unknown: there are none",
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
    with options.reading(args, *args.paths) as how:
        report = scaling(
            args.paths,
            run=args.run,
            workers=args.workers,
            predict=args.predict,
            trace=args.trace,
            **how,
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
