"""The faults that users have resolved or muted.

They have a file of their own, since they cannot be found again by checking the stored spans. The
server writes it, and the checking process reads it.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import suppress
from itertools import chain
from pathlib import Path
from typing import Final

import msgspec

from spanproof.errors import UsageError
from spanproof.formats.store import disk
from spanproof.serve.faults.leftovers import convert_decisions
from spanproof.serve.faults.states import Decision
from spanproof.serve.faults.tables import StoredFault

NAME: Final = "decisions.json"
VERSION: Final = 2
DECISIONS_MAX: Final = 10_000


class _Versioned(msgspec.Struct):
    version: int


class _File(_Versioned):
    faults: dict[str, Decision]


class Decided:
    """`faults` has the decisions by the id that each fault had then, the oldest first."""

    def __init__(self, faults: dict[str, Decision]) -> None:
        self.faults = faults
        self._names = {  # by identity; not by that of a fault's effects
            entry.identity: name
            for name, decision in faults.items()
            for entry in decision.entries
            if entry.code == decision.code
        }
        self._origins = {one.origin: name for name, one in faults.items() if one.origin}

    def find_name(self, fault: StoredFault) -> str:
        """A fault that is found anew may get its id from another of its routes."""
        identities = chain(*fault.summary.identify_series())
        earlier = (self._names[one] for one in identities if one in self._names)
        name = fault.id if fault.id in self.faults else next(earlier, fault.id)
        origin = fault.summary.description.origin
        is_taken = origin and name in self.faults and self.faults[name].origin
        return self._origins.get(origin, origin if is_taken else name)

    def find(self, fault: StoredFault) -> Decision | None:
        """An origin may join loops that were muted one by one, so their mutes count together."""
        decision = self.faults.get(self.find_name(fault))
        if decision is None or decision.state != "muted" or decision.covers(fault.summary):
            return decision
        names = set(map(self._names.get, chain(*fault.summary.identify_series())))
        others = (self.faults[name] for name in names if name)
        entries = [entry for one in others if one.state == "muted" for entry in one.entries]
        return msgspec.structs.replace(decision, entries=decision.entries + entries)


class Decisions:
    """Thread-safe. Raises OSError, and UsageError for a file that is newer or unreadable."""

    def __init__(self, directory: Path) -> None:
        self._path, self._lock = directory.absolute() / NAME, threading.Lock()
        self._cached = b"", Decided({})
        self._remember: Callable[[str, Decision | None], None] | None = None

    def share_mutes(self, folder: Path, notify: Callable[[str], None]) -> None:
        """Take over the mutes in a folder that outlasts this store, and keep new ones there too."""
        lasting = Decisions(folder)

        def remember(fault: str, decision: Decision | None) -> None:
            mute = decision if decision and decision.state == "muted" else None
            try:
                if mute or fault in lasting.read().faults:
                    folder.mkdir(disk.FOLDER_MODE, parents=True, exist_ok=True)
                    lasting.record(fault, mute)
            except (UsageError, OSError) as error:
                notify(f"this change of a mute lasts only until `dev` ends: {error}")

        try:
            lasting.prepare(notify)
            if mutes := lasting.read().faults:
                self._write(mutes)
        except (UsageError, OSError) as error:
            notify(f"the mutes of earlier runs cannot be read: {error}")
        self._remember = remember

    def read(self) -> Decided:
        try:
            data = self._path.read_bytes()
        except FileNotFoundError:
            return Decided({})
        if (cached := self._cached)[0] != data or not data:
            try:
                cached = self._cached = data, Decided(self._decode(data))
            except msgspec.DecodeError as error:
                hint = "mend or delete it; the next start sets it aside"
                raise UsageError(f"cannot read {self._path}: {error}", hint) from None
        return cached[1]

    def record(self, fault: str, decision: Decision | None) -> None:
        """None undoes it. The file is durable when this returns."""
        with self._lock:
            faults = {name: one for name, one in self.read().faults.items() if name != fault}
            if decision:
                faults[fault] = decision
            if len(faults) > DECISIONS_MAX:  # a mute is kept longer, since it may go on
                del faults[min(faults, key=lambda name: faults[name].state == "muted")]
            self._write(faults)
            if self._remember:
                self._remember(fault, decision)

    def _write(self, faults: dict[str, Decision]) -> None:
        partial = self._path.with_suffix(".partial")
        with open(partial, "wb", opener=disk.open_private) as file:
            file.write(msgspec.json.format(msgspec.json.encode(_File(VERSION, faults))))
            file.flush()
            disk.sync_file(file.fileno())
        partial.replace(self._path)
        disk.sync_directory(self._path.parent)

    def prepare(self, notify: Callable[[str], None]) -> None:
        """For a server's start: migrate an older file, and set aside an unreadable one.

        Raises UsageError only for a newer file.
        """
        with suppress(OSError, msgspec.DecodeError):
            if self._read_version(data := self._path.read_bytes()) < VERSION:
                self._write(self._decode(data))
        try:
            self.read()
        except (UsageError, OSError):
            with suppress(OSError):
                aside = self._path.replace(self._path.with_suffix(".unreadable"))
                notify(f"{NAME} was set aside as {aside.name}: no finding is resolved or muted")

    def _decode(self, data: bytes) -> dict[str, Decision]:
        if self._read_version(data) < VERSION:
            return convert_decisions(data, self._path.parent)
        return msgspec.json.decode(data, type=_File).faults

    def _read_version(self, data: bytes) -> int:
        if (version := msgspec.json.decode(data, type=_Versioned).version) > VERSION:
            raise UsageError(f"{self._path} was written by a newer spanproof", "upgrade spanproof")
        return version
