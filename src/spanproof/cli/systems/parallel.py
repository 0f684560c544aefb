"""`spanproof run parallel WORKLOAD`: tasks on more and more workers, traced and measured."""

from __future__ import annotations

import argparse
from typing import Final

from spanproof.cli import options, usage
from spanproof.cli.progress import doing
from spanproof.cli.scaling import add_output, answer_of

EXECUTORS: Final = ("threads", "processes", "asyncio", "free-threads")
_EPILOG: Final = """\
Each run has the same tasks twice: in parallel, then alone, which is what a speed-up is measured
against. The answer is that of `spanproof scaling`, from the traces; keep them with --traces.

workloads:
  cpu      hashing, which runs at once on several processors
  python   a loop in plain Python: threads take turns, unless Python is free-threaded
  wait     waiting, as for a network: it needs no processor
  mixed    as much waiting as hashing
  serial   hashing, of which the caller does a fifth alone at the end
  skewed   hashing, the last task as long as a quarter of all others
  module:function   your own, called with the task's number; on asyncio, a coroutine function

try:
  spanproof run parallel cpu
  spanproof run parallel python --on processes --workers 1,2,4
  spanproof run parallel wait --on asyncio --workers 1,4,16,64 --tasks 256 --traces wait.jsonl
  spanproof run parallel shop.images:resize --tasks 100 -o resize.svg

exit status: 0 it ran, 2 usage, or a task failed
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "run parallel",
        "Run tasks on more and more workers, and measure the speed-up, and what limits it.",
        _EPILOG,
    )
    parser.add_argument("workload", metavar="WORKLOAD", help="one of those below")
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
