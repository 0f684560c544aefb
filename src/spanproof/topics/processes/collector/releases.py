"""Releases of the Collector, and which of them a configuration is read for.

A release is its minor number: 165 stands for v0.165.0.
"""

from __future__ import annotations

from typing import Final, NamedTuple

OLDEST: Final = 159  # the catalogue follows the changes from this release
NEWEST: Final = 165  # up to this one, which it describes by default


class Lifetime(NamedTuple):
    """The releases that accept a type, a key or a value, both ends included."""

    since: int = 0
    until: int | None = None
    successor: str = ""  # what to write afterwards
    certain: bool = True  # false if it is core's, and a component may have made an exception

    def includes(self, release: int) -> bool:
        return self.since <= release and (self.until is None or release <= self.until)


class Release(NamedTuple):
    """What is known of the release that will run a configuration."""

    selected: int | None = None  # by --release or by a log
    tagged: int | None = None  # by the tag of its image

    @property
    def stated(self) -> int | None:
        """The release whose behaviour counts; None if nothing names one."""
        return self.selected or self.tagged

    @property
    def validating(self) -> int:
        """The release that must accept each type and key.

        Vendors number their images in their own way, so a low tag counts as the oldest release.
        """
        return self.selected or max(self.tagged or NEWEST, OLDEST)


UNSTATED: Final = Release()


def is_before(stated: int | None, since: int) -> bool:
    """Whether a release is known to lack what came with another."""
    return stated is not None and stated < since


def needing(since: int, stated: int | None) -> str:
    """What follows a setting in advice, if the release lacks it or may lack it."""
    if stated is None:
        return f" (since {version(since)})"
    return f" (since {version(since)}, so upgrade first)" if stated < since else ""


def version(release: int) -> str:
    return f"v0.{release}.0"
