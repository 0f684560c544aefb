"""`spanproof convert IN… OUT`: traces, metrics and logs in another format."""

from __future__ import annotations

import argparse
import os
import sys
from pathlib import Path
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Output

FORMATS = (
    "otlp-json", "otlp-jsonl", "otlp-protobuf", "otlp-protobuf-delimited", "jaeger-json", "parquet",
    "std",
)  # fmt: skip

_EPILOG: Final = f"""\
formats:
  otlp-json                .json
  otlp-jsonl               .jsonl
  otlp-protobuf            .pb; one message, which holds only one signal
  otlp-protobuf-delimited  a stream of messages, as the Collector writes it
  parquet                  .parquet
  jaeger-json              the spans, for Jaeger's UI
  std                      .std; the events of threads, as RAPID reads them

{usage.SEE_FORMATS}

Exit status: 0 written, 2 usage or unreadable input, 3 a backend's answer was incomplete.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "convert",
        "Convert traces, metrics and logs to OTLP, Parquet or Jaeger's JSON.\n\n"
        "Nothing is repaired without --normalise, and no timestamp changes without "
        "--correct-skew. Only the representation changes: for example, a Zipkin span with a "
        "shared id becomes two spans.",
        _EPILOG,
    )
    options.add_paths(parser, "IN")
    last = parser.add_argument(
        "out",
        type=options.input_path,
        metavar="OUT",
        help="the file to write; - is standard output. If it could be one more input, "
        "it must be new",
    )
    last.required = False  # -o may name it instead
    options.add_output_file(
        parser, "write to FILE; every positional argument is then an input", None
    )
    parser.add_argument(
        "--format", choices=FORMATS, help="the format to write (default: by the file's extension)"
    )
    options.add_quiet(parser)
    options.add_trace(parser)
    parser.add_argument(
        "--normalise", action="store_true", help="repair known defects of the data, as `check` does"
    )
    parser.add_argument(
        "--correct-skew",
        action="store_true",
        help="subtract each clock's offset from its timestamps, and record the correction and its "
        "bounds on each span (spanproof skew shows them); implies --normalise",
    )
    parser.add_argument(
        "--vector-clocks",
        action="store_true",
        help="add a vector clock to each span, so that other tools can see which spans are "
        "causally ordered; implies --normalise",
    )
    parser.add_argument(
        "--reference",
        metavar="NAME",
        help="the clock that is not corrected (default: the one that timed the most spans)",
    )
    options.add_vouching(parser)
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.errors import UsageError
    from spanproof.findings.durations import plural
    from spanproof.findings.printable import shell_line
    from spanproof.formats.source import is_remote
    from spanproof.recording.conversion import Choices, convert_files

    *paths, out = (name for name in (*args.paths, args.out, args.output) if name is not None)
    if args.out is None and args.output is None and len(args.paths) <= max(len(args.backends), 1):
        raise UsageError("there is no file to write", "write IN OUT, or IN -o OUT")
    if args.output is None and _may_be_input(out, paths):
        hint = f"name a new file to write, or replace this one with -o {shell_line(out)}"
        raise UsageError(f"{out} exists, and may be one more input", hint)
    choices = Choices(
        trace=args.trace,
        format=args.format,
        normalise=args.normalise,
        correct_skew=args.correct_skew,
        vector_clocks=args.vector_clocks,
        reference=args.reference,
        trust=args.trust,
        distrust=args.distrust,
        same_clock=args.same_clock,
    )
    with options.reading(args, *paths) as how:
        mixed, notes, is_incomplete = convert_files(paths, out, choices, **how)
    for note in notes:
        sys.stderr.write(f"{note}\n")
    if out != "-":
        sizes = ((mixed.traces, "span"), (mixed.metrics, "metric"), (mixed.logs, "log record"))
        counts = [plural(len(table), noun) for table, noun in sizes if len(table)]
        Output(quiet=args.quiet).inform(f"wrote {out}: {', '.join(counts) or 'nothing'}")
    return 3 if any(map(is_remote, paths)) and is_incomplete else 0


def _may_be_input(last: str, others: list[str]) -> bool:
    """Tell whether the shell may have listed the last argument for a pattern, such as `*.json`."""
    if last in others or not _is_file(last):  # an output that is also an input has its own error
        return False
    if len(others) > 1:
        return True
    first, second = Path(others[0]), Path(last)
    is_sibling = (first.parent, first.suffix) == (second.parent, second.suffix)  # days/*.json
    is_namesake = first.name == second.name  # */traces.json
    return _is_file(others[0]) and (is_sibling or is_namesake)


def _is_file(name: str) -> bool:
    """Standard output and devices are not replaced."""
    from spanproof.guards.writing import is_replaceable

    return name != "-" and os.path.isfile(name) and is_replaceable(Path(name))  # noqa: PTH113 - False for any OSError
