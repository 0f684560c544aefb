"""Whether a search was right to merge local states that differ in details or on disk.

Merging keeps the states few, and a growing log from making them endless. It is right if each twin
does what the state that stands for it did, and if no property can tell them apart. A twin's steps
lead to more twins, which are compared too.
"""

from __future__ import annotations

from collections.abc import Callable
from heapq import heappop, heappush
from typing import Final, NamedTuple

from spanproof.simulation.states import Outcome, System, Twin
from spanproof.simulation.views import Views

_STEPS_MIN: Final = 5000  # that twins may take; in a larger search, as many as it has taken
_RECORDS_MAX: Final = 100


class Comparison(NamedTuple):
    """What the next search must keep apart. Otherwise, if there were too many disks,
    `n_records` is the length from which they were not all compared."""

    details_matter: bool = False
    disks_matter: bool = False
    n_records: int | None = None


def compare_twins(system: System, views: Callable[[], Views]) -> Comparison:
    """Shorter disks first. `views` gives those of all visited states."""
    if not system.twins:
        return Comparison()
    tried, n_queued = system.tried(), 0
    n_steps = max(_STEPS_MIN, sum(map(len, tried.values())))
    queue: list[tuple[int, int]] = []
    n_records = None
    while n_records is None and (queue or n_queued < len(system.twins)):
        for nth in range(n_queued, len(system.twins)):
            heappush(queue, (len(system.twins[nth].state.disk), nth))
        n_queued = len(system.twins)
        length, nth = heappop(queue)
        twin = system.twins[nth]
        outcomes = tried.get(twin.local, {})
        if not all(_agrees(system, twin, *each) for each in outcomes.items()):
            return Comparison(twin.has_other_details, not twin.has_other_details)
        n_steps -= len(outcomes) * bool(length)
        n_records = length if n_steps < 0 or length >= _RECORDS_MAX else None
    nodes = [(twin.local, twin.state.node) for twin in system.twins if twin.has_other_details]
    return Comparison(
        details_matter=bool(nodes) and views().can_tell_apart(nodes), n_records=n_records
    )


def _agrees(system: System, twin: Twin, move: int, expected: Outcome) -> bool:
    try:
        found = system.step_from(twin.state, move)
    except MemoryError:
        raise
    except Exception:  # noqa: BLE001 - the next search raises it, if a run can get here
        return False
    return (found.local, sorted(found.sent), found.outputs) == (
        expected.local,
        sorted(expected.sent),
        expected.outputs,
    )
