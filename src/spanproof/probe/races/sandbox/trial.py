"""Tries the sandbox in a fork, and gathers the facts that explain a refusal.

Sources: proc_pid_status(5), and prctl(2) on PR_GET_SECCOMP.
"""

from __future__ import annotations

import errno
import os
import signal
from contextlib import closing, suppress
from typing import Final

from ..model import NotReplayedError
from ..obstacles import System, describe_hidden_memory, describe_killed, explain_refusal
from ..processes import Channel, fork, kill, read_file
from .confining import HAS_KNOWN_PROCESSOR, confine
from .system_calls import call_kernel

_PR_GET_SECCOMP: Final = 21


def try_sandbox() -> NotReplayedError | None:
    """Return why no fork of this process can be a worker. Any doubt is left to the replays."""
    ours, theirs = Channel.make_pair()
    with closing(ours), closing(theirs), suppress(OSError):
        child = fork(lambda: _confine_and_wait(ours, theirs))
        theirs.close()
        try:
            obstacle = ours.receive() or _try_reading(child)
        except EOFError:
            return describe_killed() if kill(child) == -signal.SIGSYS else None
        with suppress(ChildProcessError):  # SIGCHLD may be ignored
            kill(child)
        return obstacle if obstacle and obstacle.kind else None
    return None


def _confine_and_wait(parents: Channel, own: Channel) -> None:
    parents.close()
    try:
        os.close(confine("/", own.descriptor))  # without a listener, no call can be held
    except OSError as error:
        own.send(explain(error))
    else:
        own.send(None)
    own.receive()  # until it is killed, or its parent has ended


def _try_reading(child: int) -> NotReplayedError | None:
    try:
        os.close(os.open(f"/proc/{child}/mem", os.O_RDONLY))
    except OSError as error:
        return describe_hidden_memory() if isinstance(error, PermissionError) else None
    return None


def explain(error: OSError) -> NotReplayedError:
    """Return the cause for which this process could not confine itself."""
    _, _, release, version, _ = os.uname()
    status, maps = _read_own("status"), _read_own("maps")
    has_seccomp = not status or b"\nSeccomp:" in status
    is_emulated = b"/rosetta\n" in maps or (HAS_KNOWN_PROCESSOR and _hides_seccomp())
    return explain_refusal(
        error, System(release, version, HAS_KNOWN_PROCESSOR, has_seccomp, is_emulated)
    )


def _read_own(name: str) -> bytes:
    with suppress(OSError):
        return read_file(f"/proc/self/{name}")
    return b""


def _hides_seccomp() -> bool:
    """A kernel with seccomp answers this question. QEMU does not pass it on."""
    try:
        call_kernel("prctl", _PR_GET_SECCOMP)
    except OSError as error:
        return error.errno == errno.EINVAL
    return False
