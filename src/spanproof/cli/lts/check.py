"""`spanproof lts check SYSTEM… --formula F`: a property, with its witness."""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import models, options
from spanproof.cli.lts import common
from spanproof.errors import UsageError
from spanproof.findings.verdicts import Verdict
from spanproof.topics.processes.lts.bounds import BoundError

if TYPE_CHECKING:
    from spanproof.topics.processes.logic.witnesses import Checked

_EPILOG: Final = """\
formulas:
  tt, ff, F and G, F or G, not F
  <a>F, [a]F          F holds after some step a, or after every step a
  <a,b>F, <->F        the step is a or b, or any action
  <<a>>F, [[a]]F      tau steps may precede and follow a
  X min= F; Y max= G  least and greatest fixed points

common properties:
  D min= [-]ff or <->D               a deadlock can be reached
  S max= [error]ff and [-]S          error never happens
  E min= <done>tt or <->tt and [-]E  every run eventually offers done
"""


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "lts check",
        "Check a formula of Hennessy–Milner logic with fixed points.",
        _EPILOG,
        "+",
    )
    common.add_formula(parser, required=True)
    parser.add_argument(
        "--witness",
        metavar="FILE",
        help="write the part of the system that proves the verdict: .aut, .svg",
    )
    models.add_emit_trace(parser, "the run of each witness")
    options.add_output(parser, common.ANSWERS)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.processes.lts.runs import Run

    output = options.output(args, common.inputs(args))
    models.check_emit_trace(args, common.inputs(args))
    if args.witness and len(args.systems) > 1:
        raise UsageError("--witness needs a single system", "check one system at a time")
    witness_output = args.witness and common.system_output(args.witness, args)
    answers = list(zip(args.systems, _checked(args), strict=True))
    lines = (line for answer in answers for line in _lines(*answer))
    output.write(common.answer_of({"answers": [_data(*answer) for answer in answers]}, lines))
    runs = []
    for system, (verdict, witness, _) in answers:
        if witness:
            fault = f"not satisfied: {args.formula}" * (verdict is Verdict.VIOLATED)
            runs.append(Run(f"check {system}", witness.steps, fault))
            if witness_output:
                witness_output.write(common.answer_of_system(witness.part, "witness"))
    models.emit_trace(args, runs)
    return Verdict.of([checked.verdict for _, checked in answers]).exit_status


def _checked(args: argparse.Namespace) -> Iterator[Checked]:
    from spanproof.topics.processes.logic.witnesses import Checked, checked

    asked = common.formula(args)
    for system in args.systems:
        try:
            yield checked(common.load(args, system), asked, models.bounds(args))
        except BoundError as error:
            yield Checked(Verdict.UNKNOWN, None, str(error))


def _data(system: str, checked: Checked) -> dict[str, Any]:
    verdict, witness, reason = checked
    shown = witness and common.counts(witness.part) | {
        "trace": [step.label for step in witness.path],
        "loop": [step.label for step in witness.loop],
        "state": witness.state,
        "claim": witness.claim or None,
    }
    return {"system": system, "verdict": verdict.value, "witness": shown, "reason": reason or None}


def _lines(system: str, checked: Checked) -> Iterator[str]:
    verdict, witness, reason = checked
    yield f"{verdict.word}: {system}"
    if witness and not witness.is_one_run:
        size = common.size(common.counts(witness.part))
        yield f"  the proof covers {size}; write it with --witness FILE"
    if witness and (witness.is_one_run or verdict is Verdict.VIOLATED):
        path, loop = (", ".join(map(str, steps)) for steps in (witness.path, witness.loop))
        yield f"  run: <{path}>" + (f", then <{loop}> repeats forever" if loop else "")
        if witness.claim:
            truth = "true" if verdict is Verdict.HOLDS else "false"
            yield f"  {witness.claim} is {truth} in the last state: {witness.state}"
    if reason:
        yield f"  {reason}"
