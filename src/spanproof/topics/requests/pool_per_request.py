"""A pool for each request: one line makes a new pool for the same database in a second request.

    GET /report      ━━━━━━━━━━        GET /report      ━━━━━━━━━━
      create_engine    ▪                 create_engine    ▪

Once is lazy set-up. So are several times if requests go on to share one of those pools, as when
each thread has its own.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from typing import TYPE_CHECKING, Final

from spanproof.findings import Finding
from spanproof.findings.frames import label_place
from spanproof.rules.searches import Rule
from spanproof.rules.tallies import Tally, Total, join_routes
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.pooling import Misuse, SkipFunnels, name_function, tally_checkouts
from spanproof.topics.requests.wording import name_place
from spanproof.vocabulary.thresholds import Thresholds

if TYPE_CHECKING:
    from spanproof.calls.checkouts import Checkout


def _blame_maker(checkout: Checkout) -> Misuse:
    """The line that makes the pool is the one to fix, whoever calls it."""
    return Misuse(checkout.made_at, name_function(checkout.made_at, checkout.made_in), {})


def _judge(checkout: Checkout, _skip: SkipFunnels) -> Misuse | None:
    return None if checkout.makers < 2 or checkout.is_shared else _blame_maker(checkout)


def _describe(total: Total) -> Finding:
    pool = "engine" if total.worst.facts["library"] == "sqlalchemy" else "pool"
    return total.finding(
        CODES,
        "pattern.pool_per_request",
        f"{name_place(total)} makes a new connection pool in each request, so nothing limits the "
        "connections to the database",
        {"requests": total.n_cases},
        advice=f"make the {pool} once, when the application starts, and use it in all requests",
        frames=label_place(total.source, "makes the pool"),
    )


def _judge_reuse(checkout: Checkout, _skip: SkipFunnels) -> Misuse | None:
    return _blame_maker(checkout) if checkout.is_shared else None


def list_makers(found: Mapping[str, Tally], _limits: Thresholds) -> Iterator[Finding]:
    """A pool may be reused only after several were made, as with one for each tenant."""
    kept = {total.worst.key for total in found["reused"].values()}
    wasted = {name: one for name, one in found["requests"].items() if one.worst.key not in kept}
    return join_routes(wasted, _describe)


RULE: Final = Rule(
    {
        "requests": partial(tally_checkouts, field="makers", judge=_judge),
        "reused": partial(tally_checkouts, field="is_shared", judge=_judge_reuse),
    },
    list_makers,
)
