"""Gets the stacks of another process from py-spy, from Python 3.14, or from both.

py-spy shows whole stacks with their variables, but no tasks. Python 3.14 shows tasks, though only
those of the main thread (CPython issue 149230), and its stacks may end where C code calls Python.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import sysconfig
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from spanproof.errors import UsageError
from spanproof.guards.installing import advise_installing
from spanproof.runtime.attach.stacks import Frame, Stack, Variable
from spanproof.runtime.processes import kernel

_HAS_PROC: Final = sys.platform == "linux"
_PYTHON: Final = re.compile(r"/(lib)?python[\d.]*[dmt]*(\.so[\d.]*)?\s|\.cpython-")
_REFUSAL: Final = re.compile(
    r"permission|not permitted|requires root|access is denied", re.IGNORECASE
)
_TIMEOUT_S: Final = 30
_ATTEMPTS: Final = 3  # a stack may change while it is read
_RECORD: Final = "start the program with spanproof record"


def is_python(pid: int) -> bool:
    """Whether the process has loaded CPython, or may have."""
    maps = kernel.read(f"{pid}/maps")
    return bool(_PYTHON.search(maps)) if maps else "python" in kernel.read(f"{pid}/comm")


class Reader:
    """Reads one process. Raises UsageError, which says why that is impossible."""

    def __init__(self, pid: int) -> None:
        _check_access(pid)
        self._pid, self._python, self._py_spy = pid, _find_python(pid), _find_py_spy()
        if not (self._python or self._py_spy):
            raise UsageError(
                f"py-spy is needed to read process {pid}, which does not run Python 3.14",
                advise_installing(extra="attach"),
            )

    def read(self) -> list[Stack]:
        """Return its threads, and then its tasks."""
        results, errors = [], []
        for tool, read in ((self._py_spy, self._run_py_spy), (self._python, self._run_unwinder)):
            try:
                results += [read()] if tool else []
            except UsageError as error:
                errors.append(error)
        if not results:
            raise errors[0]
        threads = [stack for stack in results[0] if not stack.task_id]
        threads.sort(key=lambda stack: (stack.thread_id != self._pid, stack.thread_id))
        tasks = [stack for stack in results[-1] if stack.task_id]
        return [stack for stack in (*threads, *tasks) if stack.frames]

    def _run_py_spy(self) -> list[Stack]:
        return [
            Stack(
                thread["os_thread_id"] or thread["thread_id"],
                thread["thread_name"] or "",
                list(map(_convert_frame, thread["frames"])),
                is_running=thread["active"] and not _HAS_PROC,
            )
            for thread in self._run(self._py_spy, "dump", "--nonblocking", "--json", "-l", "--pid")
        ]

    def _run_unwinder(self) -> list[Stack]:
        found = self._run(self._python, "-I", "-S", str(Path(__file__).with_name("unwinder.py")))
        return [Stack(**one | {"frames": [Frame(*f) for f in one["frames"]]}) for one in found]

    def _run(self, *command: str) -> Any:
        problem = ""
        for _ in range(_ATTEMPTS):
            try:
                done = subprocess.run(  # noqa: S603 - py-spy, or the user's own interpreter
                    [*command, str(self._pid)],
                    stdin=subprocess.DEVNULL,
                    capture_output=True,
                    timeout=_TIMEOUT_S,
                    check=False,
                )
            except (OSError, subprocess.TimeoutExpired) as error:
                problem = str(error)
                break
            with suppress(ValueError):
                return json.loads(done.stdout)
            problem = done.stderr.decode(errors="replace").strip()
            if _REFUSAL.search(problem):
                raise _refuse(self._pid)
        _check_access(self._pid)
        problem = problem.partition("\n")[0].removeprefix("Error: ") or "the reader failed"
        hint = _RECORD if self._py_spy else f"{advise_installing(extra='attach')}, or {_RECORD}"
        raise UsageError(f"cannot read the stacks of process {self._pid}: {problem}", hint)


def _convert_frame(frame: dict[str, Any]) -> Frame:
    found = {one["name"]: Variable(one["addr"], one["repr"] or "") for one in frame["locals"] or ()}
    return Frame(frame["filename"], frame["line"], frame["name"], found)


def _check_access(pid: int) -> None:
    try:
        if os.name == "posix":  # on Windows, this would send Ctrl-C
            os.kill(pid, 0)
    except (ProcessLookupError, OverflowError):
        raise UsageError(f"there is no process {pid}", "find its id with ps") from None
    except PermissionError:
        raise UsageError(f"process {pid} belongs to another user", "attach as that user") from None
    if not (status := kernel.read_status(pid)):
        return
    if status.state == "Z":
        raise UsageError(f"process {pid} has ended", f"attach to its parent, {status.parent}")
    if not kernel.read(f"{pid}/maps"):
        raise _refuse(pid)
    if not is_python(pid):
        child = next(filter(is_python, kernel.list_children(pid)), 0)
        hint = f"attach to its child, {child}" if child else "find the program's id with ps"
        raise UsageError(f"process {pid} ({status.name}) does not run Python", hint)


def _refuse(pid: int) -> UsageError:
    scope = kernel.read("sys/kernel/yama/ptrace_scope").strip()
    why = f" (kernel.yama.ptrace_scope is {scope})" if scope not in ("", "0") else ""
    return UsageError(
        f"the system does not allow reading process {pid}: ptrace is refused{why}",
        f"use sudo, give a container the capability SYS_PTRACE, or {_RECORD}",
    )


def _find_py_spy() -> str:
    return (
        shutil.which("py-spy", path=sysconfig.get_path("scripts")) or shutil.which("py-spy") or ""
    )


def _find_python(pid: int) -> str:
    """Return a Python 3.14 for the process. Never run a file of another user or a container."""
    with suppress(OSError):
        path = Path(f"/proc/{pid}/exe").readlink()
        if not re.search(r"python3\.14|cpython-314", kernel.read(f"{pid}/maps")):
            return ""
        user = re.search(r"^Uid:\s(\d+)", kernel.read(f"{pid}/status"), re.MULTILINE)
        is_ours = user and int(user[1]) == os.geteuid()
        is_here = Path(f"/proc/{pid}/ns/mnt").samefile("/proc/self/ns/mnt")
        if is_ours and is_here and path.name.startswith("python") and path.is_file():
            return str(path)
    return sys.executable if sys.version_info[:2] == (3, 14) else ""
