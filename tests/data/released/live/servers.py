"""Bugs in streamed bodies, in other frameworks, and in calls. Each route gets a request."""

import asyncio
import logging
import socket
import sqlite3
import threading
from contextlib import closing, suppress
from wsgiref.simple_server import WSGIRequestHandler, make_server

import aiohttp.web
import django
import flask
import httpx
import sqlalchemy
import tornado.httpserver
import tornado.web
from django.conf import settings
from django.http import StreamingHttpResponse
from django.test import Client
from django.urls import path

logging.disable()
WSGIRequestHandler.log_message = lambda *_: None


def load(table):
    with closing(sqlite3.connect(":memory:")) as database:
        database.execute(f"CREATE TABLE {table} (id INTEGER PRIMARY KEY)")
        for n in range(15):
            database.execute(f"SELECT id FROM {table} WHERE id = ?", (n,)).fetchall()


def get(port, target):
    """Without an HTTP client, whose calls would be traced too."""
    with socket.create_connection(("127.0.0.1", port)) as client:
        client.sendall(f"GET {target} HTTP/1.0\r\nHost: shop\r\n\r\n".encode())
        while client.recv(4096):
            pass


def serve_once(application, target):
    with make_server("127.0.0.1", 0, application) as server:
        thread = threading.Thread(target=server.handle_request)
        thread.start()
        get(server.server_port, target)
        thread.join()


app = flask.Flask("shop")
closed = socket.socket()  # it refuses connections
closed.bind(("127.0.0.1", 0))
CLOSED = f"http://127.0.0.1:{closed.getsockname()[1]}/"


@app.get("/export")
def export():
    def rows():
        yield "id\n"
        load("exported")

    return rows()


@app.get("/broken")
def broken():
    def parts():
        yield "id\n"
        raise ValueError("the export broke off")

    return parts()


@app.get("/missing")
def missing():
    with sqlalchemy.create_engine("sqlite://").connect() as connection:
        connection.execute(sqlalchemy.text("SELECT id FROM nowhere"))


@app.get("/call")
def call():
    httpx.get(CLOSED, trust_env=False)


def report(_request):
    def lines():
        yield "id\n"
        load("reported")

    return StreamingHttpResponse(lines())


urlpatterns = [path("report/", report)]


def bare(_environ, start_response):
    load("bare")
    start_response("200 OK", [])
    return []


class Books(tornado.web.RequestHandler):
    def get(self, _name):
        load("book")


class Crash(tornado.web.RequestHandler):
    def get(self):
        raise KeyError("title")


async def authors(_request):
    load("author")
    return aiohttp.web.Response()


async def prices(_request):
    async with aiohttp.ClientSession() as session:
        await session.post(CLOSED)


async def serve_on_loop():
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setblocking(False)
    routes = [(r"/books/(\w+)", Books), ("/crash", Crash)]
    server = tornado.httpserver.HTTPServer(tornado.web.Application(routes))
    server.add_socket(listener)
    for target in ("/books/emma", "/crash"):
        await asyncio.to_thread(get, listener.getsockname()[1], target)
    server.stop()

    application = aiohttp.web.Application()
    application.router.add_get("/authors/{name}", authors)
    application.router.add_get("/prices", prices)
    runner = aiohttp.web.AppRunner(application)
    await runner.setup()
    await aiohttp.web.TCPSite(runner, "127.0.0.1", 0).start()
    for target in ("/authors/austen", "/prices"):
        await asyncio.to_thread(get, runner.addresses[0][1], target)
    await runner.cleanup()


def main():
    for target in ("/export", "/missing", "/call"):
        serve_once(app, target)
    with suppress(ValueError):
        app.test_client().get("/broken").get_data()
    serve_once(bare, "/bare")
    settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["*"])
    django.setup()
    list(Client().get("/report/").streaming_content)
    asyncio.run(serve_on_loop())


main()
