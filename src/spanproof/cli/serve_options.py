"""The options of `spanproof serve`, and how they are read."""

from __future__ import annotations

import argparse
import os
import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli import check
from spanproof.cli.options import byte_count, rows, seconds
from spanproof.cli.own_checks import guard_output
from spanproof.guards.text import decode

if TYPE_CHECKING:
    from spanproof.serve.access import Access
    from spanproof.serve.judge.options import JudgeOptions
    from spanproof.serve.server import ServerOptions

_Add = Callable[..., None]

DIRECTORY: Final = "spanproof-data"
TOKEN_VARIABLE: Final = "SPANPROOF_TOKEN"  # noqa: S105 - its name
WEBHOOK_VARIABLE: Final = "SPANPROOF_WEBHOOK"
WITHOUT_COMMAND: Final = (  # the options that only a lasting server has
    "max_size", "max_age", "quiet_time", "webhook", "no_check", "tls_cert", "tls_key",
    "tls_client_ca", "webhook_states",
)  # fmt: skip
_TOKEN_BYTES_MAX: Final = 4096
_SECONDS: Final = {"s": 1, "m": 60, "h": 3600, "d": 86400}


def add_server_options(parser: argparse.ArgumentParser, *, is_temporary: bool = False) -> None:
    """A temporary server, which always has a command, lacks those of WITHOUT_COMMAND."""

    def open_group(title: str) -> _Add:
        group = parser.add_argument_group(title)

        def add(flag: str, **settings: Any) -> None:
            name = flag.removeprefix("--").replace("-", "_")
            if is_temporary and name in WITHOUT_COMMAND:
                parser.set_defaults(**{name: None})
            else:
                group.add_argument(flag, **settings)

        return add

    _add_network(open_group("network"), is_temporary=is_temporary)
    _add_store(open_group("store"), is_temporary=is_temporary)
    _add_live_checks(open_group("checks while the server runs"))


def _add_network(add: _Add, *, is_temporary: bool) -> None:
    http, grpc = ("this folder's own port", "a free port") if is_temporary else (4318, 4317)
    add(
        "--http",
        metavar="HOST:PORT",
        help=f"the address of OTLP/HTTP, the page and the API (default: {http} on loopback)",
    )
    add(
        "--grpc",
        metavar="HOST:PORT",
        help=f"the address of OTLP/gRPC (default: {grpc} on loopback)",
    )
    add(
        "--token-file",
        metavar="FILE",
        help=f"require the bearer token in FILE from every client (default: ${TOKEN_VARIABLE})",
    )
    add("--tls-cert", metavar="FILE", help="serve TLS with this certificate chain (PEM)")
    add("--tls-key", metavar="FILE", help="the private key of --tls-cert (PEM)")
    add("--tls-client-ca", metavar="FILE", help="require client certificates that this CA signed")
    add(
        "--insecure",
        action="store_true",
        help="listen beyond loopback without a token or client certificates: anyone who reaches "
        "the ports can send and read telemetry",
    )
    add(
        "--allow-host",
        metavar="NAME",
        action="append",
        default=[],
        help="serve the page and the API under this host name too; may be repeated",
    )
    add(
        "--allow-origin",
        metavar="ORIGIN",
        action="append",
        default=[],
        help="accept requests from web pages of this origin, such as http://127.0.0.1:3000; may "
        "be repeated",
    )
    add(
        "--max-request",
        type=byte_count,
        metavar="SIZE",
        default=64 << 20,
        help="the largest request, before and after unpacking (default: 64M)",
    )
    add(
        "--max-connections",
        type=rows,
        metavar="N",
        help="the most connections to each port and address at one time (default: 400)",
    )


def _add_store(add: _Add, *, is_temporary: bool) -> None:
    usual = "" if is_temporary else f"{DIRECTORY}; with a command, "
    add(
        "--data",
        metavar="DIR",
        help=f"the directory for telemetry and findings (default: {usual}a temporary one)",
    )
    add(
        "--max-size",
        type=_parse_size,
        metavar="SIZE",
        help="delete the oldest telemetry beyond this size on disk; the store remembers it "
        "(default for a new store: 4GB)",
    )
    add(
        "--max-age",
        type=_parse_age,
        metavar="AGE",
        help="delete telemetry older than this, such as 90m, 12h or 30d; the store remembers it "
        "(default for a new store: 7d)",
    )
    add(
        "--segment-size",
        type=byte_count,
        metavar="SIZE",
        default=64 << 20,
        help="compress and index the log each time it reaches this size (default: 64M)",
    )


def _add_live_checks(add: _Add) -> None:
    add(
        "--quiet-time",
        type=seconds,
        metavar="SECONDS",
        help="check a trace when its root has arrived, and then no span for this long (default: 7)",
    )
    add(
        "--webhook",
        metavar="URL",
        help=f"post each new finding to URL as JSON (default: ${WEBHOOK_VARIABLE})",
    )
    add(
        "--webhook-states",
        action="store_true",
        help="also post a finding when its state changes, as to not seen or regressed",
    )
    add("--no-check", action="store_true", help="only store telemetry and answer queries")


def _parse_size(text: str) -> int:
    from spanproof.errors import UsageError
    from spanproof.scale.options import parse_size

    if text.strip()[-1:].isalpha():  # "4" for "4GB" would delete all that is stored
        with suppress(UsageError):
            return parse_size(text)
    raise argparse.ArgumentTypeError(f"{text!r} is not a size, such as 500MB or 4GB")


def _parse_age(text: str) -> float:
    found = re.fullmatch(r"([0-9]{1,9}(?:\.[0-9]+)?) ?([smhd])", text.lower())
    if not found or not float(found[1]):
        raise argparse.ArgumentTypeError(f"{text!r} is not an age, such as 90m, 12h or 30d")
    return float(found[1]) * _SECONDS[found[2]]


def read_server_options(args: argparse.Namespace, directory: Path) -> ServerOptions:
    """For a command, ports are free ones and nothing is deleted or checked before its end."""
    from spanproof.formats.store.limits import choose_limits
    from spanproof.formats.store.retention import Retention
    from spanproof.serve.access import parse_address
    from spanproof.serve.protocol import Limits
    from spanproof.serve.server import ServerOptions

    if args.command:
        http, grpc, retention = "127.0.0.1:0", "127.0.0.1:0", Retention(None, None)
    else:
        http, grpc = "localhost:4318", "localhost:4317"
        retention = choose_limits(directory, Retention(args.max_size, args.max_age))
    judging = read_judge_options(args)  # with a command too, to refuse a mistake before it runs
    limits = Limits(max_request_bytes=args.max_request)
    return ServerOptions(
        directory=directory,
        http=parse_address(args.http or http),
        grpc=parse_address(args.grpc or grpc),
        access=_read_access(args),
        limits=replace(limits, max_connections=args.max_connections or limits.max_connections),
        retention=retention,
        segment_bytes=args.segment_size,
        judging=None if args.command or args.no_check else judging,
        config=args.config,
        mode="dev" if args.command else "serve",
    )


def read_judge_options(args: argparse.Namespace) -> JudgeOptions:
    from spanproof.report.plan import make_plan
    from spanproof.serve.judge.options import BUDGET, JudgeOptions

    with guard_output(args):
        plan = make_plan(args.config, **check.read_plan_options(args))
    options = JudgeOptions(plan=plan, config=args.config, budget=args.budget or BUDGET)
    if args.quiet_time:
        rootless = max(options.rootless, args.quiet_time)
        options = replace(options, quiet=args.quiet_time, rootless=rootless)
    return options


def _read_access(args: argparse.Namespace) -> Access:
    from spanproof.errors import UsageError
    from spanproof.serve.access import Access, Tls

    tls = None
    if args.tls_cert or args.tls_key or args.tls_client_ca:
        if not (args.tls_cert and args.tls_key):
            raise UsageError("TLS needs both --tls-cert and --tls-key")
        authority = Path(args.tls_client_ca) if args.tls_client_ca else None
        tls = Tls(Path(args.tls_cert), Path(args.tls_key), authority)
    return Access(
        token=_read_token(args.token_file),
        allowed_hosts=tuple(args.allow_host),
        allowed_origins=tuple(args.allow_origin),
        tls=tls,
        insecure=args.insecure,
    )


def _read_token(file: str | None) -> str | None:
    from spanproof.errors import UsageError

    if file is None:
        source, text = f"${TOKEN_VARIABLE}", os.environ.get(TOKEN_VARIABLE)
        if text is None:
            return None
    else:
        try:
            with Path(file).open("rb") as opened:
                source, text = file, decode(opened.read(4 * (_TOKEN_BYTES_MAX + 2)))  # of any width
        except OSError as error:
            raise UsageError(f"cannot read the token in {file}: {error.strerror}") from None
    if len(text) > _TOKEN_BYTES_MAX:
        raise UsageError(f"{source} is too long for a token")
    return text.strip()
