"""Requests under any server and framework: their routes, their streamed bodies and their ends."""

import os
import shutil
import signal
import socket
import subprocess
from contextlib import closing, suppress
from http.client import HTTPConnection

import pytest
from tests.support.pythons import SECONDS_MAX
from tests.support.spools import (
    CLIENT,
    PROGRAMS,
    SERVER,
    WATCHED,
    find_python,
    list_pythons,
    list_requests,
)

from spanproof.serve.dev.environment import add_probe

pytestmark = pytest.mark.integration

PYTHONS = {one.id: one for one in list_pythons("oldest", "newest")}
PYTHONS["readme"] = find_python("newest", pytest.mark.integration)  # it promises these
ADDRESS = "127.0.0.1:{port}"
GUNICORN = f"-m gunicorn --no-control-socket -b {ADDRESS}"
GRANIAN = "-m granian --host 127.0.0.1 --port {port} --interface"
SERVERS = [  # the Pythons that have it, its command, and the route's parameter
    ("locked oldest", "wsgiref wsgi", "{id}"),
    ("locked oldest newest", "wsgiref django", "<pk>"),
    ("locked oldest", "werkzeug wsgi", "{id}"),
    ("locked oldest", "werkzeug flask", "<pk>"),
    ("locked oldest", "tornado tornado", "<id>"),
    ("locked oldest", "tornado wsgi", "{id}"),
    ("locked oldest", "aiohttp aiohttp", "{pk}"),
    ("locked", "gevent wsgi", "{id}"),
    ("locked newest", "uvicorn asgi", "{id}"),
    ("locked", "uvicorn starlette", "{pk}"),
    ("locked newest", "uvicorn django-asgi", "<pk>"),
    ("locked", f"{GUNICORN} shop:wsgi", "{id}"),
    ("newest", f"{GUNICORN} --threads 2 shop:wsgi", "{id}"),
    ("newest", f"{GUNICORN} -k asgi shop:asgi", "{id}"),
    ("newest", f"-m waitress --listen={ADDRESS} shop:wsgi", "{id}"),
    ("newest", f"-m cheroot --bind {ADDRESS} shop:wsgi", "{id}"),
    ("newest", f"-m hypercorn -b {ADDRESS} shop:asgi", "{id}"),
    ("newest", f"-m hypercorn -b {ADDRESS} shop:wsgi", "{id}"),
    ("newest", "-m daphne -b 127.0.0.1 -p {port} shop:asgi", "{id}"),
    ("newest", f"{GRANIAN} asginl shop:asgi", "{id}"),
    ("newest", f"{GRANIAN} wsgi shop:wsgi", "{id}"),
    ("newest", "eventlet wsgi", "{id}"),
    ("readme", "wsgiref bottle", "<pk>"),
    ("readme", "wsgiref falcon", "{pk}"),
    ("readme", "wsgiref pyramid", "{pk}"),
    ("readme", "uvicorn litestar", "{pk}"),
    ("readme", "uvicorn quart", "<pk>"),
]


def spread(rows):
    """A case for each Python of each row."""
    return [
        pytest.param(
            *PYTHONS[name].values, *rest, id=f"{name} {rest[0]}", marks=PYTHONS[name].marks
        )
        for names, *rest in rows
        for name in names.split()
    ]


@pytest.fixture(autouse=True)
def _copy_program(tmp_path):
    shutil.copy(PROGRAMS / "any_framework.py", tmp_path / "shop.py")


def get(server, port, path):
    """Waits for the server to listen."""
    while True:
        with closing(HTTPConnection("127.0.0.1", port, timeout=SECONDS_MAX)) as client:
            with suppress(ConnectionRefusedError):
                client.request("GET", path, headers={"Host": "localhost"})
                return (response := client.getresponse()).status, response.read()
            with suppress(subprocess.TimeoutExpired):
                pytest.fail(f"the server ended with status {server.wait(0.05)}")


@pytest.mark.parametrize(("python", "command", "parameter"), spread(SERVERS))
def test_a_request_is_whole_once_its_client_has_the_answer(
    probe, python, command, parameter, tmp_path, capfd
):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
    words = (
        (command if command[0] == "-" else f"shop.py {command} {port}").format(port=port).split()
    )
    environment = add_probe(os.environ | WATCHED, [python], probe.folder, [])
    # Tornado's container never answers if the application raises.
    failures = [] if command == "tornado wsgi" else [("GET /broken", 500)]
    with subprocess.Popen(
        [python, *words], cwd=tmp_path, env=environment, process_group=0
    ) as server:
        try:
            assert not failures or get(server, port, "/broken")[0] == 500
            assert get(server, port, "/books/7") == (200, b"rowrowrow")
        finally:
            os.killpg(server.pid, signal.SIGKILL)
    requests, calls = probe.read_spans(SERVER), probe.read_calls(f"/books/{parameter}")
    assert [one[:2] for one in list_requests(requests)] == [
        *failures,
        (f"GET /books/{parameter}", 200),
    ]
    assert requests[-1]["url.path"] == "/books/7"
    assert [call["endTimeUnixNano"] < requests[-1]["endTimeUnixNano"] for call in calls] == [
        True
    ] * 3
    assert not any("spanproof.unfinished" in request for request in requests)
    assert probe.read_unseen() == []
    assert "the probe called" not in capfd.readouterr().err


CLIENTS = {
    "Django": "shop.make('django'); import django.test as t; t.Client().get(URL).getvalue()",
    "Django, unread": "shop.make('django'); import django.test; r = django.test.Client().get(URL)",
    "Django, async": """shop.make('django-asgi'); import django.test
async def read():
    return [row async for row in await django.test.AsyncClient().get(URL)]
asyncio.run(read())""",
    "Flask": "r = shop.make('flask').test_client().get(URL); r.data",
    "Flask, unread": "r = shop.make('flask').test_client().get(URL)",
    "Flask, called": """import werkzeug.test
list(shop.make('flask')(werkzeug.test.create_environ(URL), lambda *_: None))""",
    "HTTPX": """import httpx
httpx.Client(transport=httpx.WSGITransport(shop.wsgi)).get('http://a' + URL)""",
    "Starlette": "import starlette.testclient as t; t.TestClient(shop.asgi).get(URL)",
    "WebTest": "import webtest; webtest.TestApp(shop.wsgi).get(URL)",
}


@pytest.mark.extended
@pytest.mark.parametrize(
    ("python", "client"),
    spread(("newest" if name == "WebTest" else "locked oldest", name) for name in CLIENTS),
)
def test_a_test_may_read_a_streamed_body_or_leave_it(probe, python, client):
    source = f"import asyncio, os, shop\nURL = '/books/7'\n{CLIENTS[client]}\nos._exit(0)"
    assert probe.run("-c", source, python=python, **WATCHED) == (0, "", "")
    request, *calls = probe.read_spans(SERVER) + probe.read_spans(CLIENT)
    assert request["name"] in ("GET /books/<pk>", "GET /books/{id}")
    assert "spanproof.unfinished" not in request
    n_calls = {"Django, unread": 0, "Flask, unread": 1}.get(client, 3)
    assert [call["parentSpanId"] for call in calls] == [request["spanId"]] * n_calls


@pytest.mark.extended
@pytest.mark.parametrize("client", ["Django, unread", "Flask, unread"])
@pytest.mark.parametrize(("then", "state"), [("", "running"), ("del r", "ended")])
def test_a_request_ends_when_a_test_drops_its_unread_response(probe, client, then, state):
    source = f"import gc, os, shop\nURL = '/books/7'\n{CLIENTS[client]}\n{then}\ngc.collect()"
    assert probe.run("-c", f"{source}\nos._exit(0)") == (0, "", "")
    [request] = probe.read_spans(SERVER)
    lines = [line for line in probe.read_lines() if line.get("span") == request["spanId"]]
    assert lines[-1]["state"] == state


@pytest.mark.extended
@pytest.mark.parametrize("client", ["Django", "Flask"])
@pytest.mark.parametrize(
    ("ending", "error"),
    [("raise KeyError", "KeyError"), ("raise KeyboardInterrupt", None), ("os._exit(1)", None)],
)
def test_a_body_that_breaks_off_fails_its_request_or_leaves_it_unfinished(
    probe, client, ending, error
):
    rows = f"def rows(rows=shop.rows):\n    yield from rows()\n    {ending}\nshop.rows = rows"
    assert probe.run("-c", f"import os, shop\nURL = '/books/7'\n{rows}\n{CLIENTS[client]}")[0]
    [request] = probe.read_spans(SERVER)
    assert list_requests([request]) == [("GET /books/<pk>", 200, error)]
    assert ("spanproof.unfinished" in request) == (error is None)
    assert len(probe.read_calls("/books/<pk>")) == 3


@pytest.mark.extended
@pytest.mark.parametrize("python", PYTHONS.values())
@pytest.mark.parametrize("protocol", ["wsgi", "streamed", "asgi"])
@pytest.mark.parametrize("how", ["signals", "anywhere"])
def test_a_request_stays_unfinished_if_a_second_signal_interrupts_the_probe(
    probe, python, protocol, how
):
    status, n_requests, errors = probe.run(
        PROGRAMS / "interrupted.py", protocol, how, python=python
    )
    assert (status, errors, probe.read_unseen()) == (0, "", [])
    *cut_short, whole = probe.read_spans(SERVER)
    assert len(cut_short) == int(n_requests) >= (10 if how == "anywhere" else 1)
    assert [span["url.path"] for span in cut_short if "spanproof.unfinished" not in span] == []
    assert "spanproof.unfinished" not in whole
    assert [span["url.path"] for span in (*cut_short, whole) if span["parentSpanId"]] == []


ROUTERS = """
import fastapi, shop
from fastapi.testclient import TestClient
from starlette.middleware.wsgi import WSGIMiddleware

app, tenant = fastapi.FastAPI(), fastapi.FastAPI()
api, items = fastapi.APIRouter(), fastapi.APIRouter()
items.get("/")(lambda: 1)
items.get("/{pk:int}")(lambda: 1)
api.include_router(items, prefix="/books")
api.include_router(items, prefix="/users/{user}")
for owner in (app, tenant):
    owner.include_router(api, prefix="/api")
tenant.mount("/old/{year}", WSGIMiddleware(shop.make("flask")))
app.mount("/tenants/{tenant}", tenant)
app.mount("/plain/{name}", shop.asgi)
for path in __import__("sys").argv[1:]:
    TestClient(app).get(path)
"""


@pytest.mark.extended
@pytest.mark.parametrize("python", PYTHONS.values())
def test_a_route_is_whole_through_routers_and_mounts(probe, python):
    names = {
        "/api/books/": "GET /api/books/",
        "/api/users/ann/": "GET /api/users/{user}/",
        "/tenants/acme/api/books/7": "GET /tenants/{tenant}/api/books/{pk:int}",
        "/tenants/acme/old/last/books/7": "GET /tenants/{tenant}/old/{year}/books/<pk>",
        "/plain/a/v2/0f3a-11/7.json": "GET /plain/{name}/v2/{id}/{id}",
        "/nothing": "GET",
    }
    assert probe.run("-Wignore", "-c", ROUTERS, *names, python=python) == (0, "", "")
    assert {span["url.path"]: span["name"] for span in probe.read_spans(SERVER)} == names
