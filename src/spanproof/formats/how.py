"""How input is read: one value, made from what a caller says and handed on as it is."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final, TypedDict


class Options(TypedDict, total=False):
    """Every function that reads files takes these keyword arguments.

    - `keep_going`: read the intact parts of broken input, and report what was skipped.
    - `max_bytes`: the largest size that a file may unpack to. The default is 1 GiB. For a
      compressed file it is also limited to 250 times the file's size, but is at least 32 MiB.
    - `log_regex`: read the files as logs with vector clocks. The value is a regular expression with
      the groups host, clock and event.
    - `log_map`: read the files as logs of a consensus protocol. The value is the TOML file that
      maps their lines to events.
    - `monitor`: read the files as plain lines, for this `Monitor` or the built-in monitor of this
      name. With `sort`, the lines are sorted by time.
    - `told`: a function that is called with short progress messages.
    - `warn`: a function that is called with a message for each skipped part of a file.
    """

    keep_going: bool
    max_bytes: int | None
    log_regex: str | None
    log_map: str | None
    monitor: object
    sort: bool
    told: Callable[[str], None] | None
    warn: Callable[[str], None] | None


@dataclass(frozen=True, slots=True, kw_only=True)
class How:
    """`Options` with their defaults."""

    keep_going: bool = False
    max_bytes: int | None = None
    log_regex: str | None = None
    log_map: str | None = None
    monitor: object = None
    sort: bool = False
    told: Callable[[str], None] | None = None
    warn: Callable[[str], None] | None = None

    def progress(self, what: str) -> None:
        if self.told is not None:
            self.told(what)


AS_USUAL: Final = How()
