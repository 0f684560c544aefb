"""The connections that a request took from pools, as `probe/checkouts.py` puts them on its span."""

from __future__ import annotations

from typing import Annotated

import msgspec
from msgspec import Meta, Struct

Count = Annotated[int, Meta(ge=0, lt=2**31)]


class Holder(Struct, frozen=True):
    """`n` connections that were taken at one `file:line`, the oldest `ms` ago.

    `request` is a route, or empty outside requests. If it `has_ended`, it never returned them.
    `stack` is that of the oldest.
    """

    request: str = ""
    place: str = ""
    stack: str = ""
    n: Count = 0
    ms: Count = 0
    has_ended: bool = False


class Checkout(Struct, frozen=True):
    """Places are `file:line`. A stack has `file:line function` for a place and its nearest callers.

    capacity      of the pool, or 0 if it has no limit
    ms            how long it was held; after a timeout, how long it was awaited
    chunks        the parts of a response without a Content-Length that went out meanwhile
    is_in_stream  two or more went out, meanwhile or not
    after_ms      how long that response went on after the connection was returned
    sends_events  that response is `text/event-stream`
    has_cursor    a result was read from it bit by bit
    within        where the request had taken another one from this pool, which it kept meanwhile
    made_at       where a request made the pool; `made_in` is that function
    makers        if this one did: how many of its process have, there and for the same database
    is_shared     one of those pools has served another request too
    holders       if the pool timed out, who had its connections; most first
    """

    place: str = ""
    function: str = ""
    stack: str = ""
    library: str = ""
    capacity: Count = 0
    ms: Count = 0
    chunks: Count = 0
    is_in_stream: bool = False
    after_ms: Count = 0
    sends_events: bool = False
    has_cursor: bool = False
    within: str = ""
    within_function: str = ""
    within_stack: str = ""
    made_at: str = ""
    made_in: str = ""
    makers: Count = 0
    is_shared: bool = False
    holders: tuple[Holder, ...] = ()


def decode_checkouts(text: str) -> list[Checkout]:
    """A text that the probe cannot have written has none."""
    try:
        return msgspec.json.decode(text or "[]", type=list[Checkout])
    except (msgspec.DecodeError, RecursionError):
        return []
