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
    parent, function = get_parent(value), find_scope(value)
    if isinstance(parent, ast.Return | ast.Yield) and isinstance(function, FUNCTIONS):
        decorators = (one for one in function.decorator_list if isinstance(one, ast.Call))
        routes = [one for one in decorators if re.fullmatch(_ROUTING, name_node(one))]
        is_raw = any(not _has_model(one, function.returns) for one in routes)
    else:
        call = get_parent(parent) if isinstance(parent, ast.keyword) else parent
        is_raw = (
            isinstance(call, ast.Call)
            and name_node(call) == "add_api_route"
            and any(not _has_model(call, one.returns) for one in program.list_definitions(value))
        )
    return is_raw and (program.mentions("fastapi") or program.mentions(_HOOK))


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
