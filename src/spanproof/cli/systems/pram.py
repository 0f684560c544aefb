"""`spanproof run pram PROGRAM`: a parallel program on a PRAM, judged from its trace."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.answers import Answer, Forms
from spanproof.cli.progress import doing

FORMATS: Final = ("text", "json", "svg")
MODELS: Final = ("erew", "crew", "crcw-common", "crcw-arbitrary", "crcw-priority")
PROGRAMS: Final = {  # name: (the strictest model it is made for, what it does)
    "prefix-sum": ("crew", "running totals, in the fewest steps"),
    "prefix-sum-tree": ("erew", "running totals, with the least work"),
    "list-ranking": ("crew", "each element's distance to a list's end"),
    "matrix-product": ("crew", "the product of two n×n matrices"),
    "odd-even-merge-sort": ("erew", "sorting with a network of comparators"),
    "or": ("crcw-common", "whether any bit is set, in one step"),
    "maximum": ("crcw-common", "the largest of n numbers, in two steps"),
    "first": ("crcw-priority", "the first set bit, in one step"),
}

_SUMMARIES: Final = {name: f"{model:<13}  {what}" for name, (model, what) in PROGRAMS.items()}
_EPILOG: Final = f"""\
programs, each with the strictest model that allows it:
{usage.listed(_SUMMARIES)}

In each step, all reads happen before all writes. The column `work` counts the steps of all
processors together, and `alone` the steps of the best program for one processor. Speed-up is alone
divided by steps, and efficiency is speed-up per processor. All figures come from the trace, which
--traces keeps.

Exit status: 0 the model allows the program, 1 processors were in conflict, 2 usage.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run pram",
        "Simulate a PRAM: a parallel program on processors that run in lockstep and share a "
        "memory.",
        _EPILOG,
    )
    parser.add_argument(
        "program", metavar="PROGRAM", help=f"{', '.join(PROGRAMS)}, or FILE.py:NAME"
    )
    parser.add_argument(
        "--model",
        choices=MODELS,
        help="which concurrent accesses to a cell are allowed (default: the strictest model that "
        "the program supports)",
    )
    parser.add_argument(
        "--size", default="8", metavar="N,…", help="the input sizes, one run each (default: 8)"
    )
    parser.add_argument(
        "--seed",
        type=int,
        default=0,
        metavar="N",
        help="random seed for inputs, and for winners on crcw-arbitrary (default: 0)",
    )
    options.add_traces(parser, "the runs")
    options.add_output(parser, FORMATS)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.cli.loading import loaded, owned
    from spanproof.errors import UsageError
    from spanproof.recording.conversion import write_traces
    from spanproof.topics.machines.pram import report
    from spanproof.topics.machines.pram.answer import played
    from spanproof.topics.machines.pram.machine import Model
    from spanproof.topics.machines.pram.program import Program
    from spanproof.topics.machines.pram.programs import PROGRAMS as KNOWN
    from spanproof.topics.machines.pram.svg import svg

    output = options.output(args)
    program = KNOWN.get(args.program) or loaded(args.program, Program, "a program", KNOWN)
    sizes = args.size.split(",")
    if not all(size.isdecimal() and int(size) for size in sizes):
        raise UsageError(
            f"{args.size!r} is not a list of sizes", "use positive whole numbers, as in --size 4,16"
        )
    with owned(args.program):
        table, runs = played(
            program,
            [int(size) for size in sizes],
            model=Model(args.model) if args.model else None,
            seed=args.seed,
            progress=doing,
        )
    if args.traces:
        write_traces(table, args.traces)
    forms: Forms = {
        "text": lambda: report.text(runs),
        "json": lambda: report.json(runs),
        "svg": lambda: svg(runs),
    }
    return output.write(Answer(forms, int(any(run.n_conflicts for run in runs))))
