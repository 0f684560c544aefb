"""Runs a user's command with its OpenTelemetry exporters pointed at the server.

https://opentelemetry.io/docs/specs/otel/protocol/exporter/#configuration-options
"""

from __future__ import annotations

import math
import os
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Final, NamedTuple, Protocol
from urllib.parse import quote, urlsplit

from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.guards.stopwatch import Stopwatch, read_family
from spanproof.guards.workers import KEYBOARD_SIGNALS
from spanproof.serve.sdk_files import list_diverting

_FOR_OTHER_SERVER: Final = re.compile(
    r"OTEL_EXPORTER_OTLP_((TRACES|METRICS|LOGS)_)?"
    r"(ENDPOINT|HEADERS|INSECURE|CERTIFICATE|CLIENT_KEY|CLIENT_CERTIFICATE)"
)
_PROXIES: Final = ("all_proxy", "grpc_proxy", "http_proxy", "https_proxy")  # gRPC uses the last
_RELAYED: Final = ("SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2")
# In this time, a command ends by itself if SIGINT went to the whole group. Gunicorn first waits
# 2 s for an open connection. Source: Gunicorn 27, `util.close_graceful`.
_GROUP_S: Final = 4
# On Windows, uvicorn reloads by sending Ctrl-C to the whole console. So only quick presses add up
# there. Source: uvicorn, `BaseReload.restart`.
_PRESSES_S: Final = 1.5 if sys.platform == "win32" else math.inf
# The statuses of a command that Ctrl-C or SIGTERM has ended. The last is Ctrl-C on Windows.
STOPPED: Final = 128 + signal.SIGINT, 128 + signal.SIGTERM, 0xC000013A


class Ending(NamedTuple):
    """A command's exit status, and the signals that this process has received while that ran."""

    status: int
    received: Sequence[int] = ()

    @property
    def has_failed(self) -> bool:
        """A command that was told to stop may end with any status."""
        was_told = signal.SIGINT in self.received or signal.SIGTERM in self.received
        return self.status != 0 and self.status not in STOPPED and not was_told

    def describe(self, program: str) -> str:
        # Windows' codes for crashes are known in this form, such as 0xC0000005.
        shown = f"0x{self.status:X}" if self.status >= 2**31 else self.status
        return f"{printable(Path(program).name)} ended with status {shown}"


def point_exporters(
    environment: Mapping[str, str], endpoint: str, token: str | None
) -> dict[str, str]:
    """The environment in which every OTLP exporter sends to the endpoint, past any proxy."""
    pointed = {k: v for k, v in environment.items() if not _FOR_OTHER_SERVER.fullmatch(k)}
    for name in list_diverting(environment):
        del pointed[name]
    pointed["OTEL_EXPORTER_OTLP_ENDPOINT"] = endpoint
    if token:
        pointed["OTEL_EXPORTER_OTLP_HEADERS"] = "authorization=" + quote(f"Bearer {token}", safe="")
    return pointed | exempt_from_proxy(environment, urlsplit(endpoint).hostname or "")


def exempt_from_proxy(environment: Mapping[str, str], host: str) -> dict[str, str]:
    """Return the variables that have to change so that calls to this host pass no proxy.

    A variable that the user did not set would hide the application's own: Python prefers the lower
    case (`urllib.request.getproxies_environment`), and loaders of `.env` files keep what is set.
    """
    proxies = [name for name, value in environment.items() if value and name.lower() in _PROXIES]
    names = [name for name in ("no_proxy", "NO_PROXY") if name in environment and proxies]
    changed = {}
    for name in names or ["NO_PROXY" if one.isupper() else "no_proxy" for one in proxies]:
        direct = environment.get(name, "")
        if not {"*", host} & {one.strip() for one in direct.split(",")}:
            changed[name] = f"{direct},{host}" if direct else host
    return changed


class Process(Protocol):
    def send_signal(self, number: int, /) -> None: ...
    def kill(self) -> None: ...
    def wait(self) -> int: ...


def start_process(words: Sequence[str], environment: Mapping[str, str]) -> Process:
    if sys.platform == "win32":
        from spanproof.serve.windows.jobs import Job

        return Job(ends_descendants=False).start(words, environment)
    return subprocess.Popen(words, env=environment)  # noqa: S603 - the user's own command


def is_insistent(presses: Sequence[float], within_s: float) -> bool:
    """Whether the last three presses of Ctrl-C, at these times, ask to kill the command."""
    return len(presses) >= 3 and presses[-1] - presses[-3] <= within_s


class _Relay:
    """Handles the signals that arrive while the command runs."""

    def __init__(self, process: Process, *, relays_interrupts: bool) -> None:
        self._process, self._relays_interrupts = process, relays_interrupts
        self.received: list[int] = []
        self._presses: list[float] = []  # when Ctrl-C came
        self.has_ended = threading.Event()

    def handle(self, number: int, _frame: object) -> None:
        number = signal.SIGINT if number in KEYBOARD_SIGNALS else number
        self.received.append(number)
        if number != signal.SIGINT:
            self._process.send_signal(number)
            return
        self._presses.append(time.monotonic())
        if is_insistent(self._presses, _PRESSES_S):
            self._process.kill()
        elif sys.platform == "win32":
            if not self._relays_interrupts and len(self._presses) == 1:
                threading.Thread(target=self._advise_later, daemon=True).start()
        elif self._relays_interrupts and not _is_in_foreground():
            threading.Thread(target=self._interrupt_later, daemon=True).start()

    def _interrupt_later(self) -> None:
        """A second SIGINT would cut short a command that ends slowly on a busy machine."""
        Stopwatch(read_family).wait(_GROUP_S, self.has_ended.is_set)
        if not self.has_ended.is_set():
            self._process.send_signal(signal.SIGINT)

    def _advise_later(self) -> None:
        """On Windows, Ctrl-C does not interrupt a Python program that waits for a lock."""
        if not self.has_ended.wait(_GROUP_S):
            with suppress(OSError):
                os.write(2, b"spanproof: to end the program, press Ctrl-C three times quickly\n")


def run_command(
    words: Sequence[str],
    environment: Mapping[str, str],
    *,
    relays_signals: bool = False,
    start: Callable[[Sequence[str], Mapping[str, str]], Process] = start_process,
    received: list[int] | None = None,
) -> int:
    """Its exit status, as a shell gives it. For the main thread.

    The terminal sends Ctrl-C to the command too, which may then export its last spans; the third
    Ctrl-C kills it. SIGTERM is passed on. With `relays_signals`, so are the signals by which
    servers reload, and a SIGINT that the command does not seem to have got. The number of each
    signal is added to `received`.
    """
    numbers, early = [*KEYBOARD_SIGNALS, signal.SIGTERM], list[int]()
    if relays_signals:
        known = (getattr(signal, name) for name in _RELAYED if hasattr(signal, name))
        numbers += (number for number in known if signal.getsignal(number) != signal.SIG_IGN)
    with ExitStack() as restore:
        for number in numbers:  # a signal during the start must not leave the command behind
            restore.callback(signal.signal, number, before := signal.getsignal(number))
            if before != signal.SIG_IGN:  # which the command inherits
                signal.signal(number, lambda number, _frame: early.append(number))
        try:
            process = start(words, environment)
        except OSError as error:
            raise UsageError(f"cannot run {words[0]}: {error.strerror}") from None
        relay = _Relay(process, relays_interrupts=relays_signals)
        restore.callback(relay.has_ended.set)
        for number in numbers:
            signal.signal(number, relay.handle)
        for sent in early:
            process.send_signal(sent)
        status = process.wait()
    if received is not None:
        received += [*early, *relay.received]
    return status if status >= 0 else 128 - status


def _is_in_foreground() -> bool:
    """Whether a terminal sends its Ctrl-C to this process's whole group."""
    try:
        with Path("/dev/tty").open("rb", buffering=0) as terminal:
            return os.tcgetpgrp(terminal.fileno()) == os.getpgrp()
    except OSError:
        return False
