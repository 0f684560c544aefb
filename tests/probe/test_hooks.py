"""Each hook against its real library. A program's `# calls:` say what each of its lines records."""

import sys

import pytest
from tests.support.spools import (
    CLIENT,
    CONSUMER,
    PRODUCER,
    PROGRAMS,
    SERVER,
    flatten,
    list_pythons,
    list_requests,
)

pytestmark = pytest.mark.integration

OLDEST = list_pythons("oldest")
with_oldest = pytest.mark.parametrize("python", OLDEST)


def find_names(spans, key):
    return {span[key] for span in spans if key in span}


@pytest.mark.parametrize("python", list_pythons("oldest", "newest"))
def test_django(probe, python):
    spans = probe.follow("with_django.py", also=["templates/django.html"], python=python)
    assert list_requests(spans) == [
        ("GET /relations", 200, None),
        ("GET /books", 200, None),
        ("GET /books/<pk>.html", 200, None),
        ("GET", 404, None),
        ("GET /later", 200, None),
        ("GET /broken", 500, "django.db.utils.OperationalError"),
    ]
    assert sum(not span["parentSpanId"] for span in spans) == 7  # and the script
    assert len(find_names(probe.read_calls("/books"), "spanproof.query.values_hash")) == 2


@with_oldest
def test_flask_and_sqlalchemy(probe, python):
    spans = probe.follow("with_sqlalchemy.py", also=["templates/jinja.html"], python=python)
    assert list_requests(spans) == [
        ("POST /books", 200, None),
        ("PUT /books", 200, None),
        ("GET /books", 200, None),
        ("GET /authors/<int:number>", 200, None),
        ("GET /pool", 500, "sqlalchemy.exc.OperationalError"),
        ("GET", 404, None),
    ]
    assert [call["name"] for call in probe.read_calls("/pool")] == ["BEGIN", "SELECT", "ROLLBACK"]


@with_oldest
def test_fastapi(probe, python):
    spans = probe.follow("with_fastapi.py", python=python)
    assert list_requests(spans) == [
        ("GET /orm/{number}", 200, None),
        ("GET /inner/driver", 200, None),
        ("GET /thread", 500, "sqlite3.OperationalError"),
        ("GET", 404, None),
    ]
    assert sum(not span["parentSpanId"] for span in spans) == 4


@pytest.mark.parametrize("python", list_pythons("oldest", "newest"))
def test_sqlite(probe, python):
    root, *calls = probe.follow("with_sqlite.py", python=python)
    assert root["name"] == "with_sqlite.py"
    assert find_names(calls, "parentSpanId") == {root["spanId"]}
    one, two, again = (c["spanproof.query.values_hash"] for c in calls if " x = " in str(c))
    assert one == again != two


@with_oldest
def test_postgres(probe, python, postgres_folder):
    spans = probe.follow("with_postgres.py", postgres_folder, python=python)
    assert find_names(spans, "db.system.name") == {"postgresql"}
    calls = probe.read_spans(CLIENT)
    assert {(call["db.namespace"], call["server.port"]) for call in calls} == {("postgres", "5432")}
    assert {call["server.address"] for call in calls} == {postgres_folder}
    assert len({call["spanproof.db.connection"] for call in calls}) == 6
    rows = {span.get("db.query.text"): span.get("db.response.returned_rows") for span in spans}
    assert rows["SELECT x, ? FROM t"] == "2"
    assert rows["SELECT x FROM t WHERE x = %s"] == "1"


@with_oldest
def test_mysql(probe, python, mysql_socket):
    spans = probe.follow("with_mysql.py", mysql_socket, python=python)
    assert "SELECT x FROM shop.t WHERE x IN (?, ?)" in find_names(spans, "db.query.text")
    last = {
        (span["db.namespace"], span["server.address"]) for span in spans if span["name"] == "DO"
    }
    assert last == {("shop", mysql_socket)}


@with_oldest
def test_redis_and_celery(probe, python, redis_socket):
    spans = probe.follow("with_redis.py", redis_socket, python=python)
    assert {"SET user:?:name ?", "GET user:?:name"} <= find_names(spans, "db.query.text")
    databases = {
        span["name"]: (span.get("db.namespace"), span.get("server.address")) for span in spans
    }
    assert (databases["SET"], databases["GET"]) == (("0", redis_socket), ("3", redis_socket))
    sent, tasks = probe.read_spans(PRODUCER), probe.read_spans(CONSUMER)
    assert [task["parentSpanId"] for task in tasks] == [one["spanId"] for one in sent]
    assert [task["messaging.message.id"] for task in tasks] == [
        one["messaging.message.id"] for one in sent
    ]
    assert [task.get("error.type") for task in tasks] == [None, "KeyError"]
    pushes = [span for span in spans if span["name"] == "RPUSH"]
    assert [push["parentSpanId"] for push in pushes] == [task["spanId"] for task in tasks]


@pytest.mark.parametrize(
    ("python", "httpx"),
    [
        *(pytest.param(*one.values, "httpx", id=one.id, marks=one.marks) for one in OLDEST),
        pytest.param(sys.executable, "httpx2", id="httpx2"),
    ],
)
def test_http_clients(probe, python, httpx):
    probe.follow("with_http.py", httpx, python=python)
    calls = {call["spanId"]: call for call in probe.read_spans(CLIENT)}
    requests = probe.read_spans(SERVER)
    assert len(requests) == 7
    for request in requests:
        call = calls.pop(request["parentSpanId"])
        url = f"http://127.0.0.1:{call['server.port']}{request['url.path']}"
        assert call["url.full"].partition("?")[0] == url
        assert call["http.response.status_code"] == request["http.response.status_code"]
        assert call["startTimeUnixNano"] < request["startTimeUnixNano"]
        assert request["endTimeUnixNano"] < call["endTimeUnixNano"]


def test_an_own_sdk_keeps_its_spans_and_gets_no_second_ones(probe):
    """The probe is told that port 9 is that of `dev`, so nothing is sent there."""
    spans = probe.follow("with_sdk.py", "http://127.0.0.1:9/v1/traces")
    names = {span["spanId"]: span["name"] for span in spans}
    assert [(span["name"], names.get(span["parentSpanId"])) for span in spans] == [
        ("GET /outer", None),
        ("ask", "GET /outer"),
        ("GET", "ask"),
        ("GET /inner", "GET"),
        ("connect", "GET /inner"),
        ("SELECT", "GET /inner"),
    ]
    assert spans[1]["user"] == "7"
    resource = probe.read_lines()[-1]["resourceSpans"][0]["resource"]
    assert flatten(resource["attributes"])["service.name"] == "own"
    assert probe.run(PROGRAMS / "with_sdk.py")[1] == f"{sorted(names.values())}\n"


def test_the_function_that_runs_between_calls_or_blocks_the_loop_is_named(probe):
    spans = probe.follow("with_waits.py")
    routes = {span["spanId"]: span["name"] for span in spans}
    sampled = {routes[s["parentSpanId"]]: s["name"] for s in spans if "spanproof.sampled" in s}
    assert sampled == {
        "GET /thread": "compute",
        "GET /import": "import",
        "GET /login": "hash password",
        "GET /paused": "debugger",
        "GET /blocking": "compute",
        "GET /awaiting": "awaiting",
    }
    blocking = [
        (span["name"], event["name"], flatten(event["attributes"])["code.function.name"])
        for span in spans
        for event in span.get("events", ())
    ]
    assert blocking == [("GET /blocking", "spanproof.blocked_loop", "compute")]
