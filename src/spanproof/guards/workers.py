"""Worker processes, each of which can be stopped alone and takes only its own task with it.

They ignore Ctrl-C, since their parent ends them. `concurrent.futures` cannot stop a running task,
and one death breaks its whole pool.
"""

from __future__ import annotations

import os
import pickle
import signal
import subprocess
import sys
import threading
import time
import traceback
import warnings
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from enum import Enum, auto
from multiprocessing import get_context
from multiprocessing.connection import Connection, Pipe, wait
from multiprocessing.process import BaseProcess
from multiprocessing.reduction import ForkingPickler
from typing import Any, Final, NamedTuple, NoReturn

from spanproof.errors import SpanproofError

KEYBOARD_SIGNALS: Final = {signal.SIGINT, getattr(signal, "SIGBREAK", signal.SIGINT)}
"""Those of Ctrl-C and of Windows' Ctrl-Break, which reach all processes in a terminal."""

_COMMAND: Final = (sys.executable, "-P", "-m", "spanproof.guards.workers")
_ENDING: Final = {signal.SIGINT, signal.SIGTERM}
_WATCH_S: Final = 0.1

Prepare = Callable[[], Callable[[Any], object]]


class Start(Enum):
    FORK = auto()
    FRESH = auto()  # a new interpreter, which does not run the parent's main module
    MAIN = auto()  # one that does, as with `multiprocessing`: its tasks are the user's own code


class Recipe(NamedTuple):
    """How to make a worker.

    - `prepare` runs in it, and returns the function that does a task.
    - `explain_death` gets its exit code, which is negative for a signal.
    - `descriptors` and `variables` are for a fresh interpreter, which inherits no open file.
    """

    prepare: Prepare
    explain_death: Callable[[int], Exception]
    choose_start: Callable[[], Start] = lambda: Start.FRESH
    descriptors: tuple[int, ...] = ()
    variables: Mapping[str, str] = {}


class Finished(NamedTuple):
    number: int
    result: Any
    error: Exception | None


class Pool:
    """For one thread, except `kill`. A worker is started, or replaced, when it gets a task."""

    def __init__(self, recipe: Recipe, n_workers: int) -> None:
        self._workers = [_Worker(recipe, f"w-{number}") for number in range(n_workers)]
        self._busy: dict[_Worker, int] = {}  # the number of its task

    @property
    def n_busy(self) -> int:
        return len(self._busy)

    @property
    def has_room(self) -> bool:
        return self.n_busy < len(self._workers)

    @property
    def next_worker(self) -> int:
        """The number of the worker that `submit` will choose."""
        return next(n for n, worker in enumerate(self._workers) if worker not in self._busy)

    def submit(self, number: int, task: object) -> None:
        """Needs room. Raises OSError if no process can be started."""
        worker = self._workers[self.next_worker]
        worker.send(task)
        self._busy[worker] = number

    def wait(self, timeout_s: float | None = None) -> list[Finished]:
        """Wait for at least one of the submitted tasks. Returns none if the time is up."""
        ready = wait([worker.connection for worker in self._busy], timeout_s)
        done = [worker for worker in self._busy if worker.connection in ready]
        return [Finished(self._busy.pop(worker), *worker.receive()) for worker in done]

    def cancel(self) -> None:
        """Stop the tasks that are running."""
        while self._busy:
            self._busy.popitem()[0].stop()

    def kill(self) -> None:
        """Make `wait` report the death of all workers."""
        for worker in self._workers:
            worker.kill()

    def close(self) -> None:
        self._busy.clear()
        for worker in self._workers:
            worker.stop()


class _Worker:
    connection: Connection

    def __init__(self, recipe: Recipe, name: str) -> None:
        self._recipe, self._name, self._start = recipe, name, Start.FRESH
        self._process: BaseProcess | subprocess.Popen[bytes] | None = None

    def send(self, task: object) -> None:
        messages = [task]
        if self._process is None:
            self._launch()
            if self._start is Start.FRESH:
                messages.insert(0, self._recipe.prepare)
        with suppress(OSError):  # it has died, which `receive` reports
            for message in messages:
                self.connection.send(message)

    def receive(self) -> tuple[Any, Exception | None]:
        try:
            return self.connection.recv()
        except (EOFError, OSError):
            return None, self._recipe.explain_death(self.stop())

    def kill(self) -> None:
        if process := self._process:
            # The user's code may have spans to save.
            (process.terminate if self._start is Start.MAIN else process.kill)()

    def stop(self) -> int:
        """Returns its exit code, or 0 if that is unknown because the program ignores SIGCHLD."""
        self.kill()
        process, self._process = self._process, None
        if process is None:
            return 0
        self.connection.close()
        if isinstance(process, subprocess.Popen):
            return process.wait()
        process.join()
        return process.exitcode or 0

    def _launch(self) -> None:
        self._start = self._recipe.choose_start()
        self.connection, theirs = Pipe()
        prepare, parent = self._recipe.prepare, os.getpid()
        with theirs:  # closed here, so that the worker's end is noticed
            if self._start is Start.MAIN:
                self._process = _start_process("spawn", self._name, _serve, theirs, prepare)
            elif self._start is Start.FORK:
                # Python 3.12 counts the idle threads of NumPy and Arrow.
                with _hold_signals(), warnings.catch_warnings(action="ignore"):
                    arguments = theirs, parent, prepare
                    self._process = _start_process("fork", self._name, _serve_apart, *arguments)
            else:
                with _hold_signals():
                    self._process = _start_fresh(theirs, self._recipe)


@contextmanager
def _hold_signals() -> Iterator[None]:
    """No handler of the parent may run in the worker, nor in the parent before it has the pid."""
    if sys.platform == "win32":
        yield
        return
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, _ENDING)
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _start_process(
    method: str, name: str, run: Callable[..., None], *values: object
) -> BaseProcess:
    context: Any = get_context(method)
    process = context.Process(target=run, args=values, name=name)
    process.start()
    return process


def _start_fresh(connection: Connection, recipe: Recipe) -> subprocess.Popen[bytes]:
    if sys.platform == "win32":  # the child takes the pipe over when it unpickles it
        pickled = ForkingPickler.dumps(connection).hex()
        return start_child([*_COMMAND, pickled], variables=recipe.variables)
    command = [*_COMMAND, str(connection.fileno()), str(os.getpid())]
    inherited = (connection.fileno(), *recipe.descriptors)
    return start_child(command, variables=recipe.variables, pass_fds=inherited)


def start_child(
    command: Sequence[str],
    *,
    is_urgent: bool = False,
    variables: Mapping[str, str] | None = None,
    **options: Any,
) -> subprocess.Popen[bytes]:
    """Start a fresh interpreter with our `sys.path`. `options` are those of `Popen`."""
    flags = 0
    if sys.platform == "win32":  # in a group of its own, Ctrl-C misses it even while it starts
        flags = subprocess.CREATE_NEW_PROCESS_GROUP
        flags |= 0 if is_urgent else subprocess.BELOW_NORMAL_PRIORITY_CLASS
    path = os.pathsep.join(map(os.path.abspath, sys.path))
    return subprocess.Popen(  # noqa: S603 - a fixed command
        command,
        env={**os.environ, **(variables or {}), "PYTHONPATH": path},
        creationflags=flags,
        **options,
    )


# -- in the worker


def ignore_keyboard() -> None:
    for number in KEYBOARD_SIGNALS:
        signal.signal(number, signal.SIG_IGN)


def make_portable(error: BaseException) -> BaseException:
    """The error with its traceback as a note, or a RuntimeError if it does not survive pickling."""
    note = f"in a worker process:\n{''.join(traceback.format_exception(error))}"
    try:
        pickle.loads(pickle.dumps(error))  # noqa: S301 - made in this line
    except Exception:  # noqa: BLE001 - any class may refuse in any way
        error = RuntimeError(f"{type(error).__name__}: {error}")
    if not isinstance(error, SpanproofError):  # those are meant for users
        error.add_note(note)
    return error


def _serve(connection: Connection, prepare: Prepare) -> None:
    ignore_keyboard()
    do = prepare()
    with suppress(EOFError, ConnectionError):  # the parent has gone
        while True:
            task = connection.recv()
            try:
                connection.send((do(task), None))
            except Exception as error:  # noqa: BLE001 - the parent gets it
                connection.send((None, make_portable(error)))


def _serve_apart(connection: Connection, parent: int, prepare: Prepare | None = None) -> None:
    """Without the parent's signal handlers and standard output, and no longer than it lives."""
    ignore_keyboard()
    os.dup2(2, 1)  # standard output is for the parent's answer
    # A fork may have copied the old streams while another thread held their locks.
    sys.stdout = sys.stderr = open(2, "w", 1, "utf-8", "backslashreplace", closefd=False)  # noqa: SIM115 - until the end
    if sys.platform != "win32":  # where an orphan keeps its parent's id
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, _ENDING)
        threading.Thread(target=_end_with, args=(parent,), daemon=True).start()
    with suppress(EOFError):
        _serve(connection, prepare or connection.recv())


def _end_with(parent: int) -> NoReturn:
    while os.getppid() == parent:
        time.sleep(_WATCH_S)
    os._exit(1)


if __name__ == "__main__":
    if sys.platform == "win32":
        _serve_apart(pickle.loads(bytes.fromhex(sys.argv[1])), 0)  # noqa: S301 - the parent's
    else:
        _serve_apart(Connection(int(sys.argv[1])), int(sys.argv[2]))
