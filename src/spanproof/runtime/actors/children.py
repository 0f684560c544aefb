"""What a supervisor is told before it begins: its children, and how it treats their ends.

Decides which combinations exist. Refuses to know what a child is: an actor, a supervisor, or
a name in a scenario. Source: Erlang/OTP 25, stdlib, supervisor.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import Final, TypeAlias

from spanproof.errors import UsageError

Reason: TypeAlias = str | tuple[str, str]
"""Why something ended: a word, or ("shutdown", a detail)."""

NORMAL: Final = "normal"
SHUTDOWN: Final = "shutdown"
KILLED: Final = "killed"


class Default(float):
    """A number that nobody chose, and that gives way where another default is better."""


_WORKER_SHUTDOWN_S: Final = Default(5.0)


def is_calm(reason: Reason) -> bool:
    """Whether that is an end as planned, which no transient child is restarted for."""
    return reason in (NORMAL, SHUTDOWN) or (isinstance(reason, tuple) and reason[0] == SHUTDOWN)


def told(reason: Reason) -> str:
    """The reason as text: "shutdown: a detail"."""
    return reason if isinstance(reason, str) else ": ".join(reason)


class Restart(StrEnum):
    """When a supervisor restarts a child that has ended.

    - `PERMANENT`: always.
    - `TRANSIENT`: only if the child failed.
    - `TEMPORARY`: never, and the child is removed.
    """

    PERMANENT = "permanent"  # always
    TRANSIENT = "transient"  # unless it ended as planned
    TEMPORARY = "temporary"  # never, and it is forgotten


class Strategy(StrEnum):
    """Which other children a supervisor restarts together with a child that has ended.

    - `ONE_FOR_ONE`: none.
    - `ONE_FOR_ALL`: all of them.
    - `REST_FOR_ONE`: those that were started after it.
    - `SIMPLE_ONE_FOR_ONE`: none. The children are alike, and have no order.
    """

    ONE_FOR_ONE = "one_for_one"  # nobody
    ONE_FOR_ALL = "one_for_all"  # all its siblings
    REST_FOR_ONE = "rest_for_one"  # those started after it
    SIMPLE_ONE_FOR_ONE = "simple_one_for_one"  # nobody; children are alike, and have no order


class AutoShutdown(StrEnum):
    """Whether a supervisor shuts down when any, or all, of its significant children end."""

    NEVER = "never"
    ANY_SIGNIFICANT = "any_significant"
    ALL_SIGNIFICANT = "all_significant"


@dataclass(frozen=True, slots=True, kw_only=True)
class ChildSpec:
    """How a supervisor treats the child named `id`.

    `shutdown_s` is how many seconds the child may take to stop before it is killed. With 0 it is
    killed immediately, and with None there is no limit.
    """

    id: str
    restart: Restart = Restart.PERMANENT
    significant: bool = False
    shutdown_s: float | None = _WORKER_SHUTDOWN_S

    def __post_init__(self) -> None:
        """Raises UsageError for what OTP refuses as well."""
        if self.significant and self.restart is Restart.PERMANENT:
            raise UsageError(
                f"{self.id}: a permanent child cannot be significant",
                "it is always started again, so its end never counts",
            )
        if self.shutdown_s is not None and not 0 <= self.shutdown_s < float("inf"):
            raise UsageError(f"{self.id}: {self.shutdown_s} s is not a valid shutdown time")


@dataclass(frozen=True, slots=True, kw_only=True)
class Policy:
    """How a supervisor treats its children.

    The supervisor ends if there are more than `intensity` restarts within `period_s` seconds.
    """

    strategy: Strategy = Strategy.ONE_FOR_ONE
    intensity: int = 1
    period_s: int = 5
    auto_shutdown: AutoShutdown = AutoShutdown.NEVER

    def __post_init__(self) -> None:
        """Raises UsageError for numbers that no supervisor can keep to."""
        if self.intensity < 0 or self.period_s < 1:
            raise UsageError(
                f"{self.intensity} restarts in {self.period_s} s",
                "intensity is 0 or more, the period whole seconds, 1 or more",
            )
