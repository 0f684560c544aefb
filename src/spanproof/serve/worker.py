"""A process of `Workers`. It reads one call from standard input, and writes its result."""

from __future__ import annotations

import os
import pickle
import pkgutil
import sys
import threading
from contextlib import suppress
from pathlib import Path
from typing import Final

from spanproof.formats.store.directory import damage_listeners
from spanproof.serve.children import ignore_keyboard

_NICENESS: Final = 10
_GRACE_S: Final = 5


def main() -> None:
    ignore_keyboard()  # the server ends it
    if hasattr(os, "nice"):
        with suppress(OSError):
            os.nice(_NICENESS)
    output = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)  # whatever the function prints must not get into the result
    function, arguments, seconds = pickle.load(sys.stdin.buffer)  # noqa: S301 - the parent's
    # A server that was killed can no longer enforce the limit.
    timer = threading.Timer(seconds + _GRACE_S, os._exit, [1])
    timer.daemon = True
    timer.start()

    damage: list[tuple[Path, str]] = []
    damage_listeners.append(lambda directory, line: damage.append((directory, line)))
    result = pkgutil.resolve_name(function)(*arguments)
    with suppress(OSError), output:  # the server is gone
        pickle.dump((result, damage), output)


if __name__ == "__main__":
    main()
