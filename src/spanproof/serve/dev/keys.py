"""The key with which the probes hash the body of a request (`probe/bodies.py`).

It is never in a store, so whoever gets one cannot try passwords against those hashes.
"""

from __future__ import annotations

import os
import secrets
from contextlib import suppress
from pathlib import Path

from spanproof.probe.bodies import KEY_FILE


def share_key(spool: Path, state: Path | None) -> None:
    """Give the probes a key. The user's `state` folder keeps it, if runs are to be compared."""
    key = secrets.token_hex(16).encode()
    if state:
        with suppress(OSError):  # an earlier run has made it, or none can
            state.mkdir(mode=0o700, parents=True, exist_ok=True)
            _create(state / KEY_FILE, key)
        with suppress(OSError):
            key = (state / KEY_FILE).read_bytes() or key
    _create(spool / KEY_FILE, key)


def _create(path: Path, key: bytes) -> None:
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
        file.write(key)
