"""No predicate knows what will be traced: the program on which it is wrong, run.

Decides how `will_trace` is refuted. The program asks it about a span that carries the program's
own text, and traces that span if the answer was no: whatever is answered is wrong. A predicate
that raises, does not return, or answers equal questions differently is none, and is told as that.

Source: Turing 1936, On computable numbers, §8; Kleene 1938, On notation for ordinal numbers, §2
(the recursion theorem, by which a program has its own text without reading it).
"""

from __future__ import annotations

import ctypes
import threading
from collections.abc import Callable
from contextvars import ContextVar, copy_context
from dataclasses import dataclass
from enum import Enum
from typing import Any, Final

from spanproof.errors import LimitError
from spanproof.runtime.recorder import Recorder
from spanproof.table import Table

SPAN: Final = "contrary"
NESTED_MAX: Final = 10
ASKED_AGAIN: Final = 2

_TEXT: Final = """\
text = {text!r}
span = Described("contrary", text.format(text=text))
if not will_trace(span):
    tracer.start_span(span.name).end()
"""
PROGRAM: Final = _TEXT.format(text=_TEXT)
"""Four lines that hold their own text, and do the opposite of what is said of them."""

_nested: Final[ContextVar[int]] = ContextVar("refutations within each other", default=0)


@dataclass(frozen=True, slots=True)
class Described:
    """The question for a predicate: will the `program` trace a span with this `name`?

    `program` is the complete source text. To run it, call `exec` with the globals `Described`,
    `tracer` and `will_trace`.
    """

    name: str
    program: str


class Refuted(Enum):
    """The way in which a predicate failed. Each value describes the failure."""

    WRONG = "it is wrong"
    FICKLE = "it answers equal questions differently"
    SILENT = "it does not return"
    RAISES = "it raises"
    VAGUE = "it answers neither True nor False"


@dataclass(frozen=True, slots=True, kw_only=True)
class Refutation:
    """The evidence that a `will_trace` predicate fails.

    - `refuted`: the way in which it failed.
    - `answer`: the predicate's first answer, or None if it gave none.
    - `said`: a description of what happened instead of a consistent answer.
    - `trace`: the program's spans. They include a span `contrary` if and only if the answer was
      False.
    """

    refuted: Refuted
    answer: bool | None
    said: str
    trace: Table


class _NoAnswerError(Exception):
    def __init__(self, refuted: Refuted, said: str) -> None:
        super().__init__(refuted, said)
        self.refuted, self.said = refuted, said


def refute(will_trace: Callable[[Described], bool], *, timeout_s: float = 5.0) -> Refutation:
    """Run a program on which `will_trace` gives the wrong answer, and return the evidence.

    If `will_trace` does not give a consistent True or False answer, the result reports that
    instead. It is called at most three times. A call that takes longer than `timeout_s` seconds is
    stopped, provided that it is running Python code.

    A predicate may itself call `refute`, even on itself, up to ten levels deep. In a nested call,
    the predicate is called only once.
    """
    recorder = Recorder({"service.name": "self-reference"}, environment={})
    tracer = recorder.get_tracer("spanproof.self_reference")
    answers: list[bool] = []

    def asked(span: Described) -> bool:
        answers.append(_answer(will_trace, span, timeout_s))
        return answers[-1]

    refuted, said = Refuted.WRONG, ""
    with tracer.start_as_current_span("self_reference") as root:
        try:
            # The program is ours, to the letter; the predicate's code is the caller's own.
            exec(PROGRAM, {"Described": Described, "tracer": tracer, "will_trace": asked})  # noqa: S102
            for _ in range(0 if _nested.get() else ASKED_AGAIN):
                asked(Described(SPAN, PROGRAM))
            if len(set(answers)) > 1:
                refuted, said = Refuted.FICKLE, ", then ".join(map(str, answers))
        except _NoAnswerError as error:
            refuted, said = error.refuted, error.said
        root.set_attribute("spanproof.self_reference.refuted", refuted.value)
        if answers:
            root.set_attribute("spanproof.self_reference.answer", answers[0])
    return Refutation(
        refuted=refuted,
        answer=answers[0] if answers else None,
        said=said,
        trace=recorder.table(),
    )


def _answer(will_trace: Callable[[Described], bool], span: Described, timeout_s: float) -> bool:
    """What it says in time, asked in a thread of its own. Raises _NoAnswerError."""
    depth = _nested.get()
    if depth >= NESTED_MAX:
        raise LimitError(f"refutations {NESTED_MAX} deep within each other", "", "ask no further")
    told: list[Any] = []

    def ask() -> None:
        _nested.set(depth + 1)
        try:
            told.append(will_trace(span))
        except BaseException as error:  # noqa: BLE001 - whatever it does is told
            told.append(_NoAnswerError(Refuted.RAISES, f"{type(error).__name__}: {error}"))

    thread = threading.Thread(target=copy_context().run, args=(ask,), daemon=True)
    thread.start()
    thread.join(timeout_s)
    if thread.is_alive():
        _stop(thread)
        raise _NoAnswerError(Refuted.SILENT, f"nothing within {timeout_s:g} s")
    if isinstance(told[0], _NoAnswerError):
        raise told[0]
    if not isinstance(told[0], bool):
        raise _NoAnswerError(Refuted.VAGUE, f"a value of type {type(told[0]).__name__}")
    return told[0]


def _stop(thread: threading.Thread) -> None:
    """Raise SystemExit in it, again and again if it catches that; one that waits stays."""
    for _ in range(20):
        number = ctypes.c_ulong(thread.ident or 0)
        ctypes.pythonapi.PyThreadState_SetAsyncExc(number, ctypes.py_object(SystemExit))
        thread.join(0.01)
        if not thread.is_alive():
            return
