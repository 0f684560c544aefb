"""Predicates that claim to know whether a span will be traced; each is refuted in its own way.

`spanproof run self-reference examples/machines/predicates.py:simulates` shows one.
"""

from __future__ import annotations

from itertools import count

from spanproof.emit import Recorder
from spanproof.emit.meta.self_reference import Described, refute


def always(_span: Described) -> bool:
    """Everything is traced."""
    return True


def by_name(span: Described) -> bool:
    """What sounds contrary is not."""
    return "contrary" not in span.name


def simulates(span: Described) -> bool:
    """Runs the program that the span carries, supposing that the answer will be no."""
    recorder = Recorder(environment={})
    names = {"Described": Described, "tracer": recorder.get_tracer(""), "will_trace": never}
    exec(span.program, names)  # noqa: S102 - it is in the question
    return len(recorder.table()) > 0


def never(_span: Described) -> bool:
    """Nothing is traced."""
    return False


def thinks_ahead(_span: Described) -> bool:
    """Asks for its own refutation, and says the opposite of what it said there."""
    return not refute(thinks_ahead).answer


_asked = count()


def changes_its_mind(_span: Described) -> bool:
    """Says yes and no in turn."""
    return next(_asked) % 2 == 0


def thinks_for_ever(_span: Described) -> bool:
    """Goes through all numbers before it answers."""
    for _number in count():
        pass
    return True
