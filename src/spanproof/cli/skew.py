"""`spanproof skew PATH…`: which clocks can have timed these spans, and by how much they differ."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms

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
    options.add_paths(parser)
    options.add_trace(parser)
    options.add_output(parser, FORMATS)
    options.add_model(parser)
    parser.add_argument(
        "--resolution",
        choices=("auto", "off"),
        default="auto",
        help="auto: allow for timestamps that are rounded, judging by their digits and their SDK "
        "(default); off: take timestamps as exact",
    )
    parser.add_argument(
        "--reference",
        metavar="NAME",
        help="the clock whose offset is 0 (default: the one that timed the most spans)",
    )
    parser.add_argument(
        "--all", action="store_true", help="list every clock, not only the first 50"
    )
    options.add_vouching(parser)
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.recording import Recording
    from spanproof.topics.clocks.answer import skew
    from spanproof.topics.clocks.report import WIDTH_PIPED, json, text
    from spanproof.topics.clocks.svg import svg

    output = options.output(args, args.paths)
    with options.reading(args, *args.paths) as how:
        report = skew(
            Recording(args.paths, names=False, trace=args.trace, **how),
            model=args.model,
            resolution=args.resolution,
            reference=args.reference,
            trust=args.trust,
            distrust=args.distrust,
            same_clock=args.same_clock,
        )
    forms: Forms = {
        "text": lambda: text(report, width=output.width(WIDTH_PIPED), every=args.all),
        "json": lambda: json(report),
        "svg": lambda: svg(report),
    }
    return output.write(Answer(forms, report.exit_status, report.verdict.word))
