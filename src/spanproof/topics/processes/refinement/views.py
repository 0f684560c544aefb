"""Systems changed so that one algorithm serves all models. States keep their numbers."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TICK


def ticked(lts: Lts) -> Lts:
    """The environment cannot refuse ✓: where a state has it among other transitions, it gets
    instead a τ to a new state that offers ✓ alone.
    """
    ticks = np.flatnonzero(lts.label == lts.ids.get(TICK, -1))
    source = lts.offsets.searchsorted(ticks.astype(np.int32), "right") - 1
    n_ticks = source.searchsorted(source, "right") - source.searchsorted(source)
    rows = ticks[lts.offsets[source + 1] - lts.offsets[source] > n_ticks]
    if not rows.size:
        return lts
    new = np.arange(len(rows), dtype=np.int32)
    label, target = (np.concatenate([column, column[rows]]) for column in (lts.label, lts.target))
    label[rows], target[rows] = 0, new + lts.n_states
    offsets = np.concatenate([lts.offsets, new + lts.n_transitions + 1])
    return Lts(lts.labels, offsets, label, target, lts.initial)


def tau_shown(lts: Lts) -> Lts:
    """With τ as an event like any other. Label 0 is still the internal one, and is not used."""
    return replace(lts, labels=("\0", *lts.labels), label=lts.label + 1)


def tau_restored(lts: Lts) -> Lts:
    """The inverse of `tau_shown`."""
    return replace(lts, labels=lts.labels[1:], label=lts.label - 1)
