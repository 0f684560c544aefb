"""Lost updates behind locks that are made at their first use. It prints what each replay finds."""

import asyncio
import functools
import json
import os
import sys
import threading
import weakref
from collections import defaultdict
from contextlib import contextmanager
from types import ModuleType, SimpleNamespace

from sqlalchemy import create_engine
from sqlalchemy.pool import NullPool

URL = "sqlite:///count.db" if "sqlite" in os.environ["DRIVER"] else "postgresql+psycopg2://"
engine = create_engine(URL, poolclass=NullPool)


def run(sql):
    with engine.begin() as connection:
        result = connection.exec_driver_sql(sql)
        return result.scalar() if result.returns_rows else None


def read(table="counter"):
    return run(f"SELECT n FROM {table}")


def write(n, table="counter"):
    run(f"UPDATE {table} SET n = {n}")


def count(table="counter"):
    write(read(table) + 1, table)


plain, reentrant = defaultdict(threading.Lock), defaultdict(threading.RLock)
awaited, conditions = defaultdict(asyncio.Lock), defaultdict(threading.Condition)
weak, known, lazy = weakref.WeakValueDictionary(), {}, SimpleNamespace(lock=None)
semaphores = defaultdict(threading.Semaphore)
of_thread, at_import = threading.local(), threading.RLock()


@functools.cache
def find_lock(_key):
    return threading.Lock()


def make_once():
    lazy.lock = lazy.lock or threading.Lock()
    return lazy.lock


@contextmanager
def forget_afterwards(key):
    with known.setdefault(key, threading.Lock()):
        yield
        known.pop(key)


def within(find):
    def count_within():
        with find():
            count()

    return count_within


def within_async(find):
    async def count_within():
        async with find():
            count()

    return count_within


def give_up_if_taken():
    if not plain[1].acquire(blocking=False):
        return False
    count()
    return plain[1].release()


def read_again():
    read()
    with plain[1]:
        count()


def take_each(*keys):
    def count_for_key_one():
        for key in keys:
            with plain[key]:
                count() if key == 1 else None

    return count_for_key_one


def count_another_outside():
    with plain[1]:
        count()
    count("other")


def lock_only_the_write():
    n = read()
    with plain[1]:
        write(n + 1)


def lock_each_statement():
    with plain[1]:
        n = read()
    with plain[1]:
        write(n + 1)


def unlock_before_the_commit():
    with engine.begin() as connection, plain[1]:
        n = connection.exec_driver_sql("SELECT n FROM counter").scalar()
        connection.exec_driver_sql(f"UPDATE counter SET n = {n + 1}")


async def reenter_on_one_loop():
    with reentrant[1]:
        n = read()
        await asyncio.sleep(0)
        write(n + 1)


class Client:
    def __init__(self):
        self.lock = threading.Lock()


CASES = {
    "defaultdict": [within(lambda: plain[1])],
    "setdefault": [within(lambda: known.setdefault("a", threading.Lock()))],
    "weak values": [within(lambda: weak.setdefault(1, threading.RLock()))],
    "cache": [within(lambda: find_lock(1))],
    "semaphore": [within(lambda: semaphores[1])],
    "attribute": [within(make_once)],
    "condition": [within(lambda: conditions[1])],
    "asyncio": [within_async(lambda: awaited[1])],
    "forgotten afterwards": [within(lambda: forget_afterwards(1))],
    "not waiting": [give_up_if_taken],
    "read again": [read_again],
    "two functions": [take_each(1, 2), take_each(3, 1)],
    "another race outside": [count_another_outside],
    "no lock": [count],
    "local": [within(threading.Lock)],
    "local in asyncio": [within_async(asyncio.Lock)],
    "new client": [within(lambda: Client().lock)],
    "of the thread": [within(lambda: vars(of_thread).setdefault("lock", threading.Lock()))],
    "two keys": [within(lambda: plain[1]), within(lambda: plain[2])],
    "only one": [within(lambda: plain[1]), count],
    "only the write": [lock_only_the_write],
    "only the write of one": [lock_only_the_write, within(lambda: plain[1])],
    "each statement": [lock_each_statement],
    "before the commit": [unlock_before_the_commit],
    "RLock on a loop": [reenter_on_one_loop],
    "at import": [within(lambda: at_import)],
}


def make_tables():
    for table in ("counter", "other"):
        run(f"CREATE TABLE {table} (id int PRIMARY KEY, n int)")
        run(f"INSERT INTO {table} VALUES (1, 0)")


if __name__ == "__main__":
    # Only the probe runs on every Python, and not the package around it.
    sys.modules["spanproof"] = package = ModuleType("spanproof")
    package.__path__ = [os.environ["PACKAGE"]]
    from spanproof.probe.races import searching
    from spanproof.probe.races.replaying import replay

    searching._TICK_SECONDS = 0  # no row has a time
    make_tables()
    races = {name: replay(CASES[name][0], CASES[name][-1]) for name in sys.argv[1:]}
    print(json.dumps({name: race and race.is_locked_in_memory for name, race in races.items()}))
