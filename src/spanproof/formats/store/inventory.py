"""Which files have held records, so that a reader notices if one of them was deleted.

A gap in the numbers alone proves nothing, since a log that stayed empty is removed. A number is
recorded only after its first record is durable, so a crash can lose the entry but never make it
false. A release that does not know these entries cannot make them false either: it removes records
only by eviction, which it records too.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from spanproof.formats.store import disk
from spanproof.formats.store.directory import LOG, Listing, list_names, name_written, parse_names
from spanproof.formats.store.records import POSITIONS_PER_FILE


def record_written(directory: Path, number: int) -> None:
    """Record that the file of that number holds records. Raises OSError."""
    _record(directory, parse_names(list_names(directory)).written, number)


def record_existing(directory: Path) -> None:
    """Record the files that a crash or an older release has left unrecorded. Raises OSError."""
    listing = parse_names(list_names(directory))
    written = listing.written
    for number, name in listing.files.items():
        if not _is_empty_log(directory, name):
            written = _record(directory, written, number)


def list_lost(directory: Path, listing: Listing) -> list[str]:
    """One line for each run of files whose records are gone, although they were not evicted."""
    kept = [n for n, name in listing.files.items() if not _is_empty_log(directory, name)]
    first = listing.unlisted.end // POSITIONS_PER_FILE
    lines = []
    for numbers in listing.written:
        for gap in _find_gaps(range(max(numbers.start, first), numbers.stop), kept):
            files = f"segment {gap.start:010} is"
            if gap.stop - gap.start > 1:
                files = f"segments {gap.start:010} to {gap.stop - 1:010} are"
            lines.append(f"{files} missing, and retention did not delete that data")
    return lines


def _record(directory: Path, written: list[range], number: int) -> list[range]:
    """Extend the range that ends before the number, or begin one. Returns the new ranges."""
    if any(number in numbers for numbers in written):
        return written
    old = next((one for one in written if one.stop == number), range(number, number))
    new = range(old.start, number + 1)
    try:
        (directory / name_written(old)).replace(directory / name_written(new))
    except FileNotFoundError:  # there is none, or it was evicted just now
        (directory / name_written(new)).touch(disk.FILE_MODE)
    return [*(one for one in written if one != old), new]


def _find_gaps(numbers: range, kept: list[int]) -> Iterator[range]:
    start = numbers.start
    for stop in (*(number for number in kept if number in numbers), numbers.stop):
        if start < stop:
            yield range(start, stop)
        start = stop + 1


def _is_empty_log(directory: Path, name: str) -> bool:
    with suppress(FileNotFoundError):  # it was sealed or evicted just now
        return name.endswith(LOG) and not (directory / name).stat().st_size
    return False
