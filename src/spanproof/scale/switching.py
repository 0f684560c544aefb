"""Why an input cannot be analysed in memory, as a sentence for the user. "" means that it can."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from spanproof.errors import LimitError
from spanproof.formats.how import How
from spanproof.formats.source import MAX_BYTES, is_remote
from spanproof.recording import Recording
from spanproof.recording.files import Paths, expand, plainly_paths
from spanproof.scale import machine
from spanproof.scale.options import format_size

_PEAK_PER_BYTE: Final = 4  # of the table, with a margin: a check peaks at 3 to 4 times its size
_ADDRESSES_PER_BYTE: Final = 1.5  # of that peak


def explain_size(paths: Paths, how: How, table_bytes: int) -> str:
    """Before reading, from an estimate of the size of the tables."""
    addresses = machine.measure_free_addresses()
    limits = (machine.measure_free_memory(), addresses and int(addresses / _ADDRESSES_PER_BYTE))
    free = min((limit for limit in limits if limit is not None), default=None)
    if free is not None and (need := _PEAK_PER_BYTE * table_bytes) > free:
        return (
            f"the input needs about {format_size(need)} of memory, and {format_size(free)} is free"
        )
    for path in map(Path, expand(paths) if how.max_bytes is None else ()):
        if path.is_file() and path.stat().st_size > MAX_BYTES:
            return f"{path} is larger than 1 GiB"
    return ""


def explain_failure(recording: Recording, error: MemoryError | LimitError) -> str:
    """After an attempt in memory. What came through a pipe cannot be read again."""
    if not plainly_paths(paths := recording.source) or has_pipes(paths):
        return ""
    if isinstance(error, MemoryError):
        return "the memory ran out"
    is_over_default = recording.how.max_bytes is None and error.max_bytes == MAX_BYTES
    return f"{error.path} holds more than 1 GiB" if is_over_default else ""


def has_pipes(paths: Paths) -> bool:
    """Whether one of the paths is standard input, a URL, a pipe or a device."""
    return any(
        path == "-"
        or is_remote(path)
        or (Path(path).exists() and not (Path(path).is_file() or Path(path).is_dir()))
        for path in expand(paths)
    )
