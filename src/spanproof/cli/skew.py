"""`spanproof skew PATH…`: which clocks can have timed these spans, and by how much they differ."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms

FORMATS: Final = ("text", "json", "svg")

_EPILOG: Final = f"""\
A clock's offset is its reading minus the reference clock's reading at the same instant. A clock is
named after its host, container or instance, or else after its service.

{usage.SEE_FORMATS}

Exit status: 0 passed, 1 no clock offset or drift explains the order of the spans, 2 usage or
unreadable input, 3 unknown.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "skew",
        "Find clock offsets from the order of spans, since a parent starts before its child. Each "
        "clock gets an interval for its offset. If no offsets fit, the conflicting spans are "
        "shown.",
        _EPILOG,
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
    from spanproof.topics.clocks.answer import skew
    from spanproof.topics.clocks.report import WIDTH_PIPED, json, text
    from spanproof.topics.clocks.svg import svg

    output = options.output(args, args.paths)
    with options.analysing(args, *args.paths) as open_:
        report = skew(
            open_(args.paths, trace=args.trace),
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
