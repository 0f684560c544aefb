"""The table of routes, from which dispatch, guards, errors and the OpenAPI document all follow.

A module that answers paths has a `list_routes` beside its handlers, and `workspace.py` joins
the lists. The door guards every route whose method is POST against pages of other origins.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final, Literal, NamedTuple, TypeAlias
from urllib.parse import unquote

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings.printable import printable
from spanproof.serve.web import FILE_TYPE, Request, Response, error_response

Schema: TypeAlias = dict[str, Any]
"""A JSON schema. In an answer, a type that msgspec encodes may stand for any schema within it."""

Pool: TypeAlias = Literal["probe", "page", "search", "child", "import", "query"]
"""The threads that run a handler. A probe needs no token; a child only waits for a process."""

_JSON: Final = "application/json"
_ERRORS: Final = {
    400: "A parameter is malformed.",
    404: "Nothing was found.",
    413: "The trace is too large for one answer.",
    500: "The store cannot be read.",
    503: "The server is busy, or ran out of time.",
}


class Parameter(NamedTuple):
    """A part of the path if the route's path has `{name}`, and otherwise of the query."""

    name: str
    schema: Schema
    description: str = ""
    is_required: bool = False
    pattern: str = "[^/]*"  # what it matches in a path that is still percent-encoded


class Answer(NamedTuple):
    """`document` is a schema, or a type that msgspec encodes; None if it has no schema."""

    description: str
    document: object
    media_type: str = _JSON
    can_be_html: bool = False


class ErrorForm(NamedTuple):
    respond: Callable[[int, str], Response]
    schema: Schema


V3_ERRORS: Final = ErrorForm(error_response, {"$ref": "#/components/schemas/Refusal"})


@dataclass(frozen=True, slots=True)
class Route:
    """`path` is an OpenAPI template. The handler runs in a thread of `pool`, and may block.

    A handler may raise UsageError (400 if the route has parameters, else 500), LimitError (413),
    TraceError or OSError (500). A route without a summary is not in the OpenAPI document.

    - `errors`: what each status besides 200 means; see `describe_errors`.
    - `unknown_parameters`: a misspelt name would give the answer to another question, so only
      routes that have always ignored them do so.
    - `takes_file`: the body of this POST is a file. Other routes ignore a body.
    """

    path: str
    handler: Callable[[Request], Response]
    summary: str
    answer: Answer
    method: Literal["GET", "POST"] = field(default="GET", kw_only=True)
    description: str = field(default="", kw_only=True)
    parameters: Sequence[Parameter] = field(default=(), kw_only=True)
    errors: Mapping[int, str | Answer] = field(default_factory=dict, kw_only=True)
    error_form: ErrorForm = field(default=V3_ERRORS, kw_only=True)
    unknown_parameters: Literal["refused", "refused_unless_empty", "ignored"] = field(
        default="refused", kw_only=True
    )
    pool: Pool = field(default="query", kw_only=True)
    takes_file: bool = field(default=False, kw_only=True)

    @property
    def media_types(self) -> tuple[str, ...]:
        """Those of a POST. No form can send them, so a page of another origin needs a preflight."""
        return (FILE_TYPE,) if self.takes_file else (_JSON, FILE_TYPE)

    def is_in_path(self, parameter: Parameter) -> bool:
        return f"{{{parameter.name}}}" in self.path


def describe_errors(*statuses: int) -> dict[int, str]:
    """The usual meanings."""
    return {status: _ERRORS[status] for status in statuses}


def explain_failure(error: UsageError | TraceError | OSError) -> str:
    """The message of a 500."""
    if isinstance(error, UsageError):
        return str(error)
    cause = error.found if isinstance(error, TraceError) else error.strerror
    return f"the store cannot be read: {cause}"


class Site:
    """Answers everything but OTLP. Thread-safe.

    If another site is mounted above a path, `find_mounted` gives it and the rest of the path.
    """

    def __init__(
        self,
        routes: Iterable[Route],
        find_mounted: Callable[[str], tuple[Site, str] | None] = lambda _path: None,
    ) -> None:
        self.routes, self._find_mounted = list(routes), find_mounted
        self._by_path: dict[str, dict[str, Route]] = {}
        for route in self.routes:
            if self._by_path.setdefault(route.path, {}).setdefault(route.method, route) != route:
                raise ValueError(f"two routes answer {route.method} {route.path}")
        self._patterns = {route.path: _compile(route) for route in self.routes if "{" in route.path}

    def find(self, method: str, path: str) -> Route | None:
        """The route that answers, or else one that takes another method at this path."""
        if mounted := self._find_mounted(path):
            return mounted[0].find(method, mounted[1])
        by_method = self._match(path)[0]
        return by_method.get(method) or next(iter(by_method.values()), None)

    def answer(self, request: Request) -> Response:
        if mounted := self._find_mounted(request.path):
            return mounted[0].answer(replace(request, path=mounted[1]))
        by_method, parts = self._match(request.path)
        if not by_method:
            return error_response(404, "there is nothing at this path")
        route = by_method.get("GET" if request.method == "HEAD" else request.method)
        if route is None:
            refuse = next(iter(by_method.values())).error_form.respond
            allowed = ", ".join(by_method).replace("GET", "GET, HEAD")
            refusal = refuse(405, f"only {' or '.join(by_method)} is allowed here")
            return replace(refusal, headers=(("Allow", allowed),))
        refuse = route.error_form.respond
        if (name := _find_unknown_parameter(route, request)) is not None:
            return refuse(400, f'the parameter "{printable(name, 80)}" is not supported')
        try:
            return route.handler(replace(request, parts=parts))
        except LimitError as error:
            return refuse(413, error.found)
        except (UsageError, TraceError, OSError) as error:
            if isinstance(error, UsageError) and route.parameters:
                return refuse(400, error.message)
            return refuse(500, explain_failure(error))

    def _match(self, path: str) -> tuple[dict[str, Route], dict[str, str]]:
        """The routes at a path by their methods, and the values of its parameters."""
        if path in self._by_path and path not in self._patterns:
            return self._by_path[path], {}
        for template, pattern in self._patterns.items():
            if match := pattern.fullmatch(path):
                parts = {name: unquote(text) for name, text in match.groupdict().items()}
                return self._by_path[template], parts
        return {}, {}


def _compile(route: Route) -> re.Pattern[str]:
    groups = {each.name: f"(?P<{each.name}>{each.pattern})" for each in route.parameters}
    pieces = enumerate(re.split(r"[{}]", route.path))
    return re.compile("".join(groups[text] if n % 2 else re.escape(text) for n, text in pieces))


def _find_unknown_parameter(route: Route, request: Request) -> str | None:
    if route.unknown_parameters == "ignored":
        return None
    known = {each.name for each in route.parameters if not route.is_in_path(each)}
    for name, values in request.query.items():
        if name not in known and (route.unknown_parameters == "refused" or any(values[:1])):
            return name
    return None
