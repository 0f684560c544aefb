"""`spanproof dev -- COMMAND…`: trace an unchanged application, and print its bugs as they occur."""

from __future__ import annotations

import argparse
import os
import signal
import sys
import time
import zlib
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.cli import check, command_runs, serve_options, usage
from spanproof.cli.interrupts import protect_report
from spanproof.cli.report_outputs import read_outputs
from spanproof.cli.terminal import complain

if TYPE_CHECKING:
    from spanproof.serve.command import Ending
    from spanproof.serve.dev.ownership import Owner
    from spanproof.serve.dev.programs import Program
    from spanproof.serve.dev.spool import Spool
    from spanproof.serve.faults.reading import StoredFaults
    from spanproof.serve.server import Server, ServerOptions
    from spanproof.serve.status import Status

_QUIET_S: Final = 0.5  # all spans of a request are stored at once
_PAGE_PORTS: Final = range(23000, 24000)  # no usual server's, and below the ephemeral ones
_CONFINED: Final = (
    "Node's permission model forbids the probe; add --allow-fs-read='*' --allow-fs-write='*'"
)

_EPILOG: Final = """\
Python, Node and Java need nothing in the application's environment. `dev` offers to put into your \
cache OpenTelemetry's agent for Java, and its packages for some Node libraries, such as those of \
MongoDB and Redis. Go, Rust and other languages need an SDK of their own; see docs/get-traces.md.

Exit status: the command's if it failed; else 0 passed, 1 failed, 2 usage, 3 unknown, such as when \
nothing was traced.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.CommandParser(
        "application",
        is_required=True,
        prog="spanproof dev",
        usage="%(prog)s [options] -- COMMAND…",
        description="Run a Python, Node or Java application, or its tests, with tracing added. "
        "Print each request, each N+1 query or other finding with its code, and what each edit "
        "has fixed. Serve a page with the same, and end with a report.",
        epilog=_EPILOG,
    )
    parser.add_argument(
        "--install",
        action="store_true",
        help="install without asking OpenTelemetry's agent for Java, or its packages, which Node "
        "needs for MongoDB, Redis and message brokers",
    )
    parser.add_argument(
        "--no-requests",
        action="store_true",
        help="print no line for each request (default: print one if standard error is a terminal)",
    )
    parser.add_argument(
        "--races",
        action="store_true",
        help="also race each request that writes against itself and against its partners, on "
        "copies of the data, and report the races that this proves (Python on Linux)",
    )
    serve_options.add_server_options(parser, is_temporary=True)
    check.add_report_options(parser)
    parser.set_defaults(is_dev=True)
    return parser


def run(args: argparse.Namespace) -> int:
    from spanproof.serve.dev.ownership import prepare_owner

    command_runs.require_server("dev")
    with prepare_owner() as command:
        return command_runs.run_and_check(args, partial(_receive, args, command))


def _receive(
    args: argparse.Namespace,
    command: Owner,
    directory: Path,
    temporary: Path,
    until_end: ExitStack,
) -> tuple[Ending, Callable[[], int]]:
    from spanproof.serve.dev.ownership import Supervised

    if isinstance(command, Supervised):
        command.remove_at_end(temporary)  # before the slow imports

    from spanproof.cli.dev_races import Racing

    racing = Racing() if args.races else None  # it forks, so before any library starts a thread

    from spanproof.cli.dev_console import Console
    from spanproof.cli.dev_installing import provide_java, provide_packages
    from spanproof.findings.durations import plural
    from spanproof.serve.build_caches import force_tasks
    from spanproof.serve.command import Ending, run_command
    from spanproof.serve.dev import environment, programs, silence
    from spanproof.serve.dev.java.launching import add_agent
    from spanproof.serve.dev.keys import share_key
    from spanproof.serve.dev.ownership import claim_folder
    from spanproof.serve.dev.process_watch import watch_processes
    from spanproof.serve.dev.spool import Spool
    from spanproof.serve.dev.terminal import Terminal
    from spanproof.serve.faults.reading import StoredFaults
    from spanproof.serve.server import Server

    program, received = programs.identify_program(args.command, Path.cwd()), list[int]()
    chosen, packages = _read_options(args, directory), provide_packages(args, program)
    java = provide_java(args, program)
    console = Console(args.color, is_quiet=args.quiet)
    warn, write = console.warn, console.write
    faults = StoredFaults(directory, project=Path.cwd())
    lists_requests = _lists_requests(args)
    terminal = Terminal(write, faults.find_card, lists_requests=lists_requests)
    listeners = terminal.show_finding, warn, terminal.show_state, terminal.show_request
    with ExitStack() as stack:
        stack.callback(console.close)
        stack.callback(terminal.flush)
        is_first = stack.enter_context(claim_folder(Path.cwd()))
        server = stack.enter_context(Server(chosen, *listeners))
        receiving = stack.enter_context(ExitStack())
        spool = receiving.enter_context(
            Spool(
                temporary / "spool",
                server.receive,
                warn,
                Path.cwd(),
                reads_catalogs=_needs_catalogs(chosen),
            )
        )
        share_key(temporary / "spool", _locate_state() if args.data else None)
        pointed, port = receiving.enter_context(command_runs.open_endpoint(server))
        ports = port, server.http.port, server.grpc.port
        probed = environment.add_probe(pointed, args.command, temporary / "spool", ports)
        _describe_start(args, server, probed, is_first=is_first)
        probed = _add_node_probe(probed, args.command, packages)
        probed = add_agent(probed, java)
        receiving.enter_context(watch_processes(spool.note_loss))
        is_silent = partial(_is_silent, server)
        if not java:  # which lacks nothing, though a build tool listens long before the application
            receiving.enter_context(silence.hint_at_setup(program, is_silent, console.say))
        if racing:
            helpers = temporary / "races", server.receive, spool, console, is_silent
            probed |= racing.start(*helpers, until_end, lists_requests=lists_requests)
            receiving.callback(racing.stop)
        until_end.enter_context(protect_report())  # it takes over when the command has ended
        words, probed = force_tasks(args.command, probed, temporary)
        status = run_command(
            words, probed, relays_signals=True, start=command.start, received=received
        )
        if command.n_left_behind:
            n_processes = plural(command.n_left_behind, "process")
            console.say(f"ended {n_processes} that the command had left running\n")
        if racing:
            racing.wait()
        receiving.close()
        if racing and not is_silent():
            racing.store_totals(is_node=spool.languages == {"Node"})
        # The version of an SDK's last requests is not known until they are checked.
        n_versions = max(len(terminal.versions | {*spool.versions}), _has_sdk(server, spool))
        is_followed = _knows_more(args, n_versions, directory) and _catch_up(server, warn)
    if sys.stdout.isatty() and not args.quiet:
        sys.stdout.write("\n")  # the terminal has echoed Ctrl-C
    if signal.SIGINT in received and program.ends_so(status, has_probe=spool.has_probe):
        status = 0
    return Ending(status, received), partial(
        _check,
        args,
        server.read_status(),
        program,
        spool,
        faults if is_followed else None,
        is_edited=len(terminal.versions | {*spool.versions}) > 1,
    )


def _is_silent(server: Server) -> bool:
    return not server.read_status().received.accepted.get("traces")


def _has_sdk(server: Server, spool: Spool) -> bool:
    return not (_is_silent(server) or spool.has_probe)


def _lists_requests(args: argparse.Namespace) -> bool:
    return sys.stderr.isatty() and not args.no_requests


def _needs_catalogs(options: ServerOptions) -> bool:
    """Whoever ignores the rules that use them keeps `dev` from connecting to the database."""
    from spanproof.topics.requests.codes import CODES

    needing = {code for code, about in CODES.items() if about.measure in ("index", "shape")}
    return bool(options.judging and needing - options.judging.plan.known.codes)


def _knows_more(args: argparse.Namespace, n_versions: int, directory: Path) -> bool:
    """Return whether the live checks may know more than a report of the whole run."""
    from spanproof.serve.faults.decisions import NAME as DECISIONS

    # With one version and no decision, the report of the whole run is that of the current code.
    n_versions_max = 0 if _lists_requests(args) or args.data else 1
    return n_versions > n_versions_max or (directory / DECISIONS).exists()


def _catch_up(server: Server, warn: Callable[[str], None]) -> bool:
    """Return whether the live checks know what each request had."""
    from spanproof.serve.dev.catching_up import catch_up

    if not catch_up(server):
        cause = "the live checks are behind"
    elif server.has_skipped_requests:
        cause = "a live check has given up on a request"
    else:
        return True
    warn(f"{cause}, so no fix is confirmed, and the report counts every finding")
    return False


def _add_node_probe(
    probed: dict[str, str], words: list[str], packages: Path | None
) -> dict[str, str]:
    from spanproof.serve.dev import node

    if node.is_confined(words, probed.get("NODE_OPTIONS", ""), Path(probed["SPANPROOF_SPOOL"])):
        complain(f"spanproof: {command_runs.format_warning(_CONFINED)}")
        return probed
    probed = node.add_probe(probed, packages)
    return probed | node.install_shim(probed, words)


def _describe_start(
    args: argparse.Namespace, server: Server, probed: dict[str, str], *, is_first: bool
) -> None:
    if not args.quiet:
        _describe_tracing(server, probed)
    if neighbour := _describe_neighbour(server, is_first=is_first):
        complain(f"spanproof: {command_runs.format_warning(neighbour)}")


def _describe_tracing(server: Server, probed: dict[str, str]) -> None:
    from spanproof.serve.shared_port import HOST

    complain(f"spanproof: findings appear here, and on the page at {server.http_url}/\n")
    if names := [n for n in ("no_proxy", "NO_PROXY") if probed.get(n) != os.environ.get(n)]:
        complain(f"spanproof: added {HOST} to {' and '.join(names)}, so that spans pass no proxy\n")


def _describe_neighbour(server: Server, *, is_first: bool) -> str:
    """Return why an open page or `mcp --server dev` may not show this run, or ""."""
    advice = f"for this one, open {server.http_url}/ or give that address to `mcp --server`"
    if not is_first:
        return f"this is a second `dev`: another one is already running in this folder; {advice}"
    if (usual := server.options.preferred_port) not in (0, server.http.port):
        return f"another program has taken this folder's usual port, {usual}; {advice}"
    return ""


def _read_options(args: argparse.Namespace, directory: Path) -> ServerOptions:
    from spanproof.serve.dev.restarts import Run

    judging, run = (
        serve_options.read_judge_options(args),
        Run(os.getpid(), time.time_ns(), Path.cwd()),
    )
    judging = replace(judging, plan=judging.plan.adapt_to_development(Path.cwd()), quiet=_QUIET_S)
    options = serve_options.read_server_options(args, directory)
    port, folder = 0 if args.http else choose_port(), Path.cwd().as_uri()
    return replace(
        options,
        judging=replace(judging, awaits_tests=not _lists_requests(args), run=run),
        preferred_port=port,
        project=folder,
        mutes=None if args.data else _locate_state(),
        masks_keys=True,
    )


def _locate_state() -> Path:
    """A folder for this project. Source: the XDG Base Directory Specification, version 0.8."""
    from hashlib import sha256

    state = Path(os.environ.get("XDG_STATE_HOME", ""))
    if not state.is_absolute():
        state = Path(os.path.expanduser("~"), ".local", "state")  # noqa: PTH111 - it raises nothing
    digest = sha256(os.fsencode(Path.cwd())).hexdigest()[:16]
    return state / "spanproof" / f"{Path.cwd().name[:40]}-{digest}"


def choose_port() -> int:
    """The same for each run in this folder, so that an open page and `mcp` find it again."""
    return _PAGE_PORTS[zlib.crc32(os.fsencode(Path.cwd())) % len(_PAGE_PORTS)]


def _check(
    args: argparse.Namespace,
    status: Status,
    program: Program,
    spool: Spool,
    faults: StoredFaults | None,
    *,
    is_edited: bool,
) -> int:
    """What was not traced or not stored is named in the report, and is no pass."""
    from spanproof.findings import Verdict
    from spanproof.findings.printable import printable
    from spanproof.probe.lost_children import names_python
    from spanproof.serve.dev.closing import is_fixed, list_lines
    from spanproof.serve.dev.silence import explain_silence
    from spanproof.serve.dev.unprobed import REMEDY, names_process
    from spanproof.serve.sdk_files import list_diversions

    args.losses += [f"the server {loss}" for loss in command_runs.list_refusals(status)]
    args.losses += spool.list_losses()
    if program.is_named or spool.has_agent or not spool.has_probe:  # a probe does not export
        args.losses += list_diversions(args.command, os.environ)
    args.losses = [*dict.fromkeys(args.losses)]  # a probe may have seen the same
    if not status.received.accepted.get("traces"):
        lack = explain_silence(program, has_probe=spool.has_probe, has_agent=spool.has_agent)
        reason, remedy, _is_certain = lack
        if any(map(names_process, args.losses)):
            reason, remedy = "the application had no probe", REMEDY
        elif not spool.has_probe:  # the reason says so already
            args.losses = [loss for loss in args.losses if not names_python(loss)]
        elif any(map(names_python, args.losses)):
            reason, remedy = "the application had no probe", "let that process keep the probe"
        if args.failure:
            reason, remedy = "the command failed", "check that it runs without `spanproof dev`"
        reason, remedy = spool.obstacle or (reason, remedy)
        args.losses = [loss for loss in args.losses if loss != reason]
        args.losses.append(f"no spans arrived: {reason}")
        [output, *others] = read_outputs(args)
        if args.write_baseline or (output.format, output.path, others) == ("text", "-", []):
            verdict = Verdict.VIOLATED if args.failure else Verdict.UNKNOWN
            text = f"{verdict.word}: {'; '.join(args.losses)}"
            complain(f"{printable(text, 4000)}\n  help: {remedy}\n")
            return verdict.exit_status
    args.is_fixed = partial(is_fixed, faults) if faults else None
    closing = partial(list_lines, faults, spool.versions.total(), is_edited=is_edited)
    return check.run(args, partial(closing, every=args.all, verbose=args.verbose))
