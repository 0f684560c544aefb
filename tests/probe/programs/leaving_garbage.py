"""Prints, for each shape of work, the objects that it leaves in reference cycles."""

import asyncio
import gc
import http.client
import inspect
import json
import logging
import socket
import sqlite3
import sys
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from itertools import islice
from wsgiref.simple_server import WSGIRequestHandler, make_server

import aiohttp.web
import django
import flask
import httpx
import sqlalchemy
import tornado.httpserver
import tornado.web
from django.conf import settings
from django.core.handlers.wsgi import WSGIHandler
from django.http import HttpResponse, StreamingHttpResponse
from django.urls import path
from starlette.applications import Starlette
from starlette.responses import Response, StreamingResponse
from starlette.routing import Route

logging.basicConfig(filename="garbage.log")
WSGIRequestHandler.log_message = lambda *_: None
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"], DATABASES=DATABASES)
django.setup()
engine = sqlalchemy.create_engine("sqlite:///garbage.db")
closed = socket.socket()  # it refuses connections
closed.bind(("127.0.0.1", 0))
pool = ThreadPoolExecutor(1)


def query():
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute("SELECT 1").fetchall()
        with suppress(sqlite3.Error):
            database.execute("SELECT * FROM nowhere")


def use_orms():
    with engine.connect() as connection:
        connection.execute(sqlalchemy.text("SELECT 1")).all()
    with django.db.connection.cursor() as cursor:
        cursor.execute("SELECT 1")


def call():
    with closing(http.client.HTTPConnection(*closed.getsockname())) as connection:
        connection.putrequest("GET", "/never-sent")
    with suppress(OSError), closing(http.client.HTTPConnection(*closed.getsockname())) as client:
        client.request("GET", "/refused")
    with closing(http.client.HTTPConnection(*other.server_address)) as connection:
        connection.request("GET", "/")
        connection.getresponse().read()


def log():
    try:
        fail()
    except ValueError:
        logging.getLogger("shop").exception("it failed")


def fail():
    query()
    raise ValueError("no kettle is left")


def use_threads():
    pool.submit(query).result()
    thread = threading.Thread(target=query)
    thread.start()
    thread.join()


WORK = {work.__name__: work for work in (query, use_orms, call, log, fail, use_threads)}


def write_parts(name):
    yield b"id"
    WORK[name]()
    yield b"1"


def answer(environ, start_response):
    start_response("200 OK", [])
    return [b""]


other = make_server("127.0.0.1", 0, answer)
app = flask.Flask("shop")
app.add_url_rule("/plain/<name>", "plain", lambda name: WORK[name]() or "")
app.add_url_rule("/stream/<name>", "stream", write_parts)
urlpatterns = [
    path("plain/<name>", lambda _request, name: HttpResponse(WORK[name]())),
    path("stream/<name>", lambda _request, name: StreamingHttpResponse(write_parts(name))),
]


def send_wsgi(application, target, n_parts=9):
    environ = {"REQUEST_METHOD": "GET", "PATH_INFO": target, "SERVER_NAME": "shop"}
    environ |= {"SERVER_PORT": "80", "wsgi.url_scheme": "http", "wsgi.input": sys.stdin.buffer}
    with suppress(ValueError), closing(application(environ, lambda *_: None)) as body:
        list(islice(body, n_parts))


async def plain(request):
    await asyncio.gather(asyncio.sleep(0))
    return Response(WORK[request.path_params["name"]]())


async def stream(request):
    return StreamingResponse(write_parts(request.path_params["name"]))


async def wait(_request):
    query()
    asyncio.current_task().cancel()
    await asyncio.Event().wait()


async def call_by_httpx(_request):
    await client.get(f"http://127.0.0.1:{other.server_port}/")
    return Response()


client = httpx.AsyncClient(trust_env=False)
routes = {"/plain/{name}": plain, "/stream/{name}": stream, "/wait": wait, "/httpx": call_by_httpx}
starlette = Starlette(routes=[Route(*route) for route in routes.items()])


async def ignore(*_message):
    return {"type": "http.request"}


async def send_asgi(target):
    scope = {"type": "http", "method": "GET", "path": target, "headers": [], "query_string": b""}
    with suppress(ValueError, asyncio.CancelledError):
        await starlette({**scope, "asgi": {"spec_version": "2.4"}}, ignore, ignore)


class Handler(tornado.web.RequestHandler):
    async def get(self, name):
        WORK[name]()
        await self.flush()


async def handle(request):
    return aiohttp.web.Response(body=WORK[request.match_info["name"]]())


async def send(port, target):
    reader, writer = await asyncio.open_connection("127.0.0.1", port)
    writer.write(f"GET {target} HTTP/1.0\r\nHost: shop\r\n\r\n".encode())
    await reader.read()
    writer.close()
    await writer.wait_closed()


def test_shop():
    """What it calls is a job, and what it does itself belongs to none."""
    query()
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute("SELECT 2")


async def count(action, *arguments):
    """The kinds of the objects. The first run fills caches."""
    for _ in range(2):
        gc.set_debug(0)
        gc.garbage.clear()
        gc.collect()
        gc.set_debug(gc.DEBUG_SAVEALL)
        with suppress(ValueError):
            if inspect.iscoroutinefunction(action):
                await asyncio.create_task(action(*arguments))
            else:
                thread = threading.Thread(target=action, args=arguments)
                thread.start()
                thread.join()
        for _ in range(10):  # the servers finish their connections
            await asyncio.sleep(0)
        gc.collect()
    return Counter(f"{type(one).__module__}.{type(one).__name__}" for one in find_cycles())


def find_cycles():
    """The garbage, without what only hangs on a cycle, as a hook's frame does on a traceback."""
    left = {id(one): one for one in gc.garbage}
    while True:
        kept = [one for one in left.values() if left.keys() & map(id, gc.get_referents(one))]
        if len(kept) == len(left):
            return kept
        left = {id(one): one for one in kept}


async def main():
    threading.excepthook = lambda _arguments: None
    threading.Thread(target=other.serve_forever, daemon=True).start()
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setblocking(False)
    tornado.httpserver.HTTPServer(tornado.web.Application([("/(.*)", Handler)])).add_socket(
        listener
    )
    application = aiohttp.web.Application()
    application.router.add_get("/{name}", handle)
    await (runner := aiohttp.web.AppRunner(application)).setup()
    await aiohttp.web.TCPSite(runner, "127.0.0.1", 0).start()

    shapes = {"test": (test_shop,), "cancelled": (send_asgi, "/wait")}
    shapes["httpx"] = send_asgi, "/httpx"
    for name, wsgi in {"flask": app, "django": WSGIHandler()}.items():
        shapes[f"{name} abandoned"] = send_wsgi, wsgi, "/stream/query", 1
        shapes |= {f"{name} {work}": (send_wsgi, wsgi, f"/plain/{work}") for work in WORK}
        shapes |= {f"{name} stream {work}": (send_wsgi, wsgi, f"/stream/{work}") for work in WORK}
    for name, work in WORK.items():
        shapes[f"job {name}"] = (work,)
        shapes[f"starlette stream {name}"] = send_asgi, f"/stream/{name}"
        if work is not use_orms:  # Django refuses to query on an event loop
            shapes[f"starlette {name}"] = send_asgi, f"/plain/{name}"
            shapes[f"tornado {name}"] = send, listener.getsockname()[1], f"/{name}"
            shapes[f"aiohttp {name}"] = send, runner.addresses[0][1], f"/{name}"
    gc.collect()
    gc.freeze()  # so that each collection is quick
    gc.disable()
    print(json.dumps({name: await count(*shape) for name, shape in shapes.items()}))
    gc.set_debug(0)
    await runner.cleanup()


asyncio.run(main())
