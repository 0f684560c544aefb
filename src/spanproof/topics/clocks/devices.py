"""Counts the devices of all parts without collecting them: a session's traces lie in many parts."""

from __future__ import annotations

from collections import Counter
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import distinct
from spanproof.order.skew.condensing import Traits
from spanproof.order.skew.constraints import Constraints
from spanproof.recording import Recording
from spanproof.recording.steps import Columns, Sent

# What a part knows of a device: it timed a span; a violated constraint; one beyond its resolution.
_PRESENT, _VIOLATED, _OFF = range(3)
_COLUMNS: Final = ("device", "service", "state")


class Visitors(NamedTuple):
    """`n_off`: devices whose clock is off, by the key of their service.

    `has_news`: whether a part has slight violations of a device that is off in another part only.
    """

    n_devices: int
    n_off: Counter[int]
    has_news: bool

    def plus(self, other: Visitors) -> Visitors:
        n_devices, n_off = self.n_devices + other.n_devices, self.n_off + other.n_off
        return Visitors(n_devices, n_off, self.has_news or other.has_news)


def describe_devices(found: Constraints, traits: Traits, part: Recording) -> Columns:
    """A row for each device of a part, and one for each service of it that has violations."""
    clock, rows = traits.clock, np.zeros((0, len(_COLUMNS)), np.int64)
    if (device := clock < 0).any():
        there = clock[distinct(found.domain[device[found.domain]])]
        wrong = (found.face_ns < 0) & (found.source != found.target)
        spans = np.where(device[found.source], found.cause, found.effect)[wrong]
        spans = spans[device[found.domain[spans]]]
        state = np.where(traits.off[found.domain[spans]], _OFF, _VIOLATED)
        violated = np.stack([clock[found.domain[spans]], traits.service[spans], state], axis=1)
        present = np.stack([there, np.zeros_like(there), np.full_like(there, _PRESENT)], axis=1)
        rows = np.concatenate([present, distinct(violated, axis=0)])
    columns = dict(zip(_COLUMNS, np.ascontiguousarray(rows.T), strict=True))
    return columns | {"part": np.full(len(rows), part.part_number)}


def count_devices(rows: Columns) -> Sent:
    """Counts a group of devices, and tells each part which of its own are off in another."""
    device, state = rows["device"], rows["state"]
    off = (state != _PRESENT) & np.isin(device, device[state == _OFF])
    pairs = distinct(np.stack([rows["service"][off], device[off]], axis=1), axis=0)
    news = off & (state == _VIOLATED)
    visitors = Visitors(distinct(device).size, Counter(pairs[:, 0].tolist()), bool(news.any()))
    return Sent(rows["part"][news], {"device": device[news]}, visitors)
