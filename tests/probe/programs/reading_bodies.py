"""Answers with the length of the body: SERVER APPLICATION PORT"""

import sys

from any_framework import serve


def wsgi(environ, start):
    stream, length = environ["wsgi.input"], int(environ.get("CONTENT_LENGTH") or 0)
    assert "spanproof" not in type(stream).__module__
    first = stream.readline(min(length, 3))
    start("200 OK", [])
    return [b"%d" % len(first + stream.read(length - len(first)))]


def make(name):
    if name == "flask":
        import flask

        app = flask.Flask(name)
        app.post("/")(lambda: str(len(flask.request.get_data())))
    elif name == "django":
        from django.conf import settings
        from django.core.wsgi import get_wsgi_application
        from django.http import HttpResponse
        from django.urls import path

        urls = [path("", lambda request: HttpResponse(len(request.body)))]
        settings.configure(ROOT_URLCONF=type("Urls", (), {"urlpatterns": urls}), ALLOWED_HOSTS=["*"], SECRET_KEY="-")
        app = get_wsgi_application()
    elif name == "starlette":
        from starlette.applications import Starlette
        from starlette.responses import Response

        async def answer(request):
            return Response(str(len(await request.body())))

        app = Starlette()
        app.add_route("/", answer, ["POST"])
    elif name == "tornado":
        from tornado.web import Application, RequestHandler

        class Handler(RequestHandler):
            def post(self):
                self.write(str(len(self.request.body)))

        app = Application([("/", Handler)])
    elif name == "aiohttp":
        from aiohttp import web

        async def answer(request):
            return web.Response(text=str(len(await request.read())))

        app = web.Application()
        app.router.add_post("/", answer)
    else:
        app = wsgi
    return app


if __name__ == "__main__":
    serve(sys.argv[1], make(sys.argv[2]), ("127.0.0.1", int(sys.argv[3])))
