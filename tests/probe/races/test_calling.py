"""`dev --races` answers outside calls from the real request, for each client."""

import os
import re
import sys
from pathlib import Path

import pytest
import sqlalchemy
from tests.support.provider import LARGE_BYTES, RECEIPT, TOKEN, providing
from tests.support.race_sessions import PROGRAMS

pytestmark = pytest.mark.integration

FLASK = "-m", "flask", "run", "--port"
OUTPUTS = "--data", "run", "--also", "html=report.html"
BEFORE = ["GET /v1/silent", "GET /v1/large", "GET /v1/moved", "GET /v1/rates"]
CALLS = {  # by route; the last one charges
    "by_http_client": ["POST /v1/http"],
    "by_urllib": ["GET /v1/missing", "POST /v1/urllib"],
    "by_requests": [*BEFORE, "POST /v1/requests"],
    "by_proxy": ["GET /v1/rates", "POST /v1/proxy"],
    "by_botocore": ["PUT /bucket/botocore"],
    "by_httpx": [*BEFORE, "POST /v1/httpx"],
    "by_httpx_two": [*BEFORE, "POST /v1/httpx2"],
    "by_async_httpx": ["POST /v1/async"],
    "by_aiohttp": [*BEFORE, "GET /v1/closing", "POST /v1/aiohttp"],
}


@pytest.fixture
def provider(tmp_path):
    with providing(tmp_path) as (calls, variables):
        yield calls, variables | {"FLASK_APP": "served_payments"}


def find_line(text):
    lines = (PROGRAMS / "served_payments.py").read_text().splitlines()
    return next(n for n, line in enumerate(lines, 1) if text in line)


def pay(session, routes):
    for route in routes:
        assert (session.send(f"/{route}/1"), session.text) == (200, RECEIPT), route


def assert_charged_twice(session, found, routes):
    assert not re.findall(".*(?:not raced|not be raced).*", session.out)
    by_route = {operation.split("/")[1]: one for (_code, operation), one in found.items()}
    assert by_route.keys() == {*routes}, session.out
    for route in routes:
        method, path = CALLS[route][-1].replace("httpx2", "…").split()
        assert re.search(rf"{method} [\w.:]+{path}", by_route[route]["message"]), route


def assert_no_token(session, folder):
    files = [path for path in folder.rglob("*") if path.is_file() and path.name != "orders.db"]
    assert {"report.json", "report.html"} < {path.name for path in files}
    texts = {path: path.read_bytes() for path in files}
    texts["output"] = (session.out + session.err).encode()
    for token in (TOKEN, RECEIPT):
        assert not [name for name, text in texts.items() if token.encode() in text]


@pytest.mark.parametrize(
    ("age", "routes"),
    [
        ("", [*CALLS]),
        pytest.param(
            "OLDEST",
            ["by_urllib", "by_requests", "by_httpx", "by_async_httpx", "by_aiohttp"],
            marks=pytest.mark.extended,
        ),
        pytest.param("NEWEST", ["by_urllib", "by_httpx_two"], marks=pytest.mark.extended),
    ],
)
def test_each_client_proves_a_double_charge_and_nothing_leaves(
    dev, provider, tmp_path, age, routes
):
    """Python 3.9 cannot copy SQLite."""
    python = os.environ.get(f"SPANPROOF_{age}_LIBRARIES") if age else sys.executable
    if not python:
        pytest.skip("`.ci/run` installs the oldest and the newest libraries")
    (calls, variables), driver = provider, "psycopg2" if age == "OLDEST" else "sqlite"
    if age == "NEWEST":  # those libraries lack it
        (installed := tmp_path / "site-packages").mkdir()
        (installed / "sqlalchemy").symlink_to(Path(sqlalchemy.__file__).parent)
        variables["PYTHONPATH"] = str(installed)
    with dev(python, *FLASK, driver=driver, options=OUTPUTS, **variables) as session:
        assert {session.send(f"/{route}", "GET") for route in routes} == {200}
        pay(session, routes)
        found = session.end()
    assert sorted(calls) == sorted([call for route in routes for call in CALLS[route]] * 2)
    assert_charged_twice(session, found, routes)
    assert "TypeError" not in session.out
    assert_no_token(session, tmp_path)


@pytest.mark.extended
def test_clients_of_the_lifespan_work_on_the_loop_of_a_replay(dev, provider):
    (calls, variables), routes = provider, ["by_aiohttp", "by_async_httpx"]
    command = sys.executable, "-m", "uvicorn", "served_payments:api", "--port"
    with dev(*command, **variables) as session:
        pay(session, routes)
        found = session.end()
    assert sorted(calls[2:]) == sorted(call for route in routes for call in CALLS[route])
    assert_charged_twice(session, found, routes)
    line = find_line("asyncio.gather")  # the task of the call runs only the client's code
    assert re.search(rf"POST localhost/v1/async.*served_payments.py:{line}", session.out)


@pytest.mark.extended
def test_keys_telemetry_and_what_cannot_be_answered(dev, provider, tmp_path):
    calls, variables = provider
    with dev(sys.executable, *FLASK, options=OUTPUTS, **variables) as session:
        pay(session, ["with_one_key", "with_random_key", "with_other_call"])
        assert session.send("/with_telemetry/1") == 200
        assert (session.send("/with_too_much/1"), session.text) == (200, str(LARGE_BYTES))
        assert session.send("/receipts") == 302
        found = {operation.split("/")[1]: str(one) for (_, operation), one in session.end().items()}
    paths = "one", "random", "usual", "metrics", "large", "receipts"
    assert [call.rpartition("/")[2] for call in calls] == [*paths]
    assert {*re.findall(r"/v1/(\w+) is sent 2 times", session.out)} == {"random"}
    assert "call POST" in found["with_one_key"]
    assert "/v1/metrics" not in found["with_telemetry"]
    assert "receipts.receipt (id 1) has a wrong value, which is not shown" in found["receipts"]
    other, large = re.findall(r"was not raced: (it calls [^;\n]*)", session.check["reason"])
    assert re.match(r"it calls POST [\d.:]+/v1/other/…, which no real request", other)
    assert f"served_payments.py:{find_line('with urllib.request.urlopen(request) as')}" in other
    assert "the limits are 200 calls and 8 MB" in large
    assert_no_token(session, tmp_path)


@pytest.mark.extended
def test_the_mocks_of_a_suite_go_on_working(dev, provider):
    calls, variables = provider
    command = sys.executable, "-m", "pytest", "served_payments.py"
    with dev(*command, is_server=False, **variables) as session:
        [finding] = session.read_report().values()
    assert (session.process.returncode, calls) == (0, ["POST /v1/mocks"])
    assert "/v1/mocks" in finding["message"]


@pytest.mark.extended
@pytest.mark.parametrize("client", ["httpx", "aiohttp", "urllib3", "celery.app.base"])
def test_a_client_may_be_the_first_import_of_the_program(dev, client):
    """Each imports `http.client` or another hooked module before its own classes exist."""
    with dev(sys.executable, "-c", f"import {client}", is_server=False) as session:
        output = "".join(session.process.communicate())
    assert "the hook for" not in output
