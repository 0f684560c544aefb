"""Receives what the SDKs export, and keeps it as the Collector's file exporter would write it."""

import base64
import json
import os
import re
import sys
from pathlib import Path

from flask import Flask, Response, request
from google.protobuf import json_format
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData
from opentelemetry.proto.trace.v1.trace_pb2 import TracesData

ROOT = Path(__file__).resolve().parents[2]
SIGNALS = {"traces": TracesData, "metrics": MetricsData, "logs": LogsData}
ID = re.compile(r'("(?:traceId|spanId|parentSpanId)":")([^"]*)')

app = Flask("collector")
lines: list[str] = []
messages: list[bytes] = []
zipkin_spans: list[object] = []


def redacted(text: str) -> str:
    """JSON without this machine's folders, which stand in stack traces."""
    folders = {str(ROOT), *(path for path in sys.path if len(Path(path).parts) > 2)}
    for folder in sorted(folders, key=len, reverse=True):
        text = re.sub(rf'("|\\n){re.escape(json.dumps(folder + os.sep)[1:-1])}', r"\1", text)
    return text


@app.post("/v1/<any(traces, metrics, logs):signal>")
def otlp(signal: str) -> Response:
    kind = SIGNALS[signal]
    fields = json_format.MessageToDict(kind.FromString(request.data), use_integers_for_enums=True)
    text = redacted(json.dumps(fields, separators=(",", ":")))
    # OTLP/JSON is protobuf's JSON, except that ids are hex.
    lines.append(ID.sub(lambda found: found[1] + base64.b64decode(found[2]).hex(), text) + "\n")
    message = json_format.Parse(text, kind()).SerializeToString()
    messages.append(len(message).to_bytes(4, "big") + message)
    return Response(mimetype="application/x-protobuf")


@app.post("/api/v2/spans")
def zipkin() -> tuple[str, int]:
    zipkin_spans.extend(json.loads(redacted(request.get_data(as_text=True))))
    return "", 202
