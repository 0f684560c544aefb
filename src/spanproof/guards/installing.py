"""The command that installs missing packages into the environment in which spanproof runs.

A bare `pip` belongs to the active environment, which after pipx or `uv tool` is another one. The
command names an extra's packages and never spanproof itself: spanproof is not on PyPI, so an
installer would find nothing under that name, or a stranger's package.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path

from spanproof.findings.shells import format_command, guess_shell


def advise_installing(*packages: str, extra: str = "") -> str:
    """Return the advice, as an imperative, to install these packages and those of the extra."""
    installer, of_extra = _read_metadata(extra)
    if extra and not of_extra:
        return f"install spanproof with the extra {extra}; see docs/install.md"
    words = *_choose_command(installer), *packages, *of_extra
    return f"run {format_command(words, guess_shell())}"


def _read_metadata(extra: str) -> tuple[str, list[str]]:
    """Return the tool that installed spanproof, and the requirements of the extra."""
    from importlib import metadata  # slow to import, and only an error needs it

    try:
        installed = metadata.distribution("spanproof")
    except metadata.PackageNotFoundError:  # it runs from a source tree or an archive
        return "", []
    pattern = re.compile(rf"""(.+?) *; *extra == ["']{re.escape(extra)}["']""")
    requirements = [found[1] for found in map(pattern.fullmatch, installed.requires or ()) if found]
    return (installed.read_text("INSTALLER") or "").strip(), requirements


def _choose_command(installer: str) -> tuple[str, ...]:
    environment = Path(sys.prefix)
    if (environment / "pipx_metadata.json").is_file():
        return "pipx", "inject", environment.name
    if installer == "uv":  # its environments have no pip
        return "uv", "pip", "install", "--python", sys.executable
    return sys.executable, "-m", "pip", "install"
