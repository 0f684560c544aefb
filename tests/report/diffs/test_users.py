"""How far a query, its rows and its objects are followed: from `start` to the argument of `use`."""

import ast

import pytest

from spanproof.report.diffs.modules import get_parent, name_node, read_module
from spanproof.report.diffs.program import Program
from spanproof.report.diffs.sources import Sources
from spanproof.report.diffs.users import follow_objects, follow_query, follow_rows

FOLLOWERS = {
    "objects": lambda program, start: follow_objects(program, start, {"author"}),
    "rows": lambda program, start: follow_rows(program, [start]),
    "query": lambda program, start: follow_query(program, [start], []),
}
ALL, ROWS, OBJECTS = "objects rows query", "objects rows", "objects"


def list_arriving(folder, source):
    (folder / "views.py").write_text(f"{source}\n")
    [start] = read_module(folder, "views.py").names["start"]

    def is_used(value):
        call = get_parent(value)
        return isinstance(call, ast.Call) and name_node(call) == "use" and value in call.args

    program = Program(Sources(folder))
    return " ".join(
        name for name, follow in FOLLOWERS.items() if any(map(is_used, follow(program, start)))
    )


@pytest.mark.parametrize(
    ("source", "arriving"),
    [
        ("use(start.filter(x).limit(1))", ALL),
        ("use(start[1:])", ALL),
        ("use(start if x else y)", ALL),
        ("use(x if start else y)", ""),
        ("use(a := start)", ALL),
        ("use(x[start])", ""),
        ("use(start[0])", ROWS),
        ("use(start.first())", ROWS),
        ("use(list(start))", ROWS),
        ("use(session.scalars(start))", ROWS),
        ("for a in start:\n use(a)", ROWS),
        ("[use(a) for a in start]", ROWS),
        ("use([start])", OBJECTS),
        ("use(start.author)", OBJECTS),
        ("use(start.Book)", "objects query"),
        ("use(Page(start))", OBJECTS),
        ("use(Page(own=start).own)", OBJECTS),
        ("use(Page(own=start, other=x).other)", ""),
        ("use(wrap(own=start).own)", ""),
        ("use(start.title)", ""),
        ("use(start.count())", ""),
        ("use(all(start))", ""),
        ("use(other.filter(start))", ""),
        ("use(wrap(start))", "objects query"),
        ("map(lambda a: use(a), start)", "objects query"),
        # Other objects
        ("def f(x):\n x[1] = start\n use(x)", OBJECTS),
        ("def f(x):\n x.add(start)\n use(x)", OBJECTS),
        ("def f(x):\n x.a = start\n use(x.a)", OBJECTS),
        ("def f(x):\n add(start)\n use(x)", ""),
        ("def f():\n g.a = start\ndef h():\n use(g.a)", OBJECTS),
        ("def f():\n g.a = start\ndef h():\n use(x.a), g.a", ""),
        ("class A:\n def f(self):\n  self.a = start\n def g(self):\n  use(self.a)", ALL),
        ("class A:\n def f(self):\n  self.a = start\n  use(self), use(x.a)", ""),
        ("class A:\n a = start\n def g(self):\n  use(self.a)", ALL),
        ("class A:\n a = start\nclass B:\n def g(self):\n  use(self.a)", ""),
        # Functions
        ("def f():\n return start\nuse(f())", ALL),
        ("def f():\n yield from start\nuse(f())", ALL),
        ("use(lambda: start)", ALL),
        ("def f(a, b):\n use(a)\nf(start, x)", "objects query"),
        ("def f(a, b):\n use(b)\nf(start, x)", ""),
        ("def f(a):\n return a\nuse(f(start))", "objects query"),
        ("def f(a):\n return a\nf(start)\nuse(f(x))", ""),
        ("def f(a):\n return a\nuse(f(f(start)))", "objects query"),
        ("class A:\n def add(self, a):\n  use(a)\n def f(self):\n  self.add(start)", OBJECTS),
        ("class A:\n def add(self, a):\n  use(a)\nA().add(start)", OBJECTS),
        ("class A:\n def add(self, a):\n  use(a)\nx.add(start)", ""),
        ("class A:\n def keep(self, a):\n  use(a)\nx.keep(start)", "objects query"),
    ],
)
def test_what_arrives(source, arriving, tmp_path):
    assert list_arriving(tmp_path, source) == arriving
