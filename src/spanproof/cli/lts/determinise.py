"""`spanproof lts determinise SYSTEM`: the subset construction."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import models, options
from spanproof.cli.lts import common
from spanproof.topics.processes.lts.bounds import BoundError

_FORMS: Final = common.ANSWERS + common.SYSTEMS


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts determinise",
        "Find a deterministic system with the same traces, by the subset construction.",
        "`spanproof lts minimise --relation trace` finds the smallest one.",
    )
    parser.add_argument(
        "--weak", action="store_true", help="treat tau as invisible (default: as an action)"
    )
    options.add_output(parser, _FORMS, "text and json give its size, the others the system")
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.processes.refinement.subsets import determinise

    output, bounds = options.output(args, common.inputs(args)), models.bounds(args)
    try:
        process = common.load(args, *args.systems)
        lts = determinise(process.lts(bounds), weak=args.weak, bounds=bounds)
    except BoundError as error:
        if output.format in common.SYSTEMS:
            raise
        unknown = common.counts(None) | {"reason": str(error)}
        return output.write(common.answer_of(unknown, [f"unknown: {error}"], 3))
    if output.format in common.SYSTEMS:
        return output.write(common.answer_of_system(lts, f"{process.name}, determinised"))
    return output.write(common.answer_of(common.counts(lts), [common.size(common.counts(lts))]))
