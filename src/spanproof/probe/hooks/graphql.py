"""The operation of a GraphQL request, and the exceptions of its resolvers.

Strawberry, Graphene and Ariadne leave the execution to graphql-core.
Source: graphql-core 3.2, `execution/execute.py`, and 3.3, `execution/executor.py`.
"""

from __future__ import annotations

from dis import opmap
from typing import Any, Final

from ..files import APPLICATION
from ..guard import Call, Steps, after, around
from ..objects import count_items, get_class_name, get_module_name, list_bases, peek, read_text
from ..places import rank_path
from ..requests import find_request
from ..rounds import Resolvers

_NAME: Final = "graphql.operation.name"
_NAME_MAX: Final = 100
# Outside GraphQL, frameworks answer these with a status below 500.
_REFUSALS: Final = frozenset({
    "APIException", "GraphQLError", "Http404", "HTTPException", "PermissionDenied",
    "ValidationError",
})  # fmt: skip


def follow_operations(module: Any) -> None:
    executor = getattr(module, "Executor", None) or getattr(module, "ExecutionContext", None)
    if executor is not None:  # graphql-core 2 has neither
        Resolvers.may_run = True
        after(executor, "__init__")(_name_request)
        around(executor, "handle_field_error")(_note_error)


def _name_request(executor: object, _result: None, _keywords: object) -> None:
    """An operation without a name gets that of its first field. A batch has its first one's."""
    span, operation = find_request(), peek(executor, "operation")
    if not (span and span.work) or _NAME in span.attributes:
        return
    fields = peek(operation, "selection_set", "selections")
    name = peek(operation, "name") or (peek(fields[0], "name") if count_items(fields) else None)
    if text := read_text(peek(name, "value"))[:_NAME_MAX]:
        kind = read_text(peek(operation, "operation", "_value_"))
        span.attributes.update({"graphql.operation.type": kind, _NAME: text})
        span.name += f" ({text})"
        span.work.announce(span)


def _note_error(call: Call) -> Steps:
    """The response has the status 200 all the same. Before 3.3, the error is wrapped already."""
    error = call.get(1)
    if (original := peek(error, "original_error")) is not None and peek(error, "path") is not None:
        error = original
    if (span := find_request()) and span.error is None and not _is_answer(error):
        span.fail(error)
    yield


def _is_answer(error: object) -> bool:
    """Whether it is meant for the client, since raising is how a resolver refuses a request.

    So is a bare `Exception`, a `PermissionError` or a class of its own that the program raises.
    """
    kind, entry = type(error), peek(error, "__traceback__")
    if not _REFUSALS.isdisjoint(map(get_class_name, list_bases(kind))) or entry is None:
        return True
    while entry.tb_next:
        entry = entry.tb_next
    code = entry.tb_frame.f_code
    is_raised = code.co_code[entry.tb_lasti] == opmap["RAISE_VARARGS"]
    is_chosen = kind is Exception or kind is PermissionError or get_module_name(kind) != "builtins"
    return is_raised and is_chosen and rank_path(code.co_filename) <= APPLICATION
