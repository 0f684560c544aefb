"""`spanproof serve` as a process of its own, on free ports of 127.0.0.1."""

import http.client
import json
import os
import re
import subprocess
import sys
import threading
from contextlib import closing, contextmanager
from queue import Queue

PATIENCE_S = 120
SERVE = [sys.executable, "-m", "spanproof", "serve"]


def clean_environment():
    """Without the variables by which the machine would redirect an exporter or the server."""
    names = ("OTEL_", "SPANPROOF_TOKEN", "SPANPROOF_WEBHOOK")
    kept = {k: v for k, v in os.environ.items() if not k.startswith(names)}
    return kept | {"no_proxy": "*", "NO_PROXY": "*"}


class RunningServer:
    """`lines` is what it has printed so far, on both streams."""

    def __init__(self, process):
        self.process, self.lines, self._unread = process, [], Queue()
        self.reader = threading.Thread(target=self._read_output, daemon=True)
        self.reader.start()
        self.http = int(self.wait_for_line(r"OTLP_ENDPOINT=\S+:(\d+)")[1])
        self.grpc = int(self.wait_for_line(r"gRPC: +\S+:(\d+)")[1])

    def _read_output(self):
        for line in self.process.stdout:
            self.lines.append(line)
            self._unread.put(line)
        self._unread.put(None)

    def wait_for_line(self, pattern):
        """The match in the next line of output that has one."""
        while (line := self._unread.get(timeout=PATIENCE_S)) is not None:
            if found := re.search(pattern, line):
                return found
        raise AssertionError(f"the server ended without {pattern!r}:\n{''.join(self.lines)}")

    def request(self, method, path, body=None, headers=None):
        """The status, the headers and the body of the answer."""
        connection = http.client.HTTPConnection("127.0.0.1", self.http, timeout=PATIENCE_S)
        with closing(connection):
            connection.request(method, path, body, headers or {})
            answer = connection.getresponse()
            return answer.status, answer.headers, answer.read()

    def get(self, path, headers=None):
        """The status and the body of the answer."""
        return self.request("GET", path, None, headers)[::2]

    def post(self, path, body, content_type="application/x-protobuf"):
        """The status and the body of the answer."""
        return self.request("POST", path, body, {"Content-Type": content_type})[::2]

    def get_json(self, path):
        status, body = self.get(path)
        assert status == 200, body
        return json.loads(body)


@contextmanager
def running_server(directory, *options, environment=None, **popen):
    addresses = ["--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0"]
    with subprocess.Popen(
        [*SERVE, "--data", str(directory), *addresses, *options],
        env=clean_environment() | (environment or {}),
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        **popen,
    ) as process:
        server = None
        try:
            yield (server := RunningServer(process))
        finally:
            process.terminate()
            try:
                process.wait(PATIENCE_S)
            finally:
                process.kill()
            if server:
                server.reader.join(PATIENCE_S)
