"""`spanproof info PATH…`: what a file holds, as it stands."""

from __future__ import annotations

import argparse

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer
from spanproof.cli.engine_options import add_scaling, read_scaling


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "info",
        "Count spans, services, missing parents and more. Nothing is repaired or checked.",
        usage.SEE_FORMATS,
    )
    options.add_paths(parser)
    options.add_trace(parser)
    options.add_output(parser, ("text", "json"))
    options.add_reading(parser)
    add_scaling(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.report import json_report, text
    from spanproof.scale.info import inputs

    output = options.output(args, args.paths)
    options.report_config(args)
    with options.reading(args, *args.paths) as how:
        how["warn"] = None  # the answer names what was skipped
        read = inputs(args.paths, config=args.config, trace=args.trace, **read_scaling(args), **how)
    return output.write(
        Answer({"text": lambda: text.inputs(read), "json": lambda: json_report.inputs(read)})
    )
