"""Actors on asyncio, and supervisors with the semantics of Erlang/OTP.

`supervision` holds the rules, without I/O; `cell` is one life of an actor, `branch` a supervisor
that runs, `spans` and `supervision_span` what they leave in the trace. Start with `system`.
"""

from __future__ import annotations

from spanproof.runtime.actors.actor import Actor
from spanproof.runtime.actors.branch import Child, Supervisor
from spanproof.runtime.actors.children import AutoShutdown, Restart, Strategy
from spanproof.runtime.actors.decisions import Verb
from spanproof.runtime.actors.mailbox import Down, MailboxFullError, Overflow
from spanproof.runtime.actors.ref import ActorDeadError, Ref
from spanproof.runtime.actors.system import ActorSystem

__all__ = [
    "Actor",
    "ActorDeadError",
    "ActorSystem",
    "AutoShutdown",
    "Child",
    "Down",
    "MailboxFullError",
    "Overflow",
    "Ref",
    "Restart",
    "Strategy",
    "Supervisor",
    "Verb",
]
