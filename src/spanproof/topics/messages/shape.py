"""What a way of going wrong found: which operations, and how to tell of one."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from spanproof.arrays import Int64
from spanproof.findings import Code, Finding


class Fault(NamedTuple):
    message: str
    rows: tuple[int, ...] | Int64  # of the table, the accused first
    evidence: dict[str, Any]

    def finding(self, code: str, codes: Mapping[str, Code]) -> Finding:
        return Finding.of(codes, code, self.message, tuple(map(int, self.rows)), self.evidence)


class Shape(NamedTuple):
    """All that went wrong in one way; `tell` is asked only of those that are shown."""

    found: Int64 | Sequence[Any]
    tell: Callable[[Any], Fault]
