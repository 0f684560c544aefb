"""Keeps notes on one call of a function, without a reference to its frame.

A reference would keep the frame's locals alive, such as a connection that holds a lock. An id alone
is used again by the next call. So the frame is marked in one of the two fields that can be written.
"""

from __future__ import annotations

import sys
from types import FrameType
from typing import Any, Final

from .objects import get_module_name, peek

_FLAGGED_MAX: Final = 10_000
# By the id of a frame. Under `dev`, the pytest plugin loads a second copy of the probe.
flagged: Final[dict[int, dict[Any, Any]]] = getattr(
    sys.modules.get("_spanproof_probe.frame_notes"), "flagged", {}
)


class _Notes(dict[Any, Any]):
    """As a frame's `f_trace`, it traces nothing."""

    is_of_spanproof = True

    def __call__(self, *_event: object) -> None:
        pass


def get_notes(frame: FrameType) -> dict[Any, Any]:
    """Return the same dictionary for as long as this call lasts. A debugger may reset it."""
    notes: Any = frame.f_trace
    if peek(notes, "is_of_spanproof"):
        return notes
    if frame.f_trace_opcodes and id(frame) in flagged:
        return flagged[id(frame)]
    notes, tracer = _Notes(), sys.gettrace()
    if tracer is None and frame.f_trace is None and sys.version_info >= (3, 10):
        frame.f_trace = notes  # in Python 3.9, that would stop the frame's line number
    elif tracer is None or "coverage" in _name_owner(tracer):
        if len(flagged) > _FLAGGED_MAX:
            flagged.clear()
        frame.f_trace_opcodes, flagged[id(frame)] = True, notes  # a debugger would stumble on it
    return notes


def _name_owner(tracer: object) -> str:
    owner = peek(tracer, "__self__")
    return get_module_name(type(tracer if owner is None else owner))
