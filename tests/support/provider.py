"""A payment provider on this machine. The words in a path choose how it answers."""

import gzip
import json
import ssl
import subprocess
import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import urlsplit

from tests.support.ports import reserve_port

RECEIPT = "chKqzWvxJrtBnmPldGhs"  # no digit gives it away
TOKEN = "sk_4f9a1c77e2b05d38"  # what the application sends
LARGE_BYTES = 9 * 10**6


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with suppress(OSError):  # a client may hang up
            super().handle()

    def log_message(self, *_):
        pass

    def do_CONNECT(self):
        """It is its own proxy, and passes nothing on."""
        self.send_response(200)
        self.end_headers()
        with self.server.context.wrap_socket(self.connection, server_side=True) as inner:
            _Handler(inner, self.client_address, self.server)
        self.close_connection = True

    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        words = urlsplit(self.path).path.split("/")
        self.server.calls.append(f"{self.command} {'/'.join(words[:3])}")
        if "silent" in words:
            self.rfile.read()
            return
        body = bytes(LARGE_BYTES) if "large" in words else json.dumps({"id": RECEIPT}).encode()
        body = b"" if self.command == "PUT" else body  # as S3 does
        self.send_response(302 if "moved" in words else 404 if "missing" in words else 200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Location", "/v1/rates")
        if "gzip" in words:
            body = gzip.compress(body)
            self.send_header("Content-Encoding", "gzip")
        else:
            self.send_header("ETag", RECEIPT)
        if "chunked" in words:
            body = b"".join(b"%x\r\n%b\r\n" % (len(own), own) for own in (body[:9], body[9:], b""))
            self.send_header("Transfer-Encoding", "chunked")
        elif "closing" in words:
            self.send_header("Connection", "close")
        else:
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST  # noqa: N815 - the server looks for these names


@contextmanager
def providing(folder):
    """Yield the list of its calls, and the variables that `served_payments.py` needs."""
    key, certificate = folder / "provider.key", folder / "provider.pem"
    names = "subjectAltName=DNS:localhost,DNS:provider.invalid"
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=a"
    )
    files = "-keyout", key, "-out", certificate
    subprocess.run([*command.split(), "-addext", names, *files], check=True, capture_output=True)
    context, calls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
    context.load_cert_chain(certificate, key)
    plain, secure = servers = [ThreadingHTTPServer(("127.0.0.1", 0), _Handler) for _ in range(2)]
    secure.socket = context.wrap_socket(secure.socket, server_side=True)
    for server in servers:
        server.context, server.calls = context, calls
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
    variables = {
        "PLAIN": f"http://127.0.0.1:{plain.server_port}",
        "SECURE": f"https://localhost:{secure.server_port}",
        "CLOSED": f"http://127.0.0.1:{reserve_port()}",
        "CERTIFICATE": str(certificate),
        "TOKEN": TOKEN,
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    try:
        yield calls, variables
    finally:
        for server in servers:
            server.shutdown()
            server.server_close()
