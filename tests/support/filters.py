"""Runs a command below a seccomp filter, as a container's runtime or WSL would set one.

    python filters.py ANSWER COMMAND…

The answer is "listener" for a filter that allows everything and has a listener, "kill", or the
name of an error. The last two are what the system call `seccomp` gets. Source: seccomp(2).
"""

import ctypes
import errno
import os
import resource
import struct
import sys

SECCOMP = {"x86_64": 317, "aarch64": 277}
ALLOW, ERROR, KILL = 0x7FFF0000, 0x50000, 0x80000000
NO_NEW_PRIVILEGES, SET_FILTER, NEW_LISTENER = 38, 1, 8


def below(answer):
    """Return the words that come before a command."""
    return [sys.executable, __file__, answer]


def install(answer):
    number, libc = SECCOMP[os.uname().machine], ctypes.CDLL(None, use_errno=True)
    result = {"listener": ALLOW, "kill": KILL}.get(answer) or ERROR | getattr(errno, answer)
    steps = [(0x20, 0, 0, 0), (0x15, 0, 1, number), (0x06, 0, 0, result), (0x06, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = struct.pack("HP", len(steps), ctypes.addressof(code))
    assert not libc.prctl(NO_NEW_PRIVILEGES, *map(ctypes.c_long, (1, 0, 0, 0)))
    listener = libc.syscall(number, SET_FILTER, NEW_LISTENER * (answer == "listener"), program)
    assert listener >= 0, os.strerror(ctypes.get_errno())
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


if __name__ == "__main__":
    install(sys.argv[1])
    # This process stays, since a filter whose listener is closed no longer counts as having one.
    sys.exit(os.spawnvp(os.P_WAIT, sys.argv[2], sys.argv[2:]))
