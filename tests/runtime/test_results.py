"""A call is a statement exactly if Python discards its result."""

import _thread
import asyncio
import queue
import warnings

import pytest

from spanproof import LamportClock, VectorClock
from spanproof.runtime.results import is_result_discarded

STATEMENTS = [
    "ask()",
    "ask(1, *[2], key=3)",
    "ask(key=3)",
    "holder.ask()",
    "getattr(holder, 'ask')()",
    "(\n  holder\n  .ask()\n)",
    "for _ in range(3000): ask()",  # by then the interpreter has specialised the call
    "if holder: ask()",
    "holder and ask()",
    "ask() if holder else print()\nx = 1\ny = 2\nfor _ in (): pass",
    "try: ask()\nfinally: x = 1",
    "def f():\n  ask()\nf()",
    "def f():\n  yield\n  ask()\nlist(f())",
    "async def f():\n  ask()\nasyncio.run(f())",
    "\n".join(f"name{i} = {i}" for i in range(300)) + "\nholder.ask()",  # arguments of two bytes
]
EXPRESSIONS = [
    "x = ask()",
    "_ = ask()",
    "(x := ask())",
    "print(ask())",
    "ask().real",
    "ask() == 1",
    "if ask(): pass",
    "assert not ask()",
    "ask() or print()",
    "ask() and print()",
    "for _ in range(3000): x = ask()",
    "x = ask() if holder else 0",
    "[ask() for _ in range(3)]",
    "(lambda: ask())()",
    "def f():\n  return ask()\nf()",
    "x = list(map(ask, [1, 2]))",
    "f'{ask()}'",
]


def answers(source, mode="exec"):
    seen = set()

    def ask(*_arguments, **_keywords):
        seen.add(answer := is_result_discarded())
        return answer

    holder = type("Holder", (), {"ask": ask})()
    exec(compile(source, "case", mode), {"ask": ask, "holder": holder, "asyncio": asyncio})
    return seen


@pytest.mark.parametrize("source", STATEMENTS, ids=lambda source: source[-30:])
def test_a_statement_discards_its_result(source):
    assert answers(source) == {True}


@pytest.mark.parametrize("source", EXPRESSIONS)
def test_any_other_call_uses_it(source):
    assert answers(source) == {False}


def test_a_line_at_the_interactive_prompt_is_a_statement(monkeypatch):
    monkeypatch.setattr("sys.displayhook", lambda _value: None)
    assert answers("ask()", "single") == {True}
    assert answers("x = ask()", "single") == answers("ask()", "eval") == {False}


def test_the_first_function_of_a_thread_has_no_caller():
    answer = queue.Queue()
    _thread.start_new_thread(lambda: answer.put(is_result_discarded()), ())
    assert answer.get(timeout=60) is True


@pytest.mark.parametrize(
    "call",
    [
        "vector.tick('new')",
        "vector.tick('web')",
        "vector.merge(vector)",
        "vector.merge(VectorClock({'db': 1}))",
        "lamport.tick()",
        "lamport.merge(lamport)",
        "lamport.receive(lamport)",
    ],
)
def test_an_immutable_clock_warns_once_at_the_line_that_discards_its_result(call):
    names = {"vector": VectorClock({"web": 1}), "lamport": LamportClock(1)}
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        exec(compile(f"kept = {call}\n{call}", "mine.py", "exec"), globals() | names)
    [warning] = caught
    assert (warning.category, warning.filename, warning.lineno) == (RuntimeWarning, "mine.py", 2)
    assert names == {"vector": VectorClock({"web": 1}), "lamport": LamportClock(1)}
