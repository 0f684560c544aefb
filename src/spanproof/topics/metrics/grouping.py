"""Which series are told of together: those of one metric that agree in chosen attributes."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from spanproof.arrays import Int64
from spanproof.topics.metrics.labels import Labels
from spanproof.topics.metrics.streams import Stream


class Group(NamedTuple):
    """What a row of a summary is about."""

    name: str
    unit: str
    attributes: tuple[tuple[str, Any], ...]


class Groups(NamedTuple):
    """Every group of a stream, and the number of each point's."""

    names: list[Group]
    of_point: Int64  # in the timeline's order
    n_series: Int64  # of each group


def grouped(labels: Labels, stream: Stream, by: Sequence[str] | None) -> Groups:
    """The groups of a stream's series, by first appearance; `by=None`: each series is one.

    O(points + series · attributes asked for).
    """
    points = stream.points
    of_series, numbers = [], dict[tuple[Any, ...], int]()
    names: list[Group] = []
    for number, row in enumerate(stream.ordered[points.first].tolist()):
        name, unit = labels.metric(stream.batch, row)
        if by is None:
            attributes = labels.series(stream.batch, row)
        else:
            attributes = {key: labels.value(stream.batch, row, key) for key in by}
        group = Group(name, unit, tuple(attributes.items()))
        # Texts, since True == 1, and lists have no hash.
        known = (name, unit, repr(group.attributes), number if by is None else 0)
        of_series.append(numbers.setdefault(known, len(numbers)))
        if len(names) < len(numbers):
            names.append(group)
    held = np.array(of_series, np.int64)
    series = np.cumsum(points.first) - 1
    return Groups(names, held[series], np.bincount(held, minlength=len(names)))
