"""`spanproof lts explain SYSTEM`: why a CCS term has its transitions."""

from __future__ import annotations

import argparse
from typing import Any

from spanproof.cli import models, options
from spanproof.cli.lts import common
from spanproof.errors import UsageError


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts explain",
        "Derive each transition of a CCS term from the rules. Each line follows from the lines "
        "indented below it.",
        "To explain a later state, use --after, or give the state's term: 'FILE.ccs:b.P | Q'.",
    )
    parser.add_argument(
        "--after",
        metavar="ACTION,…",
        default="",
        help="explain the states that these actions lead to",
    )
    options.add_output(parser, common.ANSWERS)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.processes.ccs.process import CcsProcess
    from spanproof.topics.processes.lts.walks import paths

    output = options.output(args, common.inputs(args))
    process, trace = common.load(args, *args.systems), args.after.replace(",", " ").split()
    if not isinstance(process, CcsProcess):
        raise UsageError(
            "derivations are available only for CCS",
            "use spanproof run process to see which components take each step",
        )
    ways = paths(process, trace, models.bounds(args), weak=False)
    if not (states := [way[-1][1] if way else process.initial for way in ways]):
        raise UsageError(
            f"{process.name} cannot perform {args.after!r}", "list every step, including tau"
        )
    proofs = [
        [
            {
                "depth": depth,
                "rule": rule,
                "source": str(source),
                "action": action,
                "target": str(target),
            }
            for depth, rule, source, action, target, _ in process.semantics.derivation(state, move)
        ]
        for state in states
        for move in process.moves(state)
    ]
    lines = [text for proof in proofs for text in ("", *map(_line, proof))]
    return output.write(common.answer_of({"derivations": proofs}, lines[1:] or ["no transitions"]))


def _line(line: dict[str, Any]) -> str:
    return "  " * int(line["depth"]) + "{rule}  {source}  --{action}-->  {target}".format_map(line)
