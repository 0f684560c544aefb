"""Runs a user's command with its OpenTelemetry exporters pointed at the server.

https://opentelemetry.io/docs/specs/otel/protocol/exporter/#configuration-options
"""

from __future__ import annotations

import re
import signal
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from typing import Final
from urllib.parse import quote, urlsplit

from spanproof.errors import UsageError

_FOR_OTHER_SERVER: Final = re.compile(
    r"OTEL_EXPORTER_OTLP_((TRACES|METRICS|LOGS)_)?"
    r"(ENDPOINT|HEADERS|INSECURE|CERTIFICATE|CLIENT_KEY|CLIENT_CERTIFICATE)"
)


def point_exporters(
    environment: Mapping[str, str], endpoint: str, token: str | None
) -> dict[str, str]:
    """The environment in which every OTLP exporter sends to the endpoint, past any proxy."""
    pointed = {k: v for k, v in environment.items() if not _FOR_OTHER_SERVER.fullmatch(k)}
    pointed["OTEL_EXPORTER_OTLP_ENDPOINT"] = endpoint
    if token:
        pointed["OTEL_EXPORTER_OTLP_HEADERS"] = "authorization=" + quote(f"Bearer {token}", safe="")
    for name in ("no_proxy", "NO_PROXY"):
        direct = environment.get(name) or environment.get(name.swapcase())
        if direct != "*":
            pointed[name] = ",".join(filter(None, (direct, urlsplit(endpoint).hostname)))
    return pointed


def run_command(words: Sequence[str], environment: Mapping[str, str]) -> int:
    """Its exit status, as a shell gives it. For the main thread.

    The terminal sends Ctrl-C to the command too, which may then export its last spans; the third
    Ctrl-C kills it. SIGTERM is passed on.
    """
    try:
        process = subprocess.Popen(words, env=environment)  # noqa: S603 - the user's own command
    except OSError as error:
        raise UsageError(f"cannot run {words[0]}: {error.strerror}") from None
    n_interrupts = 0

    def interrupt(_number: int, _frame: object) -> None:
        nonlocal n_interrupts
        n_interrupts += 1
        if n_interrupts >= 3:
            process.kill()

    with process, ExitStack() as restore:
        handlers = {signal.SIGINT: interrupt, signal.SIGTERM: lambda *_: process.terminate()}
        for number, handler in handlers.items():
            restore.callback(signal.signal, number, signal.signal(number, handler))
        status = process.wait()
    return status if status >= 0 else 128 - status
