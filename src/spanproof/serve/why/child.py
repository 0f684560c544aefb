"""The comparing process. It reads one question from standard input, and writes one response."""

from __future__ import annotations

import os
import pickle
import signal
import sys
import threading
import time
from contextlib import suppress
from typing import Final

_NICENESS: Final = 10
_GRACE_S: Final = 5


def main() -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the server ends it
    if hasattr(os, "nice"):
        with suppress(OSError):
            os.nice(_NICENESS)
    output = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # whatever a check prints must not get into the response
    task, periods, form = pickle.load(sys.stdin.buffer)  # noqa: S301 - the parent's
    # A server that was killed can no longer enforce the limit.
    timer = threading.Timer(task.seconds_max + _GRACE_S, os._exit, [1])
    timer.daemon = True
    timer.start()

    from spanproof.serve.why.comparing import answer_question

    response = answer_question(task, periods, form, time.time_ns())
    with suppress(OSError), output:  # the server is gone
        pickle.dump(response, output)


if __name__ == "__main__":
    main()
