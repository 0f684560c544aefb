"""Who votes, what a quorum is, and how that may change: the thesis, chapter 4."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from spanproof.vocabulary.consensus import voters_text

EVERYTHING: Final = 2**64  # what an empty half has acknowledged
_NONE: Final[frozenset[int]] = frozenset()
_CHANGE: Final = re.compile(r"([vlru])(\d{1,18})")


class RefusedError(ValueError):
    """A change that would be unsafe, or makes no sense."""


class Configuration(NamedTuple):
    """Joint if there are `outgoing` voters. `learners_next` are outgoing voters that will be
    learners afterwards; with `auto_leave` the leader ends the joint phase by itself."""

    voters: frozenset[int] = _NONE
    outgoing: frozenset[int] = _NONE
    learners: frozenset[int] = _NONE
    learners_next: frozenset[int] = _NONE
    auto_leave: bool = False

    def __str__(self) -> str:
        learners = ",".join(map(str, sorted(self.learners | self.learners_next)))
        return f"voters {self.quorum_text}" + (f", learners {learners}" if learners else "")

    @property
    def quorum_text(self) -> str:
        return voters_text(tuple(sorted(self.voters)), tuple(sorted(self.outgoing)))

    @property
    def electorate(self) -> frozenset[int]:
        return self.voters | self.outgoing

    @property
    def members(self) -> frozenset[int]:
        return self.voters | self.outgoing | self.learners

    def tally(self, votes: Mapping[int, bool]) -> str:
        """ "won" with a majority of both halves, "lost" once one cannot be had, else "pending"."""
        results = set()
        for half in filter(None, (self.voters, self.outgoing)):
            cast = [votes[voter] for voter in half if voter in votes]
            if 2 * sum(cast) <= len(half):
                results.add(
                    "pending" if 2 * (len(half) - cast.count(False)) > len(half) else "lost"
                )
        return min(results, default="won")

    def agreed(self, numbers: Mapping[int, int]) -> int:
        """The highest number that a majority of both halves has reached."""
        reached = EVERYTHING
        for half in (self.voters, self.outgoing):
            if half:
                ordered = sorted([numbers.get(voter, 0) for voter in half])
                reached = min(reached, ordered[(len(half) - 1) // 2])
        return reached

    def changed(self, how: str, changes: str = "") -> Configuration:
        """After "simple" (4.1), "joint", "auto-joint" (4.3) or "leave". Changes are words such as
        `v1` (voter), `l2` (learner), `r3` (remove), `u4` (no change). Raises RefusedError."""
        if how == "leave":
            if not self.outgoing:
                raise RefusedError("the configuration is not joint")
            return Configuration(self.voters, _NONE, self.learners | self.learners_next)
        if how not in ("simple", "joint", "auto-joint"):
            raise RefusedError(f"unknown kind of change {how!r:.40}")
        if self.outgoing:
            raise RefusedError("the configuration is joint already")
        if how != "simple" and not self.voters:
            raise RefusedError("a configuration without voters cannot become joint")
        after = self._with(changes.split(), _NONE if how == "simple" else self.voters)
        if not after.voters:
            raise RefusedError("no voter would be left")
        if how == "simple" and len(after.voters ^ self.voters) > 1:
            raise RefusedError("more than one voter changes: that needs a joint configuration")
        return after._replace(auto_leave=how == "auto-joint")

    def _with(self, changes: Collection[str], outgoing: frozenset[int]) -> Configuration:
        voters, learners = set(self.voters), set(self.learners)
        for change in changes:
            if (match := _CHANGE.fullmatch(change)) is None:
                raise RefusedError(f"{change!r:.40} is not a change such as v1, l2, r3 or u4")
            if (node := int(match[2])) and match[1] != "u":
                voters.discard(node)
                learners.discard(node)
                {"v": voters, "l": learners, "r": set()}[match[1]].add(node)
        return Configuration(
            frozenset(voters), outgoing, frozenset(learners - outgoing), outgoing & learners
        )
