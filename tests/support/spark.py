"""The mark of tests that start Spark, and works that its workers import."""

import os
import shutil
from importlib.util import find_spec
from pathlib import Path

import pyarrow as pa
import pytest

needs_spark = pytest.mark.skipif(
    not (find_spec("pyspark") and (shutil.which("java") or "JAVA_HOME" in os.environ)),
    reason="needs Java 17 and ./run install spark",
)


def parent_of(pid):
    return int(Path(f"/proc/{pid}/stat").read_text("utf-8").rpartition(")")[2].split()[1])


def find_executor(_task):
    """A worker is forked by a daemon, which the executor has started."""
    return parent_of(os.getppid())


def repeat_number(sizes, task):
    return bytes([task.number]) * sizes[task.number]


def send_or_fail(path, task):
    task.send("file", 0, pa.py_buffer(path.read_bytes()))
