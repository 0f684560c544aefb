"""Hiding, deleting and evicting files: first in a name that readers obey, then on the disk."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from spanproof.formats.store import disk
from spanproof.formats.store.directory import (
    DAMAGED,
    DELETED,
    HIDDEN,
    INDEX,
    Clearing,
    Evicted,
    Listing,
    Mark,
    list_names,
    parse_number,
)
from spanproof.formats.store.files import StoreFiles
from spanproof.formats.store.records import POSITIONS_PER_FILE


def add_up(files: StoreFiles, end: int, now: int) -> Evicted:
    """The totals of all records before a position, which is the start of a file.

    `until` is never after the first arrival that follows, or after `now` if none does: a stamp
    from a clock that was ahead would make all later traces look partly evicted.
    """
    listing = files.refresh()
    _, spans, size, until = listing.evicted
    for number in listing.files:
        summary, file_bytes = files.summarize(number)
        if number * POSITIONS_PER_FILE < end:
            spans, size = spans + summary.spans, size + file_bytes
            until = max(until, summary.newest_arrival)
        elif summary.records:
            now = summary.oldest_arrival
            break
    return Evicted(end, spans, size, min(until, now))


def record_eviction(directory: Path, evicted: Evicted) -> None:
    """From now on, no reader sees the records before its end."""
    disk.replace_name(directory, "evicted", evicted.name)


def record_hiding(directory: Path, files: StoreFiles, mark: Mark) -> None:
    """Hide the records before the mark."""
    hiding = Clearing(add_up(files, mark.end, mark.time), mark.time)
    disk.replace_name(directory, HIDDEN, hiding.name_file(HIDDEN))
    disk.sync_directory(directory)


def remove_hiding(directory: Path) -> None:
    """Show again what was hidden."""
    for path in directory.glob(f"{HIDDEN}-[0-9]*"):
        path.unlink()
    disk.sync_directory(directory)


def record_deletion(directory: Path, files: StoreFiles, mark: Mark) -> None:
    """Give up the records before the mark. `sweep` then removes their files."""
    listing, before = files.refresh(), add_up(files, mark.end, mark.time)
    deletion = Clearing(
        before,
        mark.time,
        deleted_spans=listing.deletion.deleted_spans + before.spans - listing.evicted.spans,
        deleted_bytes=listing.deletion.deleted_bytes + before.bytes - listing.evicted.bytes,
    )
    disk.replace_name(directory, DELETED, deletion.name_file(DELETED))
    remove_hiding(directory)


def sweep(directory: Path, files: StoreFiles) -> None:
    """Remove what is evicted or deleted, and every span index that has lost its file."""
    indexes = _list_folder(directory / INDEX)  # first, so that the listing has their files
    listing = files.refresh()
    if listing.leftovers:
        disk.sync_directory(directory)
    stems = {name.partition(".")[0] for name in listing.files.values()}
    orphans = [
        directory / INDEX / name
        for name in indexes
        if parse_number(name) is not None and name.partition(".")[0] not in stems
    ]
    for path in (*orphans, *(directory / name for name in listing.leftovers)):
        path.unlink(missing_ok=True)
    if listing.deleted.end:
        _remove_deleted_damage(directory, listing)


def measure_folder(folder: Path) -> dict[str, int]:
    """The size of each file in a folder that another process may be changing."""
    sizes = {}
    for name in _list_folder(folder):
        with suppress(OSError):
            sizes[name] = (folder / name).stat().st_size
    return sizes


def _remove_deleted_damage(directory: Path, listing: Listing) -> None:
    for name in _list_folder(directory / DAMAGED):
        number = parse_number(name)
        if number is not None and number * POSITIONS_PER_FILE < listing.deleted.end:
            (directory / DAMAGED / name).unlink(missing_ok=True)


def _list_folder(folder: Path) -> list[str]:
    try:
        return list_names(folder)
    except OSError:
        return []
