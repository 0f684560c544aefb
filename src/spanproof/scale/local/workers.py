"""The processes that run tasks. They ignore Ctrl-C, and end when the driver does."""

from __future__ import annotations

import gc
import os
import pickle
import signal
import sys
import threading
import time
import traceback
import warnings
from contextlib import suppress
from multiprocessing.connection import Connection, Pipe, wait
from typing import Final, NoReturn, Protocol

import pyarrow as pa

from spanproof.errors import LimitError, SpanproofError
from spanproof.scale.local.allocators import use_one_heap
from spanproof.scale.local.directory import Directory
from spanproof.scale.local.tasks import LESS_MEMORY, Assignment, Runner, unpickle

_WATCH_S: Final = 0.1
_START: Final = (
    "import sys; sys.path[:] = sys.argv[6:]; from spanproof.scale.local.workers import main; main()"
)

Finished = tuple[int, Exception | None]
"""The number of a task, and what it raised."""


class Pool(Protocol):
    @property
    def has_room(self) -> bool:
        """Whether another task can be submitted."""

    def submit(self, assignment: Assignment) -> None: ...

    def wait(self) -> list[Finished]:
        """Wait for at least one of the submitted tasks."""

    def cancel(self) -> None:
        """Stop the tasks that are running."""

    def close(self) -> None: ...


class OwnProcess:
    """A pool without workers, for one core or little memory."""

    def __init__(self, directory: Directory) -> None:
        self._runner = Runner(directory)
        self._waiting: list[Assignment] = []

    @property
    def has_room(self) -> bool:
        return not self._waiting

    def submit(self, assignment: Assignment) -> None:
        self._waiting.append(assignment)

    def wait(self) -> list[Finished]:
        assignment = self._waiting.pop()
        try:
            self._runner.run(assignment)
        except Exception as error:  # noqa: BLE001 - the engine raises it
            return [(assignment.number, error)]
        return [(assignment.number, None)]

    def cancel(self) -> None:
        self._waiting.clear()

    close = cancel


class Workers:
    """A pool of processes, each of which is started when it is first needed."""

    def __init__(self, directory: Directory, n_workers: int) -> None:
        self._directory, self._n_workers = directory, n_workers
        self._pids: dict[Connection, int] = {}
        self._busy: dict[Connection, int] = {}  # the number of its task

    @property
    def has_room(self) -> bool:
        return len(self._busy) < self._n_workers

    def submit(self, assignment: Assignment) -> None:
        worker = next((each for each in self._pids if each not in self._busy), None)
        worker = worker or self._start()
        self._busy[worker] = assignment.number
        with suppress(OSError):  # it has died, which `wait` reports
            worker.send(assignment)

    def wait(self) -> list[Finished]:
        ready = wait(list(self._busy))
        return [self._receive(worker) for worker in list(self._busy) if worker in ready]

    def cancel(self) -> None:
        for worker in list(self._busy):
            self._stop(worker)

    def close(self) -> None:
        for worker in list(self._pids):
            self._stop(worker)

    def _receive(self, worker: Connection) -> Finished:
        number = self._busy.pop(worker)
        try:
            return number, unpickle(worker.recv_bytes())
        except (EOFError, OSError):
            return number, _describe_death(self._stop(worker))

    def _stop(self, worker: Connection) -> int:
        """Returns its exit code, which is negative for a signal."""
        self._busy.pop(worker, None)
        pid, status = self._pids.pop(worker), 0
        with suppress(ProcessLookupError, ChildProcessError):  # the program may ignore SIGCHLD
            os.kill(pid, signal.SIGKILL)
            status = os.waitpid(pid, 0)[1]
        worker.close()
        return os.waitstatus_to_exitcode(status)

    def _start(self) -> Connection:
        ours, theirs = Pipe()
        # No handler of the driver may run in the worker, nor in the driver before it has the pid.
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM})
        try:
            self._pids[ours] = (_fork if can_fork() else _spawn)(self._directory, theirs)
        except OSError as error:
            ours.close()
            hint = "a smaller --memory needs fewer workers"
            raise LimitError(f"cannot start a worker process: {error.strerror}", "", hint) from None
        finally:
            theirs.close()
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        return ours


def can_fork() -> bool:
    """Whether no other thread may hold a lock that a forked worker needs.

    The thread that shows progress locks only the standard streams, which a worker replaces. The
    clients of object storage have threads and connections that Python does not see.
    """
    others = {each.name for each in threading.enumerate() if each is not threading.current_thread()}
    return sys.platform == "linux" and others <= {"progress"} and "pyarrow.fs" not in sys.modules


def _fork(directory: Directory, connection: Connection) -> int:
    driver = os.getpid()
    with warnings.catch_warnings():  # Python 3.12 counts the idle threads of NumPy and Arrow
        warnings.simplefilter("ignore", DeprecationWarning)
        pid = os.fork()
    if not pid:
        _serve(directory, connection, driver)
    return pid


def _spawn(directory: Directory, connection: Connection) -> int:
    """Unlike `multiprocessing`, this does not run the caller's main module again."""
    import fcntl

    originals = (directory.descriptor, directory.lock, connection.fileno())
    copies = [fcntl.fcntl(each, fcntl.F_DUPFD, 3) for each in originals]  # these are inherited
    try:
        arguments = [*map(str, (os.getpid(), *copies)), directory.path, *map(str, sys.path)]
        return os.posix_spawn(
            sys.executable,
            [sys.executable, "-P", "-c", _START, *arguments],
            {**os.environ, "OPENBLAS_NUM_THREADS": "1"},
        )
    finally:
        for each in copies:
            os.close(each)


def main() -> NoReturn:
    """The start of a worker that was not forked."""
    driver, descriptor, lock, connection = map(int, sys.argv[1:5])
    _serve(Directory(sys.argv[5], descriptor, lock), Connection(connection), driver)


def _serve(directory: Directory, connection: Connection, driver: int) -> NoReturn:
    try:
        _prepare(driver)
        runner = Runner(directory)
        while True:
            assignment = connection.recv()
            try:
                runner.run(assignment)
                answer = pickle.dumps(None)
            except Exception as error:  # noqa: BLE001 - the driver raises it
                answer = _pickle_error(error)
            connection.send_bytes(answer)
    except (EOFError, ConnectionError):  # the driver has gone
        pass
    except BaseException:  # noqa: BLE001 - a forked worker must not return into the driver's code
        traceback.print_exc()
    finally:
        os._exit(1)


def _prepare(driver: int) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT, signal.SIGTERM})
    gc.freeze()  # a collection would copy the pages that are shared with the driver
    os.dup2(2, 1)  # standard output is for the driver's answer
    sys.stdout = sys.stderr = open(2, "w", 1, "utf-8", "backslashreplace", closefd=False)  # noqa: SIM115 - until the end
    pa.set_cpu_count(1)
    use_one_heap()
    threading.Thread(target=_end_with, args=(driver,), daemon=True).start()


def _end_with(driver: int) -> NoReturn:
    while os.getppid() == driver:
        time.sleep(_WATCH_S)
    os._exit(1)


def _pickle_error(error: Exception) -> bytes:
    trace = "".join(traceback.format_exception(error))
    if not isinstance(error, SpanproofError):
        error.add_note(f"In a worker:\n{trace}")
    try:
        unpickle(pickled := pickle.dumps(error))
    except Exception:  # noqa: BLE001 - any class may refuse in any way
        return pickle.dumps(RuntimeError(f"in a worker:\n{trace}"))
    return pickled


def _describe_death(code: int) -> Exception:
    if code == -signal.SIGKILL:
        found = "a worker was killed, probably because the system ran out of memory"
        return LimitError(found, "", LESS_MEMORY)
    if -code in (signal.SIGTERM, signal.SIGHUP, signal.SIGXCPU):
        return LimitError(f"a worker was ended by {signal.Signals(-code).name}")
    cause = f"signal {-code}" if code < 0 else f"status {code}"
    return RuntimeError(f"a worker ended with {cause}")
