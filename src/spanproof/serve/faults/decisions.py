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
from spanproof.serve.faults.tables import StoredFault

NAME: Final = "decisions.json"
VERSION: Final = 1
DECISIONS_MAX: Final = 10_000


class _Versioned(msgspec.Struct):
    version: int


class _File(_Versioned):
    faults: dict[str, Decision]


class Decided:
    """`faults` has the decisions by the id that each fault had then, the oldest first."""

    def __init__(self, faults: dict[str, Decision]) -> None:
        self.faults = faults
        self._names: dict[str, str] = {}  # by identity; not by that of a fault's effects
        self._origins = {one.origin: name for name, one in faults.items() if one.origin}
        for name, decision in faults.items():
            entries = decision.entries
            own = [one for one in entries if name in (one.fingerprint, one.identity)] or entries
            self._names |= {
                e.identity: name for e in entries if e.identity and e.code == own[0].code
            }

    def find_name(self, fault: StoredFault) -> str:
        """A fault that is found anew may get its id from another of its routes."""
        own = [one for one in fault.summary.entries if one.code == fault.summary.description.code]
        identities = [one.identity for one in own]
        # The identity that release 0.3.0 gave a race is its fingerprint.
        identities += (one.fingerprint for one in own if one.code.startswith("replay."))
        renamed = fault.summary.renamed
        identities += (former for one in own for former in renamed.get(one.identity, ()))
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
        names = {self._names.get(one.identity) for one in fault.summary.entries}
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
            lasting.set_aside_unreadable(notify)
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
                self._require_readable(data)
                cached = self._cached = data, Decided(msgspec.json.decode(data, type=_File).faults)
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
