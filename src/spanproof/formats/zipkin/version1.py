"""A span of Zipkin's first JSON format → one or two of the second.

Version 1 says a span's kind, times and host by annotations (`cs`, `cr`, `sr`, `ss`, `ms`, `mr`),
and both halves of a call may be one object. Refuses to know OTLP.

Source: Zipkin API v1 (zipkin-api.yaml), and what Zipkin's `V1SpanConverter` makes of it.
"""

from __future__ import annotations

from typing import Any, Final

from spanproof.formats.json_values import Fields, each, integer_of, object_of, text_of

_HALVES: Final = (  # kind, the annotations of its start and its end, the address of its peer
    ("CLIENT", "cs", "cr", "sa"),
    ("SERVER", "sr", "ss", "ca"),
    ("PRODUCER", "ms", "ws", "ma"),
    ("CONSUMER", "wr", "mr", "ma"),
)
_TELLING: Final = frozenset({"cs", "cr", "sr", "ss", "ms", "mr"})
_ADDRESSES: Final = frozenset({"sa", "ca", "ma"})
_OWN: Final = frozenset({"annotations", "binaryAnnotations", "timestamp", "duration"})


def is_version1(fields: Fields) -> bool:
    """Whether a span is of the first version."""
    if "binaryAnnotations" in fields:
        return True
    annotations = fields.get("annotations")
    return type(annotations) is list and any(
        type(annotation) is dict and "endpoint" in annotation for annotation in annotations
    )


def halves(fields: Fields) -> list[Fields]:
    """The span as version 2 has it; of two halves, the second is `shared`."""
    annotations = each(fields, "annotations", _checked)
    binary = each(fields, "binaryAnnotations", _checked)
    core = {said["value"]: said for said in annotations if type(said.get("value")) is str}
    addresses = {
        said["key"]: said["endpoint"]
        for said in binary
        if said["key"] in _ADDRESSES and said.get("value") in (True, "true", "1")
    }
    common = {key: value for key, value in fields.items() if key not in _OWN}
    spans, used = [], set()
    for kind, begin, end, peer in _HALVES:
        if _TELLING & {begin, end} & core.keys():
            spans.append(common | _half(kind, core.get(begin), core.get(end), addresses.get(peer)))
            used |= {begin, end} if begin in core else {end} & {"mr"}
    if not spans:
        endpoints = (
            said["endpoint"] for said in annotations + binary if said["key"] not in addresses
        )
        local = next(filter(None, endpoints), None) or addresses.get("ca")
        spans = [common | {"localEndpoint": local, "remoteEndpoint": addresses.get("sa")}]
    for key in ("timestamp", "duration"):  # they are those of who began the span
        if fields.get(key):
            spans[0][key] = fields[key]
    for span in spans[1:]:
        span["shared"] = True
    for said in annotations:
        if text_of(said, "value") not in used:
            event = {"timestamp": said["timestamp"], "value": said.get("value")}
            _owner(spans, said).setdefault("annotations", []).append(event)
    for said in binary:
        if said["key"] not in addresses and (said["key"], said.get("value")) != ("lc", ""):
            _owner(spans, said).setdefault("tags", {})[said["key"]] = said.get("value")
    return spans


def _checked(said: Fields) -> Fields:
    return said | {
        "key": text_of(said, "key"),
        "endpoint": object_of(said, "endpoint"),
        "timestamp": integer_of(said, "timestamp"),
    }


def _half(kind: str, begin: Fields | None, end: Fields | None, peer: Fields | None) -> Fields:
    local = next((said["endpoint"] for said in (begin, end) if said and said["endpoint"]), None)
    half: dict[str, Any] = {"kind": kind, "localEndpoint": local, "remoteEndpoint": peer}
    if first := begin or (end if kind == "CONSUMER" else None):
        half["timestamp"] = first["timestamp"]
    if begin and end:
        half["duration"] = end["timestamp"] - begin["timestamp"]
    return half


def _owner(spans: list[Fields], said: Fields) -> Fields:
    """The half that has this endpoint, else its service, else the first."""
    endpoint = said["endpoint"]

    def likeness(span: Fields) -> tuple[bool, bool]:
        local = span["localEndpoint"] or {}
        return local == endpoint, local.get("serviceName") == endpoint.get("serviceName")

    return max(spans, key=likeness)
