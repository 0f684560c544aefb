"""`interrupted.py PROTOCOL HOW`: ends requests by a signal, and interrupts the probe once more.

With "signals", the second interruption is a signal that arrived with the first, as in a worker of
gunicorn at Ctrl-C. With "anywhere", request N is interrupted when the probe enters its Nth function
after the signal. The last request is a whole one. Prints how many were cut short.
"""

import asyncio
import ctypes
import gc
import inspect
import itertools
import signal
import sys

import httpx

PROTOCOL, HOW = sys.argv[1:]
PROBE = "/spanproof/probe/"
SIGNALS = [signal.SIGINT, signal.SIGQUIT][: 2 if HOW == "signals" else 1]
SECOND = signal.SIGQUIT


def handle(path):
    if path == "/whole":
        return
    entries = itertools.count(1)

    def interrupt(frame, _event, _argument):
        if sys.version_info < (3, 11) and frame.f_code.co_flags & inspect.CO_GENERATOR:
            return  # an error here would skip its `finally`, unlike that of a signal handler
        if PROBE in frame.f_code.co_filename and next(entries) == int(path[1:]):
            sys.exit(SECOND)

    sys.settrace(interrupt if HOW == "anywhere" else None)
    list(map(ctypes.CDLL(None)["raise"], SIGNALS))  # all in C, so no handler runs in between
    while True:
        pass


def wsgi(environ, start):
    handle(environ["PATH_INFO"])
    start("200 OK", [])
    return []


def streamed(environ, start):
    start("200 OK", [])
    yield b"a"
    handle(environ["PATH_INFO"])


async def asgi(scope, _receive, send):
    handle(scope["path"])
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body"})


async def get(path):
    """Returns the last signal that reached the program."""
    request = httpx.Request("GET", f"http://shop{path}")
    try:
        if PROTOCOL == "asgi":
            await httpx.ASGITransport(asgi).handle_async_request(request)
        else:
            httpx.WSGITransport(globals()[PROTOCOL]).handle_request(request).read()
    except SystemExit as error:
        sys.settrace(None)
        return error.code


async def main():
    for number in SIGNALS:
        signal.signal(number, lambda number, _frame: sys.exit(number))
    for n_requests in itertools.count(1):
        if await get(f"/{n_requests}") != SECOND or HOW == "signals":
            break
    await get("/whole")
    print(n_requests)


gc.disable()  # the probe must clean up without it
asyncio.run(main())
