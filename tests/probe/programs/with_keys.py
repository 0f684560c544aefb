"""Uses the keys in $KEYS wherever a span can get one. It leaves the probe's lines in `spooled`.

With `sdk`, it has a span of its own too. With `otlp`, it only posts spans, as Java's agent does.
"""

import http.server
import io
import json
import logging
import os
import sqlite3
import sys
import threading
import time
import urllib.request
from pathlib import Path
from wsgiref.handlers import SimpleHandler
from wsgiref.util import setup_testing_defaults

KEYS, MODE = json.loads(os.environ["KEYS"]), sys.argv[1]
PATH, QUERY = f"/reset/{KEYS['own path']}", f"state={KEYS['own query']}"
CALLS = [f"/hooks/{n}/{KEYS['path']}?appid={KEYS['query']}&q=Oslo" for n in range(12)]
ERROR = f"Invalid key {KEYS['message']}"
fetch = urllib.request.build_opener(urllib.request.ProxyHandler({})).open
spooled = Path("spooled").open("w")


class Outside(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response_only(204)
        self.end_headers()


def app(_environ, _start):
    for call in CALLS:
        fetch(f"http://127.0.0.1:{outside.server_port}{call}").close()
    key = KEYS["statement"]
    sqlite3.connect(":memory:").execute(f"SELECT 1 WHERE '{key}' = \"{key}\" /* {key} */")
    logging.getLogger("app").error("refused %s", KEYS["log"])
    if MODE == "sdk":
        own = {"http.request.header.x-partner": [KEYS["header"]], "http.target": PATH}
        provider.get_tracer("app").start_span(f"POST {PATH}", attributes=own).end()
    raise ValueError(ERROR)


def make_span(number, kind, values, start_ms, end_ms):
    pairs = [{"key": key, "value": {"stringValue": text}} for key, text in values.items()]
    return {
        "traceId": "ab" * 16,
        "spanId": f"{number:016x}",
        "parentSpanId": f"{1:016x}" if number > 1 else "",
        "name": "GET" if number > 1 else f"GET {PATH}",
        "kind": kind,
        "startTimeUnixNano": str(now + start_ms * 10**6),
        "endTimeUnixNano": str(now + end_ms * 10**6),
        "attributes": [{"key": "http.request.method", "value": {"stringValue": "GET"}}, *pairs],
    }


def post(signal, word, records):
    body = {f"resource{word}": [{f"scope{word}": [records]}]}
    url = f"{os.environ['OTEL_EXPORTER_OTLP_ENDPOINT']}/v1/{signal}"
    fetch(urllib.request.Request(url, json.dumps(body).encode(), {"Content-Type": "application/json"}))


if MODE == "otlp":
    now = time.time_ns() - 10**9
    served = {"url.path": PATH, "url.query": QUERY, "http.request.header.x-partner": KEYS["header"]}
    root = make_span(1, 2, served, 0, 300) | {"status": {"code": 2, "message": ERROR}}
    urls = ({"url.full": f"http://hooks{call}"} for call in CALLS)
    calls = [make_span(n + 2, 3, url, 20 * n, 20 * n + 19) for n, url in enumerate(urls)]
    post("traces", "Spans", {"spans": [root, *calls]})
    post("logs", "Logs", {"logRecords": [{"body": {"stringValue": f"refused {KEYS['log']}"}}]})
    sys.exit()

if MODE == "sdk":
    from opentelemetry.sdk.trace import TracerProvider

    provider = TracerProvider()
probe = sys.modules["_spanproof_probe.spool"]
write = probe._write
probe._write = lambda lines, path: (print(lines, file=spooled, flush=True), write(lines, path))[1]
logging.basicConfig(filename=os.devnull)
outside = http.server.HTTPServer(("127.0.0.1", 0), Outside)
threading.Thread(target=outside.serve_forever, daemon=True).start()
setup_testing_defaults(environ := {"PATH_INFO": PATH, "QUERY_STRING": QUERY})
SimpleHandler(None, io.BytesIO(), io.StringIO(), environ).run(app)
assert spooled.tell()
