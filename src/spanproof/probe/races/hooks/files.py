"""Copy on write for files: a worker changes a private copy, which the other worker then sees.

A path is *claimed* when it is first changed. From then on, it and all below it are found in the
mirror, also if it was deleted there. To list a folder with a claimed entry is to claim the folder.
Only Python's functions are redirected; the sandbox stops a C library that writes elsewhere.
"""

from __future__ import annotations

import builtins
import io
import os
import shutil
import sys
import threading
from collections.abc import Callable
from itertools import takewhile
from typing import Any, Final

from ..copies.folder import describe_full_disk
from ..gate import Gate, replace
from ..heap import Heap, Remember
from ..processes import read_file, write_file
from ..reasons import TOO_LARGE

FILES_MAX, BYTES_MAX = 2000, 50 * 10**6
_READ, _LIST, _WRITE, _CREATE = range(4)
_WRITING: Final = os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC
_FUNCTIONS: Final = {  # of `os`: whether it follows a link, and what it does to each argument
    ("stat", "access", "chdir", "listxattr", "getxattr"): (True, {"path": _READ}),
    ("lstat", "readlink"): (False, {"path": _READ}),
    ("listdir", "scandir"): (True, {"path": _LIST}),
    ("chmod", "chown", "utime", "truncate", "setxattr"): (True, {"path": _WRITE}),
    ("remove", "unlink", "rmdir"): (False, {"path": _WRITE}),
    ("mkdir",): (False, {"path": _CREATE}),
    ("rename", "replace", "link"): (False, {"src": _WRITE, "dst": _WRITE}),
    ("symlink",): (False, {"src": None, "dst": _CREATE}),
}
_OWN_MODULES: Final = ("posix", "os", "io", "_io", "builtins", "shutil")


class _Mirror:
    def __init__(self, gate: Gate, private: str) -> None:
        self._gate, self._untouched = gate, (f"{private}/", "/dev/", "/proc/", "/sys/")
        self._root, self._list = f"{gate.scratch}/files", f"{gate.scratch}/claims"
        self._claims: set[str] = set()
        self._inside = threading.local()  # our own calls are not redirected
        self._begin_run()
        gate.before_run.append(self._begin_run)

    def _begin_run(self) -> None:
        self._n_files = self._n_bytes = 0
        write_file(self._list, b"", os.O_APPEND)

    def find(self, path: Any, use: int, folder: int | None = None, *, follows: bool = True) -> Any:
        """Return the path to use instead. `folder` is the descriptor that it is relative to."""
        if vars(self._inside) or not isinstance(path, (str, bytes, os.PathLike)):
            return path
        self._inside.is_set = True
        try:
            self._claims = set(os.fsdecode(read_file(self._list)).split("\0")[:-1])
            if not os.fspath(path) or (not self._claims and use < _WRITE):
                return path
            start = "" if folder is None else f"/proc/self/fd/{folder}"
            whole = os.path.join(start, os.fsdecode(path))
            if not (found := self._redirect(_resolve(whole, follows=follows), use)):
                return path
            return os.fsencode(found) if isinstance(os.fspath(path), bytes) else found
        except OSError as error:
            if full := describe_full_disk(error):
                self._gate.end(full)
            raise
        finally:
            del self._inside.is_set

    def _redirect(self, path: str, use: int) -> str:
        if path.startswith(self._untouched):
            return ""
        if not any(f"{path}/".startswith(f"{claim}/") for claim in self._claims):
            has_changed = use == _LIST and path in map(os.path.dirname, self._claims)
            if not (use == _WRITE or has_changed or (use == _CREATE and not os.path.lexists(path))):
                return ""
            if os.path.exists(path) and not (os.path.isfile(path) or os.path.isdir(path)):
                return ""  # a pipe or a socket
            if os.path.isdir(os.path.dirname(path)):  # else the call fails in the mirror too
                os.makedirs(self._root + os.path.dirname(path), exist_ok=True)
                self._copy(path, path)
                write_file(self._list, os.fsencode(path) + b"\0", os.O_APPEND)
        return self._root + path

    def _copy(self, path: str, claimed: str) -> None:
        if path in self._claims or not os.path.lexists(path):
            return
        self._n_files, self._n_bytes = self._n_files + 1, self._n_bytes + os.lstat(path).st_size
        if self._n_files > FILES_MAX or self._n_bytes > BYTES_MAX:
            self._gate.refuse(
                f"changes {claimed}, which is too large to copy: the limits are "
                f"{FILES_MAX:,} files and {BYTES_MAX // 10**6} MB",
                test_hint="let the application write to an empty folder in this test",
                kind=TOO_LARGE,
            )
        if os.path.islink(path):
            os.symlink(os.readlink(path), self._root + path)
        elif os.path.isfile(path):
            shutil.copy2(path, self._root + path)
        elif os.path.isdir(path) and not f"{path}/".startswith(self._untouched):
            os.makedirs(self._root + path, exist_ok=True)
            for name in os.listdir(path):
                self._copy(os.path.join(path, name), claimed)


def _resolve(path: str, *, follows: bool) -> str:
    if follows:
        return os.path.realpath(path)
    parent, name = os.path.split(path.rstrip("/") or "/")
    return os.path.normpath(os.path.join(os.path.realpath(parent), name))


def find_aliases(heap: Heap, remember: Remember | None = None) -> list[tuple[dict[str, Any], str]]:
    """Return where the functions have other names, as after `from os import remove`.

    To look through all modules, a fork must copy most of its memory. So the forks of one server
    `remember` where the first has found any, and its last module, after which they go on.
    """
    functions = [getattr(os, name) for names in _FUNCTIONS for name in names]
    wanted = set(map(id, (*functions, os.open, io.open, shutil.rmtree)))

    def list_names(scope: dict[str, Any]) -> list[str]:
        return [name for name in scope if id(scope[name]) in wanted]

    def survey_modules() -> tuple[str, list[str]]:
        names = [*sys.modules]
        return names[-1], [name for name in names if list_names(_read_module(name))]

    last, names = remember("modules", survey_modules) if remember else ("", [])
    names = [*names, *takewhile(last.__ne__, reversed(sys.modules))]
    scopes = [_read_module(name) for name in dict.fromkeys(names) if name not in _OWN_MODULES]
    scopes += map(vars, heap.find("logging", "FileHandler"))
    return [(scope, name) for scope in scopes for name in list_names(scope)]


def _read_module(name: str) -> dict[str, Any]:
    """Any other object in its place could run code."""
    return vars(module) if type(module := sys.modules.get(name)) is type(os) else {}


def redirect_files(gate: Gate, private: str, aliases: list[tuple[dict[str, Any], str]]) -> None:
    mirror = _Mirror(gate, private)

    def open_file(original: Any, file: Any, mode: str = "r", *args: Any, **kwargs: Any) -> Any:
        use = _WRITE if set(mode) & set("wax+") else _READ
        if not kwargs.get("opener") and (found := mirror.find(file, use)) is not file:
            kwargs["opener"] = lambda _, flags: os.open(found, flags, 0o666)  # it keeps its `name`
        return original(file, mode, *args, **kwargs)

    @replace(os, "open")
    def open_descriptor(original: Any, path: Any, flags: int, *args: Any, **kwargs: Any) -> int:
        if flags & os.O_DIRECTORY and flags & _WRITING:  # O_TMPFILE
            return original(f"{gate.scratch}/temporary", flags, *args, **kwargs)
        found = mirror.find(path, _WRITE if flags & _WRITING else _READ, kwargs.get("dir_fd"))
        return original(found, flags, *args, **kwargs)

    replace(builtins, "open")(open_file)
    replace(io, "open")(open_file)
    replace(shutil, "rmtree")(_make_hook(mirror, {"path": _WRITE}, follows=False))
    for names, (follows, uses) in _FUNCTIONS.items():
        replace(os, *names)(_make_hook(mirror, uses, follows=follows))
    for scope, name in aliases:
        home = {"posix": os, "shutil": shutil}.get(scope[name].__module__, io)
        scope[name] = getattr(home, scope[name].__name__, scope[name])
    for known in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
        known.update([getattr(os, function.__name__) for function in known])


def _make_hook(mirror: _Mirror, uses: Any, *, follows: bool) -> Callable[..., Any]:
    def call(original: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        values, is_following = list(args), kwargs.get("follow_symlinks", follows)
        for position, (name, use) in enumerate(uses.items()):
            folder = kwargs.get(f"{name}_dir_fd", kwargs.get("dir_fd"))
            if use is not None and position < len(values):
                values[position] = mirror.find(values[position], use, folder, follows=is_following)
            elif use is not None and name in kwargs:
                kwargs[name] = mirror.find(kwargs[name], use, folder, follows=is_following)
        return original(*values, **kwargs)

    return call
