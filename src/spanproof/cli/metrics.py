"""`spanproof metrics PATH…`: what counters, gauges and histograms say, added up by metric."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.source_options import add_sources

FORMATS: Final = ("text", "json", "svg")

_EPILOG: Final = """\
A histogram's quantile is known only to within a bucket; the JSON output has its bounds. A
counter's rate is its growth between points. A dash in a table means that there is no value.

The input is OTLP protobuf, OTLP/JSON, or Parquet written by spanproof. It may be compressed with
gzip or zstd.

Exit status: 0 done, 2 usage or unreadable input. For a verdict, run `spanproof check --only
metric`.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "metrics",
        "Summarise metrics: totals and rates of counters, extremes and means of gauges, quantiles "
        "of histograms, and their trends over time.\n\n"
        "Points that were delivered twice count once, and their order of arrival does not matter. "
        "Points that cannot be added up, such as overlapping deltas or those of two writers, are "
        "reported.",
        _EPILOG,
    )
    options.add_paths(parser)
    options.add_output(parser, FORMATS)
    parser.add_argument(
        "--metric",
        action="append",
        default=[],
        metavar="NAME",
        help="use only this metric, by name or by a pattern such as 'http.*'; may be repeated",
    )
    rows = parser.add_mutually_exclusive_group()
    rows.add_argument(
        "--by",
        default="",
        metavar="KEY,…",
        help="show a row for each combination of values of these point or resource attributes",
    )
    rows.add_argument("--series", action="store_true", help="show a row for each series")
    parser.add_argument(
        "--quantiles",
        type=_quantiles,
        default=(0.5, 0.9, 0.99),
        metavar="Q,…",
        help="quantiles to show, from 0 to 1 (default: 0.5,0.9,0.99)",
    )
    parser.add_argument(
        "--top",
        type=options.rows,
        default=50,
        metavar="N",
        help="rows in each table, or metrics in a picture (default: 50)",
    )
    parser.add_argument(
        "--traces",
        metavar="FILE",
        help="aggregate each metric with and without vector instructions, and write a trace of "
        "that work to FILE as OTLP: .jsonl or .otlp",
    )
    add_sources(parser)
    group = parser.add_argument_group("reading")
    options.add_limits(group)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.metrics import report as metrics
    from spanproof.topics.metrics import svg as metrics_svg
    from spanproof.topics.metrics.answer import metric_report
    from spanproof.topics.metrics.summaries import STEPS_MAX

    output = options.output(args, args.paths)
    with options.analysing(args, *args.paths) as open_:
        report = metric_report(
            open_(args.paths),
            by=None if args.series else [key for key in args.by.split(",") if key],
            names=args.metric,
            quantiles=args.quantiles,
            steps_max=metrics_svg.STEPS_MAX if output.format == "svg" else STEPS_MAX,
            traces=args.traces,
        )
    forms: Forms = {
        "text": lambda: metrics.text(report, width=output.width(metrics.WIDTH_PIPED), top=args.top),
        "json": lambda: metrics.json(report),
        "svg": lambda: metrics_svg.svg(report, top=args.top),
    }
    return output.write(Answer(forms))


def _quantiles(text: str) -> tuple[float, ...]:
    try:
        found = tuple(float(part) for part in text.split(","))
    except ValueError:
        found = (-1.0,)
    if not all(0 <= quantile <= 1 for quantile in found):
        raise argparse.ArgumentTypeError(
            f"{text!r} is not a list of numbers from 0 to 1, such as 0.5,0.99"
        )
    return found
