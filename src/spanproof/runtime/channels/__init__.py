"""Traced rendezvous, buffered, unbounded and broadcast channels for tasks and threads.

`state` is what a channel holds, `rendezvous` who waits at it and who meets whom; `operations` runs
one send, receive or select; `aio` and `threads` are its two faces, `spans` what is written of it.
Names here are those for asyncio; the same ones for threads are in `threads`.

Hoare 1978, Communicating Sequential Processes; Pike 1989, A Concurrent Window System.
"""

from spanproof.runtime.channels import threads
from spanproof.runtime.channels.aio import Channel, Subscription, Topic, request, select
from spanproof.runtime.channels.operations import ClosedError, Received, in_order
from spanproof.runtime.channels.requests import Request

__all__ = [
    "Channel",
    "ClosedError",
    "Received",
    "Request",
    "Subscription",
    "Topic",
    "in_order",
    "request",
    "select",
    "threads",
]
