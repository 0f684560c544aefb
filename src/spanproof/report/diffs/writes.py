"""Finds a write to a loaded model between two uses of the objects.

A lazy load after that write gets the new rows, but an eager load has got the old ones.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from typing import Final

from spanproof.report.diffs.modules import FUNCTIONS, list_around, name_node
from spanproof.report.diffs.program import Program, list_reachable
from spanproof.report.diffs.variables import can_follow, list_assigned, list_bindings

_WRITING: Final = r"a?(?:\w+_)?(?:create|update)|a?(?:delete|save)|add(?:_all)?|insert"
_EVERYWHERE: Final = ("get", "save")  # methods, whose name says nothing of their class
_DEPTH_MAX: Final = 3  # of calls


def list_stale_writes(
    program: Program, values: list[ast.AST], models: tuple[str, ...]
) -> Iterator[ast.Call]:
    """`values` may have the objects. Yield each call between two that may write to these models."""
    by_function: dict[ast.AST, list[ast.AST]] = {}
    for value in values if models else ():
        around = (one for one in list_around(value) if isinstance(one, FUNCTIONS))
        by_function.setdefault(next(around, value), []).append(value)
    for function, own in by_function.items():
        for call in (one for one in ast.walk(function) if isinstance(one, ast.Call)):
            is_between = any(can_follow(one, call) for one in own) and any(
                can_follow(call, one) for one in own
            )
            if is_between and _may_write(program, call, models):
                yield call


def _may_write(program: Program, start: ast.Call, models: tuple[str, ...]) -> bool:
    def list_inner(step: tuple[ast.Call, int]) -> Iterator[tuple[ast.Call, int]]:
        call, depth = step
        is_ours = depth < _DEPTH_MAX and getattr(call.func, "attr", "") not in _EVERYWHERE
        for function in program.list_definitions(call.func) if is_ours else ():
            yield from ((one, depth + 1) for one in ast.walk(function) if isinstance(one, ast.Call))

    return any(_writes(call, models) for (call, _), _ in list_reachable([(start, 0)], list_inner))


def _writes(call: ast.Call, models: tuple[str, ...]) -> bool:
    """Whether it is on a model or its form, as in `Review.objects.create()`, or gets one."""
    if not re.fullmatch(_WRITING, name_node(call)):
        return False
    starts: list[ast.AST] = [call.func, *call.args]
    subjects = list_reachable(starts, _list_roots)
    pattern = rf"(?:{'|'.join(models)})(?:\w*(?:Form|Serializer))?"
    return any(re.fullmatch(pattern, name_node(one)) for one, _ in subjects)


def _list_roots(node: ast.AST) -> list[ast.AST]:
    """Return what it is made of, without the arguments of calls."""
    if isinstance(node, ast.Name):
        return [value for one in list_bindings(node) for value in list_assigned(one)]
    if isinstance(node, ast.Call):
        return [node.func]
    return [node.value] if isinstance(node, ast.Attribute | ast.Await) else []
