"""A Collector's configuration, log and scrapes, written as the real one writes them."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

START = datetime(2027, 1, 1, tzinfo=UTC)
_SETTINGS = {
    "otlp": {"protocols": {"grpc": None}},
    "memory_limiter": {"check_interval": "1s", "limit_mib": 99},
}
_CONNECTORS = ("forward", "failover")


def config(*ways, telemetry=None, **settings):
    """Each way is "RECEIVERS > PROCESSORS > EXPORTERS"; `out_a=` has the settings of out/a.

    The exporter `out` is an otlp_grpc. The pipelines are traces, traces/1 and so on.
    """
    document = {"extensions": {"file_storage": None}}
    pipelines = {}
    for number, way in enumerate(ways):
        parts = (part.split() for part in f" {way} ".split(" > "))
        listed = dict(zip(("receivers", "processors", "exporters"), parts, strict=True))
        pipelines[f"traces/{number}" if number else "traces"] = {
            section: list(map(spell, names)) for section, names in listed.items()
        }
        for section, names in listed.items():
            for name in names:
                kind = name.partition("/")[0]
                body = {"endpoint": "a:1"} if kind == "out" else _SETTINGS.get(kind, {})
                own = document.setdefault("connectors" if kind in _CONNECTORS else section, {})
                own[spell(name)] = body | settings.get(name.replace("/", "_"), {})
    service = {"extensions": ["file_storage"], "pipelines": pipelines, "telemetry": telemetry}
    return json.dumps(document | {"service": service}, indent=1)


def spell(name):
    return name.replace("out", "otlp_grpc", 1) if name.startswith("out") else name


def scrape(*counts, accepted=100, refused=0, uptime=60, instance="one"):
    """Each count is (metric, component, value), and the metric's first word is the role."""
    counts = [*counts, *count_receiver("otlp", accepted, refused)]
    lines = [f"otelcol_process_uptime {uptime}"]
    for metric, name, n in counts:
        label = f'{metric.partition("_")[0]}="{spell(name)}"'
        has_signal = metric.endswith(("_items", "_size", "_capacity", "_requests"))
        more = ',data_type="traces"' if has_signal else ""
        lines.append(f"otelcol_{metric}{{{label}{more}}} {n}")
    lines.append(f'target_info{{service_instance_id="{instance}",service_version="0.165.0"}} 1')
    return "\n".join([*lines, ""])


def count_receiver(name, accepted, refused):
    return [("receiver_accepted_spans", name, accepted), ("receiver_refused_spans", name, refused)]


def exporter(sent=0, *, unsent=0, unqueued=0, queued=0, capacity=1000, name="out"):
    """The counts of one exporter; without a capacity it has no queue."""
    counts = [
        ("exporter_sent_spans", name, sent),
        ("exporter_in_flight_requests", name, min(queued, 1)),
    ]
    if capacity:
        counts += [
            ("exporter_queue_size", name, queued),
            ("exporter_queue_capacity", name, capacity),
        ]
    failed = {"exporter_send_failed_spans": unsent, "exporter_enqueue_failed_spans": unqueued}
    return [*counts, *((metric, name, n) for metric, n in failed.items() if n)]


def message(text, second=1, name="", role="exporter", level="error", instance="one", **fields):
    own = {
        "otelcol.component.id": spell(name),
        "otelcol.component.kind": role,
        "otelcol.signal": "traces",
    }
    resource = {"service.instance.id": instance, "service.version": "0.165.0"}
    time = (START + timedelta(seconds=second)).isoformat(timespec="milliseconds")
    head = {"level": level, "ts": time.replace("+00:00", "Z"), "caller": "a/b.go:1", "msg": text}
    return head | {"resource": resource} | (own if name else {}) | fields


def start(second=0, version="0.165.0", **more):
    begins = message("Starting otelcol...", second, level="info", Version=version, NumCPU=2, **more)
    return begins | {"caller": "service@v0.165.0/service.go:233"}


def stopping(second=70, **more):
    return message("Starting shutdown...", second, level="info", **more)


def stopped(second=71, **more):
    return message("Shutdown complete.", second, level="info", **more)


def dropped(n, error="not retryable error: Permanent error: no", second=1, name="out", **more):
    text = "Exporting failed. Dropping data."
    return message(text, second, name, error=error, dropped_items=n, **more)


def rejected(n, error="sending queue is full", second=1, name="out", **more):
    text = "Exporting failed. Rejecting data."
    return message(text, second, name, error=error, rejected_items=n, **more)


def unsent(error="sending queue is full", second=1):
    return message("Sender failed", second, "batch", "processor", "warn", error=error)


def retried(second=59, error="rpc error: code = Unavailable"):
    text = "Exporting failed. Will retry the request after interval."
    return message(text, second, "out", level="info", error=error)


def partial(n, second=1):
    return message("Partial success response", second, "out", level="warn", dropped_spans=n)


def as_text(one):
    fields = dict(one)
    head = [fields.pop(key) for key in ("ts", "level", "caller", "msg")]
    return "\t".join([*head, json.dumps(fields)])


def log(*messages, encode=as_text):
    return "".join(f"{encode(one)}\n" for one in messages)
