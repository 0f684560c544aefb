"""`spanproof skew PATH…`: which clocks can have timed these spans, and by how much they differ."""

from __future__ import annotations

import argparse
import sys
from shutil import get_terminal_size
from typing import TYPE_CHECKING, Final

from spanproof.cli import options, usage

if TYPE_CHECKING:
    from spanproof.topics.clocks.report import SkewReport

FORMATS: Final = ("text", "json", "svg")


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "skew",
        "Find clock offsets from the order of spans: a parent starts before its child.\n"
        "Each clock gets the interval in which its offset lies; where no offsets fit, the\n"
        "spans that conflict are shown.",
        "An offset is what a clock shows minus what the reference shows at that instant. A\n"
        "clock is named by its host, container or instance, else by its service.\n\n"
        "try:\n"
        "  spanproof skew traces.json\n"
        "  spanproof skew --model drift --reference db-1 'exports/*.jsonl.gz'\n"
        "  spanproof skew --same-clock 5f2d886ca819,b1ebc66777d5 traces.json -o clocks.svg\n"
        "  spanproof convert --correct-skew traces.json corrected.json\n\n"
        + usage.SEE_FORMATS
        + "\nexit status: 0 passed, 1 no clock offset or drift explains the order of the spans,\n"
        "2 usage or unreadable input, 3 unknown",
    )
    parser.add_argument("paths", nargs="+", metavar="PATH", help="a file, directory, glob, or -")
    options.add_output(parser, FORMATS)
    options.add_model(parser)
    parser.add_argument(
        "--resolution",
        choices=("auto", "off"),
        default="auto",
        help="auto: times are as coarse as they look or their SDK has them (default); off: read "
        "them at face value",
    )
    parser.add_argument(
        "--reference",
        metavar="NAME",
        help="the clock whose offset is 0 (default: the one that timed the most spans)",
    )
    parser.add_argument(
        "--all", action="store_true", help="list every clock of the text's table, not the first 50"
    )
    options.add_vouching(parser)
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.clocks.answer import skew

    form = options.output_form(args, FORMATS, args.paths)
    with options.reading(args, *args.paths) as how:
        report = skew(
            args.paths,
            model=args.model,
            resolution=args.resolution,
            reference=args.reference,
            trust=args.trust,
            distrust=args.distrust,
            same_clock=args.same_clock,
            **how,
        )
    options.write(args, _rendered(report, form, every=args.all), report.verdict.word)
    return report.exit_status


def _rendered(report: SkewReport, form: str, *, every: bool) -> str:
    if form == "svg":
        from spanproof.topics.clocks.svg import svg

        return svg(report)
    from spanproof.topics.clocks import report as skew

    if form == "json":
        return skew.json(report)
    width = get_terminal_size().columns if sys.stdout.isatty() else skew.WIDTH_PIPED
    return skew.text(report, width=width, every=every)
