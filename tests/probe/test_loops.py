"""The loop around a call is found in the bytecode of each Python."""

import re

import pytest
from tests.support.spools import CLIENT, list_pythons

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


@pytest.mark.parametrize("python", list_pythons("oldest", "newest"))
def test_a_call_names_the_innermost_loop_that_goes_on_after_it(probe, python, tmp_path):
    (tmp_path / "main.py").write_text(PROGRAM)
    assert probe.run("main.py", python=python)[0] == 0
    marks = {line.partition("# ")[2]: str(n) for n, line in enumerate(PROGRAM.splitlines(), 1)}
    assert {
        (span["db.query.text"].split()[-1], span.get("spanproof.loop.line", "").rpartition(":")[2])
        for span in probe.read_spans(CLIENT)
    } == {(name, marks.get(name, "")) for name in re.findall(r'ask\w*\("(\w+)', PROGRAM)}
