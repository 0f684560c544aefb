"""One small application in each framework, and ways to serve it: any_framework.py SERVER APPLICATION PORT

`/books/7` streams three rows with a query each, and `/broken` raises.
"""

import asyncio
import sqlite3
import sys


def rows():
    for _ in range(3):
        sqlite3.connect(":memory:").execute("SELECT 1").connection.close()
        yield b"row"


async def async_rows():
    for row in rows():
        yield row


def broken(*_args, **_kwargs):
    raise KeyError


def wsgi(environ, start):
    if environ["PATH_INFO"] == "/broken":
        broken()
    start("200 OK", [("Content-Type", "text/plain")])
    return rows()


async def asgi(scope, receive, send):
    if scope["type"] != "http" or scope["path"] == "/broken":
        broken()
    await send({"type": "http.response.start", "status": 200, "headers": [(b"content-length", b"9")]})
    for row in rows():
        await send({"type": "http.response.body", "body": row, "more_body": True})
    await send({"type": "http.response.body"})


def make(name):
    if name.startswith("django"):
        from django.conf import settings
        from django.core.asgi import get_asgi_application
        from django.core.wsgi import get_wsgi_application
        from django.http import StreamingHttpResponse
        from django.urls import path

        body = rows if name == "django" else async_rows
        urls = path("books/<pk>", lambda request, pk: StreamingHttpResponse(body())), path("broken", broken)
        settings.configure(ROOT_URLCONF=type("Urls", (), {"urlpatterns": urls}), ALLOWED_HOSTS=["*"], SECRET_KEY="-")
        return get_wsgi_application() if name == "django" else get_asgi_application()
    if name in ("flask", "quart"):
        module = __import__(name)
        app = getattr(module, name.title())(name)
        app.get("/books/<pk>")(lambda pk: module.Response(rows() if name == "flask" else async_rows()))
        app.get("/broken")(broken)
    elif name == "starlette":
        from starlette.applications import Starlette
        from starlette.responses import StreamingResponse

        app = Starlette()
        app.add_route("/books/{pk}", lambda request: StreamingResponse(rows()))
        app.add_route("/broken", broken)
    elif name == "bottle":
        app = __import__(name).Bottle()
        app.get("/books/<pk>")(lambda pk: rows())
        app.get("/broken")(broken)
    elif name == "falcon":
        app = __import__(name).App()
        app.add_route("/books/{pk}", type("Books", (), {"on_get": lambda _, req, resp, pk: setattr(resp, "stream", rows())})())
        app.add_route("/broken", type("Broken", (), {"on_get": broken})())
    elif name == "pyramid":
        from pyramid.config import Configurator
        from pyramid.response import Response

        config = Configurator()
        for pattern, view in (("books/{pk}", lambda request: Response(app_iter=rows())), ("/broken", broken)):
            config.add_route(pattern, pattern)
            config.add_view(view, route_name=pattern)
        app = config.make_wsgi_app()
    elif name == "litestar":
        from litestar import Litestar, get
        from litestar.response import Stream

        async def books() -> Stream:
            return Stream(async_rows())

        async def fail() -> None:
            broken()

        app = Litestar([get("/books/{pk:int}")(books), get("/broken")(fail)])
    elif name == "tornado":
        from tornado.web import Application, RequestHandler

        class Books(RequestHandler):
            async def get(self, pk):
                for row in rows():
                    self.write(row)
                    await self.flush()

        app = Application([(r"/books/(\d+)", Books), ("/broken", type("Broken", (RequestHandler,), {"get": broken}))])
    elif name == "aiohttp":
        from aiohttp import web

        async def answer(request):
            return broken() if request.path == "/broken" else web.Response(body=async_rows())

        app, inner = web.Application(), web.Application()
        inner.router.add_get("/{pk}", answer)
        app.router.add_get("/broken", answer)
        app.add_subapp("/books", inner)
    else:
        app = globals()[name]
    return app


def serve(server, app, address):
    if server == "wsgiref":
        from wsgiref.simple_server import make_server

        make_server(*address, app).serve_forever()
    elif server == "werkzeug":
        from werkzeug.serving import make_server

        made = make_server(*address, app, threaded=True)
        assert made.app is app
        made.serve_forever()
    elif server == "gevent":
        from gevent.pywsgi import WSGIServer

        WSGIServer(address, app).serve_forever()
    elif server == "eventlet":
        import eventlet.wsgi

        eventlet.wsgi.server(eventlet.listen(address), app)
    elif server == "uvicorn":
        __import__(server).run(app, host=address[0], port=address[1])
    elif server == "aiohttp":
        __import__(server).web.run_app(app, host=address[0], port=address[1])
    else:
        from tornado.httpserver import HTTPServer
        from tornado.wsgi import WSGIContainer

        async def listen():
            HTTPServer(WSGIContainer(app) if app is wsgi else app).listen(*address[::-1])
            await asyncio.Event().wait()

        asyncio.run(listen())


if __name__ == "__main__":
    serve(sys.argv[1], make(sys.argv[2]), ("127.0.0.1", int(sys.argv[3])))
