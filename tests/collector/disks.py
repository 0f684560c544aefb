"""A small disk for stored queues, which outlives the Collector's restarts."""

import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest
from tests.support.small_disks import on_small_disk

DISK_BYTES = 8 << 20
_RESERVE_BYTES = 32 << 20


@contextmanager
def small_disk(directory, collector):
    """Yield the path of the disk, and a function that makes room on it.

    It is a tmpfs in the mount namespace of an idle process. Where that is not allowed, the
    Collector gets a limit on the size of its files.
    """
    try:
        prefix = on_small_disk(directory, DISK_BYTES + _RESERVE_BYTES)
    except pytest.skip.Exception:
        collector.max_file_bytes = DISK_BYTES
        yield directory, lambda: setattr(collector, "max_file_bytes", None)
        return
    command = [*prefix, "sh", "-c", "echo mounted && exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline()
        inside = Path(f"/proc/{holder.pid}/root{directory}")
        (reserve := inside / "reserve").write_bytes(bytes(_RESERVE_BYTES))
        yield inside, lambda: reserve.unlink(missing_ok=True)
