"""Which assignments reach a variable where it is read: those in the lines that end with `#`."""

import ast

import pytest

from spanproof.report.diffs.modules import get_parent, make_module
from spanproof.report.diffs.variables import list_assigned, list_bindings, list_targets


def find_name(source, name, is_wanted):
    names = make_module("a.py", f"{source}\n".encode()).names[name]
    return next(one for one in names if isinstance(one, ast.Name) and is_wanted(one))


def is_used(name):
    return ast.unparse(get_parent(name)) == "use(a)"


@pytest.mark.parametrize(
    "source",
    [
        "a = 1\na = 2 #\nuse(a)\na = 3",
        "a = 1\na: int = 2 #\nuse(a)",
        "a = 1 #\na: int\nuse(a)",
        "a = 1 #\na += 2 #\nuse(a)",
        "a = 1 #\na += use(a)",
        "a = 1 #\na = use(a)",
        "a = 1 #\na: int = use(a)",
        "a = 1 #\nx.a = 2\nprint(a)\nuse(a)",
        "a = 1 #\nif x:\n a = 2 #\nuse(a)",
        "a = 1 #\nif x:\n a = 2\nelse:\n use(a)",
        "a = 1\nif x:\n a = 2 #\n use(a)",
        "if x:\n a = 1 #\n if y:\n  use(a)",
        "try:\n a = 1 #\nexcept E:\n use(a)",
        "def f(\n a, #\n):\n if x:\n  a = 2\n  return\n use(a)",
        "def f():\n with x:\n  a = 1 #\n  return\n use(a)",
        # Loops
        "a = 1 #\nfor x in y:\n use(a)\n a = 2 #",
        "while x:\n use(a)\n a = 2 #",
        "a = 1\nfor x in y:\n a = 2 #\n use(a)\n a = 3",
        "a = 1 #\nuse(a)\nfor x in y:\n a = 2",
        "a = 1\nfor a in y: #\n use(a)",
        "a = 1 #\nfor a in y: #\n pass\nuse(a)",
        "async def f():\n a = 1\n async for a in y: #\n  use(a)",
        # Assignment expressions may not run, and bind outside a comprehension.
        "a = 1 #\nb = x and (a := 2) #\nuse(a)",
        "b = (use(a)\n if (a := 2) #\n else 0)",
        "[(a := x) for x in y] #\nuse(a)",
        "a = 1\n[(b :=\n use(a))\n for a in y] #",
        # Scopes
        "a = 1 #\n[a for a in y]\nuse(a)",
        "a = 1\n[use(a)\n for a in y] #",
        "a = 1 #\n[x\n for a in use(a)]",
        "a = 1 #\ndef f():\n a = 2\nuse(a)",
        "a = 1\ndef f():\n a = 2 #\n use(a)",
        "a = 1 #\ndef f():\n use(a)\na = 2 #",
        "a = 1 #\nf = lambda: use(a)\na = 2 #",
        "a = 1 #\nclass C:\n a = 2\n def f():\n  use(a)",
        "a = 1\nclass C:\n a = 2 #\n use(a)",
        "import a #\nuse(a)",
        "use(a)",
    ],
)
def test_the_assignments_that_reach_a_read(source):
    marked = [n for n, line in enumerate(source.split("\n"), 1) if line.endswith("#")]
    assert sorted(one.lineno for one in list_bindings(find_name(source, "a", is_used))) == marked


@pytest.mark.parametrize(
    "source",
    [
        "a = v",
        "b = a = v",
        "a: int = v",
        "b, (c, *a) = v",
        "print(a := v)",
        "for a in v: pass",
        "async def f():\n async for a in v: pass",
        "[1 for a in v]",
        "with v as a: pass",
    ],
)
def test_a_value_and_its_target_lead_to_each_other(source):
    target = find_name(source, "a", lambda _name: True)
    [value] = list_assigned(target)
    assert (value.id, target in list_targets(value)) == ("v", True)


@pytest.mark.parametrize(
    ("source", "names"),
    [
        ("a += v", ["a"]),
        ("for key, a in enumerate(v): pass", ["a"]),
        ("for key, a in v.items(): pass", ["a"]),
        ("for key, a in zip(v): pass", ["key", "a"]),
        ("[1 for a in x if v]", []),
        ("with v: pass", []),
        ("def f(b=1, a=v, *, c, d=2): pass", ["a"]),
        ("def f(a: v): pass", ["a"]),
    ],
)
def test_the_names_that_get_a_value(source, names):
    value = find_name(source, "v", lambda _name: True)
    while isinstance(get_parent(value), ast.Attribute | ast.Call):
        value = get_parent(value)
    targets = (one for one in list_targets(value) if isinstance(one, ast.Name | ast.arg))
    assert [one.id if isinstance(one, ast.Name) else one.arg for one in targets] == names
