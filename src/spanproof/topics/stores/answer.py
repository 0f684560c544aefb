"""Files → histories → an answer for each level.

Decides which levels a verdict is about where nobody says: the strongest that the data can answer.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace
from difflib import get_close_matches
from typing import Any, Final, Unpack

from spanproof.errors import UsageError, suggestion
from spanproof.findings import Verdict
from spanproof.formats.how import How
from spanproof.history import NEVER, History, Transactions
from spanproof.recording import Options, Recording, Source
from spanproof.topics.stores.assumptions import NIL_MEANS, WHOLE, assumptions
from spanproof.topics.stores.decision import Answer, Assumption, Budget
from spanproof.topics.stores.first_values import unwritten
from spanproof.topics.stores.levels import levels_of
from spanproof.topics.stores.missing import NO_REPEATS, rests_on_no_repeats
from spanproof.topics.stores.report.model import Judged, apart
from spanproof.topics.stores.sources import Found, histories_in
from spanproof.topics.stores.untested import untested
from spanproof.vocabulary.consistency import (
    OBJECTS,
    OPERATIONS,
    TRANSACTIONS,
    VERSIONS,
    resolve_levels,
)

_STRONGEST: Final = {  # lattice: with real time, and where there are sessions alone
    OPERATIONS: ("linearizable", "sequential"),
    TRANSACTIONS: ("strict-serializable", "serializable"),
    VERSIONS: ("strict-serializable", "serializable"),
}


def consistency(
    source: Source | History | Transactions,
    *,
    kind: str | None = None,
    initial: Any = ...,
    mapping: str | None = None,
    config: str | None = None,
    levels: Collection[str] = (),
    ids: Collection[str] = (),
    complete: bool | None = None,
    settling: int | None = None,
    nil: str | None = None,
    skip: Collection[str] = (),
    ignore_failed_cas: bool = False,
    budget: Budget | None = None,
    fresh_start: bool | None = None,
    **options: Unpack[Options],
) -> tuple[Judged, ...]:
    """Find the consistency levels that histories satisfy, as `spanproof consistency` does.

    The source is one or more files of histories, or one history in memory.

    - `kind`: the type of object, if the file does not state it. It is a name in OBJECTS, or
      "module:attribute" of a `Spec`.
    - `initial`: the initial value of each key, if the file does not state it.
    - `mapping`: a file that describes which spans of a trace are operations.
    - `config`: the settings file to use for traces instead of the project's.
    - `levels`: check only these levels, as guarantees that must hold together.
    - `ids`: check only these histories.
    - `complete`: False if some operations were not recorded, so that a missing one may explain a
      result.
    - `settling`: the time after the last write by which all replicas should agree, in the history's
      unit.
    - `nil`: whether a result of nil means "empty" (the default) or "unknown".
    - `skip`: the functions of Jepsen's events to leave out.
    - `ignore_failed_cas`: draw no conclusion about the register from a failed cas.
    - `fresh_start`: whether each of several runs in a trace began with an empty store.
    - `keep_going`: check the readable part of broken traces. A violation in that part still counts.

    Raises TraceError for unreadable input. Raises UsageError if there is no history, or if a level
    does not apply to the object.
    """
    if kind is not None:
        _expect_known(kind)
    if nil is not None and nil not in NIL_MEANS:
        raise UsageError(f"unknown meaning of nil: {nil!r:.40}", f"choose {' or '.join(NIL_MEANS)}")
    how = source.how if isinstance(source, Recording) else How(**options)
    said = {about for about, told in (("nil", nil), ("complete", complete)) if told is not None}
    found, passed, levels = [], list[str](), resolve_levels(levels)
    for each in histories_in(
        source,
        kind=kind,
        initial=initial,
        mapping=mapping,
        config=config,
        complete=complete,
        settling=settling,
        nil=nil,
        skip=skip,
        ignore_failed_cas=ignore_failed_cas,
        fresh_start=fresh_start,
        levels=levels,
        **options,
    ):
        name = each.id or each.path
        if ids and name not in ids and not (each.recorded and each.recorded.name in ids):
            passed.append(name)
            continue
        how.announce(f"checking {name}")
        found.append(_judge(each, levels, budget, said, is_kind_given=kind is not None))
    if not found:
        raise UsageError(*_nothing(list(ids), passed))
    return tuple(found)


def _judge(
    found: Found,
    levels: Collection[str],
    budget: Budget | None,
    said: Collection[str],
    *,
    is_kind_given: bool,
) -> Judged:
    """Decide the levels for one history. `said` names the assumptions that the caller made."""
    if not is_kind_given and not len(found.history):  # nothing says what the object is
        levels = [level for level in levels if level in levels_of(found.history.object)]
    answers = found.decide(levels, budget)
    judged = Judged(
        id=found.id,
        path=found.path,
        history=found.history,
        answers=answers,
        asked=tuple(answers) if levels else _strongest(found.history, answers),
        notes=found.notes,
        assumptions=tuple(a for a in _assumed(found, answers) if a.about not in said),
        untested=untested(found.history),
    )
    return replace(judged, notes=(*judged.notes, *apart(judged)))


def _assumed(found: Found, answers: dict[str, Answer]) -> Iterator[Assumption]:
    """That nothing is missing matters where a value was seen before anybody wrote it."""
    history, spans = found.history, found.recorded is not None
    yield from assumptions(history, spans=spans)
    violated = any(answer.verdict is Verdict.VIOLATED for answer in answers.values())
    if violated and history.complete and not spans and unwritten(history) is not ...:
        yield WHOLE
    if rests_on_no_repeats(history, answers):
        yield NO_REPEATS


def _nothing(ids: list[str], passed: list[str]) -> tuple[str, str]:
    """Why there is no answer, and what to do."""
    if not passed:
        return "found no history", "the file is empty, or all of it was skipped"
    near = get_close_matches(ids[0], passed, n=3) or passed[:3]
    return f"no history is named {ids[0]!r}", f"did you mean {' or '.join(near)}?"


def _expect_known(kind: str) -> None:
    """Raise UsageError for a misspelt object."""
    if kind not in OBJECTS and ":" not in kind:
        hint = suggestion(kind, OBJECTS, f"objects: {', '.join(OBJECTS)}")
        raise UsageError(
            f"{kind!r} is not a known object", f"{hint} Name your own Spec as module:attribute"
        )


def _strongest(history: History | Transactions, levels: Collection[str]) -> tuple[str, ...]:
    """The strongest level that the data can answer; of a workload all that its object promises."""
    lattice = next(iter(levels_of(history.object).values()))
    if lattice not in _STRONGEST:
        return tuple(levels)
    timed, untimed = _STRONGEST[lattice]
    return (timed if _timed(history) or untimed not in levels else untimed,)


def _timed(history: History | Transactions) -> bool:
    """Where nothing was timed, every operation has the same moment."""
    if isinstance(history, Transactions):
        return bool(history.begin.size)
    begin, end = history.invoke, history.returned
    return bool((begin != begin[:1]).any() or ((end != begin) & (end != NEVER)).any())
