"""Which kernels CI runs interpreted and with bounds checks, and by which tests.

    python -m tests.support.changed_kernels [--all]     prints the files of tests

Those whose source or direct callers differ from the last release; all if git does not have that.
"""

from __future__ import annotations

import subprocess
import sys
from functools import cache

from tests.support.paths import ROOT
from tests.support.selection import SOURCE, importers, tests_of_file

RELEASE = "68f2152b"
KERNELS = "src/spanproof/kernels"


def list_modules() -> list[str]:
    return sorted(path.stem for path in (ROOT / KERNELS).glob("[a-z]*.py"))


def list_changes() -> set[str] | None:
    """The files that differ from the release; None if git cannot tell."""
    command = ["git", "diff", "-z", "--name-only", "--no-renames", RELEASE, "--"]
    try:
        listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        return None
    return set(listed.stdout.split("\0"))


@cache
def list_callers(module: str) -> set[str]:
    return {path.relative_to(ROOT).as_posix() for path in importers(SOURCE, "kernels", module)}


def select_modules(changes: set[str] | None) -> list[str]:
    """Those whose source changed. A change of what all kernels are made with selects all."""
    if changes is None or any(name.startswith(f"{KERNELS}/_") for name in changes):
        return list_modules()
    return [module for module in list_modules() if f"{KERNELS}/{module}.py" in changes]


def select_tests(changes: set[str] | None) -> list[str]:
    """The files with the marker `kernels` in the packages of changed callers, or of all callers."""
    names = (path.relative_to(ROOT).as_posix() for path in sorted(ROOT.glob("tests/**/test_*.py")))
    marked = [name for name in names if "mark.kernels" in (ROOT / name).read_text("utf-8")]
    if (modules := select_modules(changes)) == list_modules():
        return marked
    callers = changes & set().union(*map(list_callers, list_modules()))
    folders = {"tests/kernels"}.union(
        *map(tests_of_file, callers.union(*map(list_callers, modules)))
    )
    return [name for name in marked if name.startswith(tuple(f"{each}/" for each in folders))]


if __name__ == "__main__":
    print(*select_tests(None if "--all" in sys.argv else list_changes()))
