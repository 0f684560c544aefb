"""Whether a program that has not ended shows no sign of a hang: it is idle, or it was stopped."""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum, auto
from typing import Final

from spanproof.topics.threads.deadlock.standstill.causes import Cause
from spanproof.vocabulary.attach import StackFact
from spanproof.vocabulary.standstill import Doing, EndsBy

# Those of periodic work, if they have a limit.
_PAUSES: Final = (Doing.EVENT, Doing.CONDITION, Doing.ITEM)
_JOINS: Final = (Doing.JOIN, Doing.EXIT, Doing.LOOP)
_NO_SIGNS: Final = (StackFact.WORKING, StackFact.TASKS_HIDDEN)


class Idleness(Enum):
    """Why a standstill is minor."""

    LISTENS = auto()  # a server waits for clients, and nothing else is under way
    MAY_REST = auto()  # it has other waits too, which an idle server and a hung one can both have
    STOPPED = auto()  # a signal ended it while it was making progress
    WORKS = auto()  # only its stacks were read, and they show it at work


def judge_idleness(causes: Sequence[Cause]) -> Idleness | None:
    """Of all causes of one program's standstill. Return None if one of them looks like a hang."""
    if all(map(_was_stopped, causes)):
        return Idleness.STOPPED
    if any(map(_has_sign, causes)):
        return None
    if not all(_may_rest(cause) or _is_glimpsed(cause) for cause in causes):
        return None
    if any(map(_works, causes)):
        return Idleness.WORKS
    if any(map(_listens, causes)):
        return Idleness.LISTENS if all(map(_rests, causes)) else Idleness.MAY_REST
    may_rest = any(_may_listen(cause) or _is_glimpsed(cause) for cause in causes)
    return Idleness.MAY_REST if may_rest else None


def _was_stopped(cause: Cause) -> bool:
    process = cause.lead.process
    return bool(process.interrupted) and not (process.whole or process.still_ms)


def _has_sign(cause: Cause) -> bool:
    """Whether something has happened that explains its wait."""
    return bool(cause.clue or (cause.fact and cause.fact.kind not in _NO_SIGNS))


def _works(cause: Cause) -> bool:
    return cause.lead.process.attached and cause.lead.doing is Doing.MOVES


def _is_glimpsed(cause: Cause) -> bool:
    """Stacks alone cannot tell one endless wait for a timer or a socket from many short ones."""
    is_outside = _has_timer(cause) or cause.kind == "socket"
    is_only_joined = all(party.doing in _JOINS for party in cause.root.victims)
    return cause.lead.process.attached and is_outside and is_only_joined


def _listens(cause: Cause) -> bool:
    return cause.is_idle and cause.lead.doing is Doing.SOCKET


def _may_listen(cause: Cause) -> bool:
    """An event loop does not show its sockets. Without any, a task that waits for ever is stuck."""
    has_loop = any(party.doing is Doing.LOOP for party in (cause.lead, *cause.root.victims))
    return has_loop and not cause.root.stuck


def _holds_up_nobody(cause: Cause) -> bool:
    return all(party.doing is Doing.LOOP for party in cause.root.victims)


def _has_timer(cause: Cause) -> bool:
    lead = cause.lead
    is_timed = lead.doing is Doing.SLEEP or (lead.ends_by is EndsBy.TIME and lead.doing in _PAUSES)
    return is_timed and cause.kind in ("waiting", "no_signal", "no_item", "not_notified")


def _may_rest(cause: Cause) -> bool:
    """Whether an idle server can wait so: for a client, for work, for a timer or for ever."""
    if cause.is_idle:
        return True
    is_pause = cause.is_parked or cause.kind == "no_item" or _has_timer(cause)
    return is_pause and _holds_up_nobody(cause)


def _rests(cause: Cause) -> bool:
    """Whether nothing but an idle server has this wait.

    A thread that joins a listener may want it to stop, and the program's timer may poll in vain.
    """
    lead = cause.lead
    is_of_library = lead.daemon and not lead.place and _has_timer(cause)
    is_waiting = cause.is_idle and lead.doing is not Doing.MOVES
    return (is_waiting or is_of_library) and _holds_up_nobody(cause)
