"""Requests a second: whether they changed, and what a change of sampling explains.

A sampler that prefers slow and failed traces raises their share. If spans declare the probability
with which they were kept (`ot=th:` in the tracestate; OpenTelemetry specification, "TraceState:
Probability Sampling"), traces are weighed by it. Otherwise such a sampler shows as far fewer traces
a second, among them as many bad ones as before. A client that waits for each answer also sends less
to a slow system, but then as many requests are open as before.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Final

import numpy as np

from spanproof.arrays import Float64, Integers
from spanproof.diagnosis.why.changes import BEFORE, DURING, SURPRISE_MIN, Change, Split
from spanproof.diagnosis.why.repairs import find_rejoined
from spanproof.diagnosis.why.statistics import binomial_surprise
from spanproof.table.grouping import mask_of
from spanproof.table.texts import Texts

_THRESHOLD: Final = re.compile(r"(?:^|,)\s*ot=(?:[^,]*;)?th:([0-9a-f]{1,14})(?:[;,\s]|$)")
_RANDOM_VALUES: Final = 2**56
CHANGE_MIN: Final = 1.5  # as a factor, either way
_OPEN_SHARE_MAX: Final = 0.85  # of the requests that used to be open at a time


class Rates:
    """`factor` is that of the requests a second, or 1 unless they changed clearly.

    `traces` has those of each period that count as traffic.
    """

    def __init__(self, split: Split) -> None:
        scene, self.split = split.scene, split
        is_fragment = mask_of(scene.trace[find_rejoined(split).roots], scene.root.size)
        is_traffic = ~scene.is_background & ~is_fragment
        self.traces = [each[is_traffic[each]] for each in map(split.requests, (BEFORE, DURING))]
        states = Texts(*scene.table.codes("spans", "trace_state")).take(scene.root.clip(0))
        self._weights: Float64 = 1 / (1 - states.evaluate(_read_threshold) / _RANDOM_VALUES)
        before, during = (set(self._weights[each].tolist()) for each in self.traces)
        self.is_declared = split.is_by_time and before != during
        self.factor, self.text = 1.0, ""
        if split.seconds:
            was, now = self._measure_rates(np.concatenate(self.traces))
            counts = [each.size for each in self.traces]
            noise = np.exp(4 * np.sqrt(1 / counts[BEFORE] + 1 / counts[DURING]))
            if max(now / was, was / now) >= max(CHANGE_MIN, noise):
                self.factor = now / was
                self.text = f"{now:,.1f} requests a second, against {was:,.1f}"

    def _count(self, traces: Integers) -> Float64:
        """For each period, the number of traces that these stand for."""
        return np.bincount(self.split.of_trace[traces], self._weights[traces], 2).astype(np.float64)

    def _measure_rates(self, traces: Integers) -> Float64:
        return self._count(traces) / np.array(self.split.seconds)

    @cached_property
    def _open_factor(self) -> float:
        """The factor by which the mean number of open requests changed."""
        busy = [self.split.scene.request_ns[each].sum() + 1.0 for each in self.traces]
        was, now = np.divide(busy, self.split.seconds or 1)
        return float(now / was)

    @property
    def is_thinned(self) -> bool:
        """Whether traces are missing: fewer begin in a second, and fewer are open at a time."""
        return self.factor < 1 and not self.is_declared and self._open_factor < _OPEN_SHARE_MAX

    @property
    def has_surged(self) -> bool:
        """Whether more requests begin in a second, and more are open at a time."""
        return self.factor > 1 and self._open_factor > 1 / _OPEN_SHARE_MAX

    def is_sampled(self, traces: Integers) -> bool:
        """Whether a change of sampling explains why more of the traces are such as these."""
        traces = np.unique(traces)
        k0, k1 = np.bincount(self.split.of_trace[traces], minlength=2).tolist()
        if self.is_declared and k0:
            was, now = self._count(traces) / self._count(np.concatenate(self.traces))
            return bool(now < CHANGE_MIN * was)
        if not self.is_thinned or not k0 or not self.split.seconds:
            return False
        was, now = self.split.seconds
        # Sampling explains them if their number a second neither rose clearly nor fell further than
        # that of all traces.
        more = binomial_surprise(k1, k0 + k1, CHANGE_MIN * now / (CHANGE_MIN * now + was))
        fewer = binomial_surprise(k0, k0 + k1, was / (self.factor * now + was))
        return max(more, fewer) < SURPRISE_MIN

    def describe(self) -> str:
        """Return a note on how the rate or the sampling changed, or "" if neither did."""
        if self.is_declared:
            return "the sampling thresholds of the periods differ, so traces were weighed by theirs"
        if self.is_thinned:
            return f"there are only {self.text}: traffic was lost, or sampling changed"
        if self.has_surged:
            return f"there are {self.text}: traffic rose, or sampling changed"
        return ""


def _read_threshold(state: str) -> int:
    """A trace is kept if its random value of 56 bits is at least this."""
    return int(found[1].ljust(14, "0"), 16) if (found := _THRESHOLD.search(state)) else 0


def discount_sampling(rates: Rates, changes: list[Change]) -> Iterator[Change]:
    """The changes; as notes those that a change of sampling explains."""
    for change in changes:
        is_sampled = change.alike.size and rates.is_sampled(rates.split.scene.trace[change.alike])
        yield replace(change, is_note=True, is_sampled=True) if is_sampled else change
