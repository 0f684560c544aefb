"""Scales from values to pixels, their ticks, and a plot of two scales with its axes."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from spanproof.drawing.charts.shapes import Point, element, line, number, text
from spanproof.findings import durations

_FAR: Final = 9  # lengths of a scale; nothing is placed farther beyond it


class Scale(NamedTuple):
    """A linear map that puts `low` at the pixel `start`, and `high` at `end`."""

    low: float
    high: float
    start: float
    end: float

    def at(self, value: float) -> float:
        """Always finite; NaN counts as infinite. A scale of one value has it in the middle."""
        length = self.high / 2 - self.low / 2  # the whole difference can overflow
        share = (value / 2 - self.low / 2) / length if length else 0.5
        return self.start + (self.end - self.start) * max(-_FAR, min(_FAR, share))

    def ticks(self, n_max: int) -> list[float]:
        """Multiples of 1, 2 or 5 times a power of ten, at most `n_max` steps of them."""
        least = (self.high - self.low) / n_max
        if not least:
            return [self.low]
        power = 10 ** math.floor(math.log10(least))
        return self._multiples(next((n for n in (1, 2, 5) if n * power >= least), 10) * power)

    def ticks_ns(self, n_max: int) -> list[int]:
        """The same for nanoseconds, with steps such as 30 s and 6 h."""
        steps = durations.ticks(int(self.high - self.low), n_max)
        return list(map(int, self._multiples(steps[1]) if steps[1:] else [self.low]))

    def _multiples(self, step: float) -> list[float]:
        first, last = math.ceil(self.low / step), math.floor(self.high / step)
        return [n * step for n in range(first, last + 1)]


class Plot(NamedTuple):
    """`x` runs from the left edge to the right, and `y` from the bottom edge to the top."""

    x: Scale
    y: Scale

    def at(self, x: float, y: float) -> Point:
        return self.x.at(x), self.y.at(y)

    def x_axis(self, labels: Mapping[float, str], *, above: bool = False) -> Iterator[str]:
        """A grid line and a label at each value."""
        for value, label in labels.items():
            x = self.x.at(value)
            yield line(x, self.y.start, x, self.y.end, "grid" if value else "axis")
            yield text(x, self.y.end - 6 if above else self.y.start + 15, label, "dim mid")

    def y_axis(self, labels: Mapping[float, str]) -> Iterator[str]:
        for value, label in labels.items():
            y = self.y.at(value)
            yield line(self.x.start, y, self.x.end, y, "grid" if value else "axis")
            yield text(self.x.start - 8, y + 4, label, "dim end")

    def steps(self, levels: Sequence[float | None]) -> str:
        """Path commands for steps of equal width across the plot, with a gap at each None."""
        across, commands = self.x._replace(low=0, high=len(levels)), []
        for i, level in enumerate(levels):
            if level is not None:
                move = "V" if i and levels[i - 1] is not None else f"M{number(across.at(i))} "
                commands.append(f"{move}{number(self.y.at(level))}H{number(across.at(i + 1))}")
        return "".join(commands)

    def clip(self, *marks: str) -> str:
        """The marks, cut off at the edges."""
        place = {"x": self.x.start, "y": self.y.end}
        place |= {"width": self.x.end - self.x.start, "height": self.y.start - self.y.end}
        view = " ".join(map(number, place.values()))
        return element("svg", "", "\n".join(marks), **place, viewBox=view)
