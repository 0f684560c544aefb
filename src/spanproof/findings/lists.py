"""Lists in a sentence: "a, b and c", and "a, b and 3 more"."""

from __future__ import annotations

from collections.abc import Iterable, Sequence


def join_all(names: Iterable[str], conjunction: str = "and") -> str:
    """Return "a, b and c"."""
    *first, last = [*names] or [""]
    return f"{', '.join(first)} {conjunction} {last}" if first else last


def keep_first(names: Sequence[str], n_kept: int, rest: str = "{:,} more") -> list[str]:
    """Return the first names, and then `rest` with the number of the others, if there are any."""
    if len(names) <= n_kept:
        return [*names]
    return [*names[:n_kept], rest.format(len(names) - n_kept)]


def join_first(names: Sequence[str], n_kept: int, rest: str = "{:,} more") -> str:
    """Return "a, b, c", or "a, b, c and 2 more"."""
    kept = keep_first(names, n_kept, rest)
    return join_all(kept) if len(names) > n_kept else ", ".join(kept)


def few(
    names: Sequence[str], conjunction: str = "and", *, n_max: int = 4, rest: str = "{:,} more"
) -> str:
    """Return "a, b, c and d", or "a, b, c and 2 more". The rest counts as one of `n_max` parts."""
    n_kept = n_max - 1 if len(names) > n_max else n_max
    return join_all(keep_first(names, n_kept, rest), conjunction)
