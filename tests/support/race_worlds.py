"""A tiny database in memory, on which two functions run by a schedule, in this process.

A function is a generator. It gets the world, yields its steps, and returns a status or an `Answer`:

    def redeem(world):
        card = yield read("card")
        if card["used"] == "yes":
            return 409
        yield update("card", used="yes")
        yield insert("credit", amount="10")
        return 200

    World({"card": {"used": "no"}}, redeem).find_race()

Each table begins with one row, whose key is 1. Nothing ever waits, and every step commits at once.
"""

from __future__ import annotations

import copy
from itertools import count, islice

from spanproof.probe.races import searching
from spanproof.probe.races.model import (
    CACHE,
    CACHE_KEY,
    CACHE_VALUE,
    DJANGO,
    NAMES,
    POSTGRESQL,
    READ,
    WRITE,
    Answer,
    Change,
    Ending,
    Outcome,
    Run,
    Step,
    name_other,
)


def make_step(action=READ, *tables, verb="", worker="A", **fields):
    verb = verb or {READ: "SELECT", WRITE: "UPDATE"}.get(action, action.upper())
    text = " ".join((verb, *tables))
    step = Step(
        worker, POSTGRESQL, DJANGO, action, verb, tables, text, "/app/views.py", 1, "", False
    )
    return step._replace(**fields)


def make_answer(status=200, location="", **fields):
    is_failure, is_refusal = status >= 500, 400 <= status < 500
    return Answer((Ending.of_status(status),), location, is_failure, is_refusal, **fields)


def do(step, effect=lambda _world: None):
    """Any step, with what it does to the world. The function gets the result of `effect`."""
    return step, effect


def read(table, key=1, **fields):
    """Gives a copy of the row, or None."""
    return do(
        make_step(READ, table, **fields), lambda world: copy.copy(world.rows.get((table, key)))
    )


def count_rows(table):
    return do(make_step(READ, table), lambda world: sum(name == table for name, _ in world.rows))


def update(table, key=1, **values):
    return do(make_step(WRITE, table), lambda world: world.rows[table, key].update(values))


def insert(table, **values):
    def add(world):
        world.rows[table, next(world.keys)] = values

    return do(make_step(WRITE, table, verb="INSERT"), add)


def use_key(verb, key, change=None):
    """Gives the key's value in a cache, or None. `change` makes the new value of the old one."""

    def use(world):
        old = world.rows.get((key, CACHE_KEY), {}).get(CACHE_VALUE)
        if change:
            world.rows[key, CACHE_KEY] = {CACHE_VALUE: change(old)}
        return old

    return do(make_step(WRITE if change else READ, key, verb=verb, system=CACHE), use)


def delete(table, key=1):
    step = make_step(WRITE, table, verb="DELETE")
    return do(step, lambda world: world.rows.pop((table, key), None))


class World:
    """A running function can read `repetition`, `seconds` and `played`, and add `effects`."""

    def __init__(self, tables, first, second=None, *, seconds_per_run=0.01):
        self._rows = {(table, 1): row for table, row in tables.items()}
        self._functions = dict(zip(NAMES, (first, second or first), strict=True))
        self._seconds_per_run = seconds_per_run
        self.seconds, self.played = 100.0, []
        self.clock = searching.Clock(lambda: self.seconds, self._sleep)

    def find_race(self):
        is_symmetric = self._functions["A"] is self._functions["B"]
        return searching.find_race(self.play, is_symmetric=is_symmetric, clock=self.clock)

    def find_races(self, n_max=60, seconds=120, **options):
        """Yield all, as under `dev`."""
        search = searching.Search(self.play, self.clock, **options)
        names = NAMES[:1] if options.get("is_symmetric") else NAMES
        return search.find_races(searching.list_schedules(search.serial, names), n_max, seconds)

    def play(self, schedule, repetition=0, _serial=()):
        self.rows, self.effects = copy.deepcopy(self._rows), []
        self.keys, self.repetition = count(2 + 1000 * repetition), repetition
        self._steps, self._answers = [], {}
        self.played.append(schedule)
        first, second = self._call(schedule.first), self._call(name_other(schedule.first))
        list(islice(first, None if schedule.pause is None else schedule.pause + 1))
        alone = self._read_outcome() if schedule.pause is None else None
        list(second), list(first)
        self.seconds += self._seconds_per_run
        return Run(
            schedule, tuple(self._steps), self._read_outcome(), alone, False, self._seconds_per_run
        )

    def _sleep(self, seconds):
        self.seconds += max(seconds, 0)

    def _call(self, name):
        """Stop before each step."""
        function, result = self._functions[name](self), None
        try:
            while True:
                step, effect = function.send(result)
                yield
                place = {"line": function.gi_frame.f_lineno, "function": function.__name__}
                self._steps.append(step._replace(worker=name, **place))
                result = effect(self)
        except StopIteration as end:
            is_status = isinstance(end.value, int)
            self._answers[name] = make_answer(end.value) if is_status else end.value

    def _read_outcome(self):
        changes = [
            Change(
                table,
                ((CACHE_KEY, table) if key == CACHE_KEY else ("id", str(key)),),
                old,
                dict(new),
            )
            for table, key in sorted({*self._rows, *self.rows})
            for old, new in [(self._rows.get((table, key), {}), self.rows.get((table, key), {}))]
            if old != new
        ]
        return Outcome(dict(self._answers), tuple(sorted(self.effects)), tuple(changes))
