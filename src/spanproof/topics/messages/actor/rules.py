"""What a supervisor must do when a child ends, from the definition; held against what it did.

Written on recorded decisions alone, and on purpose not with the code that makes them.
Source: Erlang/OTP, supervisor; the restart types, strategies and limits as its manual words them.
A rule for the error that ended the child comes first: stop or escalate, or restart as OTP would.

What the recording leaves open is not held against anyone: whether a child was significant, and
whether a restart still counted that lies a fraction of a second beyond the period (OTP counts
whole seconds, others do not).
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from typing import Final, NamedTuple

_SECOND_NS: Final = 10**9
_IN_NO_ORDER: Final = "simple_one_for_one"


class Child(NamedTuple):
    """As the decision found it."""

    restart: str
    runs: bool
    id: str


class Decision(NamedTuple):
    """One `actor_supervision`, as it was recorded."""

    at_ns: int  # when it was made: a child's end may wait for its turn
    strategy: str
    child: str  # "" where the supervisor was told to stop
    restart: str
    reason: str
    verb: str  # restart, stop, escalate
    counted: int  # restarts within the period, by its own account; −1 unknown
    intensity: int
    period_s: int
    children: tuple[Child, ...]  # in the order of their starts
    exits: bool  # the supervisor ends with it
    stops: tuple[str, ...]
    starts: tuple[str, ...]
    not_started: str  # the child whose start failed, and ended this round
    ended: frozenset[str]  # that ended by themselves meanwhile
    error: tuple[str, ...] = ()  # the classes of what the child raised, the nearest first
    on_error: tuple[str, ...] = ()  # the supervisor's rules, such as "stop ValueError"
    retried: bool = False  # the child did not run: its start had failed in a restart
    all_told: bool = True  # its span has ended, and none of its events was dropped

    def rule(self) -> tuple[str, str]:
        """(verb, class) of the rule for the error's nearest class; both empty without one."""
        verbs = {kind: verb for verb, _, kind in (rule.partition(" ") for rule in self.on_error)}
        return next(((verbs[kind], kind) for kind in self.error if kind in verbs), ("", ""))


class Wrong(NamedTuple):
    """What is not as it must be: in words, and what was expected instead."""

    what: str
    expected: object
    recorded: object


def wants_restart(decision: Decision) -> bool:
    """Whether the child must run again: always, or unless it ended as planned, or never."""
    planned = decision.reason in ("normal", "shutdown") or decision.reason.startswith("shutdown:")
    return decision.child != "" and (
        decision.retried
        or decision.restart == "permanent"
        or (decision.restart == "transient" and not planned)
    )


def wrong(decision: Decision, earlier_ns: list[int]) -> Iterator[Wrong]:
    """Everything that is wrong; `earlier_ns`: when the same supervisor restarted before, ascending.

    O(children + log restarts).
    """
    if decision.child and not (decision.restart or decision.retried or _is_chosen(decision)):
        return  # a trace that does not say when a child must run again
    verb = _verb(decision, earlier_ns)
    if verb is not None:
        yield verb
        return
    if len(decision.children) == 0 and (decision.stops or decision.starts):
        return  # who its children were was not recorded
    if not (decision.all_told and decision.strategy):
        return  # nor all that it did, or by which rule
    stops, starts = _must(decision)
    yield from _order("stopped", decision, stops, decision.stops)
    if decision.not_started in starts:
        starts = starts[: starts.index(decision.not_started) + 1]
    yield from _order("started", decision, starts, decision.starts)


def surely_wrong(decision: Decision, earlier_ns: list[int]) -> list[Wrong]:
    """What is wrong whichever earlier decisions are missing: one may have been a restart, or left
    the child to be tried again."""
    if decision.verb == "escalate" and decision.counted < 0:
        decision = decision._replace(intensity=-1)
    first, again = (list(wrong(decision._replace(retried=r), earlier_ns)) for r in (False, True))
    return [mistake for mistake in first if mistake in again]


def _is_chosen(decision: Decision) -> bool:
    """Whether a rule for the error decides, whatever the child's restart type and the limit."""
    return decision.rule()[0] in ("stop", "escalate")


def _verb(decision: Decision, earlier_ns: list[int]) -> Wrong | None:
    """Whether to restart, to leave it or to give up was the wrong choice."""
    if not _is_chosen(decision):
        return _verb_by_restart_type(decision, earlier_ns)
    verb, kind = decision.rule()
    if decision.verb == verb:
        return None
    return Wrong(
        f"{decision.child} raised {decision.error[0]}, and the rule for {kind} is {verb}, "
        f"but the decision was {decision.verb}",
        verb,
        decision.verb,
    )


def _verb_by_restart_type(decision: Decision, earlier_ns: list[int]) -> Wrong | None:
    if not wants_restart(decision):
        if decision.verb == "stop":
            return None
        return Wrong(
            f"{decision.child} needs no restart, but its supervisor tried one",
            "stop",
            decision.verb,
        )
    if decision.verb == "stop":
        return Wrong(f"{decision.child} should restart, but did not", "restart", "stop")
    if decision.intensity < 0 or decision.period_s < 0:
        return None  # nor what the limit is
    oldest_ns = decision.at_ns - decision.period_s * _SECOND_NS
    certain = 1 + len(earlier_ns) - bisect_right(earlier_ns, oldest_ns)
    if decision.verb == "restart" and max(certain, decision.counted) > decision.intensity:
        return Wrong(
            f"restart {max(certain, decision.counted)} within {decision.period_s} s, where "
            f"{decision.intensity} are allowed, but it did not give up",
            "escalate",
            "restart",
        )
    possible = 1 + len(earlier_ns) - bisect_right(earlier_ns, oldest_ns - _SECOND_NS)
    # Its own count may be right where earlier restarts were not recorded.
    if decision.verb == "escalate" and max(possible, decision.counted) <= decision.intensity:
        return Wrong(
            f"gave up at restart {max(possible, decision.counted)} of {decision.intensity} allowed",
            "restart",
            "escalate",
        )
    return None


def _must(decision: Decision) -> tuple[list[str], list[str]]:
    """(who must be stopped, who started), each in order."""
    children = list(decision.children)
    group: list[Child] = []
    if decision.verb == "restart":
        group = {
            "one_for_all": children,
            "rest_for_one": children[_place(decision) :],
        }.get(decision.strategy, [Child(decision.restart, runs=False, id=decision.child)])
    elif decision.exits:
        group = children
    stops = [
        child.id
        for child in reversed(group)
        if child.runs and child.id != decision.child and child.id not in decision.ended
    ]
    if decision.verb != "restart":
        group = _waiting(decision)
    return stops, [child.id for child in group if child.restart != "temporary"]


def _waiting(decision: Decision) -> list[Child]:
    """The siblings that a restart had not reached when this child, now stopped, did not start."""
    together = decision.strategy in ("one_for_all", "rest_for_one")
    listed = any(child.id == decision.child for child in decision.children)
    if decision.exits or not (decision.retried and together and listed):
        return []
    return [child for child in decision.children[_place(decision) + 1 :] if not child.runs]


def _place(decision: Decision) -> int:
    """Where the child stands among its siblings."""
    ids = [child.id for child in decision.children]
    return ids.index(decision.child) if decision.child in ids else 0


def _order(done: str, decision: Decision, must: list[str], did: tuple[str, ...]) -> Iterator[Wrong]:
    if list(did) == must:
        return
    if sorted(did) != sorted(must):
        yield Wrong(f"the wrong children were {done}", must, list(did))
    elif decision.strategy != _IN_NO_ORDER:
        yield Wrong(f"children were {done} in the wrong order", must, list(did))
