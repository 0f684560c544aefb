"""Where the checkout and its test data lie, from whichever folder a test is in."""

import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
OURS = ROOT / "tests" / "data"


def list_python_files(folder: Path) -> list[Path]:
    """Hidden folders are left out: the tests for Node make and remove some while others run."""
    files: list[Path] = []
    for parent, folders, names in os.walk(folder):
        folders[:] = (one for one in folders if one != "node_modules" and not one.startswith("."))
        files += (Path(parent, name) for name in names if name.endswith(".py"))
    return files
