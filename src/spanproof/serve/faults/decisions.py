"""The faults that users have resolved or muted.

They have a file of their own, since they cannot be found again by checking the stored spans. The
server writes it, and the checking process reads it.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from spanproof.errors import UsageError
from spanproof.formats.store import disk
from spanproof.serve.faults.states import Decision

NAME: Final = "decisions.json"
VERSION: Final = 1
DECISIONS_MAX: Final = 10_000


class _Versioned(msgspec.Struct):
    version: int


class _File(_Versioned):
    faults: dict[str, Decision]


class Decisions:
    """Thread-safe. Raises OSError, and UsageError for a file that is newer or unreadable."""

    def __init__(self, directory: Path) -> None:
        self._path, self._lock = directory.absolute() / NAME, threading.Lock()
        self._cached: tuple[bytes, dict[str, Decision]] = b"", {}

    def read(self) -> dict[str, Decision]:
        """By fault, the oldest first."""
        try:
            data = self._path.read_bytes()
        except FileNotFoundError:
            return {}
        if (cached := self._cached)[0] != data or not data:
            try:
                self._require_readable(data)
                cached = self._cached = data, msgspec.json.decode(data, type=_File).faults
            except msgspec.DecodeError as error:
                hint = "mend or delete it; the next start sets it aside"
                raise UsageError(f"cannot read {self._path}: {error}", hint) from None
        return cached[1]

    def record(self, fault: str, decision: Decision | None) -> None:
        """None undoes it. The file is durable when this returns."""
        with self._lock:
            faults = {name: one for name, one in self.read().items() if name != fault}
            if decision:
                faults[fault] = decision
            if len(faults) > DECISIONS_MAX:  # a mute is kept longer, since it may go on
                del faults[min(faults, key=lambda name: faults[name].state == "muted")]
            partial = self._path.with_suffix(".partial")
            with partial.open("wb") as file:
                file.write(msgspec.json.format(msgspec.json.encode(_File(VERSION, faults))))
                file.flush()
                disk.sync_file(file.fileno())
            partial.replace(self._path)
            disk.sync_directory(self._path.parent)

    def set_aside_unreadable(self, notify: Callable[[str], None]) -> None:
        """For a server's start. Raises UsageError only for a newer file."""
        with suppress(OSError, msgspec.DecodeError):
            self._require_readable(self._path.read_bytes())
        try:
            self.read()
        except (UsageError, OSError):
            with suppress(OSError):
                aside = self._path.replace(self._path.with_suffix(".unreadable"))
                notify(f"{NAME} was set aside as {aside.name}: no finding is resolved or muted")

    def _require_readable(self, data: bytes) -> None:
        if msgspec.json.decode(data, type=_Versioned).version > VERSION:
            raise UsageError(f"{self._path} was written by a newer spanproof", "upgrade spanproof")
