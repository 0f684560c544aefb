"""A file that is opened is checked, viewed and removed alone."""

import json
import time

import pytest
from tests.support.paths import ROOT
from tests.support.queries import make_span
from tests.support.server import PATIENCE_S, running_server

import spanproof
from spanproof.serve.open_files import FILES_MAX, FOLDER, SAMPLE
from spanproof.serve.web import FILE_TYPE

pytestmark = pytest.mark.integration

JSON = "application/json"


def post(server, path, body=b""):
    status, answer = server.post(path, body, FILE_TYPE if body else JSON)
    return status, json.loads(answer)


def wait_for_findings(server, file):
    deadline = time.monotonic() + PATIENCE_S
    while True:
        answer = server.get_json(f"/files/{file['id']}/api/findings")
        if answer["status"]["checking"]["spans_checked"] == file["imported"]["spans"]:
            return answer["findings"]
        assert time.monotonic() < deadline
        time.sleep(0.05)


def test_the_sample_is_the_demo_of_the_shop():
    assert SAMPLE.read_bytes() == (ROOT / "examples/shop/recorded/demo.jsonl.gz").read_bytes()


@pytest.mark.extended
def test_a_file_is_checked_viewed_and_removed_alone(tmp_path):
    with running_server(tmp_path, "--quiet-time", "3600") as server:
        assert server.post("/v1/traces", make_span("own", 1, 1).SerializeToString())[0] == 200
        status, file = post(server, "/api/files/sample")
        assert (status, file["name"]) == (200, "sample shop")
        assert post(server, "/api/files/sample") == (200, file)
        assert server.get_json("/api/files") == {"files": [file]}
        below = f"/files/{file['id']}"

        findings = wait_for_findings(server, file)
        codes = {one.code for one in spanproof.check(SAMPLE, config=False).findings}
        assert {one["code"] for one in findings} == codes
        muting = f"{below}/api/findings/{findings[0]['fingerprint']}/state?state=muted"
        assert post(server, muting)[1]["state"] == "muted"
        assert server.get_json("/api/findings")["findings"] == []
        assert server.get_json("/api/services")["data"] == ["own"]
        assert "own" not in server.get_json(f"{below}/api/services")["data"]
        assert [server.get_json(f"{at}/api/status")["mode"] for at in ("", below)] == [
            "serve",
            "file",
        ]
        for path in ("/", "/static/style.css"):
            assert server.get(below + path) == server.get(path)
        assert server.request("GET", below)[1]["location"] == f"./{file['id']}/"
        assert len(spanproof.Recording(tmp_path).spans) == 1

        assert server.post(muting, b"", "text/plain")[0] == 415
        for foreign in ({"Host": "other.example"}, {"Origin": "http://other.example"}):
            assert server.get(f"{below}/api/status", foreign)[0] == 403

        assert post(server, f"/api{below}/close") == (200, {"files": []})
        assert list((tmp_path / FOLDER).iterdir()) == []
        assert post(server, f"/api{below}/close")[0] == 404
        for status, body in (server.get(f"{below}/api/status"), server.post(muting, b"", JSON)):
            assert (status, b"was closed" in body) == (404, True)
        assert server.request("GET", f"{below}/")[1]["location"] == "../../?closed"
        assert server.get_json("/api/status")["received"]["refused_requests"] == {}
    assert not any(code in line for code in codes for line in server.lines)


@pytest.mark.extended
def test_files_are_bounded_and_none_outlasts_its_server(tmp_path):
    content = make_span("web", 1, 1).SerializeToString()
    with running_server(tmp_path, "--no-check") as server:
        status, refusal = post(server, "/api/files?name=notes.txt", b"no telemetry")
        assert (status, "notes.txt" in refusal["error"]["message"]) == (400, True)
        assert not (tmp_path / FOLDER).exists()
        statuses = [post(server, "/api/files", content)[0] for _ in range(FILES_MAX + 1)]
        assert statuses == [200] * FILES_MAX + [409]
        server.process.kill()
    assert len(list((tmp_path / FOLDER).iterdir())) == FILES_MAX
    with running_server(tmp_path, "--no-check") as server:
        assert not (tmp_path / FOLDER).exists()
        assert post(server, "/api/files?name=a/b.pb", content)[1]["name"] == "b.pb"
    assert not (tmp_path / FOLDER).exists()
