"""Whether code takes all attributes that an object has loaded, as a response may.

Without a response model, FastAPI gives the result of a route to `jsonable_encoder`, which takes
`vars()` of an object that is neither a dataclass nor of Pydantic (fastapi/routing.py and
encoders.py). The model is `response_model`, or else the return annotation.
"""

from __future__ import annotations

import ast
import re
from typing import Final

from spanproof.report.diffs.modules import FUNCTIONS, get_parent, name_node
from spanproof.report.diffs.program import Program
from spanproof.report.diffs.variables import find_scope

_ROUTING: Final = "api_route|delete|get|patch|post|put|route"
_SELECTING: Final = "get|get_one|get_or_404|query|select"
_ENCODING: Final = r"dumps?|jsonify|\w*(?:JSON|Json)?Response"
_TAKING_ALL: Final = r"__dict__|\bvars\b|\bjsonable_encoder\b"
_HOOK: Final = (
    r"def (?:\w+_)?default\((?s:(?!\bdef ).){0,2000}?(?:__dict__|vars\()"  # of an encoder
)
_GENERIC: Final = r"Annotated|Dict|Iterable|List|Mapping|None|Optional|Sequence|Set|Tuple|Union"
_RAW: Final = r"Any|(?:File|HTML|JSON|ORJSON|PlainText|Redirect|Streaming)?Response|object"


def may_show_loads(program: Program, methods: set[str]) -> bool:
    """Whether any code of the project may see what these methods load, without asking for it.

    Django keeps only a prefetch in `__dict__`, and under a private name. Code that leaves out all
    of those does not have to name `_state`.
    """
    if "options" in methods:
        return program.mentions(r"fastapi|\.unloaded\b|\bvars[(),]|\b[a-z]\w*\]?\.__dict__")
    return "prefetch_related" in methods and program.mentions(r"""_state["'](?<=["']_state.)""")


def takes_all_attributes(program: Program, value: ast.AST) -> bool:
    """Whether the code around this value, which may have the objects, does so."""
    parent = get_parent(value)
    call = get_parent(parent) if isinstance(parent, ast.keyword) else parent
    if isinstance(parent, ast.Attribute):
        return parent.attr == "unloaded" or (parent.attr == "__dict__" and _is_read_whole(parent))
    if not isinstance(call, ast.Call) or call.func is value:
        return False
    others = (one for one in (call.func, *call.args, *call.keywords) if one not in (value, parent))
    if any(re.search(_TAKING_ALL, ast.unparse(one)) for one in others):
        return _is_read_whole(call)
    return bool(re.fullmatch(_ENCODING, name_node(call))) and program.mentions(_HOOK)


def is_sent_as_it_is(program: Program, value: ast.AST) -> bool:
    """Whether it is the result of a route that has no response model."""
    parent = get_parent(value)
    if isinstance(parent, ast.Return | ast.Yield):
        is_raw = _is_raw_route(find_scope(value))
    else:
        call = get_parent(parent) if isinstance(parent, ast.keyword) else parent
        is_raw = (
            isinstance(call, ast.Call)
            and name_node(call) == "add_api_route"
            and any(not _has_model(call, one.returns) for one in program.list_definitions(value))
        )
    return is_raw and (program.mentions("fastapi") or program.mentions(_HOOK))


def list_same_objects(program: Program, values: list[ast.AST], model: str) -> list[ast.Call]:
    """Return the other queries of the model in those routes without a model that hold the values.

    A session has one object for each row, so they can give what the edited query has loaded.
    """
    routes = filter(_is_raw_route, dict.fromkeys(map(find_scope, values)))
    calls = (one for route in routes for one in ast.walk(route) if isinstance(one, ast.Call))
    return [one for one in calls if one not in values and _may_select(program, one, model)]


def _may_select(program: Program, call: ast.Call, model: str) -> bool:
    """Whether the call itself, or the project's function that it calls, has such a query."""
    inner = (one for own in program.list_definitions(call.func) for one in ast.walk(own))
    return any(_selects(one, model) for one in (call, *inner))


def _selects(node: ast.AST, model: str) -> bool:
    is_query = isinstance(node, ast.Call) and re.fullmatch(_SELECTING, name_node(node))
    return bool(is_query) and model in map(name_node, getattr(node, "args", ()))


def _is_raw_route(function: ast.AST) -> bool:
    if not isinstance(function, FUNCTIONS):
        return False
    decorators = (one for one in function.decorator_list if isinstance(one, ast.Call))
    routes = (one for one in decorators if re.fullmatch(_ROUTING, name_node(one)))
    return any(not _has_model(one, function.returns) for one in routes)


def _has_model(route: ast.Call, annotation: ast.expr | None) -> bool:
    model = next((one.value for one in route.keywords if one.arg == "response_model"), annotation)
    names = re.findall(r"\w+\b(?!\.)", ast.unparse(model)) if model else []
    has_class = any(one[0].isupper() and not re.fullmatch(_GENERIC, one) for one in names)
    return has_class and not any(re.fullmatch(_RAW, one) for one in names)


def _is_read_whole(attributes: ast.expr) -> bool:
    """Reading or setting one of them shows nothing new."""
    parent = get_parent(attributes)
    is_dictionary = name_node(attributes) in ("__dict__", "vars")
    is_one = isinstance(parent, ast.Subscript | ast.Compare)
    is_one |= isinstance(parent, ast.Attribute) and parent.attr not in ("copy", "items", "values")
    return not (is_dictionary and is_one)
