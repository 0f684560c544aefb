"""Skew: can steady clocks have timed these spans, each child after its parent?

Sound and complete for constant offsets of named clocks: difference constraints have a solution or
a negative cycle, never both (Cormen et al., 3rd ed., 24.4); *impossible* is said only where drift
up to 500 ppm does not help the definite edges either. An assumption that the data contradicts is
dropped, and reported. Source: docs/clocks.md.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from spanproof.errors import LimitError
from spanproof.findings import Judgement
from spanproof.recording import Recording
from spanproof.recording.steps import Sent, Steps, scatter
from spanproof.topics.clocks.judgement import judge_whole

if TYPE_CHECKING:
    from spanproof.topics.clocks.digest import Digest


def analyse(limit: int | None) -> Steps[Judgement]:
    """Every code of `skew`; at most `limit` findings each, all counted.

    The constraints of parts are condensed before they are judged; those of a whole need not be.
    O(spans + links) and a sort; for d clocks with e pairs that talk O(d · e) at worst.
    """
    devices, found = yield from scatter(partial(_begin, limit), _add)
    if isinstance(found, Judgement):
        return found
    from spanproof.topics.clocks.rounds import judge_parts

    return (yield from judge_parts(found, devices))


def _begin(limit: int | None, recording: Recording) -> Sent:
    if not recording.is_part:
        return Sent(np.zeros(0, np.int64), {}, judge_whole(limit, recording))
    if recording.circles.lacking:  # an edge on a cycle would look like a fault of a clock
        raise LimitError(recording.circles.lacking)
    from spanproof.topics.clocks.digest import Request, digest_part

    return digest_part(Request(limit), recording)


def _add(first: Digest, second: Digest) -> Digest:
    return first.plus(second)
