"""A window: a recording that was cut out of a longer run. Source: docs/verdicts.md.

Its edges are ragged. A span that ends after the window may have begun before it, and a trace that
began before it may reach into it. So a missing span may have taken effect at any time.
"""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

Missing = Literal["before", "after", "both"]
SIDES: Final = ("before", "after", "both")
OUTSIDE: Final = "spans outside the window can explain that"
"""The end of the reason for what would be an error in a whole recording."""


class Edges(NamedTuple):
    """Whether spans before a recording may be missing, and whether spans after it may."""

    has_past: bool = False
    has_future: bool = False

    @staticmethod
    def of(missing: Missing | None) -> Edges:
        return Edges(missing in ("before", "both"), missing in ("after", "both"))


NO_EDGES: Final = Edges()
