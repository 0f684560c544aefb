"""Where `dev` keeps what it has installed or compiled."""

from __future__ import annotations

import os
from pathlib import Path


def locate_cache(name: str) -> Path:
    """Source: the XDG Base Directory Specification, which says to ignore a relative path."""
    base = Path(os.environ.get("XDG_CACHE_HOME", ""))
    return (base if base.is_absolute() else Path("~/.cache").expanduser()) / "spanproof" / name
