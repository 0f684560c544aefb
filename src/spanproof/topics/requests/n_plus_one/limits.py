"""The thresholds of N+1."""

from __future__ import annotations

from typing import Final

from spanproof.vocabulary.thresholds import Threshold

# 5 calls in 50 ms are the defaults of Sentry's detector (its documentation, "N+1 Queries").
CALLS: Final = Threshold(
    "n-plus-one-calls", 5, "sequential calls that differ only in their arguments", 2
)
TIME: Final = Threshold("n-plus-one-ms", 50.0, "total duration of those calls")
SHARE: Final = Threshold(
    "n-plus-one-share", 0.2, "share of the request that those calls take", most=1
)
MANY: Final = Threshold("n-plus-one-many", 10, "calls that are reported even if they are fast", 2)
AT_ONCE: Final = Threshold(
    "n-plus-one-at-once",
    30,
    "queries of any kind that are reported even if they run at once; unless it is set, "
    "24 HTTP calls are enough",
    2,
)
IN_TESTS: Final = Threshold(
    "n-plus-one-in-tests",
    2,
    "rows of one query for which one line loads one relation lazily, during a test; 0 switches "
    "this off",
    2,
    can_be_off=True,
)
PAUSE: Final = Threshold(
    "n-plus-one-pause-ms", 10.0, "time between HTTP calls that suggests polling"
)
POLL: Final = Threshold(
    "n-plus-one-poll-ms", 100.0, "time between other calls that suggests polling"
)
THRESHOLDS: Final = (CALLS, TIME, SHARE, MANY, AT_ONCE, IN_TESTS, PAUSE, POLL)
