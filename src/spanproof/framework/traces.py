"""What the document calls a `Trace`, as a recording."""

from __future__ import annotations

from typing import TypeAlias

from spanproof.recording import Recording, Source
from spanproof.runtime.recorder import Recorder

Trace: TypeAlias = "Source | Recorder"


def recording_of(trace: Trace) -> Recording:
    """Of a recorder, with the spans that have not ended: a deadlock leaves no others."""
    return Recording.of(trace.table(open=True) if isinstance(trace, Recorder) else trace)
