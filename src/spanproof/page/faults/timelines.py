"""A fault's histogram → the count and the times on its card."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable
from itertools import accumulate
from typing import Final

from msgspec.structs import replace

from spanproof.findings.durations import plural
from spanproof.findings.histogram import BINS_MAX, STEPS_NS, Histogram
from spanproof.page.documents.findings import Card, Timeline

_MARGIN_NS: Final = 15 * 60 * 10**9  # shown before and after a short fault
_FAR_NS: Final = 7 * 86_400 * 10**9
_TAIL: Final = 0.05  # the share of cases at each end that may have absurd times


def add_timeline(
    card: Card, times: Histogram, period: tuple[int, int] | None, notes: Iterable[str] = ()
) -> Card:
    """The axis reaches into the `period` of all spans, to show when the fault began and ended.

    `notes` are sentences on incomplete cases. Without a timeline they become details.
    """
    notes = list(filter(None, notes))
    if times.extent is None:
        notes += ["The times of its cases are not known."] if card.culprit else []
        return replace(card, details=[*card.details, *notes])
    near = _drop_far_times(times)
    if (n_unknown := card.n_cases - times.total) > 0:
        notes.append(f"Not shown: {plural(n_unknown, 'case')} whose time is not known.")
    if n_far := times.total - near.total:
        notes.append(f"Not shown: {plural(n_far, 'case')} over a week from the others.")
    first, last = min(near.counts) * near.step_ns, max(near.counts) * near.step_ns
    if period:
        margin = max(2 * (last - first), _MARGIN_NS)
        first = min(first, max(period[0], first - margin))
        last = max(last, min(period[1], last + margin))
    step = next(s for s in STEPS_NS if s >= near.step_ns and last // s - first // s < BINS_MAX)
    numbers, counts = range(first // step, last // step + 1), near.count_by(step)
    return replace(
        card,
        first_seen_us=times.extent[0] // 1000,
        last_seen_us=times.extent[1] // 1000,
        timeline=Timeline(
            numbers[0] * step // 1000,
            step // 1000,
            [counts.get(k, 0) for k in numbers],
            " ".join(notes),
        ),
    )


def _drop_far_times(times: Histogram) -> Histogram:
    """One phone that believes in 1970 would put all other cases into one bar."""
    numbers = sorted(times.counts)
    sums = list(accumulate(map(times.counts.__getitem__, numbers)))
    low, high = (numbers[bisect_left(sums, share * sums[-1])] for share in (_TAIL, 1 - _TAIL))
    reach = max(10 * (high - low), _FAR_NS // times.step_ns + 1)
    return times._replace(
        counts={k: n for k, n in times.counts.items() if low - reach <= k <= high + reach}
    )
