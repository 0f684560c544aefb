"""Restart, stop or escalate, chosen by the error that ended a child.

Decides which of a supervisor's rules applies to an error, and how both are named in the trace.
Refuses to know what follows from the choice: that is `supervision.py`'s.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from typing import NamedTuple, TypeAlias

from spanproof.errors import UsageError
from spanproof.runtime.actors.decisions import Verb

_log = logging.getLogger("spanproof.actors")

OnError: TypeAlias = Mapping[type[Exception], Verb] | Callable[[Exception], Verb | None]
"""What to do about an error: by its nearest class that is a key, or as a function answers."""


class Choice(NamedTuple):
    """`verb` is None where no rule applies. A function's answer is the one rule of that class."""

    error: Exception
    rules: Mapping[type[Exception], Verb]
    verb: Verb | None

    def told_classes(self) -> list[str]:
        """The error's class, and those that it derives from, the nearest first."""
        return [_named(kind) for kind in type(self.error).__mro__ if issubclass(kind, Exception)]

    def told_rules(self) -> list[str]:
        """Such as "stop ValueError"."""
        return [f"{verb} {_named(kind)}" for kind, verb in self.rules.items()]


def choose(on_error: OnError, error: Exception) -> Choice:
    """Never raises: where the function does, or answers something else, the error escalates."""
    rules = on_error if isinstance(on_error, Mapping) else _asked(on_error, error)
    verbs = (Verb(rules[kind]) for kind in type(error).__mro__ if kind in rules)
    return Choice(error, rules, next(verbs, None))


def require_valid(on_error: OnError) -> None:
    """Raises UsageError for rules that could never be followed."""
    hint = "write on_error={ValueError: Verb.STOP}, or give a function of the error"
    if isinstance(on_error, Mapping):
        for kind, verb in on_error.items():
            if not (isinstance(kind, type) and issubclass(kind, Exception)):
                raise UsageError(f"on_error: {kind!r} is not a subclass of Exception", hint)
            if verb not in tuple(Verb):
                raise UsageError(f"on_error: {verb!r} is not restart, stop or escalate", hint)
    elif not callable(on_error):
        raise UsageError(f"on_error: {on_error!r} is neither a mapping nor a function", hint)


def _asked(
    function: Callable[[Exception], Verb | None], error: Exception
) -> dict[type[Exception], Verb]:
    try:
        answer = function(error)
        return {} if answer is None else {type(error): Verb(answer)}
    except Exception:  # noqa: BLE001 - whatever it raises, the supervisor must decide
        _log.exception("on_error made no choice about %r, which escalates", error)
        return {type(error): Verb.ESCALATE}


def _named(kind: type) -> str:
    module = "" if kind.__module__ == "builtins" else f"{kind.__module__}."
    return module + kind.__qualname__
