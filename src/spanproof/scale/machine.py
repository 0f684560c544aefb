"""What this process may use of the machine: memory and cores, within the limits of a container.

The files of control groups are described in Linux's Documentation/admin-guide/cgroup-v2.rst and
cgroup-v1/memory.rst, and those of /proc in proc(5).
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import Final

ROOT: Final = Path("/")
_MEMORY_FILES: Final = (  # the limit, the usage, and the part of the usage that is only cache
    ("memory.max", "memory.current", ("active_file", "inactive_file")),
    (
        "memory.limit_in_bytes",
        "memory.usage_in_bytes",
        ("total_active_file", "total_inactive_file"),
    ),
)


def measure_free_memory(root: Path = ROOT) -> int | None:
    """The bytes that all processes of a run can use without swapping, or None if unknown."""
    free = []
    if (kilobytes := _read_table(root / "proc/meminfo").get("MemAvailable:")) is not None:
        free.append(kilobytes * 1024)
    else:
        with suppress(AttributeError, ValueError, OSError):  # macOS reports only the total
            free.append(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 2)
    for group in _find_groups(root, "memory"):
        for limit_file, usage_file, caches in _MEMORY_FILES:
            if limit := _read_numbers(group / limit_file):
                statistics = _read_table(group / "memory.stat")
                cached = sum(statistics.get(name, 0) for name in caches)
                used = max(sum(_read_numbers(group / usage_file)) - cached, 0)
                free.append(max(limit[0] - used, 0))
    return min(free, default=None)


def measure_free_addresses() -> int | None:
    """The address space that `ulimit -v` and `ulimit -d` leave to this process, or None."""
    if sys.platform == "win32":
        return None
    import resource

    status = _read_table(ROOT / "proc/self/status")
    limits = {
        "VmSize:": resource.getrlimit(resource.RLIMIT_AS)[0],
        "VmData:": resource.getrlimit(resource.RLIMIT_DATA)[0],
    }
    free = (
        max(limit - status.get(used, 0) * 1024, 0)
        for used, limit in limits.items()
        if limit != resource.RLIM_INFINITY
    )
    return min(free, default=None)


def measure_resident_memory() -> int | None:
    """The bytes of this process that are in memory, or None if unknown."""
    if sys.platform != "linux":
        return None
    pages = _read_numbers(ROOT / "proc/self/statm")
    return pages[1] * os.sysconf("SC_PAGE_SIZE") if pages else None


def count_cores(root: Path = ROOT) -> int:
    """The cores that this process may run on, or fewer if its quota of CPU time is less."""
    n_cores = len(os.sched_getaffinity(0)) if sys.platform == "linux" else os.cpu_count() or 1
    for group in _find_groups(root, "cpu"):
        quota = _read_numbers(group / "cpu.max") or [
            *_read_numbers(group / "cpu.cfs_quota_us"),
            *_read_numbers(group / "cpu.cfs_period_us"),
        ]
        if len(quota) == 2 and all(quota):  # without a quota, there is only the period
            n_cores = min(n_cores, -(-quota[0] // quota[1]))
    return n_cores


def is_in_memory(directory: str, root: Path = ROOT) -> bool:
    """Whether the files of this directory take memory instead of space on a disk."""
    device = Path(directory).stat().st_dev
    number = f"{os.major(device)}:{os.minor(device)}"
    mounts = (line.split() for line in _read(root / "proc/self/mountinfo").splitlines())
    return any(
        words[2] == number and words[words.index("-") + 1] in ("tmpfs", "ramfs") for words in mounts
    )


def _find_groups(root: Path, controller: str) -> Iterator[Path]:
    """The folders of this process's control group and of those above it. Some may not exist."""
    for line in _read(root / "proc/self/cgroup").splitlines():
        _number, controllers, path = line.split(":", 2)
        if not controllers or controller in controllers.split(","):
            group = PurePosixPath(path.lstrip("/"))
            for each in (group, *group.parents):
                yield root / "sys/fs/cgroup" / controllers / each


def _read(path: Path) -> str:
    try:
        return path.read_text("ascii", errors="replace")
    except OSError:
        return ""


def _read_numbers(path: Path) -> list[int]:
    return [int(word) for word in _read(path).split() if word.isdecimal()]


def _read_table(path: Path) -> dict[str, int]:
    rows = (line.split() for line in _read(path).splitlines())
    return {row[0]: int(row[1]) for row in rows if len(row) > 1 and row[1].isdecimal()}
