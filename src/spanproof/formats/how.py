"""How input is read: one value, made from what a caller says and handed on as it is."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, TypedDict


class Options(TypedDict, total=False):
    """What every function that reads files takes: `spanproof.read(path, keep_going=True)`.

    - `keep_going`: read what can be read of broken input, and say what was left out
    - `max_bytes`: how much a file may unpack to (default: 1 GiB, and for compressed files 250
      times their size, at least 32 MiB)
    - `log_regex`: read the files as logs with vector clocks; a regular expression with the groups
      host, clock and event
    - `told`: a function that is called with what is being done, in a few words
    """

    keep_going: bool
    max_bytes: int | None
    log_regex: str | None
    told: Callable[[str], None] | None


@dataclass(frozen=True, slots=True, kw_only=True)
class How:
    """`Options` with their defaults."""

    keep_going: bool = False
    max_bytes: int | None = None
    log_regex: str | None = None
    told: Callable[[str], None] | None = None

    def progress(self, what: str) -> None:
        if self.told is not None:
            self.told(what)


AS_USUAL: Final = How()
