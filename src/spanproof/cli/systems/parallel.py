"""`spanproof run parallel WORKLOAD`: tasks on more and more workers, traced and measured."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.progress import doing
from spanproof.cli.scaling import add_output, answer_of

EXECUTORS: Final = ("threads", "processes", "asyncio", "free-threads")
_EPILOG: Final = """\
Each run executes its tasks twice: in parallel, and then one at a time as the baseline. The report
is that of `spanproof scaling` for the recorded traces. Keep them with --traces.

workloads:
  cpu              hashing, which can use several processors
  python           a pure Python loop, which needs the GIL if there is one
  wait             waiting, as for a network
  mixed            equal parts of waiting and hashing
  serial           hashing, a fifth of which the caller does alone at the end
  skewed           hashing; the last task takes a quarter of the others' total
  module:function  your own, called with the task's number; on asyncio, it must
                   be a coroutine function

Exit status: 0 done, 2 usage or a failed task.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run parallel",
        "Run tasks on increasing numbers of workers, and measure the speed-up and what limits it.",
        _EPILOG,
    )
    parser.add_argument(
        "workload",
        metavar="WORKLOAD",
        help="cpu, python, wait, mixed, serial, skewed, or module:function",
    )
    parser.add_argument(
        "--on", choices=EXECUTORS, default="threads", help="what runs the tasks (default: threads)"
    )
    parser.add_argument(
        "--workers",
        type=options.numbers,
        default=(1, 2, 4, 8),
        metavar="N,…",
        help="the numbers of workers to try (default: 1,2,4,8)",
    )
    parser.add_argument(
        "--tasks",
        type=options.rows,
        default=32,
        metavar="N",
        help="tasks in each run (default: 32)",
    )
    parser.add_argument(
        "--grow",
        action="store_true",
        help="run --tasks tasks per worker instead of in total (Gustafson's law, not Amdahl's)",
    )
    parser.add_argument(
        "--repeats",
        type=options.rows,
        default=5,
        metavar="N",
        help="how often to repeat each run (default: 5)",
    )
    parser.add_argument(
        "--timeout",
        type=options.seconds,
        metavar="SECONDS",
        help="time limit of each run (default: none)",
    )
    parser.add_argument(
        "--seed",
        type=int,
        default=0,
        metavar="N",
        help="random seed for the order of the runs (default: 0)",
    )
    options.add_traces(parser, "the runs")
    add_output(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.cli.loading import aside
    from spanproof.topics.speed.scaling.experiment import run_parallel

    output = options.output(args)
    with aside():
        report = run_parallel(
            args.workload,
            on=args.on,
            workers=args.workers,
            tasks=args.tasks,
            grow=args.grow,
            repeats=args.repeats,
            timeout_s=args.timeout,
            output=args.traces,
            seed=args.seed,
            progress=doing,
        )
    return output.write(answer_of(report, top=args.top, ascii_only=options.ascii_only(args)))
