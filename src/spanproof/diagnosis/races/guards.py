"""Decides whether a race gets two requests past a *guard*: a check that should stop one of them.

With right rows, the harm is in what both were told or given. Both get the last item, while the
count ends at 0 as it should, since one decrement is lost. But two clicks on "delete" do no harm.
"""

from __future__ import annotations

import re
from collections import Counter
from typing import Final

from spanproof.diagnosis.races.kinds import list_writes
from spanproof.probe.races.cache_keys import is_own_write
from spanproof.probe.races.model import (
    HTTP,
    NAMES,
    WRITE,
    Answer,
    Change,
    Race,
    Run,
    name_other,
)
from spanproof.probe.races.outside import IDEMPOTENT
from spanproof.probe.races.serving.messages import Visit

_REMOVING: Final = (
    r"(?i)^DELETE |(?<![a-z])(?:delete|remove|destroy|archive|revoke|cancel|unsubscribe|logout)"
)
_LOOKING_UP: Final = r"(?i)search|query|graphql"
_STOCK: Final = (
    r"(?i)(?:^|_)(?:stock|left|remaining|available|quantity|seats|balance|credits?)(?:_|$)"
)
_FOR_ONE_USE: Final = r"(?i)code|token|otp|nonce|link|invit|voucher|coupon|grant|challenge"


def is_passed_twice(race: Race, visits: tuple[Visit, Visit]) -> bool:
    """Return whether each request is stopped when it comes second, and neither in the race."""
    if list_extra_calls(race):
        return True  # whatever both answer, something has stopped the second call before
    # A job answers nobody, and a route that finds its work done by another answers as usual.
    is_quiet = any(visit.request.is_delivery for visit in visits) or _has_idle_route(visits)
    return all(
        _passes_by_answer(race, name)
        or (is_quiet and _passes_by_work(race, name) and _ends_as_usual(race, name))
        for name in NAMES
    )


def _has_idle_route(visits: tuple[Visit, Visit]) -> bool:
    first, second = visits
    return first.route != second.route and first.is_writer != second.is_writer


def _ends_as_usual(race: Race, name: str) -> bool:
    return race.run.outcome.answers[name].visible == _get_answers(race, name)[0].visible


def _passes_by_answer(race: Race, name: str) -> bool:
    """Return whether it gets another answer when it comes second, but not in the race."""
    as_first, as_second = _get_answers(race, name)
    if as_second.visible == as_first.visible:  # no check shows
        return False
    return race.run.outcome.answers[name].visible == as_first.visible


def _passes_by_work(race: Race, name: str) -> bool:
    """Return whether it makes a write in the race which it leaves out when it comes second."""
    as_first, as_second, raced = (
        {(write.verb, write.tables[0]) for write in list_writes(run, name)}
        for run in (race.serial[name], race.serial[name_other(name)], race.run)
    )
    return bool((as_first - as_second) & raced)


def _get_answers(race: Race, name: str) -> tuple[Answer, Answer]:
    """Return those of this request when it comes first, and when it comes second."""
    as_first, as_second = race.serial[name], race.serial[name_other(name)]
    return as_first.outcome.answers[name], as_second.outcome.answers[name]


def list_calls(race: Race) -> list[str]:
    """Return the outside calls of the race that are effects, each as its method and its address."""
    return [*_count_calls(race.run)]


def list_extra_calls(race: Race) -> list[str]:
    """Return those that take effect more often than in either serial order."""

    def count(run: Run, call: str) -> int:
        return run.outcome.effects.count(call)

    return [
        call
        for call in list_calls(race)
        if all(count(race.run, call) > count(run, call) for run in race.serial.values())
    ]


def _count_calls(run: Run) -> Counter[str]:
    calls = (step for step in run.steps if step.system == HTTP and step.action == WRITE)
    return Counter(" ".join((step.verb, *step.tables)) for step in calls)


def only_fills_twice(race: Race, visits: tuple[Visit, Visit]) -> bool:
    """Return whether both merely miss a cache, and ask a service by POST for what belongs there."""
    runs = race.run, *race.serial.values()
    if not (calls := list_extra_calls(race)) or not any(map(is_own_write, race.run.steps)):
        return False
    if not all(change.is_in_cache for run in runs for change in run.outcome.changes):
        return False
    if any(len({run.outcome.answers[name].visible for run in runs}) > 1 for name in NAMES):
        return False  # the key turns the second request away
    are_pages = all(visit.request.method == "GET" for visit in visits)
    return are_pages or all(re.search(_LOOKING_UP, call) for call in calls)


def _has_acted_once(race: Race, changes: list[Change]) -> bool:
    """Return whether both have made the call that the guard is about, and the service ignores one.

    A PUT may also just pass on a count, of which both have taken the last.
    """
    calls = _count_calls(race.run)
    merged = [call for call, n in calls.items() if n > race.run.outcome.effects.count(call)]
    has_stock = any(re.search(_STOCK, column) for one in changes if one.old for column in one.new)
    return any(not (has_stock and call.startswith(IDEMPOTENT)) for call in merged)


def gives_twice(race: Race, visits: tuple[Visit, Visit], *, has_more_sessions: bool) -> bool:
    """Return whether a guard that is passed twice does harm, although the rows are right.

    `race` has no incidental changes. With `has_more_sessions`, it opens more than a serial order.
    """
    if all(re.search(_REMOVING, visit.route) for visit in visits):
        return False  # both wanted something gone, and it is
    changes = [change for run in race.serial.values() if run.alone for change in run.alone.changes]
    if not (changes or any(map(is_own_write, race.run.steps))):
        return False  # the guard is about a session or a log
    if has_more_sessions or all(_is_guarded_login(race, name) for name in NAMES):
        return True
    if _has_acted_once(race, changes):
        return False
    if all(_are_both_successes(*_get_answers(race, name)) for name in NAMES):
        return False  # as with "created" and "exists already"
    return any(map(_uses_up, changes))


def _is_guarded_login(race: Race, name: str) -> bool:
    _as_first, as_second = _get_answers(race, name)
    return race.run.outcome.answers[name].has_credential and not as_second.has_credential


def _are_both_successes(as_first: Answer, as_second: Answer) -> bool:
    return all(200 <= answer.status < 300 for answer in (as_first, as_second))


def _uses_up(change: Change) -> bool:
    """Return whether this change can stand for something that only one request may have."""
    if not change.old:
        return False  # the row exists once, as both have asked
    is_deleted = not any(change.new.values()) if change.is_in_cache else not change.new
    return not is_deleted or bool(re.search(_FOR_ONE_USE, change.table))
