"""Guesses at the shape of a tape that grows: what stays between its records, and what is added.

A guess is no proof. It is made from three moments at which the head stands on a cell beyond all
visited before, in one state, such that the tape grows each time by as much: the first one's cells
are the walls, and where the second has more than the first, and the third twice as much, there are
the repeaters.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from spanproof.topics.machines.deciders.certificates import DIGITS, Bouncer
from spanproof.topics.machines.turing.configuration import Configuration
from spanproof.topics.machines.turing.machine import Arrays

N_PARTS_MAX: Final = 6  # repeaters of one tape
N_APART_MAX: Final = 8  # records of one state from one moment to the next
_SPANS: Final = (300, 2_000, 12_000)  # steps: a short run gives a short certificate


class _Record(NamedTuple):
    """A moment at which the head is on new ground, and the tape behind it, farthest first."""

    step: int
    behind: str


def shapes(arrays: Arrays, begin: Configuration) -> Iterator[Bouncer]:
    """Guesses, those from shorter runs first."""
    if arrays.n_symbols > len(DIGITS):
        return
    for n_steps in _SPANS:
        for (_state, move), records in _records(arrays, begin, n_steps).items():
            for apart in range(1, min(N_APART_MAX, (len(records) - 1) // 3) + 1):
                before, *three = records[-1 - 3 * apart :: apart]
                steps = [record.step for record in (before, *three)]
                if steps[3] - 3 * steps[2] + 3 * steps[1] - steps[0] == 0:  # a parabola
                    yield from _guesses(move, *three)


def _records(
    arrays: Arrays, begin: Configuration, n_steps: int
) -> dict[tuple[int, int], list[_Record]]:
    """The records of a run by state and side, 1 for the right."""
    follows, writes, moves = arrays.next.tolist(), arrays.write.tolist(), arrays.move.tolist()
    start = min(begin.first, begin.head)
    end = max(begin.first + len(begin.tape), begin.head + 1)
    tape, head, state = [*begin.window(start, end)], begin.head - start, begin.state
    found: dict[tuple[int, int], list[_Record]] = {}
    for step in range(1, n_steps + 1):
        entry = state * arrays.n_symbols + tape[head]
        tape[head] = writes[entry]
        state = follows[entry]
        head += moves[entry]
        if state < 0:
            break
        if head in (-1, len(tape)):
            behind = "".join(map(DIGITS.__getitem__, tape[:: moves[entry]])).lstrip("0")
            found.setdefault((state, moves[entry]), []).append(_Record(step, behind))
            tape.insert(max(head, 0), 0)
            head = max(head, 0)
    return found


def _guesses(move: int, first: _Record, second: _Record, third: _Record) -> Iterator[Bouncer]:
    for places in _additions(first.behind, second.behind, third.behind, N_PARTS_MAX):
        walls, end = [], 0
        for at, repeater in places:
            # Half of the copies that stand before it go behind it: the head comes from both sides.
            copies = 0
            while first.behind.endswith(repeater, end, at - copies * len(repeater)):
                copies += 1
            cut = at - copies // 2 * len(repeater)
            walls.append(first.behind[end:cut])
            end = cut
        walls.append(first.behind[end:])
        yield Bouncer(
            start=first.step,
            period=second.step - first.step,
            side="right" if move == 1 else "left",
            walls=tuple(wall[::move] for wall in walls[::move]),
            repeaters=tuple(repeater[::move] for _at, repeater in places[::move]),
        )


def _additions(first: str, second: str, third: str, n: int) -> Iterator[list[tuple[int, str]]]:
    """Where in `first` something was added to make `second`, and the same once more for `third`.

    Each place is as far to the right as it can be. At most n of them.
    """
    same = 0
    while same < len(first) and first[same] == second[same : same + 1] == third[same : same + 1]:
        same += 1
    if first[same:] == second[same:] == third[same:]:
        yield []
    if n == 0 or (same == 0 and n < N_PARTS_MAX):  # two added side by side are one
        return
    for size in range(1, len(second) - len(first) + 1):
        added = second[same : same + size]
        if third.startswith(2 * added, same):
            rest = first[same:], second[same + size :], third[same + 2 * size :]
            for places in _additions(*rest, n - 1):
                yield [(same, added), *((same + at, text) for at, text in places)]
