"""Divides a bound on memory between the driver and its workers.

The shares are constants and not measurements, so that the same bound always cuts the input in the
same way, and a run that was killed can be resumed.
"""

from __future__ import annotations

import math
from typing import Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.scale import machine
from spanproof.scale.options import format_size

_MB: Final = 10**6
DRIVER_BYTES: Final = 110 * _MB  # Python, NumPy, Arrow and spanproof, with the code that all share
WORKER_BYTES: Final = 45 * _MB  # what a further interpreter does not share
_DRIVER_SHARE: Final = 0.5  # of a task's memory, for the results that are merged meanwhile
_TASK_LEAST: Final = 40 * _MB
_TASK_SHARED: Final = 120 * _MB  # a further worker is not worth tasks that are smaller than this
_DEFAULT_PER_CORE: Final = 1000 * _MB  # larger parts are no faster
_ADDRESSES_PER_BYTE: Final = 3  # allocators reserve more than they use
LEAST_BYTES: Final = DRIVER_BYTES + int(_TASK_LEAST * (1 + _DRIVER_SHARE))


class Budget(NamedTuple):
    """With one worker, the driver runs the tasks itself."""

    memory: int
    n_workers: int
    task_bytes: int
    task_bytes_max: int | None = None  # that the limit on a process's addresses allows

    def widen(self, n_bytes: int) -> Budget | None:
        """With as many workers as can have so much each; None if not even one can."""
        total = self.n_workers * self.task_bytes
        if n_bytes > min(total, self.task_bytes_max or total):
            return None
        n_workers = min(total // max(n_bytes, 1), self.n_workers)
        task_bytes = min(total // n_workers, self.task_bytes_max or total)
        return self._replace(n_workers=n_workers, task_bytes=task_bytes)


def plan_budget(memory: int | None = None, n_cores: int | None = None) -> Budget:
    """As many workers as the bound and the cores allow. Raises UsageError if it is too small."""
    n_cores = n_cores or machine.count_cores()
    memory = memory or _choose_bound(n_cores)
    if memory < LEAST_BYTES:
        raise UsageError(
            f"{format_size(memory)} of memory is too little for the local engine",
            f"the least that works is --memory {LEAST_BYTES // _MB}MB",
        )
    n_workers = max(n for n in range(1, n_cores + 1) if n == 1 or _share(memory, n) >= _TASK_SHARED)
    task_bytes = _share(memory, n_workers)
    if (addresses := machine.measure_free_addresses()) is None:
        return Budget(memory, n_workers, task_bytes)
    most = _round_down(addresses // _ADDRESSES_PER_BYTE, _TASK_LEAST)
    return Budget(memory, n_workers, min(task_bytes, most), most)


def find_bound(n_bytes: int, n_cores: int | None = None) -> int:
    """A bound from which on one task can have so much, if it runs alone."""
    n_cores = n_cores or machine.count_cores()
    least = [DRIVER_BYTES + math.ceil((n_bytes + 1) * (1 + _DRIVER_SHARE))]
    for n in range(2, n_cores + 1):
        if n * _TASK_SHARED < n_bytes + n:  # else it is enough as soon as the n-th worker starts
            each = (n_bytes + n) / n
            least.append(DRIVER_BYTES + n * WORKER_BYTES + math.ceil(each * (n + _DRIVER_SHARE)))
    return max(least)


def _share(memory: int, n_workers: int) -> int:
    interpreters = DRIVER_BYTES + (n_workers * WORKER_BYTES if n_workers > 1 else 0)
    return int((memory - interpreters) / (n_workers + _DRIVER_SHARE))


def _choose_bound(n_cores: int) -> int:
    most, free = n_cores * _DEFAULT_PER_CORE, machine.measure_free_memory()
    return most if free is None else min(most, _round_down(free // 2, LEAST_BYTES))


def _round_down(n_bytes: int, least: int) -> int:
    """To 2^k or 1.5 × 2^k MB, because what is free differs a little from run to run."""
    megabytes = n_bytes // _MB
    shift = max(megabytes.bit_length() - 2, 0)
    return max((megabytes >> shift << shift) * _MB, least)
