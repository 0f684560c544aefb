"""The files that show how a project sets up its tracing, and what can be missing from them."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.guards.text import decode
from spanproof.serve.dev.versions import list_own_files

_FILE_BYTES_MAX: Final = 2**21
_BYTES_MAX: Final = 2**26  # of one kind of file


class Lack(NamedTuple):
    """Why no spans arrive, and what to do. If it `is_certain`, no request would change that."""

    reason: str
    remedy: str
    is_certain: bool = False


NO_SPANS: Final = Lack(
    "the application's SDK sent none",
    "use the application while it runs, and let its exporter take the address from "
    "OTEL_EXPORTER_OTLP_ENDPOINT",
)


class ProjectFiles:
    def __init__(self, project: Path) -> None:
        self._paths = [*map(Path, list_own_files(project))]

    def read(self, *patterns: str) -> str:
        """Return the files with such names, one after another."""
        texts, n_bytes = [], 0
        for path in self._paths:
            with suppress(OSError):
                if any(map(path.match, patterns)) and path.is_file() and n_bytes < _BYTES_MAX:
                    with path.open("rb") as opened:
                        texts.append(decode(opened.read(_FILE_BYTES_MAX)))
                    n_bytes += len(texts[-1])
        return "\n".join(texts)
