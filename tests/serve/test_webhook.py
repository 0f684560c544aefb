"""The webhook against a local receiver."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from queue import Queue

import pytest

from spanproof.errors import UsageError
from spanproof.serve.announcing import format_line
from spanproof.serve.faults.findings import StoredFinding
from spanproof.serve.webhook import Webhook

pytestmark = pytest.mark.integration

FINDING = StoredFinding("f", "status.origin", "note", "<!channel> & co", "", [], 1, 1, 1, [], False)


@pytest.fixture
def receiver(monkeypatch):
    """It answers with its `statuses` in turn, and puts each path and body into `posts`."""
    monkeypatch.setenv("no_proxy", "*")

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            server.posts.put((self.path, self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(server.statuses.pop(0))
            self.send_header("Location", "/elsewhere")
            self.end_headers()

        def log_message(self, *_arguments):
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.posts, server.url = Queue(), f"http://127.0.0.1:{server.server_port}/secret"
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


def test_a_finding_is_posted_again_until_it_is_accepted(receiver):
    receiver.statuses, warnings = [503, 429, 200], []
    webhook = Webhook(receiver.url, warnings.append, pauses=(0, 0, 0))
    webhook.send(format_line(FINDING), FINDING)
    [(path, body)] = {receiver.posts.get(timeout=60) for _ in range(3)}
    webhook.close()
    assert (path, warnings, receiver.posts.qsize()) == ("/secret", [], 0)
    assert json.loads(body)["text"] == "note status.origin: &lt;!channel&gt; &amp; co"
    assert json.loads(body)["finding"]["message"] == FINDING.message


@pytest.mark.parametrize("statuses", [[404], [302], [500, 500]])
def test_a_failure_is_reported_without_the_url(receiver, statuses):
    receiver.statuses, warnings = list(statuses), Queue()
    webhook = Webhook(receiver.url, warnings.put, pauses=(0,))
    webhook.send(format_line(FINDING), FINDING)
    assert warnings.get(timeout=60) == (
        f"the webhook did not get status.origin: it answered with status {statuses[0]}"
    )
    webhook.close()
    assert receiver.posts.qsize() == len(statuses)


@pytest.mark.parametrize(
    "url", ["file:///secret", "secret", "http://a:secret@b/", "http://[secret"]
)
def test_only_web_addresses_are_accepted(url):
    with pytest.raises(UsageError) as raised:
        Webhook(url, print)
    assert "secret" not in str(raised.value)
