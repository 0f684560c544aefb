"""Steps: how an analysis is written once, and runs on a whole recording or on its parts.

An analysis is a generator that uses the functions of this module with `yield from`. It *surveys*
what it must know of all parts, *digests* each part into plain data that merges, and *reduces* the
merged digests to its answer. `Recording.run` executes it with the recording as the only part, and
`scale/` executes it with many. A part holds whole traces, in the order of the input.

The functions given to a step run in other processes. They must be defined at the top level of a
module (or be partials of such), and their arguments and results must be picklable. Rows mean
nothing outside their part: results refer to spans by `Recording.positions`.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable
from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import partial
from itertools import chain
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

import numpy.typing as npt

from spanproof.arrays import Int64
from spanproof.guards.budget import Allowance, Clock

if TYPE_CHECKING:
    from spanproof.recording.recording import Recording
    from spanproof.table import Table

T = TypeVar("T")
Merge = Callable[[T, T], T]
"""Associative. The order of the parts must not change its result."""
Columns = dict[str, npt.NDArray[Any]]
"""Narrow rows: one-dimensional arrays of numbers, all of one length."""


class Sent(NamedTuple):
    """Rows to send, and a value to merge. Every sender has all columns, if without rows.

    Rows with equal keys arrive together, in no particular order, among rows with other keys. A key
    is a hash (`table/hashes.py`), or `Recording.part_number` to send a row to that part.
    """

    keys: Int64
    columns: Columns
    value: Any = None


class Scattered(NamedTuple):
    """Refers to rows that were sent. Only the one who executes the steps looks inside."""

    content: Any


class On(Enum):
    """What a step's work is applied to."""

    PARTS = auto()
    GROUPS = auto()  # of scattered rows
    GATHERED = auto()  # spans, as a recording of their own
    MEMORY = auto()  # nothing: the step only reserves what it needs


@dataclass(eq=False, slots=True)
class Step:
    """Work for every part or group. If it `sends`, the work returns a `Sent`."""

    on: On
    work: Callable[..., Any]
    merge: Merge[Any]
    inbox: Scattered | None = None
    sends: bool = False
    select: Callable[[Recording], Int64] | None = None
    narrow: Callable[[Recording], Table] | None = None
    need: tuple[int, str] = (0, "")  # the arguments of `reserve`


Answers = dict[Step, Any]
"""For some of the steps that wait: the result, or the exception that the work raised."""
Steps = Generator[list[Step], Answers, T]


def collect(digest: Callable[..., T], merge: Merge[T], inbox: Scattered | None = None) -> Steps[T]:
    """Merge `digest(part)` over all parts; with an inbox, `digest(part, rows sent to it)`."""
    value: T = yield from _wait_for(Step(On.PARTS, digest, merge, inbox))
    return value


def scatter(
    select: Callable[..., Sent], merge: Merge[Any] | None = None, inbox: Scattered | None = None
) -> Steps[tuple[Scattered, Any]]:
    """As `collect`, for work that also sends rows. Returns (the rows, the merged values)."""
    step = Step(On.PARTS, select, merge or keep_first, inbox, sends=True)
    result: tuple[Scattered, Any] = yield from _wait_for(step)
    return result


def reduce_groups(rows: Scattered, work: Callable[[Columns], T], merge: Merge[T]) -> Steps[T]:
    """Merge `work(rows)` over all groups. Raises LimitError if a group exceeds the memory."""
    value: T = yield from _wait_for(Step(On.GROUPS, work, merge, rows))
    return value


def regroup(
    rows: Scattered, work: Callable[[Columns], Sent], merge: Merge[Any] | None = None
) -> Steps[tuple[Scattered, Any]]:
    """As `reduce_groups`, for work that sends rows on, to other groups or back to the parts."""
    step = Step(On.GROUPS, work, merge or keep_first, rows, sends=True)
    result: tuple[Scattered, Any] = yield from _wait_for(step)
    return result


def gather(
    select: Callable[[Recording], Int64],
    work: Callable[[Recording], T],
    merge: Merge[T],
    narrow: Callable[[Recording], Table] | None = None,
) -> Steps[T]:
    """Merge `work(spans)` over groups of spans, each a recording with its `positions`.

    `select` gives each span of a part a key, or −1 to leave it out. It must not matter to `work`
    whether other spans are there too: a whole recording is passed as it is, without selecting.
    `narrow` gives all spans of a part, without the attributes and events that `work` never reads.
    Raises LimitError if a group exceeds the memory.
    """
    value: T = yield from _wait_for(Step(On.GATHERED, work, merge, select=select, narrow=narrow))
    return value


def reserve(n_bytes: int, task: str) -> Steps[None]:
    """Let one process have so much memory, or raise a LimitError: "`task` takes about …"."""
    yield from _wait_for(Step(On.MEMORY, lambda: None, keep_first, need=(n_bytes, task)))


def together(analyses: Iterable[Steps[Any]]) -> Steps[list[Any]]:
    """Run analyses side by side, so that they share their passes over the parts."""
    running = list(analyses)
    results: list[Any] = [None] * len(running)
    waiting: dict[int, list[Step]] = {}
    answers: Any = None
    ready = list(range(len(running)))
    while True:
        for place in ready:
            try:
                waiting[place] = running[place].send(answers)
            except StopIteration as end:
                results[place] = end.value
                waiting.pop(place, None)
        if not waiting:
            return results
        answers = yield [*chain.from_iterable(waiting.values())]
        answered = answers.keys()
        ready = [place for place, steps in waiting.items() if not answered.isdisjoint(steps)]


def limit_time(analysis: Steps[T], seconds: float, clock: Clock) -> Steps[T]:
    """The same analysis, which raises OutOfTimeError once it has taken so many seconds.

    Its own time counts, and that of its steps in this process. In another process, a step has
    for each part what was left when it began.
    """
    allowance = Allowance(seconds, clock)
    limited: dict[Step, Step] = {}
    answers: Any = None
    while True:
        try:
            steps = allowance.spend(analysis.send, answers)
        except StopIteration as end:
            result: T = end.value
            return result
        limited = {
            step: limited.get(step) or replace(step, work=partial(allowance.spend, step.work))
            for step in steps
        }
        given = yield list(limited.values())
        answers = {step: given[twin] for step, twin in limited.items() if twin in given}


def keep_first(first: T, _second: T) -> T:
    """The merge of values that are equal in all parts."""
    return first


def _wait_for(step: Step) -> Steps[Any]:
    while step not in (answers := (yield [step])):
        pass
    if isinstance(answers[step], Exception):
        raise answers[step]
    return answers[step]


def execute(analysis: Steps[T], answer: Callable[[list[Step]], Answers]) -> T:
    """Run an analysis to its end. `answer` is asked again for the steps that it leaves out."""
    answers: Any = None
    while True:
        try:
            steps = analysis.send(answers)
        except StopIteration as end:
            result: T = end.value
            return result
        answers = answer(steps)


def answer_whole(recording: Recording, steps: list[Step]) -> Answers:
    """Answer the first step, with the recording as the only part and the only group."""
    step = steps[0]
    arguments = [] if step.on in (On.GROUPS, On.MEMORY) else [recording]
    try:
        result = step.work(*arguments, *([step.inbox.content] if step.inbox else []))
    except Exception as error:  # noqa: BLE001 - it is raised again in the analysis
        return {step: error}
    return {step: (Scattered(result.columns), result.value) if step.sends else result}
