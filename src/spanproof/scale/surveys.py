"""The facts about all spans that are surveyed once, before any analysis, and given to each part."""

from __future__ import annotations

from typing import Any, Final

from spanproof.calls.services import SERVICES
from spanproof.order.clocks import CLOCK_NAMES
from spanproof.order.devices import SERVING
from spanproof.order.resolution import ROUND_STARTS, ROUND_TIMES
from spanproof.recording.totals import HAS_OPERATIONS
from spanproof.table.part import Survey

SURVEYS: Final[tuple[Survey[Any], ...]] = (
    ROUND_STARTS,
    ROUND_TIMES,
    SERVING,
    SERVICES,
    CLOCK_NAMES,
    HAS_OPERATIONS,
)
