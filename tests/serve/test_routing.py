"""The table of routes: dispatch, errors, the OpenAPI document, and the guard of every POST."""

import json
import re
from dataclasses import replace

import msgspec
import pytest
from tests.support.doors import HOME, open_doors
from tests.support.sites import Site

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.formats.store.retention import Retention
from spanproof.serve.access import Access, parse_address
from spanproof.serve.api.openapi import describe_api
from spanproof.serve.api.schemas import TEXT, list_of
from spanproof.serve.protocol import Limits
from spanproof.serve.routing import Answer, Parameter, Route
from spanproof.serve.server import Server, ServerOptions
from spanproof.serve.web import json_response

FRIEND = "http://localhost:3000"
FORMS = ("application/x-www-form-urlencoded", "multipart/form-data; boundary=x", "text/plain")


class Note(msgspec.Struct):
    text: str


def echo_parts(request):
    return json_response([request.method, request.path_params])


NOTE = Route(
    "/api/logs/{id}/note",
    echo_parts,
    "Read a note",
    Answer("Its lines.", list_of(Note)),
    parameters=[Parameter("id", TEXT), Parameter("text", TEXT)],
)
WRITE = replace(NOTE, method="POST")


@pytest.fixture(scope="module")
def routes(tmp_path_factory):
    """The table of a real server."""
    address = parse_address(f"{HOME}:0")
    options = ServerOptions(
        directory=tmp_path_factory.mktemp("routes") / "store",
        http=address,
        grpc=address,
        access=Access(),
        limits=Limits(),
        retention=Retention(),
        segment_bytes=1 << 20,
        judging=None,
    )
    with Server(options, print, print) as server:
        return server.routes


@pytest.mark.integration
def test_every_route_that_writes_is_guarded(routes):
    calls = []

    def record(request):
        calls.append(request["path"])
        return json_response({})

    posts = [replace(each, handler=record) for each in (*routes, WRITE) if each.method == "POST"]
    assert "/api/import" in [each.path for each in posts]
    access = Access(token="secret", allowed_origins=[FRIEND])
    with open_doors(access, posts) as doors:
        for route in posts:
            path = re.sub(r"\{\w+\}", "1", route.path)
            right = {"Content_Type": route.media_types[0], "Authorization": "Bearer secret"}

            def send(method="POST", path=path, right=right, **headers):
                given = {k: v for k, v in (right | headers).items() if v is not None}
                return doors.ask(method, path, b"", **given).status

            own = f"http://{HOME}:{doors.http.port}"
            assert send(Authorization=None) == 401
            assert send(Host="other.example") == 403
            assert {send(Origin=other) for other in ("http://other.example", "null")} == {403}
            for site in ("cross-site", "same-site"):
                assert send(Sec_Fetch_Site=site) == send(Sec_Fetch_Site=site, Origin=own) == 403
            for media_type in (*FORMS, "text/plain; application/json", None):
                assert send(Content_Type=media_type) == 415
            assert {send(method) for method in ("GET", "HEAD", "PUT", "OPTIONS")} == {405}
            assert send("OPTIONS", Origin="http://other.example") == 403
            assert calls == []
            assert send() == send(Origin=own, Sec_Fetch_Site="same-origin") == 200
            assert send(Origin=FRIEND, Sec_Fetch_Site="cross-site") == 200
            assert calls == [path] * 3
            calls.clear()
        assert (doors.receiver.counts.refused, doors.lines) == ({}, [])


@pytest.mark.integration
def test_the_document_has_every_route_but_the_files_of_the_page(routes):
    document = json.loads(Site(routes).ask("GET", "/api/openapi.json").body)
    described = {(path, method) for path, own in document["paths"].items() for method in own}
    served = {(each.openapi_path, each.method.lower()) for each in routes}
    pages = ("/", "/files/{id}")
    assert len(served) == len(routes)
    assert all(path in pages or path.startswith("/static/") for path, _ in served - described)
    names = set(re.findall(r'"#/components/schemas/(.*?)"', json.dumps(document)))
    assert {"ViewHits", "Status"} < names <= set(document["components"]["schemas"])


def test_a_type_within_a_schema_becomes_a_component():
    document = describe_api([NOTE, WRITE])
    get, post = document["paths"][NOTE.path].values()
    schema = get["responses"]["200"]["content"]["application/json"]["schema"]
    assert schema == list_of({"$ref": "#/components/schemas/Note"})
    assert document["components"]["schemas"]["Note"]["required"] == ["text"]
    assert [each["in"] for each in get["parameters"]] == ["path", "query"]
    assert set(post["responses"]) - set(get["responses"]) == {"415"}


def test_a_path_gives_its_parts_and_names_its_methods():
    site = Site([NOTE, WRITE])
    for method in ("GET", "POST"):
        answer = site.ask(method, "/api/logs/a%2Fb/note")
        assert json.loads(answer.body) == [method, {"id": "a/b"}]
    assert site.ask("GET", "/api/logs/a/b/note").status == 404
    refusal = site.ask("PUT", "/api/logs/a/note")
    assert (refusal.status, refusal.headers["allow"]) == (405, "GET, HEAD, POST")
    assert site.ask("GET", "/api/logs/a/note/").status == 404  # and no redirect


@pytest.mark.parametrize(("ignores", "status"), [(False, 400), (True, 200)])
def test_unknown_parameters(ignores, status):
    site = Site([replace(NOTE, ignores_unknown=ignores)])
    queries = [{"text": "a"}, {"id": "1"}, {"txet": ""}]
    answers = [site.ask("GET", "/api/logs/1/note", query) for query in queries]
    assert [each.status for each in answers] == [200, status, status]


@pytest.mark.parametrize(("names", "known"), [((), "none"), (("q", "text"), "q, text")])
def test_the_refusal_of_a_parameter_names_the_known_ones(names, known):
    route = replace(NOTE, path="/note", parameters=[Parameter(name, TEXT) for name in names])
    error = json.loads(Site([route]).ask("GET", "/note", {"txet": "a"}).body)["error"]
    assert error["message"] == f'the parameter "txet" is not supported; this path takes {known}'


@pytest.mark.integration
def test_only_the_page_and_jaegers_api_ignore_unknown_parameters(routes):
    lenient = re.compile(r"/$|/(static|files)/|/api/(v3|traces|services|operations|dependencies)")
    site = Site([replace(route, handler=echo_parts) for route in routes])
    for route in routes:
        answer = site.ask(route.method, re.sub(r"\{.*?\}", "1", route.path), {"txet": "a"})
        assert answer.status == (200 if lenient.match(route.path) else 400), route.path


@pytest.mark.parametrize(
    ("error", "path", "status"),
    [
        (UsageError("the cause"), "/api/logs/1/note", 400),
        (UsageError("the cause"), "/plain", 500),
        (LimitError("the cause"), "/plain", 413),
        (TraceError("the cause"), "/plain", 500),
        (OSError(5, "the cause"), "/plain", 500),
    ],
)
def test_an_exception_becomes_an_error_with_its_cause(error, path, status):
    def fail(_request):
        raise error

    site = Site([replace(NOTE, handler=fail), Route("/plain", fail, "", NOTE.answer)])
    answer = site.ask("GET", path)
    assert (answer.status, b"the cause" in answer.body) == (status, True)
