"""Finds out at the start of the application whether it can be replayed, and else tells `dev`.

`dev` cannot know that by itself, since the application may have another Python.
"""

from __future__ import annotations

import os

TYPE_CHECKING = False  # importing `typing` would slow down the start of every process
if TYPE_CHECKING:
    from .model import NotReplayedError


def can_confine() -> bool:
    """Call it before the program has threads. What the trial imports stays in a fork."""
    try:
        if not (child := os.fork()):
            is_refused = False
            try:
                is_refused = _try_and_tell()
            finally:
                os._exit(is_refused)
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) != 1
    except OSError:  # it cannot fork, or SIGCHLD is ignored; then a replay finds it out
        return True


def _try_and_tell() -> bool:
    from .sandbox.trial import try_sandbox

    if obstacle := try_sandbox():
        tell_dev(obstacle)
    return bool(obstacle)


def tell_dev(obstacle: NotReplayedError) -> None:
    from contextlib import closing, suppress

    from .serving.visits import connect_to_dev

    with suppress(OSError, EOFError), closing(connect_to_dev()) as dev:
        dev.send(obstacle)
