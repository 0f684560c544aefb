"""Whoever claims to know what will be traced is refuted, however clever."""

from __future__ import annotations

import threading
from itertools import count

import pytest

from spanproof.runtime.meta.self_reference import PROGRAM, Described, Refuted, refute


class Pen:
    """A tracer that only knows whether anything was traced."""

    def __init__(self):
        self.names = []

    def start_span(self, name):
        self.names.append(name)
        return self

    def end(self):
        pass


def supposing(answer):
    """A predicate that runs the program in question, supposing what it will be told."""

    def will_trace(span):
        pen = Pen()
        names = {"Described": Described, "tracer": pen, "will_trace": lambda _span: answer}
        exec(span.program, names)
        return bool(pen.names)

    return will_trace


def simulates(span):
    """Runs the program with itself in its own place."""
    exec(span.program, {"Described": Described, "tracer": Pen(), "will_trace": simulates})


def refutes_itself(_span):
    return not refute(refutes_itself).answer


def reads_its_refutation(_span):
    return "contrary" in refute(reads_its_refutation).trace.spans.column("name").to_pylist()


def traced(refutation):
    return "contrary" in refutation.trace.spans.column("name").to_pylist()


@pytest.mark.integration
@pytest.mark.parametrize(
    "will_trace",
    [
        lambda _span: True,
        lambda _span: False,
        lambda span: "contrary" not in span.name,
        lambda span: hash(span.program) % 2 == 0,
        supposing(True),
        supposing(False),
        refutes_itself,
        reads_its_refutation,
    ],
)
def test_every_answer_is_wrong(will_trace):
    found = refute(will_trace, timeout_s=60)
    assert found.refuted is Refuted.WRONG
    assert traced(found) is (found.answer is False)


def test_the_question_holds_the_program_that_asks_it():
    asked = []
    refute(lambda span: asked.append(span) or True)
    assert asked == [Described("contrary", PROGRAM)] * 3
    again = []
    exec(PROGRAM, {"Described": Described, "tracer": Pen(), "will_trace": again.append})
    assert again == asked[:1]


def fickle():
    numbers = count()
    return lambda _span: next(numbers) % 2 == 0


def raises(_span):
    raise LookupError("no idea")


@pytest.mark.parametrize(
    ("will_trace", "refuted", "answer", "said"),
    [
        (fickle(), Refuted.FICKLE, True, "True, then False, then True"),
        (raises, Refuted.RAISES, None, "LookupError: no idea"),
        (simulates, Refuted.RAISES, None, "RecursionError"),
        (lambda _span: None, Refuted.VAGUE, None, "a value of type NoneType"),
        (lambda _span: 1, Refuted.VAGUE, None, "a value of type int"),
    ],
)
def test_what_is_no_predicate_is_told_as_that(will_trace, refuted, answer, said):
    found = refute(will_trace, timeout_s=60)
    assert (found.refuted, found.answer) == (refuted, answer)
    assert found.said.startswith(said)
    assert traced(found) is (answer is False)


def test_what_does_not_return_is_stopped(monkeypatch):
    ended = threading.Event()
    begun, join = threading.Event(), threading.Thread.join
    # Its time runs from when it has begun, however long that takes.
    monkeypatch.setattr(threading.Thread, "join", lambda *args: begun.wait(60) and join(*args))

    def stubborn(_span):
        try:
            while True:
                try:
                    for _number in count():
                        begun.is_set() or begun.set()
                except SystemExit:
                    if threading.current_thread().name == "asked twice":
                        raise
                    threading.current_thread().name = "asked twice"
        finally:
            ended.set()

    found = refute(stubborn, timeout_s=0.01)
    assert (found.refuted, found.answer, traced(found)) == (Refuted.SILENT, None, False)
    assert ended.wait(60)
