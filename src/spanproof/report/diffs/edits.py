"""Finds the call or the class of an edit in the source, and says what to insert there."""

from __future__ import annotations

import ast
import re
from itertools import pairwise
from typing import Final

from spanproof.findings.fixes import Call, Edit, Insertion
from spanproof.report.diffs.batches import list_batch_insertions
from spanproof.report.diffs.imports import provide_names
from spanproof.report.diffs.modules import (
    FUNCTIONS,
    Module,
    get_last_line,
    get_parent,
    list_around,
    name_node,
)

_CALL_MAX: Final = 80  # characters in one line
_EAGER: Final = ("fetch_mode", "options", "prefetch_related", "select_related")
_SHORTCUT: Final = "a?get_(?:object|list)_or_404"  # of Django
_NARROWING: Final = ("all", "distinct", "exclude", "filter", "order_by")  # in Django


def list_insertions(module: Module, edit: Edit, line: int) -> list[Insertion]:
    """Return none if the source is not as expected."""
    if edit.position == "loop":
        return list_batch_insertions(module, edit.batches, line)
    if edit.position in ("view", "admin"):
        return _add_method(module, edit, line)
    node = find_call(module, edit, line)
    if node is None or (provided := provide_names(module, edit.imports, line)) is None:
        return []
    spellings, imports = provided

    def spell(code: str) -> str:
        return re.sub(r"(?<![\w.])\w+(?=[.(])", lambda name: spellings.get(name[0], name[0]), code)

    calls = [Call(call.method, tuple(map(spell, call.arguments))) for call in edit.calls]
    if edit.position == "after":
        nodes = [node, *_list_twins(module, node)]
        own = [one for query in nodes for one in _append_calls(module, query, calls)]
    else:
        own = _prepend_calls(module, node, edit, calls) if isinstance(node, ast.Call) else []
    setup = _insert_setup(module, node, spell(edit.setup)) if edit.setup else []
    return [] if setup is None or not own else [*imports, *setup, *own]


def _insert_setup(module: Module, node: ast.expr, code: str) -> list[Insertion] | None:
    """Above the statement with that node. Return None if that runs when its module is imported."""
    around = [*list_around(node)]
    for nth, (inner, outer) in enumerate(pairwise(around)):
        if not isinstance(inner, ast.stmt) or not _can_have_line_above(module, inner):
            continue
        if not any(isinstance(one, FUNCTIONS) for one in around[nth + 1 :]):
            return None
        block = next(own for _name, own in ast.iter_fields(outer) if _holds(own, inner))
        if any(ast.unparse(one) == code for one in block[: block.index(inner)]):
            return []
        start = min(one.lineno for one in (inner, *getattr(inner, "decorator_list", ())))
        return [module.insert_above(start, code)]
    return None


def _holds(field: object, statement: ast.stmt) -> bool:
    return isinstance(field, list) and statement in field


def _can_have_line_above(module: Module, statement: ast.stmt) -> bool:
    """Not after a colon, a semicolon or a backslash; and an `elif` belongs to its `if`."""
    line = statement.lineno
    is_first = statement.col_offset == len(module.find_indent(line))
    is_continued = line > 1 and module.lines[line - 2].rstrip("\r\n").endswith("\\")
    return is_first and not is_continued and not re.match(r"\s*elif\b", module.lines[line - 1])


def find_call(module: Module, edit: Edit, line: int) -> ast.expr | None:
    """It is an attribute if a property makes the query, as in `Book.query`."""
    name = "query" if edit.name == "__get__" else edit.name
    names = [(one, get_parent(one)) for one in module.names.get(name, ())]
    nodes = (parent if getattr(parent, "func", None) is one else one for one, parent in names)
    found = [
        node
        for node in nodes
        if isinstance(node, ast.Call | ast.Attribute)
        and node.lineno <= line <= get_last_line(node)
        and edit.end in ((0, 0), (node.end_lineno, node.end_col_offset))
    ]
    if len(found) != 1:
        return None
    # Had the running program called an eager load next, that call would have been the place.
    after = get_parent(found[0])
    return None if isinstance(after, ast.Attribute) and after.attr in _EAGER else found[0]


def find_query(node: ast.expr, edit: Edit) -> ast.expr:
    """Return the query that gets the calls of an edit at this node, or its model."""
    if edit.position == "after" or not isinstance(node, ast.Call):
        return node
    is_given = re.fullmatch(_SHORTCUT, edit.name) or _is_of_session(node, edit)
    return node.args[0] if is_given and node.args else getattr(node.func, "value", node)


def _is_of_session(node: ast.Call, edit: Edit) -> bool:
    """`session.get(Book, 1)` is no method of a query."""
    is_getting = edit.calls[0].method == "options" and edit.name in ("get", "get_one")
    return is_getting and len(node.args) == 2 and not node.keywords


def _list_twins(module: Module, node: ast.expr) -> list[ast.expr]:
    """If its function returns that query, list the other returns that begin theirs in that way."""
    for function in module.list_functions_at(node.lineno):
        inner = [*ast.walk(function)]
        results = [one.value for one in inner if isinstance(one, ast.Return) and one.value]
        if node in results and not any(isinstance(one, FUNCTIONS) for one in inner[1:]):
            start = _find_start(node)
            others = (one for one in results if one is not node and isinstance(one, ast.Call))
            return [one for one in others if start and _find_start(one) == start]
    return []


def _find_start(query: ast.expr) -> str:
    """Return its code without the calls that narrow it, or "" if a variable may hold any model."""
    while name_node(query) in _NARROWING and isinstance(query, ast.Call):
        if not isinstance(query.func, ast.Attribute):
            break
        query = query.func.value
    code = ast.unparse(query)
    is_known = re.fullmatch(r"[A-Z]\w*\.objects|super\(\)\.get_queryset\(\w*\)", code)
    return code if is_known else ""


def _append_calls(module: Module, node: ast.expr, calls: list[Call]) -> list[Insertion]:
    """Return the insertions that make these calls on the result of a node."""
    insertions, code = [], ""
    indent = module.find_indent(get_last_line(node))
    for call in calls:
        if isinstance(node, ast.Call) and _can_take_arguments(node, call):
            insertions.append(_add_arguments(module, node, call))
        else:
            code += _break_chain(module, node) + _format_call(call, indent)
    return [*insertions, module.insert_after(node, code)] if code else insertions


def _can_take_arguments(node: ast.Call, call: Call) -> bool:
    """Return whether more arguments for a call in the source do the same as this further call."""
    if name_node(node) != call.method:
        return False
    if not node.args:  # `select_related()` means all relations
        return False
    return "None" not in map(ast.unparse, node.args)  # that clears the earlier ones


def _add_arguments(module: Module, node: ast.Call, call: Call) -> Insertion:
    """Return the insertion of the arguments that a call in the source lacks."""
    present = [ast.unparse(argument).replace("'", '"') for argument in node.args]
    last = node.args[-1]
    indent = module.find_indent(last.lineno)
    has_own_line = last.col_offset == len(indent)
    comma = f",\n{indent}" if has_own_line else ", "
    lacking = (argument for argument in call.arguments if argument not in present)
    return module.insert_after(last, "".join(comma + argument for argument in lacking))


def _break_chain(module: Module, node: ast.expr) -> str:
    """Return the line break before a further call, if the chain has a call on each line."""
    if not isinstance(node, ast.Call):
        return ""
    line = get_last_line(node.func)
    if not module.lines[line - 1].lstrip().startswith(f".{name_node(node)}("):
        return ""
    is_continued = module.lines[line - 2].rstrip().endswith("\\")
    return (" \\\n" if is_continued else "\n") + module.find_indent(line)


def _format_call(call: Call, indent: str) -> str:
    """A long call gets a line for each argument."""
    if len(str(call)) <= _CALL_MAX or len(call.arguments) == 1:
        return str(call)
    step = "\t" if "\t" in indent else "    "
    arguments = "".join(f"\n{indent}{step}{argument}," for argument in call.arguments)
    return f".{call.method}({arguments}\n{indent})"


def _prepend_calls(
    module: Module, node: ast.Call, edit: Edit, calls: list[Call]
) -> list[Insertion]:
    """Return the insertions that make these calls before the one that runs the query."""
    if re.fullmatch(_SHORTCUT, edit.name):
        return _extend_shortcut(module, node, edit, calls)
    if _is_of_session(node, edit):
        return [module.insert_after(node.args[1], f", options=[{', '.join(calls[0].arguments)}]")]
    n_arguments = int(edit.name in ("get", "get_or_404", "limit", "offset"))
    if calls[0].method == "options" and len(node.args) != n_arguments:
        return []  # `db.paginate(statement)` is no method of a query
    query = getattr(node.func, "value", None)
    if not isinstance(query, ast.Name | ast.Attribute | ast.Call):  # it may need brackets
        return []
    if name_node(query) in _EAGER:  # it was added after the request
        return []
    if name_node(query) == "super":  # a base class is no query
        return []
    return _append_calls(module, query, calls)


def _extend_shortcut(
    module: Module, node: ast.Call, edit: Edit, calls: list[Call]
) -> list[Insertion]:
    """Return the insertions into the first argument of `get_object_or_404` or a relative."""
    if not node.args or not isinstance(first := node.args[0], ast.Name | ast.Attribute | ast.Call):
        return []
    model, _, manager = edit.manager.partition(".")
    if name_node(first) in (model, "model", "get_user_model") and manager:
        return [module.insert_after(first, f".{manager}{''.join(map(str, calls))}")]
    return _append_calls(module, first, calls) if manager in ("", name_node(first)) else []


def _add_method(module: Module, edit: Edit, line: int) -> list[Insertion]:
    classes = (node for node in module.scopes if isinstance(node, ast.ClassDef))
    found = [node for node in classes if node.name == edit.name.rpartition(".")[2]]
    if len(found) != 1 or (owner := found[0]).lineno != line:
        return []
    if any(getattr(member, "name", "") == "get_queryset" for member in owner.body):
        return []
    indent = module.find_indent(owner.body[0].lineno)
    if not (step := indent.removeprefix(module.find_indent(line))):  # all of it is in one line
        return []
    parameters, request = ("self, request", "request") if edit.position == "admin" else ("self", "")
    text = (
        f"\n{indent}def get_queryset({parameters}):\n"
        f"{indent}{step}return super().get_queryset({request}){''.join(map(str, edit.calls))}"
    )
    return [module.insert_below(get_last_line(owner), text)]
