"""The hash by which `dev` knows that a request was sent again with the same data."""

import os
import shutil
import subprocess
import sys
from contextlib import contextmanager
from io import BufferedReader, BytesIO

import pytest
from tests.support.bodies import BODIES, check_hashes, post
from tests.support.dev_runs import get
from tests.support.ports import reserve_port
from tests.support.spools import PROGRAMS, SERVER

from spanproof.probe import spool
from spanproof.probe.bodies import BODY_HASH, BYTES_MAX, QUERY_HASH, Body, hash_data
from spanproof.serve.dev import node
from spanproof.serve.dev.environment import add_probe
from spanproof.serve.dev.keys import share_key

NODE = """
require("node:http").createServer(async (request, response) => {
  let length = 0;
  if (request.url !== "/unread") for await (const chunk of request) length += chunk.length;
  response.end(String(length));
}).listen(process.argv[1], "127.0.0.1");
"""
GUNICORN = "-m gunicorn --no-control-socket reading_bodies:wsgi -b 127.0.0.1:{}"
SERVERS = "wsgiref wsgi", "werkzeug flask", "uvicorn starlette"
FURTHER = "wsgiref django", "tornado tornado", "aiohttp aiohttp", GUNICORN


@contextmanager
def serving(probe, words):
    share_key(probe.folder, None)
    environment = node.add_probe(add_probe(os.environ, words, probe.folder, []), None)
    port = reserve_port()
    command = [word.replace("{}", str(port)) for word in words]
    environment["PYTHONDONTWRITEBYTECODE"] = "1"
    with subprocess.Popen(command, cwd=PROGRAMS, env=environment) as server:
        try:
            get(server, port, "/")
            yield port
            get(server, port, "/")  # by now, the last request has ended
        finally:
            server.terminate()


def check_server(probe, words):
    with serving(probe, words) as port:
        assert [post(port, "/", body) for _, body in BODIES] == [str(len(b)) for _, b in BODIES]
        for query in ("code=1&csrf=a", "code=1&csrf=b", "code=2&csrf=a", "page=2"):
            post(port, f"/?{query}", "")
    posts = [one for one in probe.read_spans(SERVER) if one["http.request.method"] == "POST"]
    check_hashes(posts[: len(BODIES)])
    first, again, other, plain = (one.get(QUERY_HASH) for one in posts[len(BODIES) :])
    assert first == again != other
    assert plain is None
    assert probe.read_unseen() == []


@pytest.mark.parametrize(
    "server",
    [
        *(pytest.param(one, marks=pytest.mark.integration) for one in SERVERS),
        *(pytest.param(one, marks=pytest.mark.extended) for one in FURTHER),
    ],
)
def test_python_gives_the_same_data_the_same_hash(probe, server):
    words = server if server == GUNICORN else f"reading_bodies.py {server} {{}}"
    check_server(probe, [sys.executable, *words.split()])


@pytest.mark.integration
@pytest.mark.skipif(not shutil.which("node"), reason="needs Node")
def test_node_gives_the_same_data_the_same_hash(probe):
    check_server(probe, ["node", "-e", NODE, "{}"])


@pytest.mark.integration
@pytest.mark.skipif(not shutil.which("node"), reason="needs Node")
def test_node_tells_an_unread_body_from_one_that_is_too_long(probe):
    with serving(probe, ["node", "-e", NODE, "{}"]) as port:
        post(port, "/unread", "a")
        post(port, "/", "a" * (BYTES_MAX + 1))
    assert [one.get(BODY_HASH) for one in probe.read_spans(SERVER)][1:3] == ["unread", None]


@pytest.fixture
def _with_key(tmp_path, monkeypatch):
    share_key(tmp_path, None)
    monkeypatch.setattr(spool, "folder", str(tmp_path))


@pytest.mark.usefixtures("_with_key")
@pytest.mark.parametrize(
    ("size", "is_chunked", "read", "expected"),
    [
        (9, False, lambda _stream: None, "unread"),
        (9, False, lambda stream: stream.read(8), None),
        (9, False, lambda stream: (stream.read(8), stream.readinto(bytearray(5))), "hash"),
        (9, False, lambda stream: stream.readlines(), "hash"),
        (9, True, lambda stream: stream.read(9), None),
        (9, True, lambda stream: (stream.read(9), stream.read(9)), "hash"),
        (9, True, lambda stream: stream.read(), "hash"),
        (BYTES_MAX, False, lambda stream: stream.read(), "hash"),
        (BYTES_MAX + 1, False, lambda stream: stream.read(), None),
    ],
)
def test_only_a_whole_body_has_a_hash_and_its_stream_is_restored(size, is_chunked, read, expected):
    attributes, stream = {}, BufferedReader(BytesIO(b"a" * size))
    with Body(attributes, "" if is_chunked else size, is_chunked).follow_stream(stream):
        read(stream)
    assert attributes.get(BODY_HASH) == (hash_data(b"a" * size) if expected == "hash" else expected)
    assert vars(stream) == {}


def test_hashes_differ_between_runs_unless_the_user_keeps_the_key(tmp_path, monkeypatch):
    hashes, state = [], tmp_path / "state/shop"
    for run, kept in enumerate([None, None, state, state]):
        (folder := tmp_path / str(run)).mkdir()
        share_key(folder, kept)
        monkeypatch.setattr(spool, "folder", str(folder))
        hashes.append(hash_data(b"password=swordfish"))
    assert [*map(hashes.index, hashes)] == [0, 1, 2, 2]
    assert os.name != "posix" or (state / "key").stat().st_mode & 0o077 == 0
