"""Jepsen's `store/TEST/TIME/`: which files in a directory are histories, one for each run.

A run writes the same events three times, and once more for each key below `independent/`;
`latest` and `current` are links to a run. Source: jepsen.store and jepsen.independent.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

_FILES: Final = ("history.edn", "history.txt", "jepsen.log")
"""The best first. A run that was interrupted has only its log."""
_LINKS: Final = ("latest", "current")
_DEPTH: Final = 3  # from a project down to store/TEST/TIME


def runs_in(directory: Path, depth: int = _DEPTH) -> list[Path]:
    """The history of this run, or of each run below it, by name; none if it is no store."""
    for name in _FILES:
        for file in (directory / name, directory / f"{name}.gz"):
            if file.is_file() and (file.stat().st_size or name == _FILES[-1]):
                return [file]
    if not depth or directory.name == "lost+found":
        return []
    try:
        below = sorted(path for path in directory.iterdir() if path.is_dir())
    except OSError:  # it may be a run, and reading it says what is wrong with it
        return [directory]
    for links in (False, True):  # archives turn the links into copies
        among = (path for path in below if (path.name in _LINKS) == links)
        if found := [file for path in among for file in runs_in(path, depth - 1)]:
            return found[:1] if links else found
    return []
