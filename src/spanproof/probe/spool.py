"""Appends lines to this process's file in the folder that `spanproof dev` follows.

There is no socket and no buffer, so what is written survives a fork, gevent and SIGKILL.
`spanproof.serve.dev.spool` describes the lines.
"""

from __future__ import annotations

import os
import sys
from _json import encode_basestring_ascii

from .system import Held, is_from_signal_handler, make_id

COMPLETE = "complete"  # the file that exists as long as no write has failed
_FLAGS = os.O_WRONLY | os.O_APPEND | os.O_CREAT | getattr(os, "O_BINARY", 0)
_N_TRIES, _PAUSE_S = 400, 0.005  # to open a file on Windows
_RUN = make_id(4)  # process ids are used again

folder = ""  # without one, nothing is written
races = ""  # under `dev --races`, the socket at which `dev` awaits the forks
notices: set[tuple[str, str, str]] = set()  # all so far, as (kind, text, library)
_failures: dict[str, int] = {}  # the writes that failed and are not reported yet, by cause
_writing = Held.make_reentrant_lock()  # a signal's handler or a finaliser may write in between


def quote(text: str) -> str:
    """Return it as a JSON string. A lone surrogate becomes a question mark."""
    return encode_basestring_ascii(
        text if text.isascii() else text.encode(errors="replace").decode()
    )


def name_file() -> str:
    return f"{folder}{os.sep}{Held.getpid()}-{_RUN}.jsonl"


def append(lines: str, path: str = "") -> None:
    """A failure is reported at once by deleting a file, which needs no space and no descriptor."""
    if not folder:
        return
    if cause := _write(lines, path or name_file()):
        _failures[cause] = _failures.get(cause, 0) + 1
        try:
            Held.unlink(f"{folder}{os.sep}{COMPLETE}")
        except OSError as error:
            if is_from_signal_handler(error):
                raise
    elif _failures:
        for cause in _failures.copy():
            line = f'{{"unwritten":{_failures.pop(cause, 0)},"cause":{quote(cause)}}}\n'
            _write(line, name_file())


def _write(lines: str, path: str) -> str:
    """Return why it failed, or "".

    The file is opened each time: `dev` takes it away, and a program may close any descriptor.
    """
    data = ("\n" + lines if _failures else lines).encode()  # a line may have been cut
    try:
        # Microsoft's O_APPEND is a seek and then a write, so threads would overwrite each other.
        # When Python is ending, no other thread runs, and one may have been stopped with the lock.
        if sys.platform == "win32" and not Held.is_finalizing():
            with _writing:
                _write_all(_open_patiently(path), data)
        else:
            _write_all(Held.open(path, _FLAGS, 0o600), data)
    except OSError as error:
        if is_from_signal_handler(error):
            raise
        return error.strerror or "an error"
    return ""


def _open_patiently(path: str) -> int:
    """Windows refuses a file while `dev` renames it. After a failure, nothing waits again."""
    for _ in range(0 if _failures else _N_TRIES):
        try:
            return Held.open(path, _FLAGS, 0o600)
        except PermissionError as error:
            if is_from_signal_handler(error):
                raise
        Held.sleep(_PAUSE_S)
    return Held.open(path, _FLAGS, 0o600)


def _write_all(file: int, data: bytes) -> None:
    try:
        while data:
            data = data[Held.write(file, data) :]
    finally:
        Held.close(file)


def notify(kind: str, text: str, library: str = "", *, is_hook_off: bool = False) -> None:
    """Write a notice once. `kind` is "started", "unseen", "seen" or "remark"."""
    if (kind, text, library) not in notices:
        notices.add((kind, text, library))
        flag = ',"isHookOff":true' if is_hook_off else ""
        append(f'{{"{kind}":{quote(text)},"library":{quote(library)}{flag}}}\n')


def report_failure(hook: str, error: Exception) -> None:
    """Say that a hook is off. The error's text is left out, since it may quote the user's data."""
    if is_from_signal_handler(error):
        raise error
    entry = error.__traceback__
    while entry and entry.tb_next:
        entry = entry.tb_next
    name = entry.tb_frame.f_code.co_filename.rpartition(os.sep)[2] if entry else ""
    cause = type(error).__name__ + (f" at {name}:{entry.tb_lineno}" if entry else "")
    notify("unseen", f"the hook for {hook} failed and was switched off ({cause})", is_hook_off=True)
