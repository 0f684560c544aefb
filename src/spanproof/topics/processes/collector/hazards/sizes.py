"""Requests and records above a size limit.

In core: config/configgrpc, config/confighttp, processor/batchprocessor and
exporter/exporterhelper/internal/queuebatch. In contrib: pkg/stanza and each exporter.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from spanproof.topics.processes.collector.catalogue import DROPS_RECORD_ALONE_SINCE, SIGNALS, SINCE
from spanproof.topics.processes.collector.configuration import Component
from spanproof.topics.processes.collector.hazards.hazard import Hazard
from spanproof.topics.processes.collector.limits import BATCH_ITEMS, batch_sizer
from spanproof.topics.processes.collector.nodes import Node
from spanproof.topics.processes.collector.releases import NEWEST, is_before, needing, version

_MIB: Final = 1 << 20
_KAFKA_BYTES: Final = 1_000_000
_HEADROOM: Final = 0.75  # of a limit; a batch is measured as protobuf, without any framing
_JSON_SHARE: Final = 0.25  # the same for JSON, whose size the Collector does not measure
_RECORD_BYTES: Final = 512  # a batch that leaves less for each item is likely to be too large
_ENCODINGS: Final = (("encoding",), *((signal, "encoding") for signal in SIGNALS))


class _Server(NamedTuple):
    """How the Collector's receivers limit a request."""

    key: str
    unit: int
    default: int
    assumed: str  # why the default counts for an unknown backend


_SERVERS: Final = {
    "grpc": _Server("max_recv_msg_size_mib", _MIB, 4, "the default of gRPC servers"),
    "http": _Server(
        "max_request_body_size", 1, 20 * _MIB, "a Collector's default; proxies often allow less"
    ),
}


class _Limit(NamedTuple):
    size: float  # in bytes; NaN if a variable sets it
    whose: str
    setting: str
    shown: bool  # whether the input shows it

    def __str__(self) -> str:
        return self.whose if math.isnan(self.size) else f"{_bytes(self.size)} ({self.whose})"


def of_receiver(one: Component) -> Iterator[Hazard]:
    body, hint = one.body, "raise max_log_size above the longest record"
    if one.facts.type == "otlp":
        served = [name for name in _SERVERS if name in body.at("protocols").fields]
        limits = (_Limit(_accepted(one, p), f"{p}.{_SERVERS[p].key}", "", True) for p in served)
        what = f"rejects a request above {' or '.join(map(str, limits))}, and clients drop it"
        if served:
            hint = "raise the limit, or make the clients' batches smaller"
            yield Hazard(one, "oversized", "fail", what, hint, common=True)
    elif one.facts.type == "file_log":
        verb = "truncates" if body.at("max_log_size_behavior").word == "truncate" else "splits"
        what = f"{verb} a record above {_log_size(body)}"
        common = body.fields.keys().isdisjoint(("max_log_size", "multiline"))
        yield Hazard(one, "oversized", "other", what, hint, common)
    elif one.facts.type == "tcp_log" or (one.facts.type == "syslog" and "tcp" in body.fields):
        server = body.fields.get("tcp", body)
        verb = "truncates" if server.at("one_log_per_packet").is_true else "ends a connection at"
        yield Hazard(one, "oversized", "discard", f"{verb} a line above {_log_size(server)}", hint)


def of_exporter(
    one: Component,
    earlier: Sequence[Component],
    target: Component | None,
    signals: Collection[str] = (),
) -> Iterator[Hazard]:
    """`earlier` is what its data has passed, nearest first; `target` is the gateway's receiver."""
    if one.facts.type == "splunk_hec":  # it splits requests itself
        keys = "max_event_size (5 MiB by default) or its signal's max_content_length (2 MiB)"
        hint = "raise both, or shorten values with truncate_all in a transform processor"
        yield Hazard(one, "oversized", "fail", f"cannot send an event above {keys}", hint)
    if not (limit := _limit(one, target)):
        return
    if (most := find_batch_bytes(one.body)) and not (_sends_json(one) or most > limit.size):
        batch = _Limit(most, "sending_queue.batch.max_size", "", shown=True)
        what = f"cannot split a record above {batch}, and drops it{_others_dropped(one, signals)}"
        hint = "shorten values with truncate_all in a transform processor"
        yield Hazard(one, "oversized", "fail", what, hint)
        return
    why, particular = _growth(one, earlier, limit)
    if why or limit.shown:
        what = f"cannot deliver a request above {limit}, and no retry helps" + (why and f"; {why}")
        common = not (particular or limit.shown)
        yield Hazard(one, "oversized", "fail", what, _staying_below(one, limit), common)


def _others_dropped(exporter: Component, signals: Collection[str]) -> str:
    """The end of a sentence: whether a record that is too large takes others with it."""
    since = [DROPS_RECORD_ALONE_SINCE.get(signal) for signal in signals]
    if None in since:
        return f" (for metrics with the rest of its batch, also in {version(NEWEST)})"
    if is_before(exporter.release, last := max(filter(None, since), default=0)):
        return f" with the rest of its batch (before {version(last)})"
    return ""


def _staying_below(exporter: Component, limit: _Limit) -> str:
    room, raising = _room(exporter, limit), f"raise {limit.setting}"
    is_cut = 0 < find_batch_bytes(exporter.body) <= room
    if exporter.queue and not is_cut:  # without a queue, the advice would turn one on
        key = "protocol.otlp.sending_queue.batch" if exporter.nested else "sending_queue.batch"
        size = "BYTES" if math.isnan(room) else int(room)
        least = "min_size: 0, " if _needs_lower_minimum(exporter, room) else ""
        needs = needing(SINCE["batch_has_defaults"], exporter.release)
        return f"set {key}: {{sizer: bytes, {least}max_size: {size}}}{needs}, or {raising}"
    if exporter.holds_caller:  # a batch processor before it could hang: see shutdown.py
        return f"{raising}, or send fewer items at once"
    return f"{raising}, or send fewer items at once (send_batch_max_size in a batch processor)"


def _needs_lower_minimum(exporter: Component, room: float) -> bool:
    """Whether the Collector would refuse the batch's min_size once that counts bytes."""
    assert exporter.queue
    path = ("protocol", "otlp", "sending_queue") if exporter.nested else ("sending_queue",)
    least = exporter.body.at(*path, "batch", "min_size").number(BATCH_ITEMS)
    return least > room or (exporter.queue.sizer == "bytes" and least > exporter.queue.size)


def batch_room(exporter: Component, target: Component | None) -> int:
    """The bytes of a batch that stays below the backend's limit; 0 if that is not known."""
    limit = _limit(exporter, target)
    return int(_room(exporter, limit)) if limit and 0 < limit.size < math.inf else 0


def _room(exporter: Component, limit: _Limit) -> float:
    return limit.size * (_JSON_SHARE if _sends_json(exporter) else _HEADROOM)


def _sends_json(exporter: Component) -> bool:
    return any("json" in exporter.body.at(*path).word for path in _ENCODINGS)


def _limit(exporter: Component, target: Component | None) -> _Limit | None:
    if exporter.facts.type == "kafka":
        key = "producer.max_message_bytes"
        size = exporter.body.at(*key.split(".")).number(_KAFKA_BYTES)
        return _Limit(size, key, f"{key} and the topic's max.message.bytes", shown=True)
    if not (server := _SERVERS.get(protocol := exporter.facts.protocol)):
        return None
    if not target:
        setting = f"the backend's limit ({server.key} in a Collector)"
        return _Limit(server.default * server.unit, server.assumed, setting, shown=False)
    setting, shown = f"{server.key} of {target}", bool(_written(target, protocol).value)
    return _Limit(_accepted(target, protocol), setting, setting, shown)


def _growth(exporter: Component, earlier: Sequence[Component], limit: _Limit) -> tuple[str, bool]:
    """Why a request can be that large, and whether that is particular to this file."""
    if most := find_batch_bytes(exporter.body):
        return f"its sending_queue.batch allows {_bytes(most)}, counted as protobuf", True
    if "batch" in exporter.body.at("sending_queue").fields:
        return "its sending_queue.batch has no max_size in bytes", True
    for one in earlier:
        if one.batch and one.batch.most == math.inf:
            why = f"{one.name} has no send_batch_max_size, and send_batch_size is no limit"
            return why, "send_batch_size" in one.body.fields
        if one.batch and one.batch.most > 0 and limit.size > 0:
            items, each = one.batch.most, _bytes(limit.size // one.batch.most)
            why = f"the {items:,.0f} items of {one.name} reach that at {each} each"
            return why, items * _RECORD_BYTES > limit.size
        if one.behaviour in ("scrape", "hold", "aggregate"):
            return f"{one.name} does not limit the bytes that it sends at once", False
        for protocol in _SERVERS:
            if _written(one, protocol).value and (size := _accepted(one, protocol)) > limit.size:
                return f"{one} accepts {_bytes(size)}", True
    return "", False


def _written(receiver: Component, protocol: str) -> Node:
    return receiver.body.at("protocols", protocol, _SERVERS[protocol].key)


def _accepted(receiver: Component, protocol: str) -> float:
    server = _SERVERS[protocol]
    return (_written(receiver, protocol).number(0) or server.default) * server.unit


def find_batch_bytes(exporter: Node) -> float:
    """The size to which the exporter cuts its requests; 0 if it does not count bytes."""
    inner = exporter.at("protocol", "otlp", "sending_queue")  # of a load balancer
    queue = inner if "batch" in inner.fields else exporter.at("sending_queue")
    cuts = batch_sizer(queue) == "bytes" and queue.at("enabled").word.lower() != "false"
    return queue.at("batch", "max_size").number(0) if cuts else 0


def _log_size(settings: Node) -> str:
    return f"max_log_size ({settings.at('max_log_size').word or '1MiB'})"


def _bytes(size: float) -> str:
    return f"{size / _MIB:,.0f} MiB" if size and size % _MIB == 0 else f"{size:,.0f} bytes"
