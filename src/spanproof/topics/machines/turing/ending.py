"""Does what a run says of its end follow from its last configuration, and is that recorded?

Sound: where configurations may only have been lost, they are named and nobody is accused. Which
states accept is what the run's span says, or its machine's line; else only a state's own name
tells. Source: Sipser, 3rd ed., §3.1.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import count
from typing import Final

from spanproof.errors import TraceError
from spanproof.findings.durations import plural
from spanproof.topics.machines.turing.line import looks_like_one, parse
from spanproof.topics.machines.turing.machine import Machine
from spanproof.topics.machines.turing.runs import Seen, TracedRun
from spanproof.topics.machines.turing.steps import Fault
from spanproof.vocabulary import turing as names

_RESULTS: Final = re.compile(r"(accept|reject|halt|undefined|timeout)(?:ed)?")
_TELLING_NAMES: Final = re.compile(r"(?:q|s|state)?[_-]?(?:(acc(?:ept)?)|rej(?:ect)?)(?:ed)?")
_VERBS: Final = {"accept": "accepts", "reject": "rejects", "halt": "only halts"}


def halting_states(machine: Machine) -> dict[str, str]:
    """The attributes by which a run's span says what each halting state means."""
    states = {"accept": machine.accept, "reject": machine.reject, "halt": machine.halt}
    return {names.HALTING_STATES[result]: state for result, state in states.items() if state}


def wrong_end(run: TracedRun) -> Iterator[Fault]:
    """What the run's own span says of its end, against the last configuration."""
    if run.seen and (what := _wrong_count(run, run.seen[-1]) or _wrong_result(run, run.seen[-1])):
        yield Fault("turing.result", what, (run.seen[-1],))


def missing(run: TracedRun) -> str:
    """Which configurations a verdict needs, and the trace does not have; "" for none."""
    if not run.seen:
        return "a run has no configuration"
    last, result = run.seen[-1], _result(run)
    # Of a run that was given up, the last transition says all that there is to say.
    implied = result == names.TIMEOUT and bool(last.told) and run.steps in (None, last.step + 1)
    n_steps = last.step if run.steps is None or implied else max(run.steps, last.step)
    there = {seen.step for seen in run.seen}
    n_missing = n_steps + 1 - len(there)
    some = f"{n_missing:,} of a run's {plural(n_steps + 1, 'configuration')}"
    some += " is missing" if n_missing == 1 else " are missing"
    if not run.numbered and n_missing and last.halted:
        return f"{some}, or {names.STEPS_TAKEN} is too high: none has {names.STEP}"
    if not _is_last(run, last) and not implied and (result or run.steps is not None):
        claim = "its result" if result else "its count of steps"
        after = f"a run's configurations after step {last.step:,} are missing"
        return f"{after}: {claim} cannot be checked"
    if n_missing and run.told.get(names.EVERY) is None:
        first = next(step for step in count() if step not in there)
        return f"{some}, the first at step {first:,}"
    return ""


def _is_last(run: TracedRun, seen: Seen) -> bool:
    """Whether no configuration can have come after it."""
    if seen.halted or (run.steps is not None and seen.step >= run.steps):
        return True
    if run.is_cut and len(run.seen) == 1:
        return False
    # Where nothing counts the steps, the end is where the transitions stop.
    return run.steps is None and seen.told is None and all(s.told for s in run.seen[-2:-1])


def _wrong_count(run: TracedRun, last: Seen) -> str:
    if run.steps is None:
        return ""
    says = f"the run reports {plural(run.steps, 'step')}"
    if last.step > run.steps:
        return f"{says}, but this is step {last.step:,}"
    if last.step < run.steps and last.halted and run.numbered:
        return f"{says}, but it has halted here"
    return ""


def _wrong_result(run: TracedRun, last: Seen) -> str:
    result = _result(run)
    if not result:
        why = ""
    elif _is_last(run, last):
        why = _against_flag(result, last) or _against_state(run, result, last.state, last.read)
    elif last.told and last.told.following and run.steps == last.step + 1:
        why = _against_state(run, result, last.told.following, None)
    else:
        why = ""
    return why and f"the run's result is {result}, but {why}"


def _against_flag(result: str, last: Seen) -> str:
    if last.halted is not (result == names.TIMEOUT):
        return ""
    return f"its last configuration {'has halted' if last.halted else 'has not halted'}"


def _against_state(run: TracedRun, result: str, state: str, read: str | None) -> str:
    """Why the run cannot have that result in that state, reading that; "" where it can."""
    if not _RESULTS.fullmatch(result):
        return ""
    line = _line(run)
    ends = _halting(run, line, state)
    if ends is None:
        name = _TELLING_NAMES.fullmatch(state.lower())
        if name and result == ("reject" if name[1] else "accept"):
            return f"it ends in state {state}"
    elif state in ends:  # a limit of steps may strike before anybody looks at the state
        fits = result == ends[state] or (result == names.TIMEOUT and read is None)
        return "" if fits else f"it ends in state {state}, which {_VERBS[ends[state]]}"
    elif result in _VERBS:
        return f"it ends in state {state}, which does not {result}"
    entries = {(before.state, before.read) for before, _after in run.pairs()}
    if result != names.TIMEOUT and (state, read) in entries | set(line.delta if line else ()):
        return f"the machine has a transition for state {state}, reading {read!r}"
    return ""


def _halting(run: TracedRun, line: Machine | None, state: str) -> dict[str, str] | None:
    """The result of each halting state; None where nobody says."""
    if line is not None:  # whatever has no row halts, by any name
        return {} if state in line.working else {state: "halt"}
    told = {run.told.get(key): result for result, key in names.HALTING_STATES.items()}
    return {name: result for name, result in told.items() if isinstance(name, str)} or None


def _line(run: TracedRun) -> Machine | None:
    """The machine, if the run is called by its line and uses that line's names."""
    text = run.told.get(names.MACHINE)
    if not isinstance(text, str) or not looks_like_one(text):
        return None
    try:
        machine = parse(text)
    except TraceError:
        return None
    states, symbols = {s.state for s in run.seen if s.told}, {s.read for s in run.seen}
    return machine if states <= {*machine.working} and symbols <= {*machine.symbols} else None


def _result(run: TracedRun) -> str:
    """In our words, where it is one of them, as "Accepted" is; "" for none."""
    result = run.told.get(names.RESULT)
    if not isinstance(result, str):
        return ""
    known = _RESULTS.fullmatch(result.lower())
    return known[1] if known else result
