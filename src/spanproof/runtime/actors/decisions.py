"""What a supervision without I/O tells whoever runs it: what to do, and what to note."""

from __future__ import annotations

from enum import StrEnum
from typing import NamedTuple, TypeAlias

from spanproof.runtime.actors.children import Reason


class Start(NamedTuple):
    """Start the child; then say `started` or `not_started`."""

    id: str
    incarnation: int


class Stop(NamedTuple):
    """Ask the child to end; then say `exited`."""

    id: str


class Kill(NamedTuple):
    """End the child whatever it does; then say `exited`."""

    id: str


class Verb(StrEnum):
    """The action that a supervisor takes when a child ends.

    - `RESTART`: restart the child, if its `restart` setting allows that.
    - `STOP`: leave the child stopped. Traces also use it when the supervisor is asked to stop.
    - `ESCALATE`: end the supervisor, so that its own supervisor decides.
    """

    RESTART = "restart"
    STOP = "stop"  # the child stays ended, or the supervisor was told to stop
    ESCALATE = "escalate"  # the supervisor ends, and its own decides


class Decided(NamedTuple):
    """Nothing to do, but to note: `Start`, `Stop` and `Kill` up to `Settled` carry this out."""

    verb: Verb
    child: str  # "" where the supervisor itself was told to stop
    reason: Reason
    restarts: int  # within the period, this one included
    exit: Reason | None = None  # why the supervisor itself ends with it, if it does


class Settled(NamedTuple):
    """The last decision has been carried out."""


class Forget(NamedTuple):
    """The child has no record any more, and will not be started again."""

    id: str


class Ready(NamedTuple):
    """Every child has started."""


class End(NamedTuple):
    """The supervisor is over; nothing it is told matters any more."""

    reason: Reason


Decision: TypeAlias = Start | Stop | Kill | Decided | Settled | Forget | Ready | End
