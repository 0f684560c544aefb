"""`spanproof lts convert SYSTEM`: a state space, stored."""

from __future__ import annotations

import argparse

from spanproof.cli import models, options
from spanproof.cli.lts import common


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts convert",
        "Write the whole state space: .aut for mCRL2 and CADP, Parquet for DuckDB and Polars.",
    )
    options.add_output(parser, common.SYSTEMS)
    return parser


def run(args: argparse.Namespace) -> int:
    output = options.output(args, common.inputs(args))
    process = common.load(args, *args.systems)
    return output.write(common.answer_of_system(process.lts(models.bounds(args)), process.name))
