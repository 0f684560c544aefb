"""A change in the mix of traffic: it moves the averages although no operation changed."""

from __future__ import annotations

from typing import Final

import numpy as np

from spanproof.diagnosis.why.changes import BEFORE, DURING, SURPRISE_MIN, Split
from spanproof.diagnosis.why.model import Evidence, Kind, Suspect
from spanproof.diagnosis.why.statistics import fisher_surprise
from spanproof.findings.durations import roughly

_SLOWER_MIN: Final = 1.25
_ADVICE: Final = "find out who sends these requests; no service is to blame for this part"


def find_mix_change(split: Split) -> Suspect | None:
    """If the new mix would have been slower in the first period too, the request that did most."""
    scene, n = split.scene, len(split.scene.operations)
    before, during = split.requests(BEFORE), split.requests(DURING)
    if not before.size or not during.size:
        return None
    k0, k1 = (np.bincount(scene.request[each], minlength=n) for each in (before, during))
    sums = [
        np.bincount(scene.request[each], scene.request_ns[each], n) for each in (before, during)
    ]
    mean = np.where(k0 > 0, sums[0] / k0.clip(1), sums[1] / k1.clip(1))
    was, would_be = sums[0].sum() / before.size, (mean * k1).sum() / during.size
    growth = k1 / during.size - k0 / before.size
    request = int(np.argmax(growth.clip(0) * (mean - was)))
    needed = split.surprise_min(int(np.count_nonzero(k0 + k1)))
    surprise = fisher_surprise(int(k0[request]), before.size, int(k1[request]), during.size)
    if would_be < _SLOWER_MIN * was or surprise < needed:
        return None
    text = (
        f"the mix of traffic changed: {scene.title(request)} went from "
        f"{100 * k0[request] / before.size:.0f} % to {100 * k1[request] / during.size:.0f} % "
        f"of the requests, and takes {roughly(int(mean[request]))}"
    )
    added = max(sums[1].sum() / during.size, would_be) - was
    return Suspect(
        service=None,
        instance=None,
        operation=scene.operations[request],
        kind=Kind.MIX,
        summary=text,
        time_share=round(float((would_be - was) / added), 3),
        failure_share=0.0,
        requests=int(k1[request]),
        evidence=(
            Evidence(Kind.MIX, text, int(k1[request]), round(surprise - needed + SURPRISE_MIN, 1)),
        ),
        advice=_ADVICE,
    )
