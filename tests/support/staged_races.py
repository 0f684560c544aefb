"""Builds the `Race` that a diagnosis gets, in this process and without a search.

`stage` plays two plain functions on rows in memory: in both serial orders, and with one pause.

    def visit(db):
        member = db.get("member")
        member.visits += 1
        member.save("visits")

    stage({"member": {"visits": 3}}, visit)

A function returns a status, an `Answer`, or None for 200. Nothing waits, and each step takes effect
at once. For waits and transactions, `make_race` takes steps and outcomes as they are.
"""

from __future__ import annotations

import copy
import inspect
from itertools import takewhile

from tests.support.race_worlds import make_answer, make_step

from spanproof.diagnosis.races.blaming import blame
from spanproof.diagnosis.races.fixes import plan_trial
from spanproof.probe.races.cache_keys import describe_change, name_key
from spanproof.probe.races.comparing import Oracle
from spanproof.probe.races.model import (
    CACHE,
    DUPLICATE,
    HTTP,
    NAMES,
    READ,
    WRITE,
    Access,
    Answer,
    Change,
    CodeLine,
    KeyedEffect,
    Outcome,
    Race,
    Raised,
    Run,
    Schedule,
    Setup,
    name_effects,
    name_other,
)
from spanproof.probe.races.serving.messages import WSGI, Request, Visit


def stage(tables, first, second=None, *, pause=1, paused="A", **of_all_steps):
    """Return the race in which `paused` stops after so many steps, while the other runs.

    `tables` has a row or a list of rows for each table. Their keys count from 1.
    For `CACHE`, it has the values by key.
    """
    functions = dict(zip(NAMES, (first, second or first), strict=True))
    schedules = Schedule("A"), Schedule("B"), Schedule(paused, pause)
    *serial, run = (Database(tables, functions, of_all_steps).play(plan) for plan in schedules)
    oracle = Oracle(serial)
    assert not oracle.allows(run), "this schedule is no race"
    return Race(oracle.mask_run(run), oracle.serial, {}, Setup((5, 1)))


def cure(race, cause=None, number=0):
    """Return it as after a trial in which that candidate has cured it, if it has any."""
    trial = plan_trial(cause or blame(race), race)
    return (
        race._replace(setup=race.setup._replace(cure=trial.candidates[number])) if trial else race
    )


class Record:
    """An object of the ORM, whose attributes are the columns of its row."""

    def __init__(self, values, save):
        vars(self).update(values)
        self._columns, self._save = tuple(values), save

    def save(self, *columns):
        """Write these columns, or else all."""
        self._save({column: getattr(self, column) for column in columns or self._columns})


class Database:
    """What a function gets. Each of its statements is a step, with the place of its caller."""

    def __init__(self, tables, functions, of_all_steps):
        self._functions, self._of_all_steps = functions, of_all_steps
        tables = dict(tables)
        self._old_keys = tables.pop(CACHE, {})
        self._keys = dict(self._old_keys)
        self._before = {
            (table, key): row
            for table, rows in tables.items()
            for key, row in enumerate(rows if isinstance(rows, list) else [rows], 1)
        }
        self._rows = copy.deepcopy(self._before)
        self._steps, self._answers, self._effects, self._worker = [], {}, [], ""

    def play(self, schedule):
        self._schedule, alone = schedule, None
        self._call(schedule.first)
        if schedule.pause is None:
            alone = self._read_outcome()
            self._call(name_other(schedule.first))
        return make_run(self._steps, self._read_outcome(), schedule, alone)

    def run(self, action, *tables, **fields):
        """Send any statement, without an effect on the rows."""
        n_done = sum(step.worker == self._worker for step in self._steps)
        if (self._worker, n_done) == self._schedule:
            self._call(name_other(self._worker))
        callers = _list_callers()
        place = dict(zip(("path", "line", "function"), callers[-1], strict=True), callers=callers)
        fields = place | self._of_all_steps | fields
        self._steps.append(make_step(action, *tables, worker=self._worker, **fields))

    def get(self, table, key=1):
        """Return the row as a `Record`, or None."""
        self.run(READ, table, text=f'SELECT * FROM "{table}" WHERE "{table}"."id" = %s')
        loaded_at = len(self._steps) - 1

        def save(values):
            self.update(table, key, **values)
            self._amend_step(loaded_before=len(self._steps) - 1 - loaded_at)

        row = self._rows.get((table, key))
        return None if row is None else Record(row, save)

    def exists(self, table, **where):
        condition = " AND ".join(f'"{table}"."{column}" = %s' for column in where)
        self.run(READ, table, text=f'SELECT %s AS "a" FROM "{table}" WHERE {condition} LIMIT 1')
        return bool(self._find(table, where))

    def count(self, table, **where):
        self.run(READ, table, text=f'SELECT COUNT(*) FROM "{table}"')
        return len(self._find(table, where))

    def update(self, table, key=1, *, where=None, **values):
        """Return whether it has found the row."""
        assignments = ", ".join(f'"{column}" = %s' for column in values)
        self.run(WRITE, table, text=f'UPDATE "{table}" SET {assignments} WHERE "id" = %s')
        if is_found := (table, key) in self._find(table, where or {}):
            self._rows[table, key].update(values)
        return is_found

    def add(self, table, column, amount=1):
        """Let the database compute the new value in the first row."""
        self.run(WRITE, table, text=f'UPDATE "{table}" SET "{column}" = ("{column}" + %s)')
        self._rows[table, 1][column] += amount

    def insert(self, table, *, is_unique=False, **values):
        """Return False if a constraint refuses it as a duplicate."""
        self.run(WRITE, table, verb="INSERT")
        if is_unique and self._find(table, values):
            self.fail(DUPLICATE)
            return False
        self._rows[table, 1000 + len(self._steps)] = values
        return True

    def get_or_create(self, table, **values):
        if not self.exists(table, **values):
            self.insert(table, **values)

    def delete(self, table, key=1):
        self.run(WRITE, table, verb="DELETE")
        return self._rows.pop((table, key), None) is not None

    def fail(self, error):
        """Let the database report this error for the last statement."""
        self._amend_step(error=error)

    def send(self, effect):
        self._effects.append(effect)

    def call(self, address, key="", method="POST"):
        """Call another service. With a `key`, that is an idempotency key."""
        self.run(WRITE, address, verb=method, system=HTTP, orm="", access=Access())
        name = f"{method} {address}"
        self._effects.append(KeyedEffect(name, key) if key else name)

    def read_key(self, key):
        self.run(READ, name_key(key), verb="GET", system=CACHE, orm="")
        return self._keys.get(key)

    def write_key(self, key, value, **fields):
        """None deletes it."""
        verb = "DEL" if value is None else "SET"
        self.run(WRITE, name_key(key), verb=verb, system=CACHE, orm="", **fields)
        self._keys[key] = value

    def peek(self, table, key=1):
        """Return the row without a step, as the server or an object of the test knows it."""
        return copy.copy(self._rows.get((table, key)))

    def _find(self, table, where):
        rows = self._rows.items()
        return [key for key, row in rows if key[0] == table and where.items() <= row.items()]

    def _amend_step(self, **fields):
        self._steps[-1] = self._steps[-1]._replace(**fields)

    def _call(self, name):
        interrupted, self._worker = self._worker, name
        result = self._functions[name](self) or 200
        self._answers[name] = result if isinstance(result, Answer) else make_answer(result)
        self._worker = interrupted

    def _read_outcome(self):
        changes = [
            make_change(table, old, new, key)
            for table, key in sorted({*self._before, *self._rows})
            if (old := self._before.get((table, key), {}))
            != (new := self._rows.get((table, key), {}))
        ]
        for key, value in sorted(self._keys.items()):
            if value != (old := self._old_keys.get(key)):
                changes.append(describe_change(key, *(v and str(v) for v in (old, value))))
        return Outcome(dict(self._answers), name_effects(self._effects), tuple(changes))


def _list_callers():
    """Return the frames of the running function and of its helpers, outermost first."""
    frames, frame = [], inspect.currentframe()
    while frame:
        frames.append(frame)
        frame = frame.f_back
    inner = takewhile(lambda frame: frame.f_code is not Database._call.__code__, frames)
    places = [(frame.f_code.co_filename, frame.f_lineno, frame.f_code.co_name) for frame in inner]
    return tuple(place for place in reversed(places) if place[0] != __file__)


def make_change(table, old, new, key=1):
    def spell(row):
        return {column: None if value is None else str(value) for column, value in row.items()}

    return Change(table, (("id", str(key)),), spell(old), spell(new))


def make_new_row(table, **values):
    """Return it as it is after masking, without a key."""
    return make_change(table, {}, values)._replace(key=())


def make_outcome(*changes, a=200, b=200, effects=()):
    answers = [make_answer(answer) if isinstance(answer, int) else answer for answer in (a, b)]
    return Outcome(dict(zip(NAMES, answers, strict=True)), tuple(effects), changes)


def make_run(steps, outcome=None, schedule=Schedule("A", 1), alone=None):  # noqa: B008 - a tuple
    outcome = outcome or make_outcome()
    return Run(schedule, tuple(steps), outcome, alone, has_outdated=False, seconds=0)


def make_race(raced=None, a_first=None, b_first=None, *, steps=()):
    """Return a race with these masked outcomes. Alone, each function changes nothing."""
    orders = zip(NAMES, (a_first, b_first or a_first), strict=True)
    serial = {name: make_run((), end, Schedule(name), make_outcome()) for name, end in orders}
    return Race(make_run(steps, raced), serial, {}, Setup((5, 1)))


def make_crash(name, *source, message="it failed"):
    """Return a 500 for an exception of this class, with these lines in its traceback."""
    lines = tuple(CodeLine("/app/views.py", 1, text) for text in source)
    return make_answer(500, error=Raised(name, message, lines))


def make_visit(route="POST /a", *, query="", headers=(), body=b"", **fields):
    method, path = route.split()
    request = Request(method, path, query, tuple(headers), body)
    return Visit(request, route, 200, (), (), 0, WSGI, "app", "", 0, "", "")._replace(**fields)
