"""A check that raises or is over its budget has no answer; the other checks still give theirs."""

from __future__ import annotations

import warnings
from time import thread_time

from spanproof.errors import CheckError, TraceError, UsageError, locate
from spanproof.findings import Judgement
from spanproof.guards.budget import OutOfTimeError
from spanproof.guards.stopwatch import read_own_clock
from spanproof.kernels import KernelsError
from spanproof.recording import Recording
from spanproof.recording.steps import Steps, limit_time
from spanproof.rules.check import Check


def concerns(check: Check, recording: Recording) -> bool:
    """Whether the check is to run; if finding that out fails, the check will say why."""
    try:
        return check.concerns is None or bool(check.concerns(recording))
    except (UsageError, KernelsError):
        raise
    except (Exception, SystemExit):  # noqa: BLE001 - the judge reads the same, and reports it
        return True


def judge_or_give_up(
    check: Check, limit: int | None, n_left_out: int, budget: float | None = None
) -> Steps[Judgement]:
    """Its answer, or why there is none. A bug of ours is a RuntimeWarning too.

    Raises what is the caller's mistake: UsageError, and whatever the caller's monitor raises.
    """
    analysis = check.analyse(limit, n_left_out)
    try:
        return (yield from _limit(check, analysis, budget))
    except OutOfTimeError:
        spent = f"{budget:g} s of processor time"
        lacking = f"stopped after its budget of {spent}; help: raise --budget"
        return Judgement(check=check.name, lacking=lacking, stopped_by="budget")
    except (UsageError, KernelsError):
        raise
    except Exception as error:
        if check.name == "monitor":
            raise
        return _give_up(check.name, error)


def _limit(check: Check, analysis: Steps[Judgement], budget: float | None) -> Steps[Judgement]:
    if budget is None:
        return analysis
    # A user's code may wait for ever without using a processor, so its sleep counts too.
    is_users = bool(check.find) or check.name == "monitor"
    return limit_time(analysis, budget, read_own_clock if is_users else thread_time)


def _give_up(check: str, error: Exception) -> Judgement:
    if isinstance(error, CheckError):
        lacking = f"stopped by a mistake in the check: {error}"
        return Judgement(check=check, lacking=lacking, stopped_by="mistake")
    if isinstance(error, TraceError):  # it came to an end: the input has no answer
        return Judgement(check=check, lacking=_describe_bad_input(error))
    if isinstance(error, MemoryError):
        return Judgement(check=check, lacking="out of memory", stopped_by="memory")
    reason = f"stopped by {type(error).__name__} at {locate(error)}: {error!s:.200}"
    warnings.warn(f"the check {check} was {reason}", RuntimeWarning, stacklevel=1)
    lacking = f"{reason} (a bug in spanproof, not in your traces)"
    return Judgement(check=check, lacking=lacking, stopped_by="bug")


def _describe_bad_input(error: TraceError) -> str:
    place = ":".join(filter(None, (error.path, error.place)))
    found = f"{place}: {error.found}" if place else error.found
    return f"{found} ({error.hint})" if error.hint else found
