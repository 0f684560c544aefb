"""A change in the mix of traffic: it moves the averages although no operation changed."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.diagnosis.why.changes import SURPRISE_MIN
from spanproof.diagnosis.why.model import Evidence, Kind, Suspect
from spanproof.diagnosis.why.rates import Rates
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.findings.durations import roughly

_SLOWER_MIN: Final = 1.25
_COMMON_SHARE: Final = 0.1
_COLLAPSE_FACTOR: Final = 20
_COLLAPSE_ADVICE: Final = "check whatever sends or routes these requests; it has no spans here"
_SLOW_ADVICE: Final = "find out who sends these requests; no service is to blame for this part"


class MixChange(NamedTuple):
    """`figures` says how the share of one kind of request moved."""

    suspect: Suspect
    figures: str


def state_mix_change(figures: str, when: str = "") -> str:
    return f"the mix of traffic changed{when}: {figures}"


def find_mix_change(rates: Rates) -> MixChange | None:
    """A common kind of request that stopped, or else a slow kind that makes the mean slower."""
    split, periods = rates.split, rates.traces
    scene, n = split.scene, len(split.scene.operations)
    n0, n1 = (each.size for each in periods)
    if not n0 or not n1:
        return None
    k0, k1 = (np.bincount(scene.request[each], minlength=n) for each in periods)
    needed = split.surprise_min(int(np.count_nonzero(k0 + k1)))

    def describe(request: int, tail: str, time_share: float, advice: str) -> MixChange | None:
        counts = sorted(((int(k0[request]), n0), (int(k1[request]), n1)), key=lambda c: c[0] / c[1])
        surprise = fisher_surprise(*counts[0], *counts[1]) - needed + SURPRISE_MIN
        figures = (
            f"{scene.title(request)} went from "
            f"{100 * k0[request] / n0:.0f} % to {100 * k1[request] / n1:.0f} % of requests{tail}"
        )
        text = state_mix_change(figures)
        n_requests = int(max(k0[request], k1[request]))
        suspect = Suspect(
            service=None,
            instance=None,
            operation=scene.operations[request],
            kind=Kind.MIX,
            summary=text,
            time_share=round(time_share, 3),
            failure_share=0.0,
            requests=n_requests,
            evidence=(Evidence(Kind.MIX, text, n_requests, round(surprise, 1)),),
            advice=advice,
        )
        return MixChange(suspect, figures) if surprise >= SURPRISE_MIN else None

    has_stopped = (k0 >= _COMMON_SHARE * n0) & (_COLLAPSE_FACTOR * k1 * n0 < k0 * n1)
    if has_stopped.any() and k1[k0 > 0].sum() > n1 / 2:  # else the periods are not comparable
        request = int((k0 * has_stopped).argmax())
        if stopped := describe(request, ", so it has stopped", 0.0, _COLLAPSE_ADVICE):
            return stopped
    sums = [np.bincount(scene.request[each], scene.request_ns[each], n) for each in periods]
    # `mean` is by kind of request, from the first period if that has the kind. So `would_be` is the
    # mean duration if only the mix had changed.
    mean = np.where(k0 > 0, sums[0] / k0.clip(1), sums[1] / k1.clip(1))
    was, would_be = sums[0].sum() / n0, (mean * k1).sum() / n1
    if would_be <= _SLOWER_MIN * was or rates.is_declared or rates.is_thinned:
        return None  # a sampler may prefer the slow kinds
    request = int(np.argmax((k1 / n1 - k0 / n0).clip(0) * (mean - was)))
    share = float((would_be - was) / (max(sums[1].sum() / n1, would_be) - was))
    return describe(request, f", and takes {roughly(int(mean[request]))}", share, _SLOW_ADVICE)
