"""The command line, in which each command imports only what it needs.

Exit status: 0 holds, 1 violated, 2 usage or unreadable input, 3 unknown, 130 interrupted.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout, suppress
from errno import EINVAL
from importlib import import_module
from typing import Any, Final, NoReturn, TextIO

from spanproof.cli.terminal import Inert, complain, fitting

COMMANDS: Final = {  # name: what it does; its code is the module of that name here, - as _
    "check": "find N+1 calls, lost context, clock skew, deadlocks and more",
    "dev": "run a Python, Node or Java application, and find its bugs",
    "serve": "receive telemetry over OTLP, store it and check it live",
    "mcp": "give a coding assistant the findings, through MCP",
    "why": "compare two periods: what changed, and where did it begin?",
    "info": "count spans, services, missing parents and more",
    "show": "draw a trace in the terminal, with its findings marked",
    "draw": "draw a trace, or threads and locks, as a space-time diagram",
    "order": "show which spans are ordered, and which may be concurrent",
    "history": "list the store operations in traces",
    "consistency": "find stale reads and other anomalies in a store's answers",
    "critical-path": "find the operations that make requests slow",
    "scaling": "measure speed-up with more workers, and its limits",
    "metrics": "add up counters, gauges and histograms, by metric or series",
    "diff": "compare the structure and the order of two traces",
    "skew": "find clock offsets, or why none fit",
    "record": "run a Python program and record its threads and locks",
    "convert": "translate traces into another format",
    "run": "simulate a system: Raft, Paxos, a Turing machine and others",
    "explore": "check every interleaving of a few nodes of a protocol",
    "node": "run one node of a replicated key-value store",
    "kv": "read or write a key of the store that `node` runs",
    "maelstrom": "test your own nodes with Maelstrom's workloads and faults",
    "workload": "run test clients against a store and check its answers",
    "conform": "check recorded traces against a CSP, CCS or π specification",
    "collector": "find where a Collector configuration can lose data",
    "refine": "check the assertions of a CSPm script",
    "cspm": "check a CSPm script for errors, and evaluate expressions",
    "lts": "compare, check, minimise and draw transition systems",
    "explain": "explain a finding: what it means and how to fix it",
    "schema": "print the JSON Schema of a report",
    "completion": "print a completion script for bash, zsh or fish",
    "help": "list the commands or the input formats, or describe a command",
}
_COMMON: Final = (
    "dev", "check", "serve", "why", "show", "critical-path", "record", "info", "convert", "explain",
)  # fmt: skip
_M_ARENA_MAX: Final = -8  # of mallopt(3)
_READING: Final = ("check", "why", "show", "critical-path", "consistency", "info", "convert", "mcp")
"""Commands that need no linear algebra, and start no program of the user's that might."""
_RUNNING: Final = ("dev", "record", "node", "serve", "mcp")  # programs and servers
_RARE_GC: Final = (100_000, 50, 50)

_HELP: Final = """\
usage: spanproof COMMAND [options]
Find bugs in OpenTelemetry traces, Python programs and databases.

examples:
  spanproof dev -- python manage.py runserver
  spanproof check traces.json -o report.html

common commands:
{common}

more commands:
  traces           draw, order, diff, skew, metrics, collector, schema, mcp
  Python programs  draw --threads, scaling, run parallel
  databases        consistency, history, workload, maelstrom, node, kv
  models           run, explore, conform, refine, cspm, lts, run turing

  spanproof COMMAND -h             show examples and main options (--help: all)
  spanproof help commands|formats  list all commands, or the input formats
  spanproof completion SHELL       set up completion for bash, zsh or fish
  spanproof --version [--verbose]  show versions, for a bug report
exit status: 0 passed, 1 failed, 2 usage or unreadable input, 3 unknown
"""


def command() -> NoReturn:
    """The `spanproof` command: `main`, then the end of the process.

    Taking apart what the libraries built would cost a fifth of a short command's time, for
    nothing: all files are closed by then, and all threads have ended.
    """
    from spanproof.cli.interrupts import interruptible

    _hold_closed_streams()
    if "".join(sys.argv[1:2]) in _READING:
        _avoid_idle_work()
    try:
        with interruptible():
            status = _main_showing_life()
    except KeyboardInterrupt:
        sys.stderr.write("spanproof: interrupted\n")
        status = 130
    except SystemExit as end:  # of a parser, or a signal
        status = end.code if isinstance(end.code, int) else int(bool(end.code))
    except OSError as error:  # of the help text
        complain(f"spanproof: cannot write: {error.strerror or error}\n")
        status = 2
    except Exception:  # noqa: BLE001 - ours: never to be taken for a verdict
        import traceback

        Inert(sys.stderr).write(traceback.format_exc())
        sys.stderr.write("spanproof: this is a bug in spanproof, not in your traces\n")
        status = 70
    for stream in (sys.stdout, sys.stderr):
        try:
            stream.flush()
        except OSError:  # closed at the other end
            status = status or 2
    os._exit(status - 2**32 if status >= 2**31 else status)  # a crash on Windows, as a C int


def _avoid_idle_work() -> None:
    import gc

    # OpenBLAS starts a thread for each core, and each spins for a tenth of a second.
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
    gc.set_threshold(*_RARE_GC)  # else `main` restores the default, which collects at once
    if sys.platform == "linux":
        import ctypes

        # Else each thread has a heap of its own, and reuses nothing that another has freed.
        getattr(ctypes.CDLL(None), "mallopt", lambda *_: 0)(_M_ARENA_MAX, 1)


def _main_showing_life() -> int:
    name = "".join(sys.argv[1:2])
    if name not in COMMANDS or name in _RUNNING:
        return main()
    if sys.stderr.isatty() and {"/dev/stdout", "/dev/stderr", "/dev/tty"} & {*sys.argv}:
        return main()  # the answer would pass by the line that is to give way to it
    from spanproof.cli.progress import shown

    with shown(" ".join(sys.argv[1 : 3 if name == "run" else 2])):
        return main()


def _hold_closed_streams() -> None:
    """A standard stream that was closed fails when it is used; no file comes by its number."""
    streams = (
        ("stdin", "r", os.O_WRONLY),
        ("stdout", "w", os.O_RDONLY),
        ("stderr", "w", os.O_RDWR),
    )
    for number, (name, mode, access) in enumerate(streams):
        if getattr(sys, name) is None:
            os.dup2(os.open(os.devnull, access), number)
            setattr(sys, name, os.fdopen(number, mode))


def main(argv: list[str] | None = None) -> int:
    """Run a command in this process, and return its exit status.

    `argv` are the words after `spanproof`. Wrong arguments and `--help` raise SystemExit.
    """
    arguments = sys.argv[1:] if argv is None else argv
    command, *rest = arguments or ["--help"]
    if command in ("-h", "--help"):
        common = "\n".join(f"  {name:<13}  {COMMANDS[name]}" for name in _COMMON)
        sys.stdout.write(fitting(_HELP.format(common=common)))
        return 0
    if command in ("-V", "--version") or arguments == ["--verbose", "--version"]:
        from spanproof import __version__

        sys.stdout.write(f"spanproof {__version__}\n")
        if "--verbose" in arguments:
            from spanproof.cli.version import details

            sys.stdout.write(details())
        return 0
    if command not in COMMANDS:
        from spanproof.cli.unknown import refuse_command

        return refuse_command(command, rest)
    try:
        with _as_a_command():
            return _run(command, rest)
    except KeyboardInterrupt:
        sys.stderr.write("spanproof: interrupted\n")
        return 130


@contextmanager
def _as_a_command() -> Iterator[None]:
    """What a command changes in its process; a caller of `main` gets it back."""
    import gc
    import signal
    import threading
    from io import TextIOWrapper

    from spanproof.guards.reading import keeping_pipes

    with ExitStack() as back:
        # Libraries make some 10^5 objects while they load, all of which stay: looking through
        # them for garbage again and again would cost a tenth of a second.
        back.callback(gc.set_threshold, *gc.get_threshold())
        gc.set_threshold(*_RARE_GC)
        if isinstance(stream := sys.stdout, TextIOWrapper):
            back.callback(_reconfigure, stream, stream.errors)
            stream.reconfigure(errors="backslashreplace")  # whatever the pipe's encoding
        back.enter_context(keeping_pipes())
        back.enter_context(redirect_stdout(Inert(sys.stdout)))
        back.enter_context(redirect_stderr(Inert(sys.stderr)))
        handler = signal.getsignal(signal.SIGTERM)  # None: not Python's, and not to be given back
        if threading.current_thread() is threading.main_thread() and handler is not None:
            back.callback(signal.signal, signal.SIGTERM, handler)
            if handler is not signal.SIG_IGN:
                signal.signal(signal.SIGTERM, _terminated)
        yield


def _reconfigure(stream: Any, errors: str | None) -> None:
    with suppress(OSError, ValueError):  # it flushes, and the stream may be closed by now
        stream.reconfigure(errors=errors)


def _run(command: str, arguments: list[str]) -> int:
    from spanproof.errors import SpanproofError
    from spanproof.kernels import KernelsError

    try:
        module = import_module(f"spanproof.cli.{command.replace('-', '_')}")
        options = module.parser().parse_args(arguments)
        if "backends" in options:
            import_module("spanproof.cli.source_options").bind_sources(options)
        status: int = module.run(options)
        sys.stdout.flush()
    except (SpanproofError, KernelsError) as error:
        from spanproof.guards.urls import hide_logins

        complain(f"spanproof: {hide_logins(str(error), arguments)}\n")
        return 2
    except MemoryError:
        complain(f"spanproof: out of memory\n  help: {_advise_on_memory(command)}\n")
        return 2
    except OSError as error:  # of the output: the input's are told by those who read it
        return _report_unwritten(error)
    return status


def _advise_on_memory(command: str) -> str:
    if command in ("check", "critical-path", "info"):
        return "--engine local works within a bound, such as --memory 600MB"
    if command == "why":
        return "--memory SIZE compares a sample within a bound, such as 600MB"
    if command == "show":
        return "--trace ID --engine local finds one trace in input of any size"
    if command == "explore":
        return "lower --max-states or a bound, or add --reduce"
    return "--max-bytes N refuses large input"


def _report_unwritten(error: OSError) -> int:
    """Return the exit status. If the reader of a pipe has gone, nothing is left to say."""
    is_invalid = (error.errno, error.filename) == (EINVAL, None)  # as Windows reports that
    if isinstance(error, BrokenPipeError) or (is_invalid and os.name == "nt"):
        _forget(sys.stdout)
        return 141
    what = f" {error.filename}" if error.filename else ""
    complain(f"spanproof: cannot write{what}: {error.strerror or error}\n")
    if not error.filename:
        _forget(sys.stdout)
    return 2


def _forget(stream: TextIO) -> None:
    """What is still in the stream's buffer goes nowhere."""
    os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def _terminated(_signal: int, _frame: object) -> NoReturn:
    """An end from outside unwinds as an interrupt does: nothing half-written stays."""
    raise SystemExit(143)
