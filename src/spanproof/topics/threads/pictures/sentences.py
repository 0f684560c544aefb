"""What pictures of threads say in words. Every name in them is safe to show."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from rich.cells import cell_len

from spanproof.drawing.characters import short
from spanproof.findings.durations import duration, moment, plural
from spanproof.findings.lists import join_all
from spanproof.findings.printable import printable
from spanproof.topics.threads.pictures.model import (
    MANY,
    Held,
    Moment,
    Picture,
    Race,
    Stretch,
    Timeline,
    Wait,
    WaitGraph,
)

_LISTED: Final = 3


def heading(picture: Picture) -> tuple[str, str]:
    """(what is to be seen, what is in the picture)."""
    match picture:
        case WaitGraph():
            return _deadlock(picture)
        case Timeline():
            return _timeline(picture)
        case Race():
            return _race(picture)


def listed(names: Sequence[str], n_names: int = 0) -> str:
    """ "T1, T2 and T3"; of more than four, how many more. `n_names`: if not all are given."""
    n_names = max(n_names, len(names))
    shown = [printable(name, 60) for name in names[: _LISTED + 1]]
    if n_names > _LISTED + 1:
        return join_all([*shown[:_LISTED], f"{n_names - _LISTED:,} more"])
    return join_all(shown)


def _deadlock(graph: WaitGraph) -> tuple[str, str]:
    first = [graph.waiters[i].name for i in graph.ring or graph.members]
    names = listed(first, 0 if len(graph.ring) == 1 else graph.n_members)
    match graph.code:
        case "deadlock.predicted":
            return f"{names} may wait for each other", "under another schedule of the same run"
        case "deadlock.lock_order":
            return (
                f"{names} take locks in opposite orders",
                "no schedule was found that blocks them",
            )
        case "deadlock.transient":
            return (
                f"{names} waited for each other",
                f"until one gave up, at event {graph.n_events:,}",
            )
    if graph.code == "deadlock.standstill":
        title = f"{names} {'makes' if len(graph.members) == 1 else 'make'} no progress"
    elif len(graph.ring) == 1:
        title = f"{names} waits for a lock that it holds"
    elif graph.ring:
        title = f"{names} wait for each other"
    else:
        title = f"{names} {'waits' if len(graph.members) == 1 else 'wait'} forever"
    stuck = f"; {plural(graph.n_victims, 'thread')} stuck behind" if graph.n_victims else ""
    return title, f"after {plural(graph.n_events, 'event')}{stuck}"


def _timeline(timeline: Timeline) -> tuple[str, str]:
    by = (
        "Which threads held and awaited each lock"
        if timeline.by == "lock"
        else "What each thread held"
    )
    lanes = plural(len(timeline.lanes), timeline.by)
    if timeline.timed:
        return by, f"{lanes}, {duration(timeline.length)} from {moment(timeline.start)}"
    last = timeline.start + timeline.length
    return by, f"{lanes}, events {timeline.start:,} to {last:,}, not to scale in time"


def _race(race: Race) -> tuple[str, str]:
    first, second = (race.steps[i] for i in race.pair)
    names = listed([race.threads[first.thread], race.threads[second.thread]])
    return f"{names} race for {printable(race.location, 80)}", race.told


def since(at: Moment) -> str:
    """ "event 6, at bank/transfer.py:7"; the clock's time where there is one."""
    when = f"event {at.event:,}" if at.time_ns is None else _clock(at.time_ns)
    return f"{when}, at {printable(at.place, 120)}" if at.place else when


def since_short(at: Moment, n_cells: int, before: str = "since ") -> list[str]:
    """The same in a line or two of that many cells: microseconds, and the file without folders."""
    when = f"event {at.event:,}" if at.time_ns is None else _clock(at.time_ns)[:15]
    where = f"at {file_of(at)}" if at.place else ""
    whole = ", ".join(filter(None, (before + when, where)))
    parts = [whole] if cell_len(whole) <= n_cells or not where else [before + when, where]
    return [short(part, n_cells) for part in parts]


def file_of(at: Moment) -> str:
    """The place without its folders: "transfer.py:7"."""
    return printable(re.split(r"[/\\\\]", at.place)[-1])


def doing(timeline: Timeline, stretch: Stretch) -> str:
    """What a bar says: who, or which lock, and that it waits or only reads."""
    who = f"{stretch.n:,}×" if stretch.who == MANY else printable(timeline.names[stretch.who])
    if timeline.by == "thread":
        return f"waits for {who}" if stretch.waits else f"reads {who}" if stretch.shared else who
    return who + (" waits" if stretch.waits else " reads" if stretch.shared else "")


def cells_after(timeline: Timeline) -> int:
    """Room after the end of the axis, so that a deadlock's last wait has its name."""
    every = (stretch for lane in timeline.lanes for stretch in lane.stretches)
    return max((cell_len(doing(timeline, s)) + 2 for s in every if s.stuck and s.waits), default=0)


def _clock(time_ns: int) -> str:
    """The time of day, UTC, to the nanosecond."""
    return moment(time_ns).partition("T")[2].rstrip("Z") or moment(time_ns)


def wanted(wait: Wait, n_cells: int = 200) -> str:
    """What a thread waits for, after "waits for"; its name cut where the whole has no room."""
    before, after = {
        "lock": ("", ""),
        "lock to read": ("", ", to read"),
        "lock to write": ("", ", to write"),
        "end": ("", " to end"),
        "signal": ("a signal on ", ""),
    }[wait.how]
    room = max(n_cells - len(before) - len(after), 5)
    return before + short(printable(wait.wanted), room) + after


def held(lock: Held, n_cells: int = 200) -> str:
    """Which lock a thread has, after its name."""
    after = ", reading" if lock.shared else ""
    return f"holds {short(printable(lock.lock), max(n_cells - 6 - len(after), 5))}{after}"
