"""A file system that can really be filled, visible only to one command."""

from __future__ import annotations

import shutil
import subprocess

import pytest


def on_small_disk(directory, size: int) -> list[str]:
    """The start of a command line that sees a tmpfs of `size` bytes there. Skips if it cannot."""
    script = f'mount -t tmpfs -o size={size} tmpfs "$0" && exec "$@"'
    prefix = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, str(directory)]
    if (
        not shutil.which("unshare")
        or subprocess.run([*prefix, "true"], capture_output=True, check=False).returncode
    ):
        pytest.skip("needs a mount namespace of its own")
    return prefix
