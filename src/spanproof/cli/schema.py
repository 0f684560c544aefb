"""`spanproof schema`: the JSON Schema of a report, for those who read it by machine."""

from __future__ import annotations

import argparse
import json
import sys

from spanproof.cli import usage


def parser() -> argparse.ArgumentParser:
    from spanproof.report.schema import NAMES

    parser = usage.parser("schema", "Print the JSON Schema of a report in JSON.")
    parser.add_argument(
        "name",
        metavar="NAME",
        nargs="?",
        choices=NAMES,
        default="report",
        help="report: of `spanproof check` (default); consistency: of `spanproof consistency`",
    )
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.report.schema import schema

    json.dump(schema(args.name), sys.stdout, indent=2, ensure_ascii=False)
    sys.stdout.write("\n")
    return 0
