"""Adds the recording's variables to the environment of each process that the program starts.

A child that inherits its environment gets them from the C library's copy, which `os.environ` does
not show. An explicit environment is extended at the last moment, in the call that starts the child.
"""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, suppress
from functools import partial, update_wrapper
from os import execve, fsdecode, fsencode, putenv
from shutil import which
from typing import Any, Final, NamedTuple, Protocol

from spanproof.probe.commands import Python, find_pythons, is_exempt, read_shebang
from spanproof.runtime.children.plan import PYTHONPATH, VARIABLE, Plan, extend_path
from spanproof.runtime.import_hooks import call_after_import
from spanproof.runtime.patching import Function, Patches
from spanproof.runtime.recorder.lifetime import save
from spanproof.runtime.tracebacks import transparent

_CWD, _ENVIRONMENT, _USER = 4, 5, 19  # arguments of `fork_exec`, in Modules/_posixsubprocess.c
_WINDOWS_ENVIRONMENT: Final = 6  # of `CreateProcess`, in Modules/_winapi.c
_ALIASES: Final = (os.name, "os", "_posixsubprocess", "_winapi", "subprocess")


class Parent(Protocol):
    """The process that starts children."""

    plan: Plan

    def begin(self) -> None:
        """Make sure that the file exists."""

    def name_unrecorded(self, pid: int, program: str, reason: str) -> None:
        """Note a child that is not recorded."""

    def hand_over(self) -> AbstractContextManager[None]:
        """Save everything before an `exec`, and continue if that fails."""


class _Launch(NamedTuple):
    """`environment` is None if the caller's argument stays as it is."""

    environment: dict[str, str] | None = None
    unrecorded: Sequence[Python] = ()


class _Builtin(staticmethod):  # type: ignore[type-arg]  # it takes any function
    """Like a function written in C, this is pickled by name and never becomes a method."""

    def __reduce__(self) -> str:
        return self.__name__

    def __repr__(self) -> str:
        return repr(vars(self.__func__)["__wrapped__"])


def wrap_builtin(module: str, name: str, wrapper: Function) -> None:
    """Have a function written in C call `wrapper(original, …)`, if this platform has it."""
    if (original := getattr(sys.modules.get(module), name, None)) is None:
        return
    replacement = _Builtin(update_wrapper(transparent(partial(wrapper, original)), original))
    for namespace in (vars(sys.modules[each]) for each in _ALIASES if each in sys.modules):
        namespace.update({key: replacement for key, one in namespace.items() if one is original})
    if original in os.supports_fd:
        os.supports_fd.add(replacement)


class Launcher:
    """Wraps each function that starts a program, for the rest of this process's life."""

    def __init__(self, parent: Parent) -> None:
        self._parent = parent
        self._inherited = dict(os.environ)  # the C library's environment, without our additions

    def install(self) -> None:
        """Wrap them."""
        wrap_builtin("os", "execv", self._exec)
        wrap_builtin("os", "execve", self._exec)
        if not self._parent.plan.children:
            return
        putenv(VARIABLE, self._parent.plan.encode())
        putenv(PYTHONPATH, extend_path(os.environ.get(PYTHONPATH)))
        __import__("_winapi" if os.name == "nt" else "_posixsubprocess")
        wrap_builtin("os", "putenv", self._set_variable)
        wrap_builtin("os", "unsetenv", self._set_variable)
        wrap_builtin("os", "system", self._system)
        wrap_builtin("os", "posix_spawn", self._spawn)
        wrap_builtin("os", "posix_spawnp", self._spawn)
        wrap_builtin("_posixsubprocess", "fork_exec", self._fork_exec)
        wrap_builtin("_winapi", "CreateProcess", self._create_process)
        call_after_import({"uvloop": self._wrap_uvloop}, Patches())

    def _set_variable(self, original: Function, /, *args: Any) -> None:
        """Follow `putenv` and `unsetenv`, which `os.environ` calls too."""
        original(*args)
        name, *value = map(fsdecode, args)
        if value:
            self._inherited[name] = value[0]
        else:
            self._inherited.pop(name, None)
        if name == PYTHONPATH:
            putenv(PYTHONPATH, extend_path(self._inherited.get(PYTHONPATH)))

    def _prepare(
        self, path: Any, argv: Any, given: Mapping[Any, Any] | None, user: int | None = None
    ) -> _Launch:
        """May raise for invalid arguments, which the original function then gets to reject."""
        self._parent.begin()
        path = fsdecode(argv[0] if isinstance(path, int) else path)
        words = [*read_shebang(path), path, *map(fsdecode, argv[1:])]
        pythons = list(find_pythons(words))
        is_other_user = user is not None and user != os.geteuid()
        if is_other_user:  # who may be unable to read our files
            pythons = [one._replace(obstacle="it runs as another user") for one in pythons]
        unrecorded = [] if is_exempt(words) else [one for one in pythons if one.obstacle]
        if is_other_user or is_exempt(words) or any(one.is_direct for one in unrecorded):
            return _Launch(self._inherited.copy() if given is None else None, unrecorded)
        if given is None:
            return _Launch(None, unrecorded)
        environment = {fsdecode(key): fsdecode(value) for key, value in given.items()}
        environment[PYTHONPATH] = extend_path(environment.get(PYTHONPATH))
        environment[VARIABLE] = self._parent.plan.encode()
        return _Launch(environment, unrecorded)

    def _report(self, launch: _Launch, pid: int) -> int:
        for python in launch.unrecorded:
            self._parent.name_unrecorded(pid, python.program, python.obstacle)
        return pid

    def _fork_exec(self, original: Function, /, *args: Any) -> int:
        launch = _Launch()
        with suppress(Exception):
            folder, entries = fsencode(args[_CWD] or ""), args[_ENVIRONMENT]
            paths = (os.path.join(folder, each) for each in args[1])  # noqa: PTH118 - bytes
            given = None if entries is None else dict(entry.split(b"=", 1) for entry in entries)
            launch = self._prepare(next(filter(which, paths)), args[0], given, args[_USER])
            if launch.environment is not None:
                entries = [fsencode("=".join(item)) for item in launch.environment.items()]
                args = _replace(args, _ENVIRONMENT, entries)
        return self._report(launch, original(*args))

    def _spawn(self, original: Function, /, *args: Any, **options: Any) -> int:
        launch = _Launch()
        with suppress(Exception):
            launch = self._prepare(*args)
        return self._report(launch, original(*_replace(args, 2, launch.environment), **options))

    def _system(self, original: Function, /, *args: Any, **options: Any) -> Any:
        with suppress(Exception):
            self._report(self._prepare("sh", ["sh", "-c", *args, *options.values()], None), 0)
        return original(*args, **options)

    def _create_process(self, original: Function, /, *args: Any) -> Any:
        launch = _Launch()
        with suppress(Exception):
            words = [word.strip('"') for word in shlex.split(args[1], posix=False)]
            launch = self._prepare(args[0] or words[0], words, args[_WINDOWS_ENVIRONMENT])
        handles = original(*_replace(args, _WINDOWS_ENVIRONMENT, launch.environment))
        self._report(launch, handles[2])
        return handles

    def _exec(self, original: Function, /, *args: Any, **options: Any) -> Any:
        """`execvp` calls this for each folder of PATH, so most calls fail."""
        with ExitStack() as stack:
            with suppress(Exception):
                call = dict(zip(("path", "argv", "env"), args, strict=False), **options)
                if isinstance(call["path"], int) or os.access(call["path"], os.X_OK):
                    stack.enter_context(self._parent.hand_over())
                    if (environment := self._prepare_exec(**call)) is not None:
                        original, options = execve, {}
                        args = (call["path"], call["argv"], environment)
                    save()
            return original(*args, **options)

    def _prepare_exec(self, path: Any, argv: Any, env: Any = None) -> dict[str, str] | None:
        if not self._parent.plan.children:
            return None
        putenv(VARIABLE, self._parent.plan.encode())
        launch = self._prepare(path, argv, env)
        self._report(launch, os.getpid())
        return launch.environment

    def _wrap_uvloop(self, uvloop: Any, patches: Patches) -> None:
        """It starts processes through libuv."""

        def wrap(prefix: Sequence[str], original: Function) -> Function:
            async def start(loop: Any, /, *args: Any, **options: Any) -> Any:
                launch, words = _Launch(), [*prefix, *args[1:]]
                with suppress(Exception):
                    launch = self._prepare(words[0], words, options.get("env"))
                if launch.environment is not None:
                    options["env"] = launch.environment
                transport, protocol = await original(loop, *args, **options)
                self._report(launch, transport.get_pid())
                return transport, protocol

            return start

        with suppress(AttributeError, TypeError):
            patches.wrap(uvloop.Loop, "subprocess_exec", partial(wrap, ()))
            patches.wrap(uvloop.Loop, "subprocess_shell", partial(wrap, ("sh", "-c")))


def _replace(args: tuple[Any, ...], index: int, value: object) -> tuple[Any, ...]:
    return args if value is None else (*args[:index], value, *args[index + 1 :])
