"""Bugs in routers and mounts, and exceptions with their own wording. Each route gets a request."""

import asyncio
import sqlite3
from contextlib import closing, suppress

from fastapi import APIRouter, FastAPI
from starlette.responses import Response
from starlette.routing import Mount, Route, Router


def load(table):
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute(f"CREATE TABLE {table} (id INTEGER PRIMARY KEY)")
        for n in range(15):
            database.execute(f"SELECT id FROM {table} WHERE id = ?", (n,)).fetchall()


class OutOfStockError(Exception):
    def __str__(self):
        return f"no {self.args[0]} is left"


class RefusedError(Exception):
    def __str__(self):
        return "refused by the shop"


class SilentError(Exception):
    def __str__(self):
        return ""


app, outer, inner = FastAPI(), APIRouter(), APIRouter(prefix="/shop")


@app.get("/plain")
async def plain():
    load("plain")


@inner.get("/nested/{name}")
async def nested(name):
    load("nested")


@inner.get("/refuse")
async def refuse():
    raise RefusedError(3)


@app.get("/order")
async def order():
    raise OutOfStockError("kettle")


@app.get("/silent")
async def silent():
    raise SilentError("unsaid")


@app.get("/ordinary")
async def ordinary():
    raise ValueError("no such size")


async def shelves(_request):
    load("shelf")
    return Response()


async def stock(_request):
    raise LookupError("nothing is in stock")


async def without_routes(scope, receive, send):
    load("unrouted")
    await Response()(scope, receive, send)


outer.include_router(inner, prefix="/v1")
app.include_router(outer)
aisle = Mount("/aisles/{aisle}", routes=[Route("/shelves/{shelf}", shelves)])
app.mount("/shops/{shop}", Router([aisle, Route("/stock", stock)]))
app.mount("/other", without_routes)

PATHS = """/plain /v1/shop/nested/tea /v1/shop/refuse /order /silent /ordinary /other/page
    /shops/north/aisles/7/shelves/top /shops/north/stock"""


async def exchange(*_message):
    return {"type": "http.request"}


async def main():
    for path in PATHS.split():
        scope = {"type": "http", "method": "GET", "path": path, "headers": [], "query_string": b""}
        with suppress(Exception):
            await app(scope, exchange, exchange)


asyncio.run(main())
