"""Object storage, against moto's server on loopback with made-up credentials."""

from __future__ import annotations

import os
import pickle
import socket
from threading import Thread

import pytest
from tests.support.paths import OURS, ROOT
from tests.support.pieces import make_feed, read_in_pieces, read_whole

from spanproof import cli
from spanproof.errors import UsageError
from spanproof.formats import storage
from spanproof.formats.source import read_unpacked
from spanproof.recording.files import expand, read_files

pytestmark = [pytest.mark.integration, pytest.mark.kernels]

LOGIN = "dummy-key:dummy/secret@"
LINES = (OURS / "otel" / "synthetic" / "skew" / "no-skew.jsonl").read_bytes()
OBJECTS = {
    "day/.hidden/x.jsonl": LINES,
    "day/README.md": b"# Notes",
    "day/a.jsonl": LINES * 2,
    "day/b/c.pb.gz": (ROOT / "examples" / "shop" / "recorded" / "healthy.pb.gz").read_bytes(),
    "day/b.parquet": (OURS / "released" / "layout-2.parquet").read_bytes(),
    "days.jsonl": LINES,
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """(its endpoint, the ranges that were asked for, a local folder with the same files)."""
    moto = pytest.importorskip("moto.moto_server.werkzeug_app")
    from werkzeug.serving import WSGIRequestHandler, make_server
    from werkzeug.test import Client

    app, ranges = moto.create_backend_app("s3"), []
    folder, client = tmp_path_factory.mktemp("bucket"), Client(app)
    signed = {"Authorization": "AWS4-HMAC-SHA256 Credential=dummy/20260101/us-east-1/s3/x"}
    assert client.put("/traces", headers=signed).status_code == 200
    for key, content in OBJECTS.items():
        assert client.put(f"/traces/{key}", data=content, headers=signed).status_code == 200
        (folder / key).parent.mkdir(parents=True, exist_ok=True)
        (folder / key).write_bytes(content)

    class Handler(WSGIRequestHandler):
        def log_request(self, *_arguments):
            ranges.extend(self.headers.get_all("Range", []))

    http = make_server("127.0.0.1", 0, app, threaded=True, request_handler=Handler)
    (thread := Thread(target=http.serve_forever, args=(0.02,))).start()
    yield f"http://127.0.0.1:{http.port}", ranges, folder
    http.shutdown()
    thread.join()


@pytest.fixture
def endpoint(server, monkeypatch):
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    for name, value in {
        "ENDPOINT_URL": server[0],
        "ACCESS_KEY_ID": "dummy",
        "SECRET_ACCESS_KEY": "dummy",
        "REGION": "us-east-1",
        "EC2_METADATA_DISABLED": "true",
        "CONFIG_FILE": os.devnull,
        "SHARED_CREDENTIALS_FILE": os.devnull,
    }.items():
        monkeypatch.setenv(f"AWS_{name}", value)
    return server[0]


@pytest.fixture
def refusing():
    """An endpoint whose port is ours, and takes no connection."""
    with socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{held.getsockname()[1]}"


def test_a_local_file_is_no_uri(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "s3:").mkdir()
    (tmp_path / "s3:" / "a.jsonl").write_bytes(LINES)
    monkeypatch.setattr(storage, "_open_system", None)
    assert [reading.stored_bytes for reading in read_files("s3://a.jsonl")] == [len(LINES)]


def test_the_text_of_a_uri_has_no_secrets():
    uri = pickle.loads(pickle.dumps(storage.locate(f"s3://{LOGIN}bucket/a@b/?.pb?region=r")))
    assert (f"{uri}", repr(uri)) == ("s3://bucket/a@b/?.pb", "'s3://bucket/a@b/?.pb'")
    assert (uri.login, uri.query) == (LOGIN, "?region=r")


@pytest.mark.parametrize("login", ["key:12/secret@", "key:se@cret@"])
def test_no_part_of_a_secret_is_taken_for_the_bucket(login):
    uri = storage.locate(f"s3://{login}bucket/a@b")
    assert (f"{uri}", uri.login) == ("s3://bucket/a@b", login)


@pytest.mark.usefixtures("endpoint")
class TestServer:
    @pytest.mark.extended
    @pytest.mark.parametrize(
        "path", ["", "day", "day/", "days.jsonl", "day/*", "*/?.jsonl", "**/*.jsonl", "day/**"]
    )
    def test_names_lead_to_the_files_of_a_folder(self, path, server):
        local = [name.replace(str(server[2]), "") for name in expand(f"{server[2]}/{path}")]
        assert sorted(expand(f"s3://traces/{path}")) == sorted(f"s3://traces{n}" for n in local)

    @pytest.mark.extended
    def test_objects_are_read_as_files_are(self, server):
        local = read_whole(server[2] / "day")
        local["path"] = [name.replace(str(server[2]), "s3://traces") for name in local["path"]]
        assert read_whole("s3://traces/day") == local
        assert read_unpacked("s3://traces/days.jsonl") == LINES.decode()

    @pytest.mark.parametrize("name", ["a.jsonl", "b.parquet", "b/c.pb.gz"])
    def test_a_feed_fetches_ranges(self, name, server, monkeypatch):
        monkeypatch.setattr(storage, "_BLOCK", 2**13)
        uri, size = f"s3://{LOGIN}traces/day/{name}", len(OBJECTS[f"day/{name}"])
        whole = read_whole(uri)
        server[1].clear()
        assert read_in_pieces(uri, 2**14 if name == "a.jsonl" else 2**17) == whole
        ends = [[*map(int, asked.removeprefix("bytes=").split("-"))] for asked in server[1]]
        assert name != "a.jsonl" or max(last - first for first, last in ends) < size / 2
        assert "secret" not in make_feed(uri, 2**20).fingerprint

    def test_options_of_the_uri_come_first(self, endpoint, refusing, monkeypatch, capsys):
        monkeypatch.setenv("AWS_ENDPOINT_URL", refusing)
        uri = f"s3://{LOGIN}traces/days.jsonl?endpoint_override={endpoint}&region=us-east-1"
        assert cli.main(["check", uri, "--format", "json"]) == 0
        printed = "".join(capsys.readouterr())
        assert '"s3://traces/days.jsonl"' in printed
        assert "dummy" not in printed

    @pytest.mark.parametrize(
        ("path", "message"),
        [
            ("missing/a.pb", "no such bucket, folder or file"),
            ("traces/day/*.zst", "no files"),
            ("traces/days.jsonl?token=dummy", "unknown option 'token'"),
        ],
    )
    def test_what_is_not_there_is_named(self, path, message, capsys):
        assert cli.main(["info", f"s3://{LOGIN}{path}"]) == 2
        printed = "".join(capsys.readouterr())
        assert f"s3://{path.partition('?')[0]}: {message}" in printed
        assert "dummy" not in printed

    def test_an_object_that_was_replaced_since_the_listing_is_refused(self):
        uri = storage.Uri("s3://traces/days.jsonl", stamp=(len(LINES) - 1, 0))
        for read in (read_unpacked, storage.open_binary):
            with pytest.raises(UsageError, match="changed while it was read"):
                read(uri)

    @pytest.mark.extended
    def test_a_refused_connection_is_an_error(self, refusing):
        with pytest.raises(UsageError, match=r"(?s)s3://traces/day: .*connect.*endpoint"):
            read_files(f"s3://traces/day?endpoint_override={refusing}")
