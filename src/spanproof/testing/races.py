"""`assert_no_race`, which needs neither pytest nor spans."""

from __future__ import annotations

import inspect
from collections.abc import Callable

from spanproof.diagnosis.races.text import describe_race, plan_trial_in_test, shorten_path
from spanproof.errors import SpanproofError
from spanproof.findings.printable import printable
from spanproof.probe.races import mocks  # noqa: F401 - it must load before the test's mocks
from spanproof.probe.races.model import NotReplayedError
from spanproof.probe.races.obstacles import check_platform

__unittest = __tracebackhide__ = True  # a failure's traceback ends in the test


class ReplayError(SpanproofError):
    """`assert_no_race` could not decide whether there is a race. The message says why."""


def assert_no_race(first: Callable[[], object], second: Callable[[], object] | None = None) -> None:
    """Fail if the two functions can interleave so that they end as neither serial order does.

    In `assert_no_race(first, second)`, each function takes no arguments, may be asynchronous, and
    usually returns the response of a test client. Without `second`, the first races against
    itself. They run only in confined forks, on copies of the data, so the test sees none of their
    effects. Do not await this function.

    A race raises `AssertionError`, with the schedule and the fix. If they could not be run, it
    raises `ReplayError`. A pass covers these functions, this data, and schedules with one pause.
    """
    second = first if second is None else second
    given: tuple[object, ...] = first, second
    for function in given:
        if isinstance(function, (list, tuple)):
            raise TypeError("assert_no_race takes one function or two, not a list of them")
        if not callable(function) or hasattr(type(function), "status_code"):
            if inspect.iscoroutine(function):
                function.close()
            raise TypeError(
                f"assert_no_race needs functions, but got an object of {type(function).__name__}; "
                "write `lambda: client.post(…)` instead of `client.post(…)`"
            )
    if obstacle := check_platform():
        raise ReplayError(_explain(obstacle))
    from spanproof.probe.races.replaying import replay

    try:
        race = replay(first, second, plan_trial_in_test)
    except NotReplayedError as error:
        raise ReplayError(_explain(error)) from None
    if race:
        raise AssertionError(describe_race(race))


def _explain(error: NotReplayedError) -> str:
    """Word the reason for the author of a test."""
    lines = [f"not replayed: {error.reason}"]
    for place in error.lines:
        path = shorten_path(place.path) if place.path.startswith("/") else place.path
        lines.append(f"{path}:{place.line}: {place.text}")
    if error.error:
        lines += error.error.describe().splitlines()
    lines += error.traceback.splitlines()
    if hint := error.hint or error.test_hint:
        lines.append(f"help: {hint}")
    return "\n  ".join(printable(line, 400) for line in lines)
