"""Answers are compressed as the client allows, and the page's files are sent only once."""

import gzip

import pytest
from starlette.responses import Response
from tests.support.doors import list_own_routes, open_doors
from tests.support.sites import Site

from spanproof.serve.api.openapi import add_openapi
from spanproof.serve.routing import Answer, Route


@pytest.mark.parametrize(
    ("accepted", "size", "coding"),
    [
        ("gzip, deflate, br, zstd", 1000, "gzip"),
        ("gzip, deflate, br, zstd", 1 << 20, "gzip"),
        ("gzip", 999, None),
        ("zstd;q=0, gzip ; q=0.01", 1000, "gzip"),
        ("gzip;q=0, br;q=0.5", 1000, None),
        ("*, gzip; q=0.000", 1000, None),
        ("br, identity", 1000, None),
        ("", 1000, None),
    ],
)
def test_the_coding_is_one_that_the_client_allows(accepted, size, coding):
    site = Site([Route("/", lambda _request: Response(b"1" * size), "", Answer("", None))])
    answer = site.ask("GET", "/", accept_encoding=accepted)
    assert answer.headers.get("content-encoding") == coding
    assert (gzip.decompress(answer.body) if coding else answer.body) == b"1" * size
    assert not coding or answer.headers["vary"] == "Accept-Encoding"


def test_compression_leaves_no_mark_on_a_later_answer():
    site = Site(add_openapi(list_own_routes()))
    packed = site.ask("GET", "/api/openapi.json", accept_encoding="gzip")
    plain = site.ask("GET", "/api/openapi.json")
    assert (plain.body, plain.headers.get("content-encoding")) == (
        gzip.decompress(packed.body),
        None,
    )


@pytest.mark.integration
def test_a_file_of_the_page_is_sent_only_if_the_client_lacks_it():
    with open_doors(routes=list_own_routes()) as doors:
        plain = doors.ask("GET", "/static/style.css")
        packed = doors.ask("GET", "/static/style.css", Accept_Encoding="gzip")
        assert gzip.decompress(packed.body) == plain.body
        assert packed.body[4:8] == bytes(4)  # no time, so the bytes are always the same
        tag = packed.headers["etag"]
        again = doors.ask("GET", "/static/style.css", If_None_Match=f'"old", {tag}')
        assert (again.status, again.body, again.headers["content-length"]) == (304, b"", None)
        assert (again.headers["etag"], again.headers["cache-control"]) == (tag, "no-cache")
        assert doors.ask("GET", "/static/main.js", If_None_Match=tag).status == 200
