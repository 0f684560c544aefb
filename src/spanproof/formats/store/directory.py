"""The names in a store's directory, and its format version.

    FORMAT                     the version, as a number
    LOCK                       locked by the process that writes
    .gitignore                 keeps the store out of a repository
    limits-BYTES-MILLISECONDS  its `Retention`; 0 is no limit
    NUMBER-MARKER.log          records as they came; only the highest number is appended to
    NUMBER-MARKER.segment      a sealed log
    evicted-END-SPANS-BYTES-UNTIL   the totals of `Evicted`
    written-FIRST-LAST         the files with these numbers have held records
    hidden-…, deleted-…        the numbers of a `Clearing`: what a user has hidden or deleted
    damaged/                   bytes that could not be read as records
    index/NUMBER-MARKER.index  the span index of a log or segment, which is derived from it
    findings/, decisions.json  what the server has found, and what users have decided about it
    open-files/                the stores of files that are open on the page, while a server runs

Every other name is ignored. Totals and numbers are in the names of empty files because renaming is
atomic and needs no room: eviction must work on a full disk.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.errors import TraceError
from spanproof.formats.store.records import POSITIONS_PER_FILE

VERSION: Final = 1
FORMAT: Final = "FORMAT"
LOCK: Final = "LOCK"
DAMAGED: Final = "damaged"
INDEX: Final = "index"
FINDINGS: Final = "findings"
HIDDEN: Final = "hidden"
DELETED: Final = "deleted"
LOG: Final = ".log"
SEGMENT: Final = ".segment"
PARTIAL: Final = "writing.partial"  # a file before it is renamed into place
PROBE: Final = "probe.partial"
_DATA_NAME: Final = re.compile(r"([0-9]{10})-[0-9a-f]{16}\.(?:log|segment)")
_NUMBERED_NAME: Final = re.compile(r"([0-9]{10})-[0-9a-f]{16}\.")
_EVICTED_NAME: Final = re.compile(r"evicted-([0-9]+)-([0-9]+)-([0-9]+)-([0-9]+)")
_CLEARING_NAME: Final = re.compile(r"(hidden|deleted)((?:-[0-9]+){7})")
_WRITTEN_NAME: Final = re.compile(r"written-([0-9]{10})-([0-9]{10})")

damage_listeners: Final[list[Callable[[Path, str], None]]] = []
"""They hear of the damage that any reader of this process meets: the directory, and a line."""


class Evicted(NamedTuple):
    """The totals of all that was ever removed, by retention or at a user's request."""

    end: int = 0  # no record before this position is left
    spans: int = 0
    bytes: int = 0
    until: int = 0  # the newest arrival

    @property
    def name(self) -> str:
        """The name of the file that holds these totals."""
        return "evicted-" + "-".join(map(str, self))


class Mark(NamedTuple):
    """Where and when a user started afresh.

    Unless the clock was set back, records before `end` arrived by `time`, and the others later.
    """

    end: int = 0  # the records before this position are concerned; it is the start of a file
    time: int = 0  # ns since the epoch


class Clearing(NamedTuple):
    """A mark with its totals. They are in one name, so that one renaming changes them all."""

    before: Evicted = Evicted()  # all records before the mark, whether still stored or not
    time: int = 0
    deleted_spans: int = 0  # of `before`, what users have deleted rather than retention
    deleted_bytes: int = 0

    @property
    def mark(self) -> Mark:
        """Its position and time."""
        return Mark(self.before.end, self.time)

    def name_file(self, kind: str) -> str:
        """The name of the file that holds it, as HIDDEN or DELETED."""
        return "-".join(map(str, (kind, *self.before, *self[1:])))


class Listing(NamedTuple):
    """A directory's logs and segments at one moment."""

    files: dict[int, str]  # by ascending number; a log counts until it is removed after sealing
    evicted: Evicted
    leftovers: list[str]  # evicted, but not yet removed
    written: list[range]  # the numbers of the files that have held records, ascending
    hiding: Clearing
    deletion: Clearing
    unlisted: Evicted  # all records before `files`: evicted, or hidden from this reader

    @property
    def hidden(self) -> Mark:
        """What the page and the API do not show."""
        return self.hiding.mark

    @property
    def deleted(self) -> Mark:
        """The latest deletion by a user. `evicted` includes it."""
        return self.deletion.mark


def is_store(path: str | os.PathLike[str]) -> bool:
    """Whether the path is a store's directory, of any version."""
    return read_version(Path(path)) is not None


def has_server_files(directory: Path) -> bool:
    """Whether it has a server's lock and data, as a store has that has lost its file FORMAT.

    Read as a folder of files, its logs would be skipped and its gaps would go unnoticed.
    """
    try:
        names = list_names(directory)
    except OSError:
        return False
    return LOCK in names and any(map(_DATA_NAME.fullmatch, names))


def read_version(directory: Path) -> int | None:
    """The number in FORMAT, or None if there is none."""
    try:
        if not (directory / FORMAT).is_file():
            return None
        with (directory / FORMAT).open("rb") as file:
            text = file.read(16).strip()
    except (OSError, ValueError):
        return None
    return int(text) if text.isdigit() else None


def require_readable(directory: Path) -> None:
    """Raise TraceError unless the directory is a store of a version that this release reads."""
    if os.access(directory / FORMAT, os.F_OK) and not os.access(directory / FORMAT, os.R_OK):
        hint = "run the command as that user, or let that user `convert` it to a file for you"
        raise TraceError("only its owner can read this store", hint=hint, path=str(directory))
    version = read_version(directory)
    if version is None:
        found = f"not a store: it has no readable file {FORMAT} with a version"
        hint = f"if this release wrote it, restore that file with the line {VERSION}"
        raise TraceError(found, hint=hint, path=str(directory))
    if version > VERSION:
        found = f"the store has format {version}, which is newer than this release's {VERSION}"
        raise TraceError(found, hint="upgrade spanproof", path=str(directory))


def name_log(number: int, marker: bytes) -> str:
    """The name of a log."""
    return f"{number:010}-{marker.hex()}{LOG}"


def name_written(numbers: range) -> str:
    """The name of the file that says that the files with these numbers have held records."""
    return f"written-{numbers.start:010}-{numbers.stop - 1:010}"


def parse_marker(path: Path) -> bytes:
    """The marker in the name of a log or segment."""
    return bytes.fromhex(path.stem.partition("-")[2])


def parse_number(name: str) -> int | None:
    """The number of the log or segment with whose name this one begins."""
    match = _NUMBERED_NAME.match(name)
    return int(match[1]) if match else None


def locate_index(directory: Path, name: str) -> Path:
    """The path of the span index of a log or segment. Retention deletes it with that file."""
    return directory / INDEX / f"{name.partition('.')[0]}.index"


def list_names(directory: Path) -> list[str]:
    """The names in a directory, in the system's order."""
    return os.listdir(directory)  # noqa: PTH208 - making paths of them would slow every lookup


def list_settled_names(directory: Path, expected: list[str] | None = None) -> list[str]:
    """The names, once two passes agree: one may miss both names of a file that is renamed."""
    while (names := list_names(directory)) != expected:
        expected = names
    return names


def read_marks(directory: Path) -> tuple[Mark, Mark]:
    """What is hidden, and what was deleted. Raises OSError."""
    listing = parse_names(list_settled_names(directory))
    return listing.hidden, listing.deleted


def parse_names(names: Iterable[str], *, skips_hidden: bool = False) -> Listing:
    """Sort a directory's names by what they are."""
    data, evicted, ranges = [], Evicted(), []
    clearings = {HIDDEN: Clearing(), DELETED: Clearing()}
    for name in names:
        if match := _DATA_NAME.fullmatch(name):
            data.append((int(match[1]), name.endswith(LOG), name))
        elif match := _EVICTED_NAME.fullmatch(name):
            evicted = max(evicted, Evicted(*map(int, match.groups())))
        elif match := _WRITTEN_NAME.fullmatch(name):
            ranges.append((int(match[1]), int(match[2]), name))
        elif match := _CLEARING_NAME.fullmatch(name):
            numbers = [int(number) for number in match[2].split("-")[1:]]
            clearing = Clearing(Evicted(*numbers[:4]), *numbers[4:])
            clearings[match[1]] = max(clearings[match[1]], clearing)
    hiding, deletion = clearings[HIDDEN], clearings[DELETED]
    evicted = max(evicted, deletion.before)  # a crash may have come between the two renamings
    if hiding.before.end <= deletion.before.end:
        hiding = Clearing()
    unlisted = max(evicted, hiding.before) if skips_hidden else evicted
    first, shown = evicted.end // POSITIONS_PER_FILE, unlisted.end // POSITIONS_PER_FILE
    files = {number: name for number, _, name in sorted(data) if number >= shown}
    leftovers = [name for number, _, name in data if number < first]
    leftovers += [name for _, last, name in ranges if last < first]
    written = [range(start, last + 1) for start, last, _ in sorted(ranges) if last >= first]
    return Listing(files, evicted, leftovers, written, hiding, deletion, unlisted)


def announce_damage(directory: Path, line: str) -> None:
    """Tell the listeners, also of what a reader in a child process has met."""
    for listener in damage_listeners:
        listener(directory, line)


def list_damage(directory: Path) -> list[str]:
    """One line for each piece that was set aside."""
    try:
        names = sorted(list_names(directory / DAMAGED))
    except OSError:
        return []
    return [f"damaged bytes were set aside as {DAMAGED}/{name}" for name in names]
