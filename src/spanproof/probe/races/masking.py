"""Hides what differs between any two runs: clocks, random values and generated keys.

They are found by experiment. Each column gets the weakest mask under which the repetitions of a
serial order agree. So a date that a request computes is compared exactly, and one that it reads
from the clock is not. NULL is never masked.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final

from .model import Value

VARIES: Final = "…"
TIME: Final = r"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d)?)(?:\.\d+)?"
_NEAR: Final = timedelta(minutes=7)  # longer than a replay, and no usual lifetime of anything
_WORD: Final = r"""[^\s,:;"'{}\[\]]+"""
_FRACTION: Final = r"-?\d+\.\d+"
_GAP_MIN: Final = 10  # between numbers that count as different, in units of their drift

Mask = Callable[[str], str]
Groups = list[list[list[Value]]]  # each has outcomes that should agree; each of those, its values


def choose_mask(groups: Groups) -> Mask | None:
    """Return None if the column must be ignored, since it is not even changed each time."""
    for mask in _list_masks(groups):
        counts = (
            [Counter(None if own is None else mask(own) for own in values) for values in group]
            for group in groups
        )
        if all(own == group[0] for group in counts for own in group):
            return mask
    return None


def _list_masks(groups: Groups) -> Iterator[Mask]:
    yield str
    blur = partial(blur_times, [])
    yield blur
    if levels := _find_levels(groups):
        yield partial(_round_to_level, levels)
    words = _find_stable(groups, lambda value: re.findall(_WORD, blur(value)))
    yield lambda value: re.sub(_WORD, lambda m: m[0] if m[0] in words else VARIES, blur(value))
    values = _find_stable(groups, lambda value: [blur(value)])
    yield lambda value: blur(value) if blur(value) in values else _outline(value)
    yield lambda _: VARIES


def _find_stable(groups: Groups, split: Callable[[str], Iterable[str]]) -> set[str]:
    """Return the parts that all outcomes of some group have."""
    stable: set[str] = set()
    for group in groups:
        parts = ({part for value in values for part in split(value or "")} for values in group)
        stable |= set.intersection(*parts)
    return stable


def blur_times(known: list[datetime], value: str) -> str:
    """Times that are near each other become the same text, without seconds."""

    def blur(match: re.Match[str]) -> str:
        try:
            time = datetime.fromisoformat(match[1])
        except ValueError:
            return match[0]
        if not (near := [own for own in known if abs(own - time) < _NEAR]):
            known.append(time)
        return f"{(near or [time])[0]:%Y-%m-%d %H:%M}{VARIES}"

    return re.sub(TIME, blur, value)


def _find_levels(groups: Groups) -> list[float]:
    """A number can drift with the clock, as in a token bucket, and still show each request."""
    texts = [[" ".join(map(str, values)) for values in group] for group in groups if any(group)]
    if not all(re.fullmatch(_FRACTION, text) for group in texts for text in group):
        return []
    numbers = [[float(text) for text in group] for group in texts]
    gap = _GAP_MIN * max(max(group) - min(group) for group in numbers)
    ordered = sorted(group[0] for group in numbers)
    later = [high for low, high in zip(ordered, ordered[1:]) if high - low > gap]
    return later and [ordered[0], *later]


def _round_to_level(levels: list[float], value: str) -> str:
    if not re.fullmatch(_FRACTION, value):
        return value
    return f"{min(levels, key=lambda level: abs(level - float(value))):.12g}"


def _outline(value: str) -> str:
    """JSON keeps its structure, so that a lost entry shows even if the keys are random."""

    def outline(part: Any) -> str:
        if isinstance(part, dict):
            return "{" + ", ".join(sorted(map(outline, part.values()))) + "}"
        return "[" + ", ".join(map(outline, part)) + "]" if isinstance(part, list) else VARIES

    try:
        return outline(json.loads(value))
    except (ValueError, RecursionError):
        return VARIES
