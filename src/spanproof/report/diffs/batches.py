"""Loads before a loop what it asks SQLAlchemy for, key by key.

    session.get(Rack, one.rack_id)      stays, and finds the object in the session
    session.scalar(select(…).where(…))  becomes a lookup in a dictionary

Source: SQLAlchemy 1.4 to 2.1, the reference of `Session.get` and of `Result`.
"""

from __future__ import annotations

import ast
import re
from typing import Final, NamedTuple

from spanproof.findings.fixes import Batch, Insertion
from spanproof.report.diffs.imports import provide_names
from spanproof.report.diffs.loops import (
    Loop,
    can_collect,
    choose_name,
    find_loop,
    has_own_lines,
    list_names,
    name_items,
    put_before,
    read_code,
    remove_statement,
    replace_node,
)
from spanproof.report.diffs.modules import Module, get_last_line, name_node

_LINE_MAX: Final = 88  # characters, beyond which a query gets a line for each call
_GETTING: Final = ("get", "get_one")
_RUNNING: Final = ("exec", "execute", "scalar", "scalars")
_WRITING: Final = ("delete", "insert", "text", "update")
_CLAUSES: Final = ("filter", "options", "order_by", "select_from", "where")
# The calls from the session to the result. Those that raise without a row suit only an aggregate.
_SCALARS: Final = r"(?:exec|scalars|execute\.scalars)"
_ALL: Final = rf"{_SCALARS}\.all"
_FIRST: Final = rf"scalar|execute\.scalar(?:_one_or_none)?|{_SCALARS}\.(?:first|one_or_none)"
_ONE: Final = rf"execute\.scalar_one|{_SCALARS}\.one"
_AGGREGATE: Final = r"(?:\w+\.)?func\.(count|sum|min|max|avg)\(.*\)"


class _Query(NamedTuple):
    """A call of the session in the loop. Its `result` is the outermost call that reads its rows.

    `methods` lead from the session to that, as in "execute.scalars.all". The `steps` assign its
    statement or its rows to a variable that has no other use.
    """

    session: str
    is_awaited: bool
    call: ast.Call
    statement: ast.expr
    result: ast.expr
    methods: str
    steps: list[ast.Assign]

    def write_run(self, method: str, statement: str) -> str:
        call = f"{self.session}.{method}({statement})"
        return f"(await {call})" if self.is_awaited else call


class _Change(NamedTuple):
    """`lines` go before the loop."""

    lines: list[str]
    insertions: list[Insertion]


def list_batch_insertions(module: Module, batches: tuple[Batch, ...], line: int) -> list[Insertion]:
    """Return none unless each batch can be loaded before the loop at this line."""
    if not ((loop := find_loop(module, line)) and (items := name_items(loop))):
        return []
    select, imports = _provide_select(module, line)
    lines, insertions = list[str](), list[Insertion]()
    for batch in batches:
        query = _find_query(module, loop, batch)
        if not (query and _only_reads(loop, query.session)):
            return []
        writer = _Writer(module, loop, items, batch, query, set(re.findall(r"\w+", str(lines))))
        change = writer.keep_objects(select) if batch.method == "get" else writer.fill_dictionary()
        if change is None:
            return []
        lines += change.lines
        insertions += change.insertions
    needed = imports if any(batch.method == "get" for batch in batches) else []
    return [*needed, *put_before(module, loop, lines, items), *insertions]


def _provide_select(module: Module, line: int) -> tuple[str, list[Insertion]]:
    """Return how to spell it and the import to add, or "" if neither is possible."""
    homes = ("sqlalchemy", "sqlalchemy.future", "sqlalchemy.sql.expression", "sqlmodel")
    ways = (provide_names(module, [(home, "select")], line) for home in homes)
    found = [(way[0]["select"], way[1]) for way in ways if way and "Model" not in way[0]["select"]]
    return min(found, key=lambda way: len(way[1]), default=("", []))


def _find_query(module: Module, loop: Loop, batch: Batch) -> _Query | None:
    methods = _GETTING if batch.method == "get" else _RUNNING
    found = [
        (node, node.func.value)
        for node in loop.walk()
        if isinstance(node, ast.Call)
        and isinstance(node.func, ast.Attribute)
        and node.func.attr in methods
        and len(node.args) == 1 + (batch.method == "get")
        and (batch.method != "get" or name_node(node.args[0]) == batch.model)
        and node.lineno <= batch.line <= get_last_line(node)
    ]
    if len(found) != 1:
        return None
    ((call, session),) = found
    is_constant = list_names(session).isdisjoint(loop.count_bindings())
    if call.keywords or not (is_constant and re.fullmatch(r"[\w.]+(\(\))?", ast.unparse(session))):
        return None
    statement, steps = call.args[0], list[ast.Assign]()
    if step := next((s for s, use in _list_steps(module, loop) if use is statement), None):
        statement, steps = step.value, [step]
    is_awaited = isinstance(loop.parents[call], ast.Await)
    query = _Query(ast.unparse(session), is_awaited, call, statement, call, name_node(call), steps)
    return _follow_result(module, loop, query)


def _list_steps(module: Module, loop: Loop) -> list[tuple[ast.Assign, ast.Name]]:
    """Return each assignment of a round whose variable is read only once, later in that round."""
    names = [node for node in loop.parents if isinstance(node, ast.Name)]
    steps = []
    for step in (node for node in loop.walk() if isinstance(node, ast.Assign)):
        uses = [one for one in names if one.id == ast.unparse(step.targets[0])]
        uses = [one for one in uses if one is not step.targets[0] and _may_read(loop, one)]
        if len(uses) == len(step.targets) == 1 and has_own_lines(module, step):
            (use,) = uses
            is_later = step.lineno < use.lineno <= get_last_line(loop.statement)
            if is_later and isinstance(use.ctx, ast.Load) and use in ast.walk(loop.parents[step]):
                steps.append((step, use))
    return steps


def _may_read(loop: Loop, name: ast.Name) -> bool:
    """Whether it may get what a round has assigned. Names such as `result` serve many queries."""
    block = outer = loop.parents[loop.statement]
    while not isinstance(outer, ast.For | ast.AsyncFor | ast.While) and outer in loop.parents:
        outer = loop.parents[outer]
    if name.lineno <= get_last_line(loop.items):
        return outer is not loop.function
    statements = getattr(block, "body", [])
    later = statements[statements.index(loop.statement) :] if loop.statement in statements else []
    return not any(
        isinstance(one, ast.Assign)
        and one.lineno <= name.lineno
        and name.id in map(ast.unparse, one.targets)
        and name.id not in list_names(one.value)
        for one in later[1:]
    )


def _follow_result(module: Module, loop: Loop, query: _Query) -> _Query:
    """Go on outwards, through `await`, variables and the methods of a result."""
    parent = loop.parents[query.result]
    if isinstance(parent, ast.Await):
        return _follow_result(module, loop, query._replace(result=parent))
    if re.fullmatch(f"{'|'.join(_GETTING)}|{_ALL}|{_FIRST}|{_ONE}", query.methods):
        return query
    if use := next((use for step, use in _list_steps(module, loop) if step is parent), None):
        steps = [*query.steps, parent] if isinstance(parent, ast.Assign) else query.steps
        return _follow_result(module, loop, query._replace(result=use, steps=steps))
    call = loop.parents[parent] if isinstance(parent, ast.Attribute) else None
    if isinstance(call, ast.Call) and call.func is parent and not (call.args or call.keywords):
        methods = f"{query.methods}.{name_node(call)}"
        return _follow_result(module, loop, query._replace(result=call, methods=methods))
    return query


def _only_reads(loop: Loop, session: str) -> bool:
    """A branch that has not run may write too."""
    for call in (node for node in loop.walk() if isinstance(node, ast.Call)):
        is_own = isinstance(call.func, ast.Attribute) and ast.unparse(call.func.value) == session
        if is_own and name_node(call) not in (*_GETTING, *_RUNNING):
            return False
        if is_own and any(name_node(one) in _WRITING for one in ast.walk(call)):
            return False
    return True


class _Writer(NamedTuple):
    """Writes the change for one batch. `items` names those of the loop; `taken` are in use."""

    module: Module
    loop: Loop
    items: str
    batch: Batch
    query: _Query
    taken: set[str]

    def keep_objects(self, select: str) -> _Change | None:
        """The session holds its objects only weakly, so a variable must keep them."""
        model, key = (read_code(self.module, node) for node in self.query.call.args)
        if not (select and self.batch.is_exact and self._can_collect(self.query.call.args[1])):
            return None
        name = self._name(f"_{_to_snake_case(self.batch.model)}_objects")
        keys, collecting = self._collect(key)
        calls = [f"{select}({model})", f".where({model}.{self.batch.column}.in_({keys}))"]
        statement, building = self._build(calls)
        rows = f"{self.query.write_run('execute', statement)}.scalars()"
        if self.batch.has_joins:
            rows += ".unique()"
        return _Change([collecting, *building, f"{name} = {rows}.all()  # for get() below"], [])

    def fill_dictionary(self) -> _Change | None:
        batch, query = self.batch, self.query
        if not (parts := self._split_statement()) or not batch.is_exact or self._may_change_rows():
            return None
        value, column, key, calls = parts
        aggregate = re.fullmatch(_AGGREGATE, value)
        is_own = column.rpartition(".")[0] in (value, value.rpartition(".")[0])
        default = self._choose_default(aggregate[1] if aggregate else "")
        if default is None or not (aggregate or is_own):
            return None
        what = aggregate[1] if aggregate else _to_snake_case(value.rpartition(".")[2])
        name = self._name(f"{what}_by_{batch.column}")
        keys, collecting = self._collect(key)
        calls = [call.replace("\0", f"{column}.in_({keys})") for call in calls]
        statement, building = self._build([*calls, f".group_by({column})"] if aggregate else calls)
        rows = query.write_run(
            "exec" if query.methods.startswith("exec.") else "execute", statement
        )
        if batch.has_joins and column.rpartition(".")[0] == value:
            rows += ".unique()"
        filling = self._group(name, rows) if default == ", []" else [f"{name} = dict({rows}.all())"]
        removed = (one for step in query.steps for one in remove_statement(self.module, step))
        lookup = replace_node(self.module, query.result, f"{name}.get({key}{default})")
        return _Change([collecting, *building, *filling], [*removed, *lookup])

    def _choose_default(self, aggregate: str) -> str | None:
        """Return the argument of `get` for a key without rows, or None if no dictionary fits."""
        methods = self.query.methods
        if aggregate:
            default = ", 0" if aggregate == "count" else ""
            return default if re.fullmatch(f"{_FIRST}|{_ONE}", methods) else None
        if re.fullmatch(_ALL, methods):
            return ", []"
        return "" if self.batch.is_primary and re.fullmatch(_FIRST, methods) else None

    def _group(self, name: str, rows: str) -> list[str]:
        key, row = self._name("key"), self._name("row")
        adding = f"    {name}.setdefault({key}, []).append({row})"
        return [f"{name} = {{}}", f"for {key}, {row} in {rows}.all():", adding]

    def _split_statement(self) -> tuple[str, str, str, list[str]] | None:
        """Return what it selects, its column and key, and its calls with a NUL for the condition.

        The first call selects the column too. All else must be the same in each round.
        """
        node, clauses = self.query.statement, list[ast.Call]()
        while isinstance(node, ast.Call) and name_node(node) in _CLAUSES and not node.keywords:
            clauses.insert(0, node)
            node = getattr(node.func, "value", node.func)
        if not (isinstance(node, ast.Call) and name_node(node) == "select" and len(node.args) == 1):
            return None
        if not re.fullmatch(r"[\w.]+", ast.unparse(getattr(node.args[0], "func", node.args[0]))):
            return None  # neither a name nor a single function
        varying = self.loop.count_bindings()
        arguments = [argument for call in (node, *clauses) for argument in call.args]
        match [one for one in arguments if not list_names(one).isdisjoint(varying)]:
            case [ast.Compare(ast.Attribute() as left, [ast.Eq()], [key]) as condition] if (
                self._is_key(left, key)
            ):
                column, value = ast.unparse(left), read_code(self.module, node.args[0])
            case _:
                return None
        calls = [f"{ast.unparse(node.func)}({column}, {value})"]
        for call in clauses:
            texts = ("\0" if one is condition else read_code(self.module, one) for one in call.args)
            calls.append(f".{name_node(call)}({', '.join(texts)})")
        return value, column, ast.unparse(key), calls

    def _is_key(self, column: ast.Attribute, key: ast.expr) -> bool:
        """`== None` finds the rows without a value, and `in_` does not. An `id` is never None."""
        batch = self.batch
        is_column = (name_node(column.value), column.attr) == (batch.model, batch.column)
        has_value = batch.is_primary or getattr(key, "attr", "id") == "id"
        return is_column and has_value and self._can_collect(key)

    def _can_collect(self, key: ast.expr) -> bool:
        return can_collect(self.loop, key, self.query.call)

    def _may_change_rows(self) -> bool:
        """By an object's attribute, which the next query would flush, or in another function."""
        for node in self.loop.walk():
            if isinstance(node, ast.Attribute) and not isinstance(node.ctx, ast.Load):
                return True
            is_session = isinstance(node, ast.expr) and ast.unparse(node) == self.query.session
            if is_session and not isinstance(self.loop.parents[node], ast.Attribute):
                return True
        return False

    def _collect(self, key: str) -> tuple[str, str]:
        """Return the name of the keys, and the line that collects them."""
        model, target = _to_snake_case(self.batch.model), read_code(self.module, self.loop.target)
        name = self._name(f"{model}_{self.batch.column}s")
        keys = f"set({self.items})" if key == target else f"{{{key} for {target} in {self.items}}}"
        return name, f"{name} = {keys}"

    def _build(self, calls: list[str]) -> tuple[str, list[str]]:
        """Return the name of the statement, and the lines that build it."""
        name = self._name(f"{_to_snake_case(self.batch.model)}_query")
        indent = self.module.find_indent(self.loop.statement.lineno)
        if len(f"{indent}{name} = {''.join(calls)}") <= _LINE_MAX:
            return name, [f"{name} = {''.join(calls)}"]
        return name, [f"{name} = (", *(f"    {call}" for call in calls), ")"]

    def _name(self, name: str) -> str:
        while (name := choose_name(self.loop, name)) in self.taken:
            name += "_"
        return name


def _to_snake_case(name: str) -> str:
    return re.sub(r"(?<=[a-z\d])(?=[A-Z])", "_", name).lower()
