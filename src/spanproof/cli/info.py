"""`spanproof info PATH…`: what a file holds, as it stands."""

from __future__ import annotations

import argparse
import sys

from spanproof.cli import options, usage
from spanproof.cli.terminal import fitting


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "info", "Count spans, services, missing parents and more. Nothing is repaired or checked.",
        usage.SEE_FORMATS,
    )  # fmt: skip
    parser.add_argument("paths", nargs="+", metavar="PATH", help="a file, directory, glob, or -")
    parser.add_argument("--format", choices=("text", "json"), default="text")
    options.add_reading(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.findings.printable import inert
    from spanproof.recording.tables import inputs

    with options.reading(args, *args.paths) as how:
        how["warn"] = None  # the answer names what was skipped
        read = inputs(args.paths, **how)
    if args.format == "json":
        from spanproof.report import json_report

        said = json_report.inputs(read)
    else:
        from spanproof.report import text

        said = fitting(text.inputs(read))
    sys.stdout.buffer.write(inert(said).encode())
    return 0
