"""The log records and metrics of a recording of the shop, for the rounds of `shop_spans`."""

from __future__ import annotations

import gzip
import json
from base64 import b64encode
from collections.abc import Iterator
from copy import deepcopy
from operator import add
from pathlib import Path

import numpy as np
from google.protobuf.json_format import ParseDict
from opentelemetry.proto.logs.v1.logs_pb2 import LogsData
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData
from shop_spans import _ID_STEP, ROUND_NS

_ROUNDS_PER_EXPORT = 9  # of metrics: about a minute, as in the SDKs


class ShopSignals:
    """Each round has the recorded log records. Metrics grow by each service's last export."""

    def __init__(self, recorded: Path) -> None:
        with gzip.open(recorded, "rt", encoding="utf-8") as lines:
            requests = [*map(json.loads, lines)]
        logs = [group for one in requests for group in one.get("resourceLogs", ())]
        last = {
            json.dumps(group["resource"]): group
            for one in requests
            for group in one.get("resourceMetrics", ())
        }
        self._logs = _parse({"resourceLogs": logs}, LogsData())
        self._metrics = _parse({"resourceMetrics": [*last.values()]}, MetricsData())
        self._first_points = [deepcopy(point) for _metric, point in _list_points(self._metrics)]
        self._n_rounds = 0

    def make_requests(self, n_rounds: int) -> Iterator[tuple[str, bytes]]:
        """(signal, request), until there have been that many rounds."""
        while self._n_rounds < n_rounds:
            rounds = range(self._n_rounds, min(self._n_rounds + _ROUNDS_PER_EXPORT, n_rounds))
            yield "logs", b"".join(self._take_logs() for _ in rounds)
            yield "metrics", self._take_metrics(len(rounds))
            self._n_rounds = rounds.stop

    def _take_logs(self) -> bytes:
        request = self._logs.SerializeToString()
        for scope in (one for group in self._logs.resource_logs for one in group.scope_logs):
            for record in scope.log_records:
                record.time_unix_nano += ROUND_NS
                record.observed_time_unix_nano += ROUND_NS
                record.trace_id, record.span_id = map(_step, (record.trace_id, record.span_id))
        return request

    def _take_metrics(self, n_rounds: int) -> bytes:
        request = self._metrics.SerializeToString()
        for (metric, point), first in zip(
            _list_points(self._metrics), self._first_points, strict=True
        ):
            point.time_unix_nano += n_rounds * ROUND_NS
            if metric.HasField("histogram"):
                point.count, point.sum = point.count + first.count, point.sum + first.sum
                point.bucket_counts[:] = [*map(add, point.bucket_counts, first.bucket_counts)]
            elif metric.sum.is_monotonic:
                field = point.WhichOneof("value")
                setattr(point, field, getattr(point, field) + getattr(first, field))
        return request


def _list_points(message: MetricsData) -> Iterator[tuple]:
    """Each with its metric."""
    for scope in (one for group in message.resource_metrics for one in group.scope_metrics):
        for metric in scope.metrics:
            for point in getattr(metric, metric.WhichOneof("data")).data_points:
                yield metric, point


def _parse(document: dict, message):
    """OTLP's JSON has ids in hex, and that of protobuf in Base64."""

    def convert(fields: dict) -> dict:
        ids = {key: bytes.fromhex(fields[key]) for key in ("traceId", "spanId") if key in fields}
        return fields | {key: b64encode(raw).decode() for key, raw in ids.items()}

    return ParseDict(json.loads(json.dumps(document), object_hook=convert), message)


def _step(raw: bytes) -> bytes:
    """The id in the next round."""
    return (np.frombuffer(raw, "<u8") + np.uint64(_ID_STEP)).tobytes()
