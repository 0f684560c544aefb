"""Confines this process with seccomp and, where the kernel has it, with Landlock.

Sources: seccomp(2), seccomp_unotify(2) and landlock(7).
"""

from __future__ import annotations

import ctypes
import errno
import os
import struct
from typing import Final

from .system_calls import ARCHITECTURES, CALLS, FIRST_UNKNOWN, MACHINE, call_kernel

HAS_KNOWN_PROCESSOR: Final = MACHINE in ARCHITECTURES and struct.calcsize("P") == 8
_PR_SET_DUMPABLE, _PR_SET_NO_NEW_PRIVS = 4, 38
_SET_MODE_FILTER: Final = 1
_FILTER_FLAGS: Final = 1 | 8 | 16  # TSYNC, NEW_LISTENER and TSYNC_ESRCH: all threads, one listener
_ALLOW, _ASK, _ERROR = 0x7FFF0000, 0x7FC00000, 0x50000
_LOAD, _IF_EQUAL, _IF_AT_LEAST, _IF_ANY_BIT, _RETURN = 0x20, 0x15, 0x35, 0x45, 0x06  # classic BPF
_NUMBER, _ARCHITECTURE, _ARGUMENTS = 0, 4, 16  # offsets in `seccomp_data`
_WRITING: Final = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
_CLONE_THREAD: Final = 0x10000
_ANSWERS: Final = {
    "missing": _ERROR | errno.ENOSYS,  # libraries try these, and then do without
    "skipped": _ERROR | 0,  # a copy need not survive a power failure
    "ours": _ALLOW,
}
_WRITE_FILE, _CHANGE_FILES = 0x2, 0x3FF2  # Landlock's rights, as of its version 2


def confine(folder: str, channel: int) -> int:
    """Return the descriptor on which held calls are reported. It can be sent over `channel`."""
    if not HAS_KNOWN_PROCESSOR:
        raise OSError(errno.ENOSYS, "the numbers of its system calls are not known")
    call_kernel("prctl", _PR_SET_DUMPABLE, 1)  # the supervisor reads paths from our memory
    call_kernel("prctl", _PR_SET_NO_NEW_PRIVS, 1)
    restrict_files(folder)
    program = _write_filter(channel)
    code = ctypes.create_string_buffer(b"".join(program))
    header = struct.pack("HP", len(program), ctypes.addressof(code))
    return call_kernel("seccomp", _SET_MODE_FILTER, _FILTER_FLAGS, header)


def restrict_files(folder: str) -> None:
    """A second guard for files, which holds even if the supervisor misreads a path."""
    try:
        rules = call_kernel("landlock_create_ruleset", struct.pack("Q", _CHANGE_FILES), 8)
    except OSError:  # no Landlock, or version 1, under which no file can change its folder
        return
    for path, rights in ((folder, _CHANGE_FILES), (os.devnull, _WRITE_FILE)):
        beneath = os.open(path, os.O_PATH)
        call_kernel("landlock_add_rule", rules, 1, struct.pack("=Qi", rights, beneath))
        os.close(beneath)
    call_kernel("landlock_restrict_self", rules)
    os.close(rules)


def _write_filter(channel: int) -> list[bytes]:
    by_argument = {
        "open": _branch(1, _IF_ANY_BIT, _WRITING, _ASK, _ALLOW),
        "openat": _branch(2, _IF_ANY_BIT, _WRITING, _ASK, _ALLOW),
        "clone": _branch(0, _IF_ANY_BIT, _CLONE_THREAD, _ALLOW, _ASK),
        "tgkill": _branch(0, _IF_EQUAL, os.getpid(), _ALLOW, _ASK),
        "sendto": _branch(5, _IF_EQUAL, 0, _ALLOW, _ASK),  # the length of an address
        "sendmsg": _branch(0, _IF_EQUAL, channel, _ALLOW, _ASK),
        # SQLite sleeps for a duration while it waits for a lock; Python sleeps until a time.
        "clock_nanosleep": _branch(1, _IF_EQUAL, 0, _ASK, _ALLOW),
    }
    program = [
        _encode(_LOAD, _ARCHITECTURE),
        _encode(_IF_EQUAL, ARCHITECTURES[MACHINE], skip_if_true=1),
        _encode(_RETURN, _ANSWERS["missing"]),
        _encode(_LOAD, _NUMBER),
        _encode(_IF_AT_LEAST, FIRST_UNKNOWN, skip_if_false=1),
        _encode(_RETURN, _ANSWERS["missing"]),
    ]
    for call in CALLS.values():
        body = by_argument.get(call.name) or [_encode(_RETURN, _ANSWERS.get(call.kind, _ASK))]
        program += [_encode(_IF_EQUAL, call.number, skip_if_false=len(body)), *body]
    return [*program, _encode(_RETURN, _ALLOW)]


def _branch(argument: int, test: int, value: int, if_true: int, if_false: int) -> list[bytes]:
    return [
        _encode(_LOAD, _ARGUMENTS + 8 * argument),
        _encode(test, value, skip_if_false=1),
        _encode(_RETURN, if_true),
        _encode(_RETURN, if_false),
    ]


def _encode(operation: int, value: int, skip_if_true: int = 0, skip_if_false: int = 0) -> bytes:
    return struct.pack("HBBI", operation, skip_if_true, skip_if_false, value)
