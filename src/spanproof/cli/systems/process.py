"""`spanproof run process SYSTEM`: one run of a process, step by step."""

from __future__ import annotations

import argparse
import os
from random import Random
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import models, options
from spanproof.cli.lts import common
from spanproof.errors import UsageError
from spanproof.findings.durations import plural

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from spanproof.topics.processes.lts.process import AnyProcess
    from spanproof.topics.processes.lts.runs import Step

_STEPS: Final = 20
_STEPS_MAX: Final = 1_000_000


def parser() -> argparse.ArgumentParser:
    parser = common.parser(
        "run process",
        "Run a CCS, CSP or π process step by step, and show which components take each step.",
        "For a file without :P, the process is System or Main, or else the last one that the file "
        "defines. A single run proves nothing, so the exit status is 0 even if it ends in a "
        "deadlock.",
    )
    how = parser.add_mutually_exclusive_group()
    how.add_argument("--seed", type=int, default=0, metavar="N", help="random seed (default: 0)")
    how.add_argument("--random", action="store_true", help="draw a new seed, and print it")
    how.add_argument("--by-hand", action="store_true", help="choose each step yourself")
    parser.add_argument(
        "--steps",
        type=options.rows,
        metavar="N",
        help=f"stop after N steps (default: {_STEPS}; {_STEPS_MAX} with --by-hand)",
    )
    models.add_emit_trace(parser, "the run")
    options.add_output(parser, common.ANSWERS)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.topics.processes.loading import with_main
    from spanproof.topics.processes.lts.runs import Run
    from spanproof.topics.processes.lts.walks import walk

    output = options.output(args, common.inputs(args))
    models.check_emit_trace(args, common.inputs(args))
    if (n_steps := args.steps or (_STEPS_MAX if args.by_hand else _STEPS)) > _STEPS_MAX:
        raise UsageError(f"a run may have at most {_STEPS_MAX:,} steps", "lower --steps")
    process = common.load(args, with_main(args.systems[0], args.language))
    seed = None if args.by_hand else int.from_bytes(os.urandom(3)) if args.random else args.seed
    steps, state, end = walk(process, _chooser(process, seed), n_steps, models.bounds(args))
    title = process.name + (", by hand" if seed is None else f", seed {seed}")
    rows = [
        {
            "event": label,
            "hidden": hidden or None,
            "processes": [party.process for party in parties],
        }
        for label, parties, hidden in steps
    ]
    data = {"process": process.name, "seed": seed, "steps": rows, "end": end, "state": state}
    lines = [f"{i:>4}  {_describe(step)}" for i, step in enumerate(steps, 1)]
    ending = [f"after {plural(len(steps), 'step')}: {end}", f"state: {state}"]
    output.write(common.answer_of(data, [title, *lines, *ending]))
    models.emit_trace(args, [Run(title, steps, end * (end == "deadlock"))])
    return 0


def _chooser(
    process: AnyProcess, seed: int | None
) -> Callable[[Any, Sequence[tuple[Step, Any]]], int | None]:
    def by_hand(state: Any, steps: Sequence[tuple[Step, Any]]) -> int | None:
        common.say(f"state: {process.show(state)}")
        return common.choose([f"--{step}--> {process.show(target)}" for step, target in steps])

    # Of its methods only `random` is promised to stay the same from one Python to the next.
    dice = Random(seed)  # noqa: S311 - a simulation
    return by_hand if seed is None else lambda _, steps: int(dice.random() * len(steps))


def _describe(step: Step) -> str:
    return f"{step!s:<22}  {', '.join(party.process for party in step.parties)}".rstrip()
