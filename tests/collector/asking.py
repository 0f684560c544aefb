"""Runs a command of spanproof in this process."""

import io
import json
from contextlib import redirect_stdout

from spanproof.cli import main


def ask(*words):
    """Return its answer as JSON."""
    with redirect_stdout(io.StringIO()) as output:
        main([*map(str, words), "--format", "json"])
    return json.loads(output.getvalue())
