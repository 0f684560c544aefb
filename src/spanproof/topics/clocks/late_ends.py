"""Whether only servers that close their spans late speak against some clocks.

Node.js, for one, ends a SERVER span after the response has left. A clock that is ahead makes spans
end late as well. But it does so in most calls, and its own calls start too early in their callees.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np

from spanproof.arrays import Integers
from spanproof.order.relations import Relation
from spanproof.order.skew.constraints import LATE_NS, Constraints
from spanproof.order.skew.habits import READING_NS, outlasting_ns, start_outside

_CALLS_MIN: Final = 3  # that show a rule, if none starts after its caller has ended


def are_late_ends(
    found: Constraints, rows: Integers, clocks: Sequence[int] = (), *, has_step: bool = False
) -> bool:
    """`rows` are a finding's violated constraints, and `clocks` further ones that it is about.

    `has_step`: setting a clock at one moment would explain them too.
    """
    among = np.zeros(int(found.domain.max()) + 1, np.bool_)
    among[[*clocks]] = among[found.source[rows]] = among[found.target[rows]] = True
    inside = np.flatnonzero(among[found.source] & among[found.target])
    is_end = found.kind[inside] == Relation.SYNC_END
    starts, ends = inside[~is_end], inside[is_end]
    is_early = (found.slack_ns[starts] < 0) & (found.face_ns[starts] < -READING_NS)
    if is_early.any() or found.definite[ends].any():
        return False
    ends = ends[found.source[ends] != found.target[ends]]
    far = ends[found.slack_ns[ends] < -LATE_NS]
    # No offset changes how long a span lasts, and no late end changes when it starts.
    far = far[(outlasting_ns(found, far) <= 0) | start_outside(found, far)]
    far = far[np.isin(far, rows)]
    for clock in np.unique(found.source[far]).tolist():
        own = far[found.source[far] == clock]
        n, n_calls = found.count(own), found.count(ends[found.source[ends] == clock])
        if (n >= _CALLS_MIN or start_outside(found, own).any()) and (has_step or 2 * n > n_calls):
            return False
    return True
