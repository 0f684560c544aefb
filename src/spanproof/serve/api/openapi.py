"""The OpenAPI 3.1 document of a table of routes, and the route that serves it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache
from typing import Any, Final

import msgspec

from spanproof.serve.api.routes import OLDER_ERRORS
from spanproof.serve.api.schemas import REFERENCE, TEXT, describe_components
from spanproof.serve.routing import Answer, Parameter, Route, Schema
from spanproof.serve.web import FILE_TYPE, json_response
from spanproof.version import VERSION

_DESCRIPTION: Final = """\
Stored traces in Jaeger's API v3 and in its older API, and the findings and state of the server.
OTLP itself is sent by POST to /v1/traces, /v1/metrics and /v1/logs, as its specification says.

The paths below /api/view give the documents that the page shows. A search in Jaeger's APIs
returns whole traces that have one span which meets every condition, the last to arrive
first. An answer that ran out of time or room has `error` (in the older API, `errors`) beside its
data; if it has no data, its status is 503."""
_EMPTY: Final[Schema] = {"type": "string", "maxLength": 0}


def add_openapi(routes: Sequence[Route]) -> list[Route]:
    """These routes, and one that describes them all."""
    describe = cache(lambda: describe_api(table))
    own = Route(
        "/api/openapi.json",
        lambda _request: json_response(describe()),
        "This document",
        Answer("OpenAPI 3.1.", {"type": "object"}),
        error_form=OLDER_ERRORS,
    )
    table: list[Route] = [*routes, own]
    return table


def describe_api(routes: Sequence[Route]) -> dict[str, Any]:
    paths: dict[str, Schema] = {}
    for route in routes:
        if route.summary:
            paths.setdefault(route.openapi_path, {})[route.method.lower()] = _describe_route(route)
    types: dict[object, None] = {}
    _replace_types(paths, types.setdefault)
    references, schemas = _describe_types(list(types))
    return {
        "openapi": "3.1.0",
        "info": {"title": "spanproof serve", "version": VERSION, "description": _DESCRIPTION},
        "paths": _replace_types(paths, references.get),
        "security": [{}, {"token": []}],
        "components": {
            "schemas": describe_components(schemas),
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
    }


def _describe_route(route: Route) -> Schema:
    answers: dict[int, str | Answer] = {200: route.answer}
    if not route.ignores_unknown:
        answers[400] = "A parameter is unknown or malformed."
    if route.method == "POST":
        answers[415] = f"The Content-Type is not {' or '.join(route.media_types)}."
    responses = {
        str(status): _describe_answer(
            Answer(answer, route.error_form.schema) if isinstance(answer, str) else answer
        )
        for status, answer in sorted({**answers, **route.errors}.items())
    }
    responses["401"] = {"description": "The server requires a token."}
    responses["403"] = {"description": "The header Host or Origin is not allowed."}
    parameters = [_describe_parameter(route, each) for each in route.parameters]
    operation: Schema = {"summary": route.summary, "parameters": parameters, "responses": responses}
    if route.description:
        operation["description"] = route.description
    if route.takes_file:
        file = {"schema": {"type": "string", "format": "binary"}}
        operation["requestBody"] = {"required": True, "content": {FILE_TYPE: file}}
    elif route.method == "POST":  # without a body, a generated client would send no Content-Type
        operation["requestBody"] = {
            "description": "It is ignored and may be empty, but the Content-Type is required.",
            "required": True,
            "content": {route.media_types[0]: {"schema": {}, "example": {}}},
        }
    return operation


def _describe_parameter(route: Route, parameter: Parameter) -> Schema:
    """In a query, an empty value counts as absent."""
    name, schema = parameter.name, parameter.schema
    if route.is_in_path(parameter):
        entry = {"in": "path", "required": True, "schema": schema | {"minLength": 1}}
    elif parameter.is_required:
        entry = {"in": "query", "required": True, "schema": schema}
    elif schema.get("type") == "array":
        entry = {"in": "query", "schema": schema | {"items": {"anyOf": [schema["items"], _EMPTY]}}}
    else:
        entry = {"in": "query", "schema": schema if schema == TEXT else {"anyOf": [schema, _EMPTY]}}
    description = {"description": parameter.description} if parameter.description else {}
    return {"name": name, **description, **entry}


def _describe_answer(answer: Answer) -> Schema:
    content = {answer.media_type: {} if answer.document is None else {"schema": answer.document}}
    if answer.can_be_html:
        content["text/html"] = {"schema": TEXT}
    return {"description": answer.description, "content": content}


def _replace_types(value: object, replace: Callable[[object], object]) -> object:
    """A copy in which everything that is not JSON has been replaced."""
    if isinstance(value, dict):
        return {key: _replace_types(each, replace) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return [_replace_types(each, replace) for each in value]
    return value if isinstance(value, str | int | float | None) else replace(value)


def _describe_types(types: list[object]) -> tuple[dict[object, Schema], dict[str, Schema]]:
    """The schema of each type, and the components that they refer to.

    The names of the page's documents begin with "View", since some are taken.
    """
    references: dict[object, Schema] = {}
    components: dict[str, Schema] = {}
    for prefix in ("", "View"):
        own = [each for each in types if ("spanproof.page." in repr(each)) == bool(prefix)]
        template = REFERENCE.format(name=prefix + "{name}")
        schemas, named = msgspec.json.schema_components(own, ref_template=template)
        references |= zip(own, schemas, strict=True)
        components |= {prefix + name: schema for name, schema in named.items()}
    return references, components
