"""The error for a range of bytes that was left out, which a reader of pieces can move."""

from __future__ import annotations

from spanproof.errors import TraceError


class LeftOutBytesError(TraceError):
    """The bytes from `begin` to `end` were left out because of `cause`."""

    cause: str
    begin: int
    end: int


def report_left_out(cause: str, begin: int, end: int, place: str) -> LeftOutBytesError:
    """Return the error for these bytes; `place` is that of the fault among them."""
    error = LeftOutBytesError(f"{cause}: left out bytes {begin} to {end}", place)
    error.cause, error.begin, error.end = cause, begin, end
    return error
