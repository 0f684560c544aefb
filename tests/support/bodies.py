"""Bodies for the probes of all languages. Those with the same name are the same request again."""

from contextlib import closing
from http.client import HTTPConnection

from tests.support.server import PATIENCE_S


def _write_parts(boundary, token, count):
    head = f'--{boundary}\r\nContent-Disposition: form-data; name="'
    return f'{head}_csrf"\r\n\r\n{token}\r\n{head}count"\r\n\r\n{count}\r\n--{boundary}--\r\n'


BODIES = [
    ("form", "csrfmiddlewaretoken=one&count=0&password=swordfish"),
    ("form", "csrfmiddlewaretoken=another%2B&count=0&password=swordfish"),
    ("other form", "csrfmiddlewaretoken=one&count=1&password=swordfish"),
    ("other password", "csrfmiddlewaretoken=one&count=0&password=marlin"),
    ("JSON", '{"xsrfToken": "one", "count": 0}'),
    ("JSON", '{"xsrfToken": "another", "count": 0}'),
    ("other JSON", '{"xsrfToken": "one", "count": 1}'),
    ("parts", _write_parts("--one", "one", 0)),
    ("parts", _write_parts("--another", "another", 0)),
    ("other parts", _write_parts("--one", "one", 1)),
    ("long", "a" * 200_000),
    ("other end", "a" * 199_999 + "b"),
    ("none", ""),
]


def post(port, path, body):
    """Return the answer's text."""
    with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as client:
        client.request("POST", path, body, {"Content-Type": "application/octet-stream"})
        return client.getresponse().read().decode()


def check_hashes(requests):
    """They are the spans of `BODIES`, in that order."""
    names = [name for name, _body in BODIES]
    hashes = [request["spanproof.request.body_hash"] for request in requests]
    assert [*map(hashes.index, hashes)] == [*map(names.index, names)]
    assert [*map(len, hashes[:-1]), hashes[-1]] == [16] * (len(names) - 1) + ["none"]
    assert "swordfish" not in repr(requests)
