"""`spanproof serve [-- COMMAND…]`: receive telemetry, store it and check it."""

from __future__ import annotations

import argparse
import os
import signal
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

from spanproof.cli import check, options, serve_options, usage
from spanproof.cli.command_runs import (
    format_warning,
    list_refusals,
    open_endpoint,
    require_server,
    run_and_check,
)

if TYPE_CHECKING:
    from spanproof.formats.store.retention import Retention
    from spanproof.serve.access import Address
    from spanproof.serve.command import Ending
    from spanproof.serve.faults.findings import StoredFinding
    from spanproof.serve.printing import Printer
    from spanproof.serve.server import Server
    from spanproof.serve.status import Status
    from spanproof.serve.webhook import Webhook

_ONLY_WITH_COMMAND: Final = (
    "output", "format", "all", "fail_on", "write_baseline", "engine", "memory", "parts", "master",
    "spill", "also", "source_root",
)  # fmt: skip
_HOST: Final = "THIS_HOST"

_EPILOG: Final = """\
Every command that reads files also reads the directory, even while the server runs:
  spanproof check spanproof-data -o report.html

Exit status: 0 after Ctrl-C or SIGTERM, 2 if the server cannot start. With a command: its status \
if it failed, else that of `check`.
"""


def parser() -> argparse.ArgumentParser:
    parser = usage.CommandParser(
        "program",
        is_required=False,
        prog="spanproof serve",
        usage="%(prog)s [options] [-- COMMAND…]",
        description="Receive OpenTelemetry traces, metrics and logs over OTLP, store them, and "
        "print each new finding and each change of its state. Jaeger's API answers queries.\n\n"
        "With -- COMMAND, run the command with its exporter pointed at a temporary server, and "
        "then print the report of `check`.",
        epilog=_EPILOG,
    )
    serve_options.add_server_options(parser)
    check.add_report_options(parser)
    return parser


def run(args: argparse.Namespace) -> int:
    require_server("serve")
    _refuse_unused_options(args)
    if args.command:
        return run_and_check(args, partial(_receive_from_command, args))
    return _serve(args)


def _refuse_unused_options(args: argparse.Namespace) -> None:
    from spanproof.errors import UsageError

    defaults = parser()
    for name in serve_options.WITHOUT_COMMAND if args.command else _ONLY_WITH_COMMAND:
        if getattr(args, name) != defaults.get_default(name):
            flag = "--" + name.replace("_", "-")
            if args.command:
                raise UsageError(f"{flag} cannot be used with a command")
            hint = f"add -- COMMAND, or use it with `spanproof check {serve_options.DIRECTORY}`"
            raise UsageError(f"{flag} is for the report at the end of a command", hint)


def _serve(args: argparse.Namespace) -> int:
    """Serve until Ctrl-C or SIGTERM."""
    from spanproof.errors import UsageError
    from spanproof.serve.printing import Printer
    from spanproof.serve.server import Server

    options.report_config(args)
    chosen = serve_options.read_server_options(args, Path(args.data or serve_options.DIRECTORY))
    url = args.webhook or os.environ.get(serve_options.WEBHOOK_VARIABLE)
    if args.webhook_states and not url:
        raise UsageError("--webhook-states needs a webhook", "add --webhook URL")
    printer = Printer()

    def warn(sentence: str) -> None:
        printer.print(sys.stderr, format_warning(sentence))

    with ExitStack() as stack:
        stack.callback(printer.close)
        webhook = None
        if url:
            from spanproof.serve.webhook import Webhook  # it loads urllib3

            webhook = Webhook(url, warn)
            stack.callback(webhook.close)
        signals = _collect_signals(stack)
        announce, announce_change = _make_announcers(printer, webhook, args.webhook_states)
        with Server(chosen, announce, warn, announce_change) as server:
            if not args.quiet:
                printer.print(sys.stdout, _describe_start(server))
            if not chosen.retention.max_bytes:
                warn("the store has no limit on its size, and can fill the disk; set --max-size")
            while not signals:
                time.sleep(0.1)
            status = server.read_status()
        if not args.quiet:
            printer.print(sys.stderr, _describe_end(status, chosen.directory))
    return 0


def _make_announcers(
    printer: Printer, webhook: Webhook | None, sends_states: bool
) -> tuple[Callable[[StoredFinding], None], Callable[[StoredFinding], None]]:
    """Return the listeners for a new finding, and for a change of a finding's state."""
    from spanproof.serve.announcing import format_change, format_line, needs_line

    minor: set[str] = set()

    def print_line(line: str) -> None:
        printer.print(sys.stdout, f"{time.strftime('%H:%M:%S')} {line}\n")

    def announce(finding: StoredFinding) -> None:
        """A fault comes again if it was minor at first, and is no longer."""
        if webhook and finding.fingerprint not in minor:
            webhook.send(format_line(finding), finding)
        if finding.harm == "minor":
            minor.add(finding.fingerprint)
        if needs_line(finding):
            print_line(format_line(finding))

    def announce_change(finding: StoredFinding) -> None:
        if webhook and sends_states:
            webhook.send(format_change(finding), finding)
        if finding.harm != "minor":
            print_line(format_change(finding))

    return announce, announce_change


def _collect_signals(stack: ExitStack) -> list[int]:
    """Return the signals that ask the server to stop. The list grows until `stack` ends."""
    from spanproof.guards.workers import KEYBOARD_SIGNALS

    signals: list[int] = []  # no Event: a second signal could interrupt the holder of its lock
    for number in (*KEYBOARD_SIGNALS, signal.SIGTERM):
        previous = signal.signal(number, lambda received, _frame: signals.append(received))
        stack.callback(signal.signal, number, previous)
    return signals


def _describe_start(server: Server) -> str:
    from spanproof.findings.printable import shell_line
    from spanproof.findings.shells import format_assignment, guess_shell

    chosen = server.options
    http, grpc = _name_door(server.http_url, chosen.http), _name_door(server.grpc_url, chosen.grpc)
    variables = {"ENDPOINT": http, "PROTOCOL": "http/protobuf"}
    if chosen.access.token:
        variables["HEADERS"] = "authorization=Bearer%20YOUR_TOKEN"
    lines = [
        "spanproof is receiving OTLP. Start your services with:",
        "",
        *(
            f"  {format_assignment(f'OTEL_EXPORTER_OTLP_{name}', value, guess_shell())}"
            for name, value in variables.items()
        ),
        "",
        f"gRPC:  {grpc}",
        f"page:  {server.http_url}/",
        f"store: {shell_line(str(chosen.directory))} ({_describe_retention(chosen.retention)})",
    ]
    if chosen.http.is_loopback and chosen.grpc.is_loopback:
        lines.append(
            "Only this machine can connect. For containers: --http 0.0.0.0:4318 "
            "--grpc 0.0.0.0:4317 --token-file FILE"
        )
    if chosen.http.is_everywhere or chosen.grpc.is_everywhere:
        lines.append(f"Replace {_HOST} with the address at which a sender reaches this machine.")
    appearing = "New findings appear below. " if chosen.judging else ""
    return "\n".join([*lines, f"{appearing}Ctrl-C stops the server.", "", ""])


def _name_door(local_url: str, address: Address) -> str:
    """Return its URL for senders. Behind a port mapping or a NAT, only the user knows the host."""
    if not address.is_everywhere:
        return local_url
    return f"{local_url.partition(':')[0]}://{_HOST}:{local_url.rpartition(':')[2]}"


def _describe_retention(retention: Retention) -> str:
    from spanproof.findings.durations import duration, plural
    from spanproof.scale.options import format_size

    size = "any amount"
    if retention.max_bytes:
        size = f"up to {format_size(retention.max_bytes)}"
    if not retention.max_age:
        return f"keeps {size}, of any age"
    days, rest = divmod(retention.max_age, 86400)
    age = duration(round(retention.max_age * 1e9)) if rest else plural(int(days), "day")
    return f"keeps {size}, for {age}"


def _describe_end(status: Status, directory: Path) -> str:
    from spanproof.findings.durations import plural
    from spanproof.findings.printable import shell_line

    text = f"stopped after receiving {plural(status.received.accepted.get('traces', 0), 'span')}"
    if status.checking and status.checking.spans_waiting:
        text += f"; the next start checks the last {status.checking.spans_waiting:,}"
    if status.stored.bytes:
        text += f"\nfull report: {shell_line('spanproof', 'check', str(directory))}"
    return text + "\n"


def _receive_from_command(
    args: argparse.Namespace, directory: Path, temporary: Path, _until_end: ExitStack
) -> tuple[Ending, Callable[[], int]]:
    from spanproof.cli.terminal import complain
    from spanproof.serve.build_caches import force_tasks, force_wireit
    from spanproof.serve.command import Ending, run_command
    from spanproof.serve.server import Server

    chosen, received = serve_options.read_server_options(args, directory), list[int]()
    with (
        Server(chosen, lambda _: None, lambda text: complain(format_warning(text))) as server,
        open_endpoint(server) as (environment, _port),
    ):
        words, forced = force_tasks(args.command, force_wireit(environment, Path.cwd()), temporary)
        status = run_command(words, forced, received=received)
    return Ending(status, received), partial(_check_received, args, server.read_status())


def _check_received(args: argparse.Namespace, status: Status) -> int:
    """Run `check`. What the server did not store is named in the report, and is no pass."""
    from spanproof.errors import UsageError
    from spanproof.serve.sdk_files import describe_dropped, list_diversions, list_diverting

    accepted, losses = status.received.accepted, list_refusals(status)
    diversions = list_diversions(args.command, os.environ)
    if not (any(accepted.values()) or args.failure):
        raise UsageError(
            f"{args.command[0]} sent no usable telemetry: the server {' and '.join(losses)}"
            if losses
            else f"{args.command[0]} sent no telemetry, so nothing was checked",
            "; ".join([*diversions, *map(describe_dropped, list_diverting(os.environ))])
            or "it needs an SDK that exports to OTEL_EXPORTER_OTLP_ENDPOINT and is shut down "
            "before it exits; for Python, Node or Java without one, use `spanproof dev`",
        )
    args.losses += [f"the server {loss}" for loss in losses] + diversions
    if not accepted.get("traces"):
        args.losses.append("no span arrived: tracing may be off, or sampling may drop every trace")
    return check.run(args)
