"""`Monitor`: a rule for the lines of one key, as a value of plain functions."""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

Line = Mapping[str, Any]
"""The named groups of the pattern that matched; None for those that took no part."""


class Violation(NamedTuple):
    """The value that a monitor's `step` or `finish` returns to report a violation.

    `kind` is a short name, and `message` is a sentence. Set `certain` to False if the violation is
    inferred from a missing line. It then counts only in a complete recording, and otherwise makes
    the verdict unknown.
    """

    kind: str
    message: str = ""
    certain: bool = True


@dataclass(frozen=True, kw_only=True)
class Monitor:
    """A state machine that checks the lines of a log, with a separate instance for each key.

    - `pattern`: a regular expression with named groups that selects the lines, or a tuple of them,
      of which the first that matches is used. A group named `time` allows the lines to be sorted.
    - `key`: the name of the group that contains the key, or a function that returns all keys of a
      line.
    - `init`: `init(key)` returns the initial state.
    - `step`: `step(state, line)` returns the next state. It may return a `Violation` instead, which
      leaves the state unchanged.
    - `finish`: `finish(state)` is called at the end of the log, and returns a `Violation` or None.
    - `claims`: a regular expression for the lines that `pattern` is expected to match. If `pattern`
      misses such a line, the monitor cannot pass.
    - `resume`: `resume(key)` returns the state of a key whose earlier lines may be missing. Without
      it, a violation in such a window makes the verdict unknown.
    """

    name: str
    pattern: str | re.Pattern[str] | tuple[str | re.Pattern[str], ...]
    key: str | Callable[[Line], Iterable[Hashable]] = "key"
    init: Callable[[Any], Any] = lambda _key: None
    step: Callable[[Any, Line], Any]
    finish: Callable[[Any], Violation | None] = lambda _state: None
    claims: str | re.Pattern[str] | None = None
    resume: Callable[[Any], Any] | None = None
