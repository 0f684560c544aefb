"""What the document calls a `Trace`, as a recording; and findings as a list."""

from __future__ import annotations

from typing import TypeAlias, TypeVar

from spanproof.errors import TraceError
from spanproof.findings import Judgement
from spanproof.recording import Recording, Source
from spanproof.runtime.recorder import Recorder

Trace: TypeAlias = "Source | Recorder"
T = TypeVar("T")


def recording_of(trace: Trace) -> Recording:
    """Of a recorder, with the spans that have not ended: a deadlock leaves no others.

    Raises UsageError for a recorder whose spans cannot be read back.
    """
    if isinstance(trace, Recorder):  # its names are those of the conventions
        return Recording(trace.read_back(), config=False)
    return Recording.of(trace)


def confirm(found: list[T], judgement: Judgement, recording: Recording) -> list[T]:
    """Return the list. Raises TraceError if it is empty, but the check could not decide."""
    reasons = [judgement.lacking, *(str(e) for read in recording.inputs for e in read.left_out)]
    if not found and (reason := next(filter(None, reasons), "")):
        raise TraceError(
            f"the {judgement.check} check cannot decide: {reason}",
            hint="spanproof.check returns this as the verdict unknown, without an exception",
        )
    return found
