"""What the tests of `why` are given, and what they return."""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import cached_property
from typing import Final

import numpy as np
import numpy.typing as npt

from spanproof.arrays import Int32, Int64, Integers, Mask
from spanproof.diagnosis.why.model import Kind
from spanproof.diagnosis.why.scene import Scene
from spanproof.diagnosis.why.statistics import find_quantiles

BEFORE, DURING, NEITHER = 0, 1, -1
Sides = npt.NDArray[np.int8]
SURPRISE_MIN: Final = 2.0  # after the correction for the number of tests
MOST: Final = 0.5
_DOMINANT_SHARE: Final = 0.6
_RATE_REQUESTS_MIN: Final = 30
_TRIMMED: Final = 0.04  # of the requests, at either end of a period
_PAUSE_MIN_NS: Final = 20 * 10**9
_PAUSE_FACTOR: Final = 20  # times a long gap between two requests


@dataclass(frozen=True)
class Split:
    """A scene in two periods. `n_tried` counts the splits from which this one was chosen."""

    scene: Scene
    of_trace: Sides
    n_tried: int = 1
    is_by_time: bool = True  # else both sides are parts of one period
    share: float = 1.0  # of the input's traces, which the scene has

    @cached_property
    def side(self) -> Sides:
        """By row: the period of the span's trace, as BEFORE, DURING or NEITHER."""
        return np.append(self.of_trace, np.int8(NEITHER))[self.scene.trace]

    @cached_property
    def is_compared(self) -> Mask:
        """By row: whether the span is in one of the periods, and does more than wait."""
        return self.scene.is_work & (self.side != NEITHER)

    def requests(self, side: int) -> Int64:
        """The traces of one period, but for those that only wait."""
        return np.flatnonzero((self.of_trace == side) & (self.scene.root >= 0))

    @cached_property
    def n_requests(self) -> tuple[int, int]:
        return self.requests(BEFORE).size, self.requests(DURING).size

    @cached_property
    def usual_request_ns(self) -> Int64:
        """By trace: the median duration of its kind of request before, or else of all requests.

        A call in the background is measured against the requests, since nobody waits for it.
        """
        scene, before = self.scene, self.requests(BEFORE)
        durations, n = scene.request_ns[before], len(scene.operations)
        sizes, (medians,) = find_quantiles(scene.request[before], durations, n, (0.5,))
        durations = durations[~scene.is_background[before]]
        overall = int(np.median(durations)) if durations.size else 0
        usual = np.append(np.where(sizes > 0, medians, overall), overall)[scene.request]
        return np.where(scene.is_background, np.maximum(usual, overall), usual).clip(1)

    @cached_property
    def seconds(self) -> tuple[float, float] | None:
        """The length of each period without long pauses, if rates can be compared.

        It is multiplied by `share`, so a count in a sample gives the rate in the input.
        """
        lengths = []
        for traces in map(self.requests, (BEFORE, DURING)):
            roots = self.scene.root[traces[~self.scene.is_background[traces]]]
            if not self.is_by_time or roots.size < _RATE_REQUESTS_MIN:
                return None
            # A few roots may have another clock, or stand for a trace whose true root is lost.
            n_trimmed = int(_TRIMMED * roots.size)
            gaps = np.diff(np.sort(self.scene.recorded_start[roots])[n_trimmed:-n_trimmed])
            is_pause = gaps > max(_PAUSE_MIN_NS, _PAUSE_FACTOR * np.quantile(gaps, 0.9))
            lengths.append(float(gaps[~is_pause].mean()) * roots.size * self.share / 1e9)
        return (lengths[0], lengths[1]) if min(lengths) > 0 else None

    def divide(self, rows: Int32) -> tuple[Int32, Int32]:
        """Return those of the rows that are in the first period, and those in the second."""
        side = self.side[rows]
        return rows[side == BEFORE], rows[side == DURING]

    def surprise_min(self, n_tests: int) -> float:
        """What a test must reach if it is one of so many (Bonferroni)."""
        return SURPRISE_MIN + float(np.log10(max(n_tests, 1) * self.n_tried))


@dataclass(frozen=True, kw_only=True, eq=False)
class Change:
    """A significant change in what one place does itself. Places are numbers of the scene, or −1.

    rows         the spans that show it, in the second period
    peers        all spans of the place in both periods, those included
    alike        those of them that are as bad as the typical one of `rows`, if that is known
    excess_ns    by `rows`: the time that the change added to each
    fails        its spans are where failures begin
    weight       the part of a request that counts as harmed, apart from time and failures
    waits        it may be the mere result of a slow or failing callee, as a queue or a timeout is
    target       the operation that it calls more often
    stops        its spans leave out something that they used to do
    held_ns      if its spans hold what others wait for: the time by which each holds it longer
    explains     the changes that are known to follow from it
    n_requests   if it has no spans: the requests that it stands for
    since_ns     if it has no spans: when it first showed
    is_reason    it accounts for the other changes of its service, as a full CPU or a deadlock does
    is_off_path  its time lies between spans, where no request waits for it
    is_note      it may be harmless, so it is mentioned and not blamed
    is_sampled   it is a note because a change of sampling explains it
    is_growing   its spans get slower and slower
    spreads      if it passes harm on to others, as a holder or a retry does: how, in a few words
    advice       if its text names the mechanism: what to do about that
    condition    if it is of a resource: its text without figures, as "CPU is at its limit"

    A change of the traffic as a whole has no service.
    """

    kind: Kind
    service: int
    instance: int = -1
    operation: int = -1
    text: str
    surprise: float | None = None
    rows: Int32 = field(default_factory=lambda: np.zeros(0, np.int32))
    peers: Int32 = field(default_factory=lambda: np.zeros(0, np.int32))
    alike: Int32 = field(default_factory=lambda: np.zeros(0, np.int32))
    excess_ns: Int64 = field(default_factory=lambda: np.zeros(0, np.int64))
    fails: bool = False
    weight: float = 0.0
    waits: bool = False
    target: int = -1
    stops: bool = False
    held_ns: int = 0
    explains: tuple[Change, ...] = ()
    n_requests: int = 0
    since_ns: int | None = None
    is_reason: bool = False
    is_off_path: bool = False
    is_note: bool = False
    is_sampled: bool = False
    is_growing: bool = False
    spreads: str = ""
    advice: str = ""
    condition: str = ""


def find_dominant(values: Integers, weights: Integers | None = None) -> int:
    """The value that has most of the weight, or −1."""
    sums = np.bincount(values + 1, weights, 1)
    best = int(sums.argmax())
    return best - 1 if sums[best] >= _DOMINANT_SHARE * sums.sum() else -1


def find_only(values: Integers) -> int:
    """The value that all have, or −1."""
    return int(values[0]) if values.size and (values == values[0]).all() else -1
