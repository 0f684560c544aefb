"""Why a system or a Python can make no replay at all, and what to do about it.

`dev` and `assert_no_race` both get their words here. This module loads on every platform.

Sources: seccomp(2), "ERRORS"; on Rosetta's EINVAL, fencesandbox/fence, issue 157; microsoft/WSL,
issue 9548; google/gvisor, issue 14627 and pull request 13016. QEMU 7.2 answers ENOSYS.
"""

from __future__ import annotations

import errno
import re
import sys
from typing import Final, NamedTuple

from .model import NotReplayedError

# The kinds of these errors.
OF_SYSTEM: Final = "of the system"  # a child process has it too
OF_BUILD: Final = "of this build of Python"  # another Python may not have it
OF_SQLITE: Final = "of SQLite"  # a request on PostgreSQL can be replayed
KINDS: Final = (OF_SYSTEM, OF_BUILD, OF_SQLITE)

_KERNEL_MIN: Final = (5, 7)  # for SECCOMP_FILTER_FLAG_TSYNC_ESRCH
_GVISOR: Final = "#1 SMP Sun Jan 10 15:06:54 PST 2016"  # its version, whatever its release
_NATIVE: Final = "use an image or a Python for the machine's own processor, without --platform"
_PROFILE: Final = "use a profile that allows seccomp, such as Docker's default"
_NAT: Final = "set networkingMode=nat in .wslconfig, and run wsl --shutdown"


class System(NamedTuple):
    """What a process on Linux knows of its surroundings. The first two are those of uname(2)."""

    release: str
    version: str
    has_known_processor: bool
    has_seccomp: bool
    is_emulated: bool


def check_platform() -> NotReplayedError | None:
    if sys.platform != "linux":
        return NotReplayedError(
            "only Linux can confine a replay",
            "use a container, as docs/races-in-a-container.md shows",
            kind=OF_SYSTEM,
        )
    return None


def explain_refusal(error: OSError, system: System) -> NotReplayedError:
    """Return the cause for which a process could not confine itself."""
    return _describe(*(_blame_system(system) or _blame_error(error, system.release)))


def _describe(cause: str, remedy: str, kind: str) -> NotReplayedError:
    return NotReplayedError(
        f"this system cannot confine a replay, since {cause}", remedy, kind=kind
    )


def _blame_system(system: System) -> tuple[str, str, str] | None:
    if not system.has_known_processor:
        return "that needs a 64-bit Python on x86-64 or Arm", "use such a Python", OF_BUILD
    # These two make up an old release, which no upgrade of Linux would change.
    if system.version == _GVISOR or "gvisor" in system.release:
        return "it is gVisor", "run the container with the runtime runc", OF_SYSTEM
    if system.release.endswith("-Microsoft"):
        return "it is WSL 1", "switch to WSL 2 with wsl --set-version", OF_SYSTEM
    if tuple(map(int, re.findall(r"\d+", system.release)[:2])) < _KERNEL_MIN:
        return f"Linux {system.release} is too old", "use Linux 5.7 or later", OF_SYSTEM
    if not system.has_seccomp:
        return "its kernel lacks seccomp", "use one with CONFIG_SECCOMP_FILTER", OF_SYSTEM
    if system.is_emulated:
        return "Python runs under emulation, such as QEMU or Rosetta", _NATIVE, OF_BUILD
    return None


def _blame_error(error: OSError, release: str) -> tuple[str, str, str]:
    if error.errno == errno.EBUSY:  # a process can have only one filter with a listener
        holding = "WSL's mirrored network holds seccomp's only listener"
        if "microsoft" in release:
            return holding, _NAT, OF_SYSTEM
        return f"another sandbox or {holding}", f"run outside that sandbox, or {_NAT}", OF_SYSTEM
    if error.errno in (errno.ENOSYS, errno.EINVAL):  # a profile may choose any error
        cause = f"emulation or a container's profile refuses {error.strerror}"
        return cause, f"{_NATIVE}, or {_PROFILE}", OF_BUILD
    if error.errno in (errno.EPERM, errno.EACCES):
        cause = f"the profile of a container or a service refuses {error.strerror}"
        return cause, _PROFILE, OF_SYSTEM
    return f"a call has failed: {error.strerror}", "", ""  # it may pass, as too many open files do


def describe_killed() -> NotReplayedError:
    """A profile can answer a system call with SIGSYS."""
    cause = "the profile of a container or a service kills a process that tries it"
    return _describe(cause, _PROFILE, OF_SYSTEM)


def describe_hidden_memory() -> NotReplayedError:
    cause = "it does not let a process read its child's memory"
    return _describe(cause, "set kernel.yama.ptrace_scope to 1", OF_SYSTEM)


def check_sqlite() -> NotReplayedError | None:
    """A copy needs `Connection.serialize`. Source: Python, "sqlite3", on that method."""
    import sqlite3

    if hasattr(sqlite3.Connection, "serialize"):
        return None
    if sys.version_info < (3, 11):
        culprit, remedy = "Python {}.{}".format(*sys.version_info), "Python 3.11 or later"
    else:
        culprit = f"this Python, with SQLite {sqlite3.sqlite_version},"
        remedy = "a Python that was built with SQLite 3.36 or later"
    return NotReplayedError(
        f"{culprit} cannot copy an SQLite database",
        f"run the application on {remedy}, or on PostgreSQL",
        kind=OF_SQLITE,
    )
