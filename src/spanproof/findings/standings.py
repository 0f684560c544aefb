"""The order of faults in every report, on a server, on its page and in MCP: the worst first.

Harm decides, and a proven race leads among damage. The order is *local* if the requests are those
of a developer or of tests. Their times say little, since the lists are short and the database is
near, and neither does it matter how often somebody has tried a page. The page has the same order
of kinds (page/static/findings/standing.js).
"""

from __future__ import annotations

from typing import Final, Literal, NamedTuple

from spanproof.findings.harm import Harm, Impact
from spanproof.findings.races import BY_HARM
from spanproof.findings.verdicts import Code

_Kind = Harm | Literal["race", "brief race"]  # a short report gives the second only a line
_ORDER: Final[tuple[_Kind, ...]] = (
    Harm.ERROR, "race", "brief race", Harm.DAMAGE, Harm.FAILURE, Harm.BROKEN_TRACE, Harm.TIME_LOST,
    Harm.HYGIENE, Harm.MINOR,
)  # fmt: skip
# In production, damage such as a retry storm is often why requests fail. Here a crash is a bug.
_LOCAL_ORDER: Final[tuple[_Kind, ...]] = (
    Harm.ERROR, "race", Harm.FAILURE, "brief race", Harm.DAMAGE, Harm.TIME_LOST, Harm.BROKEN_TRACE,
    Harm.HYGIENE, Harm.MINOR,
)  # fmt: skip
_REPEAT_NS: Final = 10**7  # a loop of 50 queries stands beside a request that loses half a second
_CACHED_NS: Final = 5 * 10**5  # and so does one of 1,000 commands to a cache
_SLOW_NS: Final = 10**8  # if each call of a loop takes so long, its time is no noise


class Standing(NamedTuple):
    """A fault's place; the least comes first. Equal ones keep their order."""

    kind: int
    minus_weight: int
    explains_nothing: bool
    harm: Harm


def rank_kind(harm: Harm, about: Code, *, is_local: bool) -> int:
    """Return the place of such faults among the other kinds."""
    kind: _Kind = harm
    if about.measure == "replay" and harm is Harm.DAMAGE:
        kind = "brief race" if about.form else "race"
    return (_LOCAL_ORDER if is_local else _ORDER).index(kind)


def weigh_fault(code: str, harm: Harm, impact: Impact, n_cases: int, *, is_local: bool) -> int:
    """Return what orders the faults of one kind. The greatest comes first."""
    if code in BY_HARM and harm is Harm.DAMAGE:
        return -BY_HARM.index(code)
    if harm is not Harm.TIME_LOST:
        return 0
    if not is_local:
        return impact.cost_ns
    case_ns = impact.cost_ns // max(n_cases, 1)
    if case_ns >= impact.n_repeats * _SLOW_NS:
        return case_ns
    return impact.n_repeats * (_CACHED_NS if impact.is_cached else _REPEAT_NS)
