"""Random pairs of programs get the verdict of the definition, which tries every single pause."""

import random
from functools import partial

from common import DRIVER, IS_SQLITE
from sqlalchemy import create_engine

from spanproof.testing import assert_no_race

URL = "sqlite:///cells.db" if IS_SQLITE else f"postgresql+{DRIVER}://"
engine = create_engine(URL, isolation_level="AUTOCOMMIT")
START = {"x": 1, "y": 20, "z": 300}


def simulate(first, second, pause):
    cells, sums = dict(START), [1000, 1000]
    steps = [(0, step) for step in first]
    steps[pause:pause] = [(1, step) for step in second]
    for side, (verb, table) in steps:
        if verb == "read":
            sums[side] += cells[table]
        else:
            cells[table] = sums[side] + cells[table] * (verb == "add")
    return cells


def has_race(a, b):
    serial = simulate(a, b, 0), simulate(b, a, 0)
    return any(simulate(p, q, n) not in serial for p, q in ((a, b), (b, a)) for n in range(len(p)))


def execute(program):
    total = 1000
    with engine.connect() as connection:
        for verb, table in program:
            if verb == "read":
                total += connection.exec_driver_sql(f"SELECT n FROM {table}").scalar()
            else:
                connection.exec_driver_sql(
                    f"UPDATE {table} SET n = {total}" + " + n" * (verb == "add")
                )


def test_verdicts():
    with engine.connect() as connection:
        for table, value in START.items():
            connection.exec_driver_sql(f"CREATE TABLE {table} AS SELECT {value} AS n")
    choose, verdicts = random.Random(78).choice, set()
    verbs = ["read", "read", "set", "add"]
    for _ in range(16):
        a, b = ([(choose(own), choose("xyz")) for own in (verbs, verbs, verbs[2:])] for _ in "ab")
        try:
            found = assert_no_race(partial(execute, a), partial(execute, b))
        except AssertionError as error:
            found = str(error).startswith("race (")
        assert bool(found) == has_race(a, b), (a, b)
        verdicts.add(bool(found))
    assert verdicts == {True, False}
