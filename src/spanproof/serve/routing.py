"""The table of routes, from which dispatch, guards, errors and the OpenAPI document all follow.

A module that answers paths has a `list_routes` beside its handlers, and `workspace.py` joins
the lists. The door guards every route whose method is POST against pages of other origins.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, Literal, NamedTuple, TypeAlias
from urllib.parse import unquote

from starlette import routing
from starlette.requests import Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from spanproof.errors import LimitError, TraceError, UsageError
from spanproof.findings.printable import printable
from spanproof.serve.web import FILE_TYPE, error_response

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
    """`path` is a template of Starlette. The handler runs in a thread of `pool`, and may block.

    A handler may raise UsageError (400 if the route has parameters, else 500), LimitError (413),
    TraceError or OSError (500). A route without a summary is not in the OpenAPI document.

    - `errors`: what each status besides 200 means; see `describe_errors`.
    - `ignores_unknown`: of the query's parameters. A misspelt name would give the answer to
      another question, so only the page's files and Jaeger's API do so.
    - `takes_file`: the body of this POST is a file, which is in `request.state.body`.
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
    ignores_unknown: bool = field(default=False, kw_only=True)
    pool: Pool = field(default="query", kw_only=True)
    takes_file: bool = field(default=False, kw_only=True)

    @property
    def media_types(self) -> tuple[str, ...]:
        """Those of a POST. No form can send them, so a page of another origin needs a preflight."""
        return (FILE_TYPE,) if self.takes_file else (_JSON, FILE_TYPE)

    @property
    def openapi_path(self) -> str:
        """OpenAPI cannot say that a parameter may contain slashes."""
        return self.path.replace(":path}", "}")

    def is_in_path(self, parameter: Parameter) -> bool:
        return f"{{{parameter.name}}}" in self.openapi_path


def describe_errors(*statuses: int) -> dict[int, str]:
    """The usual meanings."""
    return {status: _ERRORS[status] for status in statuses}


def explain_failure(error: UsageError | TraceError | OSError) -> str:
    """The message of a 500."""
    if isinstance(error, UsageError):
        return str(error)
    cause = error.found if isinstance(error, TraceError) else error.strerror
    return f"the store cannot be read: {cause}"


def build_router(routes: Iterable[Route], *mounts: routing.Mount) -> routing.Router:
    """The site of an `asgi.Application`, which answers everything but OTLP."""
    by_path: dict[str, dict[str, Route]] = {}
    for route in routes:
        by_path.setdefault(route.path, {})[route.method] = route
    paths = [routing.Route(path, _Endpoint(by_method)) for path, by_method in by_path.items()]
    return routing.Router([*paths, *mounts], redirect_slashes=False, default=_Endpoint({}))


@dataclass(frozen=True, slots=True)
class _Endpoint:
    """Takes every method, since Starlette's own 404 and 405 would come before the guards."""

    by_method: Mapping[str, Route]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        response = await scope["app"].answer(Request(scope, receive), self.by_method)
        await response(scope, receive, send)


def call_handler(route: Route, request: Request) -> Response:
    """Check the names of the parameters, and turn the handler's errors into answers."""
    refuse = route.error_form.respond
    known = [each.name for each in route.parameters if not route.is_in_path(each)]
    unknown = [name for name in request.query_params if name not in known]
    if unknown and not route.ignores_unknown:
        name, choice = printable(unknown[0], 80), ", ".join(known) or "none"
        return refuse(400, f'the parameter "{name}" is not supported; this path takes {choice}')
    names = [each.name for each in route.parameters if route.is_in_path(each)]
    request.scope["path_params"] = {name: unquote(request.path_params[name]) for name in names}
    try:
        return route.handler(request)
    except LimitError as error:
        return refuse(413, error.found)
    except (UsageError, TraceError, OSError) as error:
        if isinstance(error, UsageError) and route.parameters:
            return refuse(400, error.message)
        return refuse(500, explain_failure(error))
