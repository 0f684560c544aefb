"""A store remembers its limits, so that a start without the options deletes nothing by surprise."""

from __future__ import annotations

import math
import re
from pathlib import Path
from typing import Final

from spanproof.formats.store import disk
from spanproof.formats.store.directory import is_store, list_names
from spanproof.formats.store.retention import Retention

OF_NEW_STORE: Final = Retention(4 * 10**9, 7 * 86400)
_NAME: Final = re.compile(r"limits-([0-9]+)-([0-9]+)")


def choose_limits(directory: Path, asked: Retention) -> Retention:
    """Each is the one that was asked for, or else the store's. A store may have none."""
    kept = _read_limits(directory) if is_store(directory) else OF_NEW_STORE
    return Retention(asked.max_bytes or kept.max_bytes, asked.max_age or kept.max_age)


def record_limits(directory: Path, limits: Retention) -> None:
    """A run without limits, as that of `dev`, leaves the store's as they are. Raises OSError."""
    if limits != Retention():
        age_ms = math.ceil((limits.max_age or 0) * 1000)
        disk.replace_name(directory, "limits", f"limits-{limits.max_bytes or 0}-{age_ms}")
        disk.sync_directory(directory)


def _read_limits(directory: Path) -> Retention:
    """If there are several, as in two stores that were copied together, the widest hold."""
    try:
        found = [*filter(None, map(_NAME.fullmatch, list_names(directory)))]
    except OSError:  # the writer reports that
        return Retention()
    n_bytes, age_ms = ([int(one[group]) for one in found] or [0] for group in (1, 2))
    return Retention(
        max(n_bytes) if all(n_bytes) else None, max(age_ms) / 1000 if all(age_ms) else None
    )
