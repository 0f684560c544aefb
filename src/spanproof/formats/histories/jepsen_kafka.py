"""Jepsen's kafka workload, which Maelstrom runs too → operations on a log.

    {:f :send, :value [[:send key message]]}      completed with [:send key [offset message]]
    {:f :poll, :value [[:poll]]}                  completed with [:poll {key [[offset message] …]}]
    {:f :txn, :value [any of both …]}
    {:f :assign, :value [key …]}                  and :subscribe

Each send and poll becomes an operation with the times of its transaction. A poll does not say where
it starts. A transaction of unknown outcome has committed if one of its messages was polled.
Keys are text, as in JSON. Source: jepsen.tests.kafka and maelstrom.workload.kafka.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import numpy as np

from spanproof.errors import TraceError
from spanproof.findings.printable import shell_line
from spanproof.formats.histories.events import FAIL, OK, Events, calls_of
from spanproof.history import NEVER, History, Operation, history_of

_STEPS: Final = ("send", "poll")
_CHOICES: Final = ("assign", "subscribe")
_IDLE: Final = ("crash", "debug-topic-partitions")
_OUTCOMES: Final = {OK: "ok", FAIL: "fail"}
_SHAPE: Final = (
    "a value is written [[:send key [offset message]] [:poll {key [[offset message] …]}]]"
)

Step = tuple[str, Any, Any]  # function, argument, answer


def looks_like(events: Events) -> bool:
    """Whether a value is a list that begins with `[:send …]` or `[:poll …]`."""
    tokens = events.tokens
    lists = events.value[events.does(*_STEPS, "txn")]
    for _depth in range(2):
        lists = lists[tokens.are_vectors(lists)]
        lists = lists[tokens.value[lists] > lists + 1] + 1
    return bool(tokens.spell(lists, _STEPS).any())


def history(events: Events) -> History:
    """Raises TraceError for what is none of these. O(tokens)."""
    events = events.without(events.does(*_IDLE), "which read and write nothing")
    tokens, calls = events.tokens, calls_of(events)
    done = calls.outcome == OK
    # An :info may know the offsets of its sends.
    answers = done | ((calls.answered >= 0) & tokens.are_vectors(events.value[calls.answered]))
    read = np.where(answers & (calls.outcome != FAIL), calls.answered, calls.asked)
    values = tokens.plain(events.value[read])
    columns = (
        tokens.plain(events.f[calls.asked]), values, calls.outcome.tolist(), calls.clients(),
        calls.invoke.tolist(), calls.returned.tolist(),
        tokens.lines(events.event[calls.asked]).tolist(),
    )  # fmt: skip
    found: list[Operation] = []
    mute: list[int] = []
    for at, (f, value, outcome, client, invoke, end, line) in enumerate(zip(*columns, strict=True)):
        if f not in (*_STEPS, *_CHOICES, "txn"):
            hint = f"if the function changes nothing, ignore it with --skip {shell_line(str(f))}"
            raise TraceError(
                f"{f!r:.40} is not a function of the object 'log'", f"line {line}", hint
            )
        try:
            steps = list(_steps(f, value, done=outcome == OK))
        except (TypeError, ValueError):
            place = tokens.place(int(events.event[read[at]]))
            raise TraceError(f"malformed {f} operation", place, _SHAPE) from None
        if outcome == OK and any(step == "poll" and got is ... for step, _arg, got in steps):
            mute.append(at)
        process, returned = None if client is ... else client, None if end == NEVER else end
        how = _OUTCOMES.get(outcome, "info")
        found += (Operation(*step, invoke, returned, process, how, None, line) for step in steps)
    events.remark(calls.answered[mute], "poll", "without messages or their offsets", lacking=True)
    polls = (op.ret for op in found if op.f == "poll" and op.ret is not ...)
    polled = {(key, message) for got in polls for key, pairs in got for _offset, message in pairs}
    sends = [op for op in found if op.f == "send"]
    waiting = sum(op.outcome == "ok" and op.arg not in polled for op in sends)
    events.remarks.add(waiting, "acknowledged message", "that no poll returned")
    committed = {
        (op.process, op.invoke) for op in sends if op.outcome == "info" and op.arg in polled
    }
    return history_of(
        "log",
        (
            op._replace(outcome="ok")
            if op.f == "send" and (op.process, op.invoke) in committed
            else op
            for op in found
        ),
    )


def _steps(f: str, value: Any, *, done: bool) -> Iterator[Step]:
    """Raises TypeError or ValueError for a value of another shape."""
    if f in _CHOICES:
        yield f, tuple(map(str, value or ())), ...
        return
    if not _listed(value):
        raise ValueError
    for name, *rest in map(_listed, value):
        if name == "send":
            key, sent = rest
            offset, message = sent if isinstance(sent, tuple) else (None, sent)
            yield "send", (str(key), message), ... if offset is None else _offset(offset)
        elif name == "poll" and len(rest) < 2:
            yield "poll", None, _polled(rest[0]) if done and rest else ...
        else:
            raise ValueError


def _polled(messages: Any) -> Any:
    """(key, ((offset, message), …)) for each key; `...` if an offset is not known."""
    by_key = [(str(key), _listed(pairs)) for key, pairs in map(_listed, _listed(messages))]
    offsets = [offset for _key, pairs in by_key for offset, _message in map(_listed, pairs)]
    if None in offsets:
        return ...
    for offset in offsets:
        _offset(offset)
    return tuple(by_key)


def _listed(value: Any) -> tuple[Any, ...]:
    if value is not None and not isinstance(value, tuple):
        raise TypeError
    return value or ()


def _offset(value: Any) -> int:
    if type(value) is not int:
        raise TypeError
    return value
