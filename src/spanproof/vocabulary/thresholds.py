"""From where on a pattern is a finding. Rules declare thresholds, and settings override them."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Final, Generic, NamedTuple, TypeVar

MS: Final = 10**6
N = TypeVar("N", int, float)


class Threshold(NamedTuple, Generic[N]):
    """A minimum, unless its meaning says "maximum". `name` is its key in `[check.thresholds]`.

    If the default is an int, only whole numbers are allowed. If it `can_be_off`, 0 is allowed too.
    """

    name: str
    default: N
    meaning: str
    least: int = 0
    most: int = 10**9
    can_be_off: bool = False

    def allows(self: Threshold[Any], value: Any) -> bool:
        if type(value) not in (int, type(self.default)):
            return False
        return bool(self.least <= value <= self.most or (self.can_be_off and value == 0))

    def spell_range(self: Threshold[Any]) -> str:
        noun = "whole number" if type(self.default) is int else "number"
        off = ", or 0 to switch it off" if self.can_be_off else ""
        return f"a {noun} from {self.least} to {self.most:,}{off}"


FindOwnFile = Callable[[str, str], str]
"""Is given a frame's file and function. Returns that file's path in the project, or ""."""


@dataclass(frozen=True)
class Thresholds:
    """What rules get besides the spans: the values that were set, by name, and the project."""

    given: Mapping[str, Any] = field(default_factory=dict)
    find_own_file: FindOwnFile | None = None  # only if the project's source may be read
    needs_requests: bool = True  # not the queries of a test, or of one window of a server

    def __getitem__(self, threshold: Threshold[N]) -> N:
        value: N = self.given.get(threshold.name, threshold.default)
        return value

    def with_default(self, threshold: Threshold[N], value: N) -> Thresholds:
        """The same, with this value for the threshold unless it was set."""
        return replace(self, given={threshold.name: value, **self.given})


DEFAULT_THRESHOLDS: Final = Thresholds()
