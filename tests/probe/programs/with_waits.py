"""Time without a call. Each wait lasts until the probe has noticed it, however slow the machine."""

import asyncio
import io
import pdb  # noqa: T100 - it is tested
import sqlite3
import sys
import time
from pathlib import Path

import httpx
from fastapi import FastAPI

app = FastAPI()


def get_work():
    return sys.modules["_spanproof_probe.spans"].current.get().work


def is_sampled(work):
    samples = sys.modules["_spanproof_probe.sampling"].list_seen(work.root.span_id, work.idle_since, 2**63)
    return sum(step.elapsed for *_, step in samples) + sum(work.waits.values()) > 2e8


def compute():
    work = get_work()
    while not is_sampled(work):
        time.sleep(0.25)


@app.get("/thread")
def thread():
    compute()
    sqlite3.connect(":memory:").execute("SELECT 1")  # calls: SELECT


@app.get("/import")
def load():
    Path("slow.py").write_text("import __main__; __main__.compute()")
    sys.path.append(".")
    import slow


@app.get("/login")
def check_password():
    compute()


@app.get("/paused")
async def pause():
    pdb.Pdb(stdin=io.StringIO("!compute()\ncontinue\n"), stdout=io.StringIO(), readrc=False).set_trace()


@app.get("/blocking")
async def blocking():
    compute()


@app.get("/awaiting")
async def awaiting():
    work = get_work()
    while not is_sampled(work):
        await asyncio.sleep(0.05)


async def main():
    async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://a") as client:
        await client.get("/thread")
        await client.get("/import")
        await client.get("/login")
        await client.get("/paused")
        await asyncio.gather(client.get("/awaiting"), client.get("/blocking"))


asyncio.run(main())
