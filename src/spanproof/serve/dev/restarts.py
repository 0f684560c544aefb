"""The version of the code of a program that exports its spans itself, as in Go, Rust or Java.

No probe marks its requests, and its spans do not say when it started. So the spans that arrive get
the version that was on the disk when the newest server among the command's processes started. A
restart without an edit keeps the version, and so does an edit without a restart (`versions.py`).
Where no such process can be seen, the start of `dev` counts.

Only the extension of Java's agent does say that, so its time counts instead.
"""

from __future__ import annotations

import os
import re
import time
from collections.abc import Hashable
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.formats.store.records import Record
from spanproof.report.project.files import is_source
from spanproof.serve.dev.versions import list_own_files, make_version, read_times
from spanproof.vocabulary.calls import STARTED

# These count beside the files that findings show. Batch fetching in Hibernate, for example, is a
# line of application.properties.
_EDITED: Final = (
    ".scala", ".groovy", ".clj", ".cs", ".fs", ".rb", ".erb", ".php", ".ex", ".swift", ".c", ".cc",
    ".cpp", ".h", ".sql", ".properties", ".yaml", ".yml", ".toml", ".xml", ".gradle", ".kts",
    "go.mod",
)  # fmt: skip
# These are found in protobuf without decoding. Node's probe also passes on spans of other scopes,
# which are known by the end of its resource (probe/node/otlp.cjs).
_OF_PROBE: Final = re.compile(
    rb"(?s)spanproof\.(?:probe|races)|process\.pid.{1,12}telemetry\.sdk\.language.{4}nodejs"
)
_STARTED: Final = re.compile(re.escape(STARTED[0].encode()) + rb"(?s:.{1,30}?)(\d{19})")


class Run(NamedTuple):
    """A run of `dev`: its process, its start in ns since the epoch, and its folder."""

    pid: int
    started_ns: int
    project: Path


class Restarts:
    """It looks at the processes only when an SDK's spans arrive, and at the disk once a start."""

    def __init__(self, run: Run) -> None:
        self._run = run
        self._starts: dict[Hashable, int] = {}  # of each server that it has seen
        self._versions: dict[int, int] = {}  # by start
        self._looked_ns = self._named_start_ns = 0

    def find_version(self, record: Record) -> int:
        """Return 0 unless the record has spans that an SDK has sent during this run."""
        if record.signal != "traces" or record.arrival < self._run.started_ns:
            return 0
        if _OF_PROBE.search(record.data):
            return 0
        # The calls of a request may arrive before its own span, which alone names the start.
        named = max(map(int, _STARTED.findall(record.data)), default=self._named_start_ns)
        self._named_start_ns = named
        start_ns = named or self._find_start(record.arrival)
        if start_ns not in self._versions:
            self._versions[start_ns] = _read_version(self._run.project, start_ns)
        return self._versions[start_ns]

    def _find_start(self, arrival_ns: int) -> int:
        from spanproof.serve.dev.processes import list_servers  # it loads psutil

        if arrival_ns > self._looked_ns:
            self._looked_ns = time.time_ns()
            self._starts = list_servers(self._run.pid) | self._starts
        earlier = (start for start in self._starts.values() if start <= arrival_ns)
        return max(earlier, default=self._run.started_ns)


def _read_version(project: Path, start_ns: int) -> int:
    """A file that has changed since then hides its earlier edits, so the start counts as one."""
    edited_ns = max(read_times(list_edited_files(project)), default=0)
    return make_version(min(edited_ns, start_ns), is_sure=True)


def list_edited_files(project: Path) -> list[str]:
    """Return its source, settings and build files."""
    prefix = f"{project}{os.sep}"
    names = {one: one.removeprefix(prefix).replace(os.sep, "/") for one in list_own_files(project)}
    return [one for one, name in names.items() if name.endswith(_EDITED) or is_source(name)]
