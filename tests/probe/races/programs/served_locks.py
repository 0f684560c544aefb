"""Locks for each key, and a client of StatsD, behind FastAPI. It notes the flag of each race."""

import os
import socket
import sys
from importlib import import_module
from pathlib import Path

from fastapi import FastAPI
from lazily_locked import awaited, count, lock_only_the_write, make_tables, plain
from sqlalchemy.ext.asyncio import create_async_engine

make_tables()
api, engine = FastAPI(), create_async_engine("sqlite+aiosqlite:///count.db")
statsd = socket.socket(type=socket.SOCK_DGRAM)
statsd.connect(("127.0.0.1", int(os.environ["STATSD"])))


def note_flags():
    """A fork of this process completes each race."""
    [serving] = (name for name in sys.modules if name.endswith(".races.serving"))
    telling = import_module(f"{serving}.telling")
    note_lazy_lock = telling.note_lazy_lock

    def note(stage, race, **options):
        race = note_lazy_lock(stage, race, **options)
        paths = (function.args[0].path for function in stage.functions.values())
        with Path("flags").open("a") as file:
            print(*paths, race.is_locked_in_memory, file=file)
        return race

    telling.note_lazy_lock = note


@api.get("/process")
def show_process():
    note_flags()
    return os.getpid()


@api.post("/threads/{key}")
def count_in_thread(key: int):
    with plain[key]:
        count()
    statsd.send(b"threads")


@api.post("/tasks/{key}")
async def count_in_task(key: int):
    async with awaited[key], engine.begin() as connection:
        n = (await connection.exec_driver_sql("SELECT n FROM other")).scalar()
        await connection.exec_driver_sql(f"UPDATE other SET n = {n + 1}")
    statsd.send(b"tasks")


api.post("/late")(lock_only_the_write)
