"""What a caller knows that the data does not say: of clocks, and of threads."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from spanproof.errors import UsageError, suggestion
from spanproof.order.skew.answer import Model
from spanproof.order.skew.system import TRUSTED
from spanproof.order.vouched import FRESH_START, SERVICE_CLOCK, Vouched

if TYPE_CHECKING:
    from spanproof.execution import Execution

Groups = str | Iterable[str | Sequence[str]]
"""Clocks that are one: "web,db", or several such groups; a group may be a list of names."""


ASSUMPTIONS: Final = (*(kind.label for kind in TRUSTED), SERVICE_CLOCK, FRESH_START)


def vouched_for(
    trust: str | Iterable[str],
    same_clock: Groups,
    model: str = Model.CONSTANT.value,
    distrust: str | Iterable[str] = (),
) -> Vouched:
    """Assumptions ("sync-end,link-start"), groups of clocks and what clocks do, by name.

    Raises UsageError for an unknown assumption, one that is trusted and distrusted, a group of a
    single name and another model than "constant" and "drift".
    Whether a clock has that name is known when the data is.
    """
    yes, no = assumptions(trust), assumptions(distrust)
    if both := [name for name in yes if name in no]:
        raise UsageError(f"{both[0]} is both trusted and distrusted", "keep one of the two")
    kinds = {kind.label: kind for kind in TRUSTED}
    return Vouched(
        trust=tuple(kinds[name] for name in yes if name in kinds),
        distrust=tuple(kinds[name] for name in no if name in kinds),
        service_clock=SERVICE_CLOCK in yes if SERVICE_CLOCK in yes + no else None,
        same_clock=tuple(map(_group, [same_clock] if isinstance(same_clock, str) else same_clock)),
        drifting=_model(model) is Model.DRIFT,
        fresh_start=FRESH_START in yes if FRESH_START in yes + no else None,
    )


def assumptions(text: str | Iterable[str]) -> list[str]:
    """Their names, each once. Raises UsageError for an unknown one."""
    names = list(dict.fromkeys(listed(text)))
    for name in names:
        if name not in ASSUMPTIONS:
            raise UsageError(
                f"unknown assumption {name!r}",
                suggestion(name, ASSUMPTIONS, f"choose from {', '.join(ASSUMPTIONS)}"),
            )
    return names


def listed(text: str | Iterable[str]) -> list[str]:
    """Names with commas between them, or a list of such texts."""
    parts = text.split(",") if isinstance(text, str) else [p for t in text for p in t.split(",")]
    return [part.strip() for part in parts if part.strip()]


def _group(group: str | Sequence[str]) -> tuple[str, ...]:
    names = tuple(listed(group)) if isinstance(group, str) else tuple(group)
    if len(names) < 2:
        raise UsageError(
            f"{','.join(names)!r} is one clock, not several that are the same",
            "name them with commas between: --same-clock web,db",
        )
    return names


def _model(name: str) -> Model:
    models = {model.value: model for model in Model}
    if name not in models:
        raise UsageError(
            f"there is no clock model {name!r}",
            suggestion(name, models, f"choose from {', '.join(models)}"),
        )
    return models[name]


class Threads(NamedTuple):
    """Assumptions about the recorded threads, and how thoroughly to search for races.

    - `complete`: no thread did anything after the recording ended.
    - `non_reentrant`: the names of locks that their holder cannot acquire again.
    - `exact`: if not 0, try every order within each window of this many events.
    """

    complete: bool = False
    non_reentrant: Sequence[str] = ()
    exact: int = 0


NOTHING_KNOWN: Final = Threads()


def assumed(execution: Execution, threads: Threads) -> Execution:
    """With what the caller knows of it. Raises UsageError for a lock that is not there."""
    wanted = dict.fromkeys(threads.non_reentrant)
    if not wanted and not threads.complete:
        return execution
    names = execution.locks.to_pylist()
    row = {name: i for i, name in enumerate(names)}
    if missing := [name for name in wanted if name not in row]:
        hint = suggestion(missing[0], names, f"locks: {', '.join(names[:10])}")
        raise UsageError(f"there is no lock {missing[0]!r}", hint)
    if threads.complete and execution.partial.any() and not execution.lossy:
        cut = "the recording is not complete: it shows operations before or after those it has"
        execution = replace(execution, lossy=True, missing=cut)
    return replace(
        execution,
        complete=threads.complete or execution.complete,
        non_reentrant=execution.non_reentrant | {row[name] for name in wanted},
    )
