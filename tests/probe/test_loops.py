"""The loop around a call is found in the bytecode of each Python."""

import re

import pytest
from tests.support.fixes import check_spool
from tests.support.spools import CLIENT, list_pythons

pytestmark = pytest.mark.integration

# `ask(NAME)` must have the loop that is marked with that name, or none.
PROGRAM = """
import asyncio, contextlib, sqlite3

database = sqlite3.connect(":memory:")

def ask(name):
    for _attempt in range(3):
        try:
            return database.execute(f"SELECT 1 AS {name}").fetchall()
        except sqlite3.Error:
            pass

async def ask_later(name):
    return ask(name)

async def main(n=2):
    for _ in ask("before"):  # outer
        for _ in range(2):  # inner
            if n:
                ask("inner")
        ask("outer")
    while n:  # while_
        n -= 1
        ask("while_")
    [ask("listed") for _ in range(2)]  # listed
    for _ in range(2):  # handler
        try:
            raise KeyError
        except KeyError:
            ask("handler")
    with contextlib.nullcontext():
        try:
            raise KeyError
        except KeyError:
            ask("no_loop")
    await ask_later("once")
    for _ in range(2):  # awaited
        await ask_later("awaited")

asyncio.run(main())
"""


# `ask(NAME)` must be told the loop that is marked with that name.
NESTED = """
import asyncio, sqlite3, weakref

database = sqlite3.connect(":memory:")

def ask(name, n):
    database.execute(f"SELECT {name} FROM (SELECT 1 AS {name}) WHERE 1 = ?", [n]).fetchall()

def ask_twice(name, n):
    for k in (0, 100):
        ask(name, n + k)

async def count(n):
    for k in range(n):
        yield k

class Held:
    pass

async def main():
    held = Held()
    alive, names = weakref.ref(held), {n: str(n) for n in range(12)}
    for n, _name in names.items():  # outer
        for _ in range(3):
            pass
        for k in (0, 100):
            ask("outer", n + k)
    del held
    assert alive() is None, "the probe keeps a variable's value"
    for n in (0, 100):
        for k in range(12):  # inner
            ask("inner", n + k)
    for n in range(5):  # both
        for k in range(12):
            ask("both", 100 * n + k)
    for n in range(4):
        for k in range(12):  # few
            ask("few", 100 * n + k)
    for _ in "a":
        async for n in count(12):  # middle
            ask_twice("middle", n)

asyncio.run(main())
"""


@pytest.mark.parametrize("python", list_pythons("oldest", "newest"))
def test_of_nested_loops_the_outermost_long_one_is_named(probe, python, tmp_path):
    (tmp_path / "main.py").write_text(NESTED)
    status, _out, errors = probe.run("main.py", python=python)
    assert status == 0, errors
    marks = {line.partition("# ")[2]: n for n, line in enumerate(NESTED.splitlines(), 1)}
    del marks[""]
    named = {
        finding.evidence["call"].split()[1]: frame.line
        for finding in check_spool(probe, only="pattern.n_plus_one").findings
        for frame in finding.frames
        if frame.label == "the loop"
    }
    assert named == marks


TWO_LOOPS = """
import sqlite3

database = sqlite3.connect(":memory:")

def ask(n):
    database.execute("SELECT name FROM book WHERE id = ?", [n])

def main():
    for n in range(12):  # long
        ask(n)
    for n in range(LENGTH):  # short
        ask(n)

database.execute("CREATE TABLE book (id, name)")
main()
"""


@pytest.mark.parametrize(("length", "names"), [(5, ["long", "short"]), (4, ["long"])])
def test_each_loop_that_uses_one_helper_is_named(probe, tmp_path, length, names):
    (tmp_path / "main.py").write_text(TWO_LOOPS.replace("LENGTH", str(length)))
    assert probe.run("main.py")[0] == 0
    [finding] = check_spool(probe, only="pattern.n_plus_one").findings
    lines = (TWO_LOOPS.splitlines()[one.line - 1] for one in finding.frames if one.label)
    assert [line.partition("# ")[2] for line in lines if "#" in line] == names


@pytest.mark.parametrize("python", list_pythons("oldest", "newest"))
def test_a_call_names_the_innermost_loop_that_goes_on_after_it(probe, python, tmp_path):
    (tmp_path / "main.py").write_text(PROGRAM)
    assert probe.run("main.py", python=python)[0] == 0
    marks = {line.partition("# ")[2]: str(n) for n, line in enumerate(PROGRAM.splitlines(), 1)}
    assert {
        (span["db.query.text"].split()[-1], span.get("spanproof.loop.line", "").rpartition(":")[2])
        for span in probe.read_spans(CLIENT)
    } == {(name, marks.get(name, "")) for name in re.findall(r'ask\w*\("(\w+)', PROGRAM)}
