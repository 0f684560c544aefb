"""When its command has ended, `dev` waits for the live checks, which know what has been fixed."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final

from spanproof.guards.stopwatch import Stopwatch, read_family

if TYPE_CHECKING:
    from spanproof.serve.server import Server
    from spanproof.serve.status import Checking

_PATIENCE_S: Final = 20
_SETTLING_S: Final = 2  # in which each trace with a root becomes complete, and is taken up


def catch_up(server: Server) -> bool:
    """Wait until the live checks have seen each complete trace. Return whether they did.

    The limits count own time (`guards/stopwatch.py`), so a busy machine only delays the answer.
    """
    stopwatch = Stopwatch(read_family)
    while (waited_s := stopwatch.read()) < _PATIENCE_S:
        server.stop_awaiting_tests()
        if has_caught_up(server.read_status().checking, waited_s):
            return True
        time.sleep(0.05)
    return False


def has_caught_up(checking: Checking | None, waited_s: float) -> bool:
    if not (checking and checking.spans_waiting):
        return True
    # The rest has no root, or was checked alone.
    return waited_s > _SETTLING_S and bool(checking.spans_checked) and not checking.lag_seconds
