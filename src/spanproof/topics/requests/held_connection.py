"""A connection that is held while the response streams, for as long as the client likes.

    GET /events    ━━━━━━━━━━━━━━━━━━━━━━
      connection     ━━━━━━━━━━━━━━━━━━━━
      chunks             ▪      ▪      ▪

A server-side cursor needs its connection. Django holds one during every stream, so there only a
stream of events counts.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from spanproof.findings import Finding
from spanproof.findings.durations import plural
from spanproof.findings.frames import label_place
from spanproof.rules.searches import Rule, describe_each
from spanproof.rules.tallies import Total
from spanproof.topics.requests.codes import CODES
from spanproof.topics.requests.pooling import Misuse, SkipFunnels, name_function, tally_checkouts
from spanproof.topics.requests.wording import advise, name_place

if TYPE_CHECKING:
    from spanproof.calls.checkouts import Checkout

_CLOSING_MS: Final = 100  # that a response may need to end
_ADVICE: Final = {
    "sqlalchemy": "call session.close() after the last query",
    "django": "call django.db.connection.close() after the last query",
    "psycopg": "end the block of pool.connection() before the first yield",
    "asyncpg": "end the block of pool.acquire() before the first yield",
}


def _judge(checkout: Checkout, skip_funnels: SkipFunnels) -> Misuse | None:
    is_usual = checkout.library == "django" and not checkout.sends_events
    # Two chunks may happen to go out during one query of a task beside the stream.
    is_brief = checkout.after_ms > checkout.ms + _CLOSING_MS
    if checkout.chunks < 2 or checkout.has_cursor or is_usual or is_brief:
        return None
    facts = {"chunks": checkout.chunks, "held_ns": checkout.ms * 10**6}
    name = name_function(checkout.place, checkout.function)
    return Misuse(skip_funnels(checkout.place, checkout.stack), name, facts, checkout.place)


def _describe(total: Total) -> Finding:
    message = f"{name_place(total)} holds a database connection while it streams"
    if capacity := total.worst.facts["capacity"]:
        message += f"; {plural(capacity, 'such request')} can empty the pool"
    advice = advise("return the connection before the response streams", _ADVICE, total)
    return total.finding(
        CODES,
        "pattern.held_connection",
        message,
        {"requests": total.n_cases},
        advice=f"{advice}; if the stream makes queries itself, do so before each yield",
        frames=label_place(total.source, "takes the connection"),
    )


RULE: Final = Rule(
    {"requests": partial(tally_checkouts, field="chunks", judge=_judge)}, describe_each(_describe)
)
