"""`spanproof convert IN… OUT`: traces, metrics and logs in another format."""

from __future__ import annotations

import argparse
import sys

from spanproof.cli import options, usage

FORMATS = (
    "otlp-json", "otlp-jsonl", "otlp-protobuf", "otlp-protobuf-delimited", "jaeger-json", "parquet",
    "std",
)  # fmt: skip


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "convert",
        "Translate traces, metrics and logs into OTLP JSON (.json), JSON lines (.jsonl),\n"
        "protobuf (.pb) or Parquet (.parquet), or what threads did into STD text (.std), which\n"
        "RAPID reads as well. A protobuf message holds one signal: all of them take\n"
        "--format otlp-protobuf-delimited, a stream of messages, as the Collector writes it.\n"
        "--format jaeger-json writes the spans for Jaeger's UI.\n"
        "Formats are translated (Zipkin's shared ids become two spans);\n"
        "nothing is repaired unless --normalise says so, and no time is moved unless\n"
        "--correct-skew does.",
        usage.SEE_FORMATS,
    )
    parser.add_argument("paths", nargs="+", metavar="IN", help="a file, directory, glob, or -")
    parser.add_argument("out", metavar="OUT", help="the file to write, or -")
    parser.add_argument(
        "--format", choices=FORMATS, help="default: by the ending of OUT", default=None
    )
    parser.add_argument(
        "--normalise", action="store_true", help="repair what can be, as `check` does"
    )
    parser.add_argument(
        "--correct-skew",
        action="store_true",
        help="take the offset of each clock off its times, and say on each span by how much and "
        "between which bounds (spanproof skew shows them); implies --normalise",
    )
    parser.add_argument(
        "--vector-clocks",
        action="store_true",
        help="write on each span its vector clock, so that any tool can tell cause from "
        "coincidence; implies --normalise",
    )
    parser.add_argument(
        "--reference",
        metavar="NAME",
        help="the clock that stays as it is (default: the one that timed the most spans)",
    )
    options.add_vouching(parser)
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.findings.durations import plural
    from spanproof.recording.conversion import convert

    with options.reading(args, *args.paths) as how:
        mixed, notes = convert(
            args.paths,
            args.out,
            format=args.format,
            normalise=args.normalise,
            correct_skew=args.correct_skew,
            vector_clocks=args.vector_clocks,
            reference=args.reference,
            trust=args.trust,
            distrust=args.distrust,
            same_clock=args.same_clock,
            **how,
        )
    for note in notes:
        sys.stderr.write(f"{note}\n")
    if args.out != "-":
        sizes = ((mixed.traces, "span"), (mixed.metrics, "metric"), (mixed.logs, "log record"))
        counts = [plural(len(table), noun) for table, noun in sizes if len(table)]
        sys.stderr.write(f"wrote {args.out}: {', '.join(counts) or 'nothing'}\n")
    return 0
