"""Whether one step of one clock explains what steady clocks cannot.

A clock is named only if its step explains everything, and every other clock has been tried: those
whose step explains as much are named too. Of two clocks that communicate only with each other,
either may have been stepped. Drift up to `DRIFT_MAX` and servers that end up to 10 ms late are more
likely than a step, so no step is reported for what they explain. Nor is one reported if any clock
stays undecided, or if the step is more than ten times the worst conflict.

`sides` decides which spans were timed before the step and which after. If no other clock bounds the
moment, the clock's own times do: a child that starts 5 s before its parent shows that the clock
read at least the parent's start before the step, and at most the child's start after it.

Sound: a step is reported with offsets and drifts that meet the edges of its grade, checked exactly.
If one clock was stepped once, it is among those named, and the step is within the reported range,
as far as the assumption of `sides` holds. Where the step fits without any server ending late, its
ranges assume that none did; one that did shifts them by as much.
Not complete: steps of several clocks are not searched.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int64, Integers, Mask, distinct
from spanproof.errors import LimitError
from spanproof.guards.budget import check_deadline
from spanproof.order.relations import DEFINITE, Relation
from spanproof.order.skew.affine import TooWideError, affine
from spanproof.order.skew.answer import Interval, Step
from spanproof.order.skew.constraints import ENDS, LATE_NS
from spanproof.order.skew.grades import Grade
from spanproof.order.skew.leeway import loosened
from spanproof.order.skew.offsets import Offsets
from spanproof.order.skew.sides import Split
from spanproof.order.skew.summary import UnsearchedError
from spanproof.order.skew.suspects import Scene, wrong_order
from spanproof.table.identity import Identity

_SUSPECTS: Final = 16  # clocks that are tried
_WIDE: Final = 2**58  # clocks' times, rough offsets taken off, beyond which sums may overflow
_CLEARLY: Final = 2  # a step the other way that is so many times as large is no rival


class _Way(NamedTuple):
    """One way in which a clock may have been set.

    size     what is added to it
    instant  when, as the clock `beside` shows it
    late     the last that it is certain to have shown before; early: the first after
    rows     spans that were timed then
    """

    size: Interval
    instant: Interval
    beside: int
    late: int
    early: int
    rows: tuple[int, ...]

    @property
    def least(self) -> int:
        low, high = self.size
        return max(low or 0, -(high or 0), 0)

    @property
    def forward(self) -> bool:
        return self.size[0] is not None and self.size[0] >= 0

    def joined(self, other: _Way) -> _Way:
        """Either of the two."""
        return self._replace(
            size=_either(self.size, other.size),
            instant=_either(self.instant, other.instant),
            late=min(self.late, other.late),
            early=max(self.early, other.early),
        )


def _either(one: Interval, other: Interval) -> Interval:
    """The least interval with both in it."""
    (low, high), (least, most) = one, other
    return (
        None if low is None or least is None else min(low, least),
        None if high is None or most is None else max(high, most),
    )


class _Ways(NamedTuple):
    """All ways in which one clock may have been set, and the grade whose edges one of them
    was shown to explain."""

    ways: tuple[_Way, ...]
    grade: str

    def together(self) -> _Way | None:
        """The smallest step, with all like it; None where it could as well be the other way."""
        first, *rest = sorted(self.ways, key=lambda way: way.least)
        for way in rest:
            if way.forward == first.forward:
                first = first.joined(way)
            elif way.least < _CLEARLY * first.least:
                return None
        return first


def step_of(every: Grade, definite: Grade) -> Step | None:
    """A step that explains what contradicts itself, or None.

    That clocks are told apart must not hang on servers that end a little late; how far one was
    set may, where its step explains every edge as it is. Of condensed constraints it may raise
    DetailError or UnsearchedError.
    """
    late = np.where(every.constraints.definite, 0, LATE_NS)
    prompt = np.zeros_like(late)
    try:
        found = _Search(every, late).step()
        if found is None:
            return None if definite is every else _Search(definite, prompt).step()
        closer = _Search(every, prompt).step() if found.grade == every.name and late.any() else None
    except (TooWideError, LimitError):
        return None
    if closer is None:
        return found
    exact = {step.domain: replace(step, also=()) for step in (closer, *closer.also)}
    first, *others = (exact.get(step.domain, step) for step in (found, *found.also))
    return replace(first, also=tuple(others))


class _Search:
    """The edges of a grade, loosened by `more`."""

    def __init__(self, grade: Grade, more: Int64) -> None:
        self.grade, self.more = grade, more
        found = self.constraints = grade.constraints
        self.setting = grade.setting
        self.inner = grade.inner[(found.slack_ns + more)[grade.inner] < 0]
        parts = distinct(
            np.append(grade.infeasible, grade.graph.component[found.source[self.inner]])
        )
        rows = [grade.rows_of(part) for part in parts.tolist()]
        self.rows = np.sort(np.concatenate([np.zeros(0, np.int64), *rows]))

    def step(self) -> Step | None:
        found = self.constraints
        clocks = distinct(found.source[self.inner])
        if clocks.size > 1 or self._ruled_out(clocks) or not self._orderly():
            return None
        if not self.rows.size:
            return self._alone(int(clocks[0])) if clocks.size else None
        scene, circle = self._scene()
        place = {int(domain): i for i, domain in enumerate(scene.system.domains)}
        if clocks.size:  # no other can explain what this one did wrong
            own = place.get(int(clocks[0]))
            if own is None:  # it talks to none of them
                return None if circle else self._alone(int(clocks[0]))
            suspects = [own] if not circle or own in circle else []
        else:
            last = place.get(self.setting.reference)
            suspects = sorted(circle, key=lambda clock: (clock == last, clock))
        if len(suspects) > _SUSPECTS:
            return None
        told = []
        for clock in suspects:
            ways = self._ways(scene, clock)
            if ways is None:
                return None
            if ways.ways:
                told.append((clock, ways))
        return self._named(scene, told)

    def _ruled_out(self, backwards: Integers) -> bool:
        """Whether condensed constraints show that no step is needed; False if all are there.

        `backwards` has the clock that timed something in the wrong order, if one did.
        """
        found = self.constraints
        if found.summary is None:
            return False
        chosen = np.zeros(len(found), np.bool_)
        chosen[self.rows] = True
        loose = replace(found, slack_ns=found.slack_ns + self.more)
        steady = Grade(self.grade.name, self.setting, loose, chosen)
        if not backwards.size and steady.constant:
            return True
        clocks = np.concatenate([backwards, found.source[chosen], found.target[chosen]])
        if found.summary.require_clocks(clocks):
            return False
        if not backwards.size and steady.drifting:
            return True
        raise UnsearchedError

    def _orderly(self) -> bool:
        """Whether what one clock timed in the wrong order can lie before and after a step."""
        found, points = self.constraints, []
        for place, rows in enumerate((found.cause, found.effect)):
            kinds = map(Relation, found.kind[self.inner].tolist())
            ends = [ENDS[kind][place] for kind in kinds]
            points.append(list(zip(rows[self.inner].tolist(), ends, strict=True)))
        return in_order(found.identity, *points)

    def _alone(self, clock: int) -> Step:
        """Of a clock that none but itself contradicts: back by as much as that takes."""
        name, wrong = self.setting.names[clock], wrong_order(self.constraints, self.inner)
        most = wrong.early_ns + self._resolution(clock)
        return Step(
            domain=name,
            also=(),
            grade=self.grade.name,
            least_ns=wrong.late_ns,
            most_ns=most,
            beside=name,
            size_ns=(None, most - wrong.late_ns),
            rows=wrong.rows,
        )

    def _resolution(self, clock: int) -> int:
        """What its resolution may add to a time."""
        found = int(self.setting.resolution_ns[clock])
        return found if self.setting.resolution and found > 1 else 0

    def _scene(self) -> tuple[Scene, tuple[int, ...]]:
        """(the clocks concerned, those between which something is missing)."""
        setting = self.setting
        system = affine(self.constraints, self.rows, setting.origin_ns, setting.reference)
        if max(int(np.abs(times).max()) for times in (system.before, system.after)) >= _WIDE:
            raise TooWideError
        slack, circle = loosened(system, self.more[self.rows])
        return Scene(self.constraints, self.rows, self.inner, system, slack), circle

    # -- one clock

    def _ways(self, scene: Scene, clock: int) -> _Ways | None:
        """How it may have been set; None: not known."""
        split = scene.split(clock, self._resolution(int(scene.system.domains[clock])))
        if split is None:
            return _Ways((), "")
        beside = self._beside(scene, split)
        found, grade = [], ""
        for guess in split.guesses():
            left = split.closed(guess)
            if left is None:
                continue
            found.append(_way(scene, split, beside, *left))
            sides = None if grade else split.decided(*left)
            if sides is not None:
                grade = self._met(scene, split, sides)
        return _Ways(tuple(found), grade) if grade or not found else None

    def _beside(self, scene: Scene, split: Split) -> int:
        """The clock that tells when: the reference if they talk, else whom it talks to most."""
        met = np.bincount(split.own.other)
        (last,) = np.searchsorted(scene.system.domains, [self.setting.reference]).tolist()
        there = last < met.size and scene.system.domains[last] == self.setting.reference
        return last if there and met[last] else int(met.argmax())

    def _met(self, scene: Scene, split: Split, sides: Mask) -> str:
        """The grade whose edges offsets and drifts meet, if the clock is two; else empty."""
        found, after = self.constraints, len(self.setting.names)
        clock = int(scene.system.domains[split.domain])
        source, target = found.source.copy(), found.target.copy()
        later = self.rows[scene.of(split.domain)[split.taken(sides)[1]]]
        for ends in (source, target):
            ends[later] = np.where(ends[later] == clock, after, ends[later])
        target[self.inner] = after
        two = replace(found, source=source, target=target, summary=None)
        setting = self.setting._replace(
            names=(*self.setting.names, ""),
            n_spans=np.append(self.setting.n_spans, 0),
            weight=np.append(self.setting.weight, 0),
        )
        concerned = np.zeros(len(found), np.bool_)
        concerned[self.rows] = concerned[self.grade.inner] = True
        grades = {self.grade.name: concerned, DEFINITE: concerned & found.definite}
        for name, chosen in grades.items():
            clocks = Grade(name, setting, two, chosen)
            if clocks.constant or clocks.drifting:
                return name
        return ""

    def _named(self, scene: Scene, told: list[tuple[int, _Ways]]) -> Step | None:
        """How each of the clocks may have been set; nothing where that is not clear of one."""
        steps = []
        for clock, ways in told:
            way = ways.together()
            if way is None:
                return None
            name = self.setting.names[scene.system.domains[clock]]
            beside, (least, most) = self.setting.names[way.beside], way.instant
            if least is None or most is None:
                beside, least, most = name, way.late, way.early
            steps.append(
                Step(
                    domain=name,
                    also=(),
                    grade=ways.grade,
                    least_ns=least,
                    most_ns=most,
                    beside=beside,
                    size_ns=way.size,
                    rows=way.rows,
                )
            )
        return replace(steps[0], also=tuple(steps[1:])) if steps else None


def _way(scene: Scene, split: Split, beside: int, may: Mask, offsets: Offsets) -> _Way:
    """What is certain of these sides."""
    late, early = split.ends(may)
    early += split.resolution_ns
    was = offsets.between(beside, split.domain) or (None, None)
    now = offsets.between(beside, split.d) or (None, None)
    there, here = scene.start_of(beside), scene.start_of(split.domain)
    return _Way(
        size=offsets.between(split.domain, split.d) or (None, None),
        instant=(
            None if was[1] is None else late - was[1] + there,
            None if now[0] is None else early - now[0] + there,
        ),
        beside=int(scene.system.domains[beside]),
        late=late + here,
        early=early + here,
        rows=scene.nearest(split, may),
    )


# -- Whether causes can all have come before effects: no effect may lead to any of the causes.
# Points are a span's start and its end. What leads to what: a parent's start to its child's, a
# link's target's start to the linking span's end, a start to its end.

Point = tuple[int, bool]
"""(span row, whether it is the end)"""


def in_order(identity: Identity, causes: Iterable[Point], effects: Iterable[Point]) -> bool:
    """Whether no effect is one of the causes, or leads to one. O(ancestors + links)."""
    barred, open_ = set(effects), list(causes)
    seen = set(open_)
    target = identity.target
    owner = identity.table.numbers("links", "parent_id")
    while open_:
        check_deadline()
        point = open_.pop()
        if point in barred:
            return False
        row, ends = point
        if ends:
            links = slice(*owner.searchsorted(np.array([row, row + 1], owner.dtype)).tolist())
            before = [(row, False), *((t, False) for t in target[links].tolist() if t >= 0)]
        else:
            above = int(identity.parent[row])
            before = [(above, False)] if above >= 0 else []
        new = [found for found in before if found not in seen]
        seen.update(new)
        open_ += new
    return True
