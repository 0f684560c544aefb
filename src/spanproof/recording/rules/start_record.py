"""Spans announced by log records: they make way for the span itself, once it has ended.

A span that runs long is announced more than once, each time with all it says by then: where it
has not ended, the last announcement stays. Source: docs/reference/normalisation.md.
"""

from __future__ import annotations

import numpy as np

from spanproof.recording.rules.change import Change
from spanproof.table.identity import Identity
from spanproof.vocabulary.dialects import Dialect


def settle(identity: Identity) -> Change | None:
    """Drop the announcements that say nothing more. O(spans · log spans) if there are any."""
    announced = (identity.table.numbers("spans", "dialect") & Dialect.ANNOUNCED) != 0
    if not announced.any():
        return None
    rows = np.flatnonzero(announced & (identity.key >= 0))
    keys = identity.key[rows]
    _keys, from_last = np.unique(keys[::-1], return_index=True)
    stays = np.zeros(rows.size, np.bool_)
    stays[rows.size - 1 - from_last] = True
    stays &= ~np.isin(keys, identity.key[~announced])
    if stays.all():
        return None
    kept = np.ones(announced.size, np.bool_)
    kept[rows[~stays]] = False
    replacing = np.isin(identity.key, keys[~stays]) & kept
    return Change(
        rows=np.flatnonzero(replacing[kept]).astype(np.int32),
        count=int((~kept).sum()),
        table=identity.table.keep(kept),
        kept=kept,
    )
