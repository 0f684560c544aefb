"""What one `dev` owns: its project's folder, and the processes of its command."""

from __future__ import annotations

import errno
import json
import os
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Protocol, Self

from spanproof.serve.command import Process


@contextmanager
def claim_folder(folder: Path) -> Iterator[bool]:
    """Yield False if another `dev` has claimed it. Only Linux can tell.

    The claim is an abstract socket (unix(7)): it needs no file, and ends with its process.
    """
    if sys.platform != "linux":
        yield True
        return
    with socket.socket(socket.AF_UNIX) as claim:
        is_first, where = True, folder.stat()
        try:
            claim.bind(f"\0spanproof-dev-{where.st_dev}-{where.st_ino}")
        except OSError as error:
            is_first = error.errno != errno.EADDRINUSE
        yield is_first


class Owner(Protocol):
    """Starts a command, and ends what that leaves running."""

    n_left_behind: int

    def start(self, words: Sequence[str], environment: Mapping[str, str]) -> Process: ...


def prepare_owner() -> AbstractContextManager[Owner]:
    if sys.platform == "win32":
        from spanproof.serve.windows.jobs import Job

        return nullcontext(Job(ends_descendants=True))
    return Supervised()


class Supervised:
    """A command under `supervisor`, which runs within `with`. It needs POSIX."""

    def __enter__(self) -> Self:
        self.n_left_behind = 0  # the processes that had to be ended after the command
        self._channel, theirs = socket.socketpair()
        self._replies = self._channel.makefile("rb")
        # Its command line does not name spanproof, so that it survives `pkill -9 -f spanproof`.
        python = [os.path.realpath(sys.executable), "-I", "-S", "-X", f"utf8={sys.flags.utf8_mode}"]
        psutil = find_spec("psutil")
        assert psutil is not None  # `require_server` has checked it
        with theirs:
            self._supervisor = subprocess.Popen(  # noqa: S603 - a fixed command
                [*python, "supervisor.py", str(theirs.fileno()), str(os.getpgrp())],
                cwd=Path(__file__).parent,
                env={**os.environ, "SPANPROOF_LIBRARIES": str(Path(str(psutil.origin)).parents[1])},
                pass_fds=[theirs.fileno()],
                process_group=0 if os.getpgrp() else None,  # ours may lie outside a container
            )
        return self

    def __exit__(self, *_error: object) -> None:
        self._replies.close()
        self._channel.close()
        self._supervisor.wait()

    def remove_at_end(self, folder: Path) -> None:
        self._send("folder", str(folder.absolute()))

    def start(self, words: Sequence[str], environment: Mapping[str, str]) -> Self:
        """Raises OSError if the command cannot be run."""
        self._send("start", [*words], {**environment}, str(Path.cwd()))
        kind, *values = self._receive() or ["failed", errno.ECHILD]
        if kind == "failed":
            raise OSError(values[0], os.strerror(values[0]))
        return self

    def send_signal(self, number: int) -> None:
        self._send("signal", number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)

    def wait(self) -> int:
        """Return the command's status as `Popen` does, once all its processes have ended."""
        _kind, status, self.n_left_behind = self._receive() or ["ended", -signal.SIGKILL, 0]
        return int(status)

    def _send(self, *message: object) -> None:
        with suppress(OSError):  # `_receive` notices that the supervisor is gone
            self._channel.sendall(f"{json.dumps(message)}\n".encode())

    def _receive(self) -> Any:
        with suppress(ConnectionError):
            return json.loads(self._replies.readline() or "null")
        return None
