"""`spanproof record PROGRAM.py ARGUMENTS …`: run a program and write what its threads do."""

from __future__ import annotations

import argparse
from pathlib import PurePath

from spanproof.cli import options, usage


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "record",
        "Run a Python program, unchanged, and write what its threads and asyncio tasks do with\n"
        "locks, and with the variables that are named, as OTLP spans.",
        "If the program hangs, press Ctrl-C and run `spanproof check FILE`: it names the line.\n\n"
        "try:\n"
        "  spanproof record shop.py --port 8080\n"
        "  spanproof record -o run.jsonl --deadlock-after 5 -m shop.server\n"
        "  spanproof record --memory balance --memory Account.total shop.py\n\n"
        "exit status: the program's; 2 if it cannot be started",
    )
    parser.add_argument(
        "-o",
        "--output",
        metavar="FILE",
        help="OTLP/JSON lines (.jsonl) or protobuf (.pb); replaced if it is there "
        "(default: PROGRAM.spans.jsonl)",
    )
    parser.add_argument(
        "--deadlock-after",
        type=options.seconds,
        metavar="SECONDS",
        help="how long nothing must move to count as a hang, which is then reported (default: 1, "
        "not reported)",
    )
    parser.add_argument(
        "--memory",
        action="append",
        default=[],
        metavar="NAME",
        help="trace this global variable of the program's file, or this CLASS.ATTRIBUTE; may be "
        "given several times",
    )
    parser.add_argument(
        "-m",
        dest="module",
        nargs=argparse.REMAINDER,
        metavar="MODULE",
        help="run a module, as `python -m` does; the rest is its arguments",
    )
    parser.add_argument(
        "program", nargs=argparse.REMAINDER, metavar="PROGRAM", help="a Python file, and arguments"
    )
    return parser


def run(args: argparse.Namespace) -> int:
    import json
    import os
    import signal
    import subprocess
    import sys

    from spanproof import cli
    from spanproof.errors import UsageError

    program = ["-m", *args.module] if args.module else args.program
    if not program:
        raise UsageError("there is nothing to run", "name a Python file, or -m MODULE")
    name = args.module[0] if args.module else PurePath(program[0]).stem
    asked = {
        "output": args.output or f"{name}.spans.jsonl",
        "deadlock_after": args.deadlock_after,
        "memory": args.memory,
    }
    command = [sys.executable, "-m", "spanproof.cli.program", json.dumps(asked), *program]
    ours = getattr(sys.modules["__main__"], "command", None) is cli.command  # else a caller's
    if ours and os.name == "posix":  # signals and the exit status need nobody in between
        sys.stdout.flush()
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])  # until program.py has loaded
        os.execv(sys.executable, command)  # noqa: S606 - the user's own program
    return subprocess.run(command, check=False).returncode  # noqa: S603 - the same
