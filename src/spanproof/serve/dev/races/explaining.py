"""Words why a request was not raced. Each reason completes "POST /orders was not raced: "."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from spanproof.findings.printable import printable
from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.reasons import TOO_MANY_SCHEDULES
from spanproof.serve.dev.races.planning import Obstacle

OBSTACLES: Final = {
    Obstacle.SERVER_ERROR: "it fails even without a race",
    Obstacle.TOO_MANY_FORKS: "too many others were waiting, so send it again later",
}
_LENGTH_MAX: Final = 600


def explain_error(error: NotReplayedError) -> str:
    """Return the reason for a user of `dev`, who has sent requests and has written no test."""
    reason = error.text
    if error.workers:
        subject = "it" if len(error.workers) == 1 else "the requests"
        reason = f"{subject} {error.text}"
    if error.lines and error.lines[0].path.startswith("/"):  # unlike "<string>", it is a file
        place = error.lines[0]
        path = place.path.removeprefix(f"{Path.cwd()}/")
        reason += f" at {path}:{place.line}"
    if error.hint:
        reason += f" ({error.hint})"
    if error.kind == TOO_MANY_SCHEDULES:
        reason += " (if it hashes a password, choose a fast hasher for development)"
    if error.traceback.startswith("Traceback"):  # that of a group of exceptions has another form
        reason += f": {_summarise_traceback(error.traceback)}"
    return printable(reason.replace(";", ","), _LENGTH_MAX)  # ";" separates reasons in the report


def _summarise_traceback(traceback: str) -> str:
    """Return the exception, and the file and the line that have raised it."""
    file, line = re.findall(r'File ".*?([^/"]+)", line (\d+)', traceback)[-1]
    return f"{traceback.splitlines()[-1]} at {file}:{line}"
