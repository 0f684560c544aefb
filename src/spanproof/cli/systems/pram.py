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
    "prefix-sum": ("crew", "sums up to each number, in the fewest steps"),
    "prefix-sum-tree": ("erew", "the same with the least work"),
    "list-ranking": ("crew", "how many come after each element of a linked list"),
    "matrix-product": ("crew", "of two n×n matrices"),
    "odd-even-merge-sort": ("erew", "by a network of comparators"),
    "or": ("crcw-common", "whether any bit is set, in one step"),
    "maximum": ("crcw-common", "of n numbers, in two steps"),
    "first": ("crcw-priority", "the first set bit, in one step"),
}

_EPILOG: Final = (
    "programs, each with the strictest model that allows it:\n"
    + "".join(f"  {name:<19}  {model:<14}  {what}\n" for name, (model, what) in PROGRAMS.items())
    + """
A step is all reads, then all writes. steps: T; work: steps of all processors together; alone: the
steps of one processor that solves the same problem as well as it can. Speed-up is alone / steps,
efficiency that by processor. All of it is read off the trace; keep that with --traces.

try:
  spanproof run pram prefix-sum
  spanproof run pram prefix-sum --model erew          what goes wrong there, and where
  spanproof run pram prefix-sum-tree --size 4,16,64,256
  spanproof run pram odd-even-merge-sort -o sort.svg  each step, each cell, as a picture
  spanproof run pram examples/machines/broadcast.py:BROADCAST

exit status: 0 the model allows it, 1 processors were in conflict, 2 usage
"""
)


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run pram",
        "Play a parallel program on processors in lockstep over a shared memory (a PRAM).",
        _EPILOG,
    )
    parser.add_argument(
        "program", metavar="PROGRAM", help="one of those below, or FILE.py:NAME for one of yours"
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
            f"{args.size!r} names no sizes", "use positive whole numbers, as in --size 4,16"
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
