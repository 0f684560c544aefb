"""Starts the processes in which the server checks and compares telemetry."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Sequence
from typing import Final

KEYBOARD_SIGNALS: Final = {signal.SIGINT, getattr(signal, "SIGBREAK", signal.SIGINT)}
"""Those of Ctrl-C and of Windows' Ctrl-Break, which reach all processes in a terminal."""


def ignore_keyboard() -> None:
    for number in KEYBOARD_SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def start_child(command: Sequence[str], *, is_urgent: bool = False) -> subprocess.Popen[bytes]:
    """A new interpreter, which inherits neither the store's lock nor the server's sockets."""
    flags = 0
    if sys.platform == "win32":  # in a group of its own, Ctrl-C misses it even while it starts
        flags = subprocess.CREATE_NEW_PROCESS_GROUP
        flags |= 0 if is_urgent else subprocess.BELOW_NORMAL_PRIORITY_CLASS
    return subprocess.Popen(  # noqa: S603 - a fixed command
        command,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        env=os.environ | {"PYTHONPATH": os.pathsep.join(filter(None, sys.path))},
        creationflags=flags,
    )
