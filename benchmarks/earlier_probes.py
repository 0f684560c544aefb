"""The probes of earlier commits, for the benchmarks that compare with them in one run."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

EARLIER = "34c29b81"  # the probes may cost no more than they did there


def unpack_probe(commit: str, folder: Path) -> Path | None:
    """Return its package in this folder, or None without the repository's history."""
    archive = ["git", "archive", "-o", folder / f"{commit}.zip", commit, "src/spanproof/probe"]
    if subprocess.run(archive, cwd=Path(__file__).parents[1], check=False).returncode:
        return None
    shutil.unpack_archive(folder / f"{commit}.zip", folder / commit)
    return folder / commit / "src/spanproof/probe"
