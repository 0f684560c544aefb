"""`spanproof record PROGRAM.py ARGUMENTS …`: run a program and write what its threads do."""

from __future__ import annotations

import argparse
from pathlib import PurePath

from spanproof.cli import options, usage


def parser() -> argparse.ArgumentParser:
    parser = usage.parser(
        "record",
        "Run an unchanged Python program, and record as OTLP spans what its threads and asyncio "
        "tasks do with locks. If it hangs, press Ctrl-C and run `spanproof check FILE` to see the "
        "line.",
        "The exit status is the program's, or 2 if the program cannot be started. With "
        "--attach, it is that of `check`.",
    )
    options.add_output_file(
        parser,
        "write the recording to FILE, replacing it: .jsonl for OTLP/JSON lines, .pb for protobuf "
        "(default: PROGRAM.spans.jsonl)",
        None,
    )
    options.add_quiet(parser)
    parser.add_argument(
        "--deadlock-after",
        type=options.seconds,
        metavar="SECONDS",
        help="report a hang when no thread has made progress for this long (default: record a "
        "hang after 1 second, but do not report it)",
    )
    parser.add_argument(
        "--memory",
        action="append",
        default=[],
        metavar="NAME",
        help="record accesses to this global variable of the program's file, or to this "
        "CLASS.ATTRIBUTE, and to its items if it is a dict, list or set; may be repeated",
    )
    parser.add_argument(
        "--light",
        action="store_true",
        help="for busy services: leave out the locks and queues that libraries create, and "
        "OpenTelemetry spans; hangs are still explained, but other checks may stay unknown",
    )
    parser.add_argument(
        "--attach",
        type=int,
        metavar="PID",
        help="explain the hang of a running program from its stacks; before Python 3.14, this "
        "needs py-spy",
    )
    parser.add_argument(
        "--no-children",
        action="store_true",
        help="do not record the Python programs that it starts, and leave their environment "
        "alone; forked children are still recorded",
    )
    parser.add_argument(
        "-m",
        dest="module",
        nargs=argparse.REMAINDER,
        metavar="MODULE",
        help="run a module, as `python -m` does; all further arguments go to it",
    )
    parser.add_argument(
        "program",
        nargs=argparse.REMAINDER,
        metavar="PROGRAM",
        help="a Python file and its arguments, or a whole command such as `python3 -u app.py` or "
        "`uvicorn app:app`",
    )
    return parser


def run(args: argparse.Namespace) -> int:
    import json
    import os
    import signal
    import subprocess
    import sys

    from spanproof import cli
    from spanproof.cli.interpreters import split_command
    from spanproof.errors import UsageError
    from spanproof.runtime.children.plan import STARTUP

    if args.attach is not None:
        return _attach(args)
    module = ["-m", *args.module] if args.module else []  # argparse ends this list at "--"
    python, program = split_command([*module, *args.program])
    if program in ([], ["-m"], ["-c"]):
        raise UsageError("there is nothing to run", "name a Python file, or -m MODULE")
    if not (args.output or args.quiet) and "-o" in program and program[-1].endswith(".jsonl"):
        sys.stderr.write("note: -o after the program's name is passed to the program\n")
    name = program[1] if program[0] == "-m" else PurePath(program[0]).stem
    if program[0] == "-c":
        name = PurePath(next(word for word in args.program if word != "--")).stem
    settings = {
        "output": args.output or f"{name}.spans.jsonl",
        "deadlock_after": args.deadlock_after,
        "memory": args.memory,
        "light": args.light,
        "quiet": args.quiet,
        "children": not args.no_children,
    }
    command = [
        *python,
        str(PurePath(STARTUP, "_spanproof_main.py")),
        json.dumps(settings),
        *program,
    ]
    ours = getattr(sys.modules["__main__"], "command", None) is cli.command  # else a caller's
    if ours and os.name == "posix":  # signals and the exit status need nobody in between
        sys.stdout.flush()
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])  # until program.py has loaded
        os.execv(python[0], command)  # noqa: S606 - the user's own program
    if ours:
        from spanproof.serve.command import run_command

        return run_command(command, os.environ)
    return subprocess.run(command, check=False).returncode  # noqa: S603 - the same


def _attach(args: argparse.Namespace) -> int:
    from spanproof.cli import check
    from spanproof.cli.terminal import complain
    from spanproof.errors import UsageError
    from spanproof.runtime.attach.writing import record_stacks

    if args.program or args.module or args.memory:
        raise UsageError("--attach takes no program and no --memory", "give only the process id")
    if args.attach <= 0:
        raise UsageError(f"{args.attach} is not a process id", "find the program's id with ps")
    output = args.output or f"{args.attach}.spans.jsonl"
    record_stacks(args.attach, output, args.deadlock_after or 1, children=not args.no_children)
    if not args.quiet:
        complain(f"spanproof: wrote {output}\n")
    quiet = ["--quiet"] if args.quiet else []
    return check.run(check.parser().parse_args([*quiet, "--only", "deadlock", "--", output]))
