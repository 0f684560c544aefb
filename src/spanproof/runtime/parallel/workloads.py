"""Tasks to try executors on: the same work at each run, whatever the machine makes of it.

Decides what each workload consists of. A task hashes, which lets go of Python's global lock,
counts in plain Python, which does not, and waits. Refuses to know where it runs.
"""

from __future__ import annotations

import asyncio
import hashlib
import inspect
import sys
import time
from collections.abc import Callable, Iterable
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.runtime.parallel.outcomes import Task
from spanproof.runtime.parallel.work import Merge
from spanproof.vocabulary.parallel import ASYNCIO

UNIT_S: Final = 0.005  # what a task waits; it hashes and counts for about as long


class Size(NamedTuple):
    """How much of each a task does; 1: about five milliseconds."""

    hashing: float = 0
    counting: float = 0
    waiting: float = 0


class Workload(NamedTuple):
    """A row of the table; `sizes` gives the tasks of a run, `merging` what the caller adds."""

    what: str
    sizes: Callable[[int], Iterable[Size]]
    merging: float = 0  # hashing, as a part of all tasks' together


WORKLOADS: Final = {
    "cpu": Workload(
        "hashing, which can run on several processors in parallel",
        lambda n: [Size(hashing=1)] * n,
    ),
    "python": Workload(
        "a loop in plain Python: threads take turns, unless Python is free-threaded",
        lambda n: [Size(counting=1)] * n,
    ),
    "wait": Workload(
        "waiting, as for a network: it needs no processor",
        lambda n: [Size(waiting=1)] * n,
    ),
    "mixed": Workload(
        "as much waiting as hashing",
        lambda n: [Size(hashing=0.5, waiting=0.5)] * n,
    ),
    "serial": Workload(
        "hashing, of which the caller does a fifth alone at the end",
        lambda n: [Size(hashing=1)] * n,
        0.25,
    ),
    "skewed": Workload(
        "hashing, the last task as long as a quarter of all others",
        lambda n: [Size(hashing=1)] * (n - 1) + [Size(hashing=max(n / 4, 1))],
    ),
}


def work(size: Size) -> None:
    """Hash, count and wait that much."""
    if size.hashing:
        hashlib.pbkdf2_hmac("sha256", b"spanproof", b"workload", round(size.hashing * 10_000))
    for _ in range(round(size.counting * 200_000)):
        pass
    if size.waiting:
        time.sleep(size.waiting * UNIT_S)


async def work_async(size: Size) -> None:
    """The same on an event loop, which only waiting gives way to others."""
    work(size._replace(waiting=0))
    await asyncio.sleep(size.waiting * UNIT_S)


def tasks_of(name: str, n: int, executor: str) -> tuple[list[Task], Merge | None]:
    """(n tasks of a workload, or of a function that `module:function` names; what merges them).

    Such a function is called with a task's number, if it takes one. Raises UsageError.
    """
    if ":" in name:
        return _own(name, n), None
    if name not in WORKLOADS:
        raise UsageError(
            f"there is no workload {name!r}",
            f"one of {', '.join(WORKLOADS)}, or a function of your own: module:function",
        )
    workload = WORKLOADS[name]
    do = work_async if executor == ASYNCIO else work
    tasks: list[Task] = [partial(do, size) for size in workload.sizes(n)]
    merge = partial(_merge, Size(hashing=workload.merging * n)) if workload.merging else None
    return tasks, merge


def _merge(size: Size, _results: list[Any]) -> None:
    work(size)


def _own(name: str, n: int) -> list[Task]:
    module, _colon, function = name.partition(":")
    here = str(Path.cwd())
    if here not in sys.path:  # as `python -m` has it; worker processes get the same path
        sys.path.insert(0, here)
    try:
        found: Any = import_module(module)
        for part in function.split("."):
            found = getattr(found, part)
    except Exception as error:  # whatever a module does while it is loaded
        absent = isinstance(error, ImportError | AttributeError)
        said = str(error) if absent else f"{type(error).__name__}: {error}"
        raise UsageError(f"{name}: {said}", "write module:function, as it is imported") from error
    if not callable(found):
        raise UsageError(f"{name} is {found!r}, which cannot be called", "name a function")
    return [partial(found, i) for i in range(n)] if _takes_number(found) else [found] * n


def _takes_number(function: Callable[..., Any]) -> bool:
    try:
        inspect.signature(function).bind(0)
    except TypeError:
        return False
    except ValueError:  # of C, and says nothing
        return True
    return True
