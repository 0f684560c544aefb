"""What is left of a budget. Steps make a verdict repeatable; limited seconds do not."""

from __future__ import annotations

from time import thread_time

from spanproof.guards.budget import check_deadline
from spanproof.topics.stores.decision import Budget


class Purse:
    """A budget that is being spent."""

    def __init__(self, budget: Budget) -> None:
        self.steps = budget.steps
        self._end = thread_time() + budget.seconds if budget.seconds else float("inf")

    def pay(self, steps: int) -> None:
        """Take so many steps off."""
        check_deadline()
        self.steps -= steps

    @property
    def empty(self) -> bool:
        """Nothing is left, of steps or of time."""
        return self.steps <= 0 or thread_time() > self._end
