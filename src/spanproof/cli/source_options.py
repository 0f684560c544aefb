"""The options that name a backend and its credentials, and those that select traces."""

from __future__ import annotations

import argparse
from typing import TYPE_CHECKING, Any, Final

from spanproof.cli.options import add_config, seconds

if TYPE_CHECKING:
    from spanproof.formats.filter import Filter

_OPERANDS: Final = ("paths", "operands")
_PATH_ENDS: Final = ("root", "last")


class _From(argparse.Action):
    """With a backend, no file is needed."""

    def __call__(self, parser: Any, namespace: Any, value: Any, _option: Any = None) -> None:
        namespace.backends = [*namespace.backends, value]
        for action in parser._actions:  # noqa: SLF001 - argparse has no public list
            action.required &= action.dest not in _OPERANDS


class _Until(argparse.Action):
    """In `critical-path` and `draw`, two words say where the critical path ends instead."""

    def __call__(self, _parser: Any, namespace: Any, value: Any, _option: Any = None) -> None:
        is_path_end = value in _PATH_ENDS and namespace.until is not None
        setattr(namespace, "until" if is_path_end else "until_time", value)


def add_path_end(parser: argparse.ArgumentParser, text: str) -> None:
    """`--until root|last`, before `add_sources`, which then shares this option."""
    parser.add_argument(
        "--until",
        action=_Until,
        metavar="root|last|TIME",
        default="root",
        help=f"{text}; a TIME selects traces, as with --since",
    )


def add_sources(parser: argparse.ArgumentParser) -> None:
    """After the operands. `bind_sources` and `read_filter` read these options."""
    parser.set_defaults(backends=(), until_time=None)
    group = parser.add_argument_group("backends and filters")
    if any(action.dest in _OPERANDS for action in parser._actions):  # noqa: SLF001 - likewise
        group.add_argument(
            "--from",
            action=_From,
            dest="backends",
            default=(),
            metavar="SOURCE",
            help="fetch traces from jaeger=URL, tempo=URL, zipkin=URL, clickhouse=URL, or a source "
            "that the settings name",
        )
        if not any("--config" in action.option_strings for action in parser._actions):  # noqa: SLF001 - likewise
            add_config(group)
    for option, what in (("service", "of this service"), ("operation", "of this name")):
        group.add_argument(
            f"--{option}",
            action="append",
            default=[],
            metavar="NAME",
            help=f"use only the traces with a span {what}, each whole; may be repeated",
        )
    group.add_argument(
        "--since",
        metavar="TIME",
        help="use only the traces with a span that starts from then on: 14:05, "
        "2026-03-01T14:05+02:00 or 10m; UTC unless an offset is given (default for a backend: 1h)",
    )
    if parser.get_default("until") is None:
        group.add_argument("--until", action=_Until, metavar="TIME", help="and before this time")
    group.add_argument("--query", metavar="TRACEQL", help="ask Tempo for the traces that match")
    for option, metavar, text in (
        ("token-env", "VARIABLE", "send the bearer token that this environment variable holds"),
        ("token-file", "SECRET", "send the bearer token that this file holds"),
        ("header-file", "HEADERS", "send the headers of this file, a 'Name: value' in each line"),
    ):
        group.add_argument(f"--{option}", metavar=metavar, help=text)
    group.add_argument(
        "--header-env",
        action="append",
        default=[],
        metavar="NAME=VARIABLE",
        help="send this header with the value of an environment variable; may be repeated",
    )
    group.add_argument(
        "--http-timeout",
        type=seconds,
        metavar="SECONDS",
        help="how long a server may be silent (default: 30)",
    )


def read_filter(args: argparse.Namespace) -> Filter | None:
    if "since" not in args:
        return None
    times = {"since": args.since, "until": args.until_time}
    if not (args.service or args.operation or args.query) and set(times.values()) == {None}:
        return None
    from spanproof.formats.filter import Filter

    return Filter(service=args.service, operation=args.operation, query=args.query or "", **times)


def bind_sources(args: argparse.Namespace) -> None:
    """Put the backends before the files, and give every URL its credentials. Raises UsageError."""
    if config := getattr(args, "config", None):  # a mistake in it shows even without --from
        from spanproof.recording.settings import settings

        settings(config)
    secrets = (args.token_env, args.token_file, args.header_env or None, args.header_file)
    has_secrets = any(each is not None for each in secrets)
    inputs = {
        name: value
        for name in (*_OPERANDS, "before", "during", "a", "b")
        if (value := getattr(args, name, None))
    }
    paths = [path for value in inputs.values() for path in _list(value)]
    if not (args.backends or has_secrets or any("://" in path for path in paths)):
        return
    from dataclasses import replace

    from spanproof.cli.progress import doing
    from spanproof.errors import UsageError
    from spanproof.guards.urls import BACKENDS, Remote
    from spanproof.recording.remotes import Credentials, remote

    header_env = dict(text.partition("=")[::2] for text in args.header_env)
    headers = Credentials(*secrets[:2], header_env, args.header_file).read_headers()
    origins = set()

    def bind(path: str) -> Remote:
        bound = remote(path, headers=headers, timeout=args.http_timeout, config=config)
        assert isinstance(bound, Remote)
        origins.add(bound.url.origin)
        return Remote(replace(bound.url, progress=doing))

    for name, value in inputs.items():
        bound = [bind(path) if isinstance(path, Remote) else path for path in _list(value)]
        setattr(args, name, bound if isinstance(value, list) else bound[0])
    if backends := [bind(text) for text in args.backends]:
        if not all(each.url.backend for each in backends):
            hint = (
                f"write KIND=URL, where KIND is {', '.join(BACKENDS)}; a file's URL needs no --from"
            )
            raise UsageError("--from needs the kind of backend", hint)
        name = next(name for name in _OPERANDS if name in args)
        setattr(args, name, [*backends, *(getattr(args, name) or ())])
    if has_secrets and len(origins) != 1:
        raise UsageError(
            f"credentials need exactly one host, but {len(origins)} are named",
            "add a URL or --from; for several hosts, name each source in the settings",
        )


def _list(value: str | list[str]) -> list[str]:
    return value if isinstance(value, list) else [value]
