"""What a process of `Workers` does. It imports nothing of the server."""

from __future__ import annotations

import os
import pkgutil
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

from spanproof.formats.store.directory import damage_listeners

_NICENESS: Final = 10
_GRACE_S: Final = 5

Call = tuple[str, tuple[object, ...], float]  # "module:name", its arguments, and the limit


def prepare() -> Callable[[Call], object]:
    if hasattr(os, "nice"):
        with suppress(OSError):
            os.nice(_NICENESS)
    return _call


def _call(call: Call) -> tuple[object, list[tuple[Path, str]]]:
    function, arguments, seconds = call
    # On Windows it outlives a server that was killed.
    timer = threading.Timer(seconds + _GRACE_S, os._exit, [1])
    timer.daemon = True
    timer.start()
    damage: list[tuple[Path, str]] = []
    damage_listeners.append(lambda directory, line: damage.append((directory, line)))
    return pkgutil.resolve_name(function)(*arguments), damage
