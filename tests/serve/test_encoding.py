"""Answers are compressed as the client allows, and the page's files are sent only once."""

import gzip

import pyarrow as pa
import pytest
from tests.support.doors import open_doors

from spanproof.serve.encoding import encode_response
from spanproof.serve.web import Response

SMALL, LARGE = 2_000, 1 << 20


@pytest.mark.parametrize(
    ("accepted", "size", "coding"),
    [
        ("gzip, deflate, br, zstd", SMALL, "gzip"),
        ("gzip, deflate, br, zstd", LARGE, "zstd"),
        ("zstd;q=0, GZIP ; q=0.01", LARGE, "gzip"),
        ("*", LARGE, "gzip"),
        ("*, gzip; q=0.000", SMALL, None),
        ("br, identity", SMALL, None),
        ("", SMALL, None),
        ("gzip", 100, None),
    ],
)
def test_the_coding_is_one_that_the_client_allows(accepted, size, coding):
    plain = Response(200, "application/json", b"1" * size)
    answer = encode_response(plain, {"accept-encoding": accepted})
    headers = dict(answer.headers)
    assert (headers.get("content-encoding"), "vary" in headers) == (coding, size >= SMALL)
    body = pa.decompress(answer.body, size, coding, asbytes=True) if coding else answer.body
    assert body == plain.body


@pytest.mark.integration
def test_a_file_of_the_page_is_sent_only_if_the_client_lacks_it():
    with open_doors(site=None) as doors:
        plain = doors.ask("GET", "/static/style.css")
        packed = doors.ask("GET", "/static/style.css", Accept_Encoding="gzip")
        assert gzip.decompress(packed.body) == plain.body
        assert packed.body[4:8] == bytes(4)  # no time, so the bytes are always the same
        tag = packed.headers["etag"]
        again = doors.ask("GET", "/static/style.css", If_None_Match=f'"old", {tag}')
        assert (again.status, again.body, again.headers["content-length"]) == (304, b"", None)
        assert (again.headers["etag"], again.headers["cache-control"]) == (tag, "no-cache")
        assert doors.ask("GET", "/static/main.js", If_None_Match=tag).status == 200
