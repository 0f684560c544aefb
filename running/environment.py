"""Makes the virtual environment, and installs into it what is missing or out of date.

Files in it say what it has: `.built-from` is a checksum of the package's build, and `.has-GROUP`
is the pyproject.toml by which that group of libraries was installed.
"""

import os
import re
import sys
import tomllib
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Final

from running.steps import attempt, read, showing
from running.system import VENV, in_venv, is_installed, refuse

PYTHON: Final = in_venv("python")
PIP_INSTALL: Final = (PYTHON, "-m", "pip", "install", "--disable-pip-version-check")
PROJECT: Final = Path("pyproject.toml")
TOOLS: Final = ("test", "lint", "docs", "peers", "spark")
EXTRAS: Final = ("serve", "shop", *TOOLS)
BUILD: Final = ("pyproject.toml", "building/*.py", "building/*.c", "src/spanproof/kernels/[!.]*.*")
"""The library of kernels, and what it is built from."""


def prepare(*extras: str) -> None:
    """Make sure of the environment, with the package, its dependencies and these extras."""
    if not set(extras) <= set(EXTRAS):
        refuse(f"the extras are {', '.join(EXTRAS[:-1])} and {EXTRAS[-1]}")
    make_venv()
    with ThreadPoolExecutor() as beside:  # side by side, and Ctrl-C reaches both
        building = beside.submit(install_package)
        install_libraries(*extras)
        building.result()


def make_venv() -> None:
    if not is_installed("pip"):
        showing(f"making {VENV}", sys.executable, "-m", "venv", str(VENV))


def install_package() -> None:
    """The package alone, built again when its library or what that is built from has changed."""
    marker = VENV / ".built-from"
    if _holds(marker, sum_up_build()):
        return
    # An older pip would byte-compile all of Numba and NumPy for a build that imports only a part.
    variables = os.environ | {"PIP_COMPILE": "0"}
    showing("building spanproof", *PIP_INSTALL, "--verbose", "--no-deps", "-e", ".", env=variables)
    marker.write_bytes(sum_up_build())


def install_libraries(*extras: str) -> None:
    """The dependencies and extras by their names, since `-e '.[extra]'` would build once more."""
    settings = PROJECT.read_bytes()
    groups = ("spanproof", *extras)
    missing = [group for group in groups if not _holds(VENV / f".has-{group}", settings)]
    if not missing:
        return
    project = tomllib.loads(settings.decode())["project"]
    libraries = {"spanproof": project["dependencies"], **project["optional-dependencies"]}
    wanted = VENV / ".wanted"
    wanted.write_text("".join(f"{one}\n" for group in missing for one in libraries[group]), "utf-8")
    # The shop's services would all compile the same modules at once. Tools import few of theirs.
    bytecode = "--no-compile" if set(missing) & set(TOOLS) else "--compile"
    what = f"installing the libraries for {' '.join(missing)}"
    options = ("--quiet", bytecode, "-r", str(wanted))
    if not _install_with_uv(what, *options):
        showing(what, *PIP_INSTALL, *options)
    for group in missing:
        (VENV / f".has-{group}").write_bytes(settings)


def _install_with_uv(what: str, *options: str) -> bool:
    """uv installs the 150 libraries of the tests in seconds, where pip takes minutes.

    It does not read pip's settings, so pip does the work if the user has chosen another index, or
    if uv fails.
    """
    if re.search(r"\.(index-url|no-index)=", read(PYTHON, "-m", "pip", "config", "list")):
        return False
    if not (is_installed("uv") or attempt("installing uv", *PIP_INSTALL, "--quiet", "uv>=0.8,<1")):
        return False
    if constraints := os.environ.get("PIP_CONSTRAINT"):
        options = ("--constraints", constraints, *options)
    return attempt(what, in_venv("uv"), "pip", "install", "--python", PYTHON, *options)


def sum_up_build() -> bytes:
    files = (file for pattern in BUILD for file in sorted(Path().glob(pattern)))
    content = b"".join(file.read_bytes() for file in files)
    return f"{zlib.crc32(content)} {len(content)}\n".encode()


def _holds(marker: Path, content: bytes) -> bool:
    return marker.is_file() and marker.read_bytes() == content
