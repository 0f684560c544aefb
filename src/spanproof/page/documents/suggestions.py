"""Ways to complete what was typed into a search box."""

from __future__ import annotations

from msgspec import Struct


class Suggestion(Struct, frozen=True):
    label: str  # a key or a value
    q: str  # the whole search with this choice
    count: int  # how often it occurs in the sample


class Suggestions(Struct, frozen=True):
    """Values of `key`, or keys if that is None. The most frequent come first.

    They are taken from the newest `n_sampled` spans or log records, whatever the other terms are.
    """

    key: str | None
    suggestions: list[Suggestion]
    n_sampled: int
    notes: list[str]
