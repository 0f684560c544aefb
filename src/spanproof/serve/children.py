"""Starts the processes in which the server checks and compares telemetry."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Sequence


def start_child(command: Sequence[str], *, is_urgent: bool = False) -> subprocess.Popen[bytes]:
    """A new interpreter, which inherits neither the store's lock nor the server's sockets."""
    return subprocess.Popen(  # noqa: S603 - a fixed command
        command,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        env=os.environ | {"PYTHONPATH": os.pathsep.join(filter(None, sys.path))},
        creationflags=getattr(subprocess, "BELOW_NORMAL_PRIORITY_CLASS", 0) * (not is_urgent),
    )
