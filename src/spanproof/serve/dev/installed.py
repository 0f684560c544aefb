"""The installed packages from which an application makes its calls, and the edits in them.

An application that was installed by pip or npm is fixed where it is installed. The fix may be in
another file than the line of a finding, so the whole package counts. There are too many packages to
look at all, and an installation is no edit: only those count that spans name, and only their
changes since the start of `dev`.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator
from typing import Final

from spanproof.report.project.files import find_package

# Each begins with a literal, which is many times faster to search for than a choice.
_ENDS: Final = [re.compile(start + rb'/[^"\\:]++') for start in (b"-packages", b"node_modules")]
_START: Final = re.compile(rb'(?:.*(?:"|\\n))?[^/]*+/*(/.*)', re.DOTALL)  # in a text, or its line
_PATH_MAX: Final = 1000  # bytes
_PATHS_MAX: Final = 10_000


class InstalledFiles:
    """`packages` grows by the folder of each, or by its file if it is a single one."""

    def __init__(self) -> None:
        self.packages: list[str] = []
        self._seen: set[bytes] = set()  # the ends of paths

    def list_new(self, spans: Iterable[bytes]) -> Iterator[str]:
        """Yield the files of installed applications that these spans are the first to name."""
        for span in spans:
            for end in (found for pattern in _ENDS for found in pattern.finditer(span)):
                if end[0] in self._seen or len(self._seen) >= _PATHS_MAX:
                    continue
                self._seen.add(end[0])
                whole = _START.fullmatch(span, max(end.start() - _PATH_MAX, 0), end.end())
                if whole and (package := find_package(path := os.fsdecode(whole[1]))):
                    if package not in self.packages:
                        self.packages.append(package)
                    yield path
