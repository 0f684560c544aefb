"""How input is read: one value, made from what a caller says and handed on as it is."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, TypedDict

from spanproof.errors import UsageError
from spanproof.vocabulary.windows import SIDES, Missing

if TYPE_CHECKING:
    from spanproof.formats.filter import Filter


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
    - `missing`: the input is a window of a longer run, and spans "before" it, "after" it or on
      "both" sides may be missing. What they can explain is unknown instead of an error.
    - `where`: a `Filter` that selects traces by service, operation and time.
    - `progress`: a function that is called with short progress messages.
    - `warn`: a function that is called with a message for each skipped part of a file.
    """

    keep_going: bool
    max_bytes: int | None
    log_regex: str | None
    log_map: str | None
    monitor: object
    sort: bool
    missing: Missing | None
    where: Filter | None
    progress: Callable[[str], None] | None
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
    missing: Missing | None = None
    where: Filter | None = None
    progress: Callable[[str], None] | None = None
    warn: Callable[[str], None] | None = None

    def __post_init__(self) -> None:
        if self.missing is not None and self.missing not in SIDES:
            raise UsageError(
                f"missing cannot be {self.missing!r:.40}", f"choose from {', '.join(SIDES)}"
            )

    def announce(self, what: str) -> None:
        if self.progress is not None:
            self.progress(what)


AS_USUAL: Final = How()
