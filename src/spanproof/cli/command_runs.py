"""What `serve -- COMMAND` and `dev` share: a temporary server, and the report at the end."""

from __future__ import annotations

import argparse
import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from importlib.util import find_spec
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.cli.report_outputs import read_outputs
from spanproof.cli.terminal import complain

if TYPE_CHECKING:
    from spanproof.serve.command import Ending
    from spanproof.serve.server import Server
    from spanproof.serve.status import Status

_LIBRARIES: Final = ("starlette", "uvicorn", "httptools", "grpc", "psutil")

Receive = Callable[[Path, Path, ExitStack], tuple["Ending", Callable[[], int]]]
"""Gets the store's directory, a temporary one, and a stack that ends between the check and the
removal of the latter. Returns how the command has ended, and the check."""


def require_server(command: str) -> None:
    from spanproof.errors import UsageError
    from spanproof.guards.installing import advise_installing

    if not all(map(find_spec, _LIBRARIES)):
        raise UsageError(f"{command} needs the extra serve: {advise_installing(extra='serve')}")


def run_and_check(args: argparse.Namespace, receive: Receive) -> int:
    """Return the command's status if it failed, and else that of the check."""
    from tempfile import TemporaryDirectory

    from spanproof.errors import SpanproofError

    _refuse_wrong_output(args)
    with (
        TemporaryDirectory(prefix="spanproof-", ignore_cleanup_errors=True) as temporary,
        ExitStack() as until_end,
    ):
        directory = Path(args.data or Path(temporary, "telemetry"))
        ending, check = receive(directory, Path(temporary), until_end)
        from spanproof.serve.build_caches import list_kept_caches
        from spanproof.serve.dev import programs  # after the forks of `dev`

        args.paths, sentence = [str(directory)], ending.describe(args.command[0])
        args.is_cut_short = programs.is_cut_short(args.command, ending.status)
        args.failure = sentence if ending.has_failed else ""
        is_unfinished = ending.status and not args.failure and programs.is_suite(args.command)
        args.losses = ["the tests were stopped before their end"] if is_unfinished else []
        args.losses += list_kept_caches(args.command, Path.cwd())
        name = "dev" if args.is_dev else "serve"
        args.renewal = f"spanproof {name} --write-baseline FILE -- COMMAND"
        try:
            check_status = check()
        except SpanproofError as error:
            complain(f"spanproof: {error}\n")
            check_status = 2
    if ending.status:
        complain(f"spanproof: {sentence}\n")
    return ending.status or check_status


def _refuse_wrong_output(args: argparse.Namespace) -> None:
    """Before the command runs, since its telemetry would be lost."""
    from spanproof.errors import UsageError

    for name in {args.write_baseline, *(one.path for one in read_outputs(args))} - {"-", None}:
        path = Path(name)
        if path.is_dir() or not os.access(path if path.exists() else path.parent, os.W_OK):
            raise UsageError(f"cannot write {name}", "name a file in a folder that exists")


@contextmanager
def open_endpoint(server: Server) -> Iterator[tuple[dict[str, str], int]]:
    """Yield the environment in which exporters send to the server, and the port that they use."""
    from spanproof.serve import sdk_files, shared_port
    from spanproof.serve.command import point_exporters

    for name in sdk_files.list_diverting(os.environ):
        complain(f"spanproof: {format_warning(sdk_files.describe_dropped(name))}")
    port = shared_port.SharedPort(server.http_url, server.grpc_url)
    try:
        endpoint = f"http://{shared_port.HOST}:{port.port}"
        yield point_exporters(os.environ, endpoint, server.options.access.token), port.port
    finally:
        port.stop()


def list_refusals(status: Status) -> list[str]:
    """What the server did not store, as the predicates of sentences."""
    from spanproof.findings.durations import plural
    from spanproof.serve.replies import Reason
    from spanproof.serve.status import LEFT_OUT

    received, losses = status.received, []
    if n_rejected := sum(received.rejected.values()):
        losses.append(f"rejected {plural(n_rejected, 'item')} with an invalid id or value")
    if n_values := received.repaired_values.get(LEFT_OUT):
        losses.append(f"left out {plural(n_values, 'unreadable value')}")
    return losses + [
        f"refused {plural(n, 'request')} ({reason.replace('_', ' ')})"
        for reason, n in sorted(received.refused_requests.items())
        if n and reason != Reason.PROFILES.label  # no check would read them
    ]


def format_warning(sentence: str) -> str:
    from spanproof.findings.printable import printable

    return f"warning: {printable(sentence, 1000)}\n"
