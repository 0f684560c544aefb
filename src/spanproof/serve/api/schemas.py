"""JSON schemas of parameters, and of the answers that have no type. OTLP's follow its fields."""

from __future__ import annotations

from typing import Final

from spanproof.page.signals import KINDS
from spanproof.serve.routing import Parameter, Schema
from spanproof.vocabulary.otlp import FIELDS, Field, Message, Type

TEXT: Final[Schema] = {"type": "string"}
INTEGER: Final[Schema] = {"type": "integer"}
TIME: Final[Schema] = {"type": "string", "format": "date-time"}
KIND: Final[Schema] = {"type": "string", "enum": list(KINDS)}
COUNT: Final[Schema] = {"type": "integer", "minimum": 0, "maximum": 2**63 - 1}
DIGITS: Final[Schema] = {"type": "string", "pattern": "^[0-9]{1,19}$"}
MOMENT: Final[Schema] = {"type": "string", "anyOf": [TIME, DIGITS]}
DURATION: Final[Schema] = {
    "type": "string",
    "pattern": "^[+]?(0|(([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|[u\u00b5\u03bc]s|ms|s|m|h))+)$",
    "examples": ["250ms", "1.5s"],
}
TRACE_ID: Final[Schema] = {
    "type": "string",
    "pattern": "^([0-9a-fA-F]{1,32}|[A-Za-z0-9+/_-]{22}(==)?)$",
}
PERIOD: Final = (
    Parameter("start", MOMENT, "The period's start, in RFC 3339 or microseconds since 1970."),
    Parameter("end", MOMENT, "Its end, which is not included."),
)
_SIGNED: Final[Schema] = {"type": "string", "pattern": "^-?[0-9]+$"}
_HEX: Final[Schema] = {"type": "string", "pattern": "^[0-9a-f]*$"}
REFERENCE: Final = "#/components/schemas/{name}"
_SCALARS: Final[dict[Type, Schema]] = {
    Type.STRING: TEXT,
    Type.BYTES: {"type": "string", "contentEncoding": "base64"},
    Type.ID: _HEX,
    Type.UINT32: INTEGER,
    Type.ENUM: INTEGER,
    Type.FIXED32: INTEGER,
    Type.FIXED64: _SIGNED,
    Type.INT64: _SIGNED,
    Type.DOUBLE: {"anyOf": [{"type": "number"}, {"enum": ["NaN", "Infinity", "-Infinity"]}]},
    Type.BOOL: {"type": "boolean"},
}


def refer(name: str) -> Schema:
    return {"$ref": REFERENCE.format(name=name)}


def one_of(*words: str) -> Schema:
    return TEXT | {"enum": list(words)}


def list_of(items: object) -> Schema:
    return {"type": "array", "items": items}


def object_of(required: dict[str, object], **optional: object) -> Schema:
    return {
        "type": "object",
        "properties": required | optional,
        "required": list(required),
        "additionalProperties": False,
    }


def wrap_older(data: Schema) -> Schema:
    """The envelope of the older API."""
    errors = list_of(object_of({"code": INTEGER, "msg": TEXT})) | {"type": ["array", "null"]}
    numbers = dict.fromkeys(("total", "limit", "offset"), INTEGER)
    return object_of({"data": data, **numbers, "errors": errors})


def describe_components(of_types: dict[str, Schema]) -> dict[str, Schema]:
    """Every named schema. `of_types` are those that msgspec has derived."""
    if finding := of_types.get("StoredFinding"):  # its JSON differs from its type
        finding["properties"] |= {"first_seen": TIME, "last_seen": TIME}
        finding["description"] = (
            "One fault over time. `count` is what `spanproof check` would count. `explained` says"
            " that other findings account for every occurrence."
        )
    return {
        "Error": object_of({"httpCode": INTEGER, "message": TEXT}),
        "Refusal": object_of({"error": refer("Error")}),
        "Operation": object_of({"name": TEXT, "spanKind": KIND}),
        "Dependency": object_of({"parent": TEXT, "child": TEXT, "callCount": _SIGNED}),
        "JaegerDependency": object_of({"parent": TEXT, "child": TEXT, "callCount": INTEGER}),
        "TraceSummary": _describe_trace_summary(),
        "Why": _describe_why(),
        **_describe_otlp(),
        **_describe_jaeger(),
        **of_types,
    }


def _describe_trace_summary() -> Schema:
    counts = {"spanCount": INTEGER, "errorSpanCount": INTEGER}
    return object_of(
        {
            "traceId": _HEX,
            **counts,
            "orphanSpanCount": INTEGER,
            "services": list_of(object_of({"name": TEXT, **counts})),
        },
        rootServiceName=TEXT,
        rootOperationName=TEXT,
        minStartTimeUnixNano=_SIGNED,
        maxEndTimeUnixNano=_SIGNED,
    )


def _describe_why() -> Schema:
    """Only the verdict; the report has further fields for its evidence."""
    place = dict.fromkeys(("service", "instance", "operation"), TEXT | {"type": ["string", "null"]})
    more = {"additionalProperties": True}
    verdict: dict[str, object] = {
        "schema": TEXT,
        "changed": {"type": "boolean"},
        "too_few": TEXT,
        "headline": TEXT,
        "suspects": list_of(object_of({**place, "kind": TEXT}) | more),
        "notes": list_of(TEXT),
    }
    return object_of(verdict) | more


def _describe_otlp() -> dict[str, Schema]:
    def name(kind: Message) -> str:
        return "Otlp" + kind.name.title().replace("_", "")

    def describe(field: Field) -> Schema:
        one = _SCALARS[field.type] if field.message is None else refer(name(field.message))
        return list_of(one) if field.repeated else one

    return {
        name(kind): object_of({}, **{field.name: describe(field) for field in fields})
        for kind, fields in FIELDS.items()
    }


def _describe_jaeger() -> dict[str, Schema]:
    tags, ids = list_of(refer("JaegerTag")), {"traceID": _HEX, "spanID": _HEX}
    span: dict[str, object] = {
        **ids,
        "flags": INTEGER,
        "operationName": TEXT,
        "references": list_of(
            object_of({"refType": {"enum": ["CHILD_OF", "FOLLOWS_FROM"]}, **ids})
        ),
        "startTime": INTEGER,
        "tags": tags,
        "logs": list_of(object_of({"timestamp": INTEGER, "fields": tags})),
        "processID": TEXT,
    }
    process = object_of({"serviceName": TEXT, "tags": tags})
    return {
        "JaegerTag": object_of(
            {
                "key": TEXT,
                "type": {"enum": ["string", "bool", "int64", "float64", "binary"]},
                "value": {"type": ["string", "boolean", "number"]},
            }
        ),
        "JaegerSpan": object_of(span, duration=INTEGER, parentSpanID=_HEX),
        "JaegerTrace": object_of(
            {
                "traceID": _HEX,
                "spans": list_of(refer("JaegerSpan")),
                "processes": {"type": "object", "additionalProperties": process},
            }
        ),
    }
