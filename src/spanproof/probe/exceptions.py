"""Describes an exception without calling its `__str__`, which may be the program's own code."""

from __future__ import annotations

from typing import Any, Final

from .masks import mask_message
from .objects import (
    count_items,
    find_in_class,
    get_class_name,
    get_module_name,
    get_qualified_name,
    is_a,
    peek,
    peek_first,
    read_text,
)
from .statements import is_plain

_FRAMES_MAX: Final = 40
_DEPTH_MAX: Final = 3
_MESSAGE_MAX: Final = 1000
_CAUSED: Final = "\n\nThe above exception was the direct cause of the following exception:\n\n"
# What the built-in exceptions show besides their arguments.
_SHOWN: Final = ("errno", "strerror", "filename", "filename2", "msg", "encoding", "reason")


def unwrap_group(error: Any) -> Any:
    """Return the only exception of a task group, or else the error itself."""
    while get_class_name(type(error)) == "ExceptionGroup":
        inner = peek_first(error, "exceptions", "_exceptions")  # the second is the backport's
        if count_items(inner) != 1:
            break
        error = inner[0]
    return error


def describe_error(error: BaseException) -> tuple[str, dict[str, Any]]:
    """Return a status message, as OpenTelemetry's SDK words it, and the attributes of an event.

    The stack has no source text. Of the causes of the error, it has the first, without frames.
    """
    kind, message = type(error), _write_message(error)
    lines, entry = [], peek(error, "__traceback__")
    while entry:
        code = entry.tb_frame.f_code
        lines.append(f'  File "{code.co_filename}", line {entry.tb_lineno}, in {code.co_name}\n')
        entry = entry.tb_next
    name = f"{get_module_name(kind)}.{get_qualified_name(kind)}".removeprefix("builtins.")
    stack = (
        f"Traceback (most recent call last):\n{''.join(lines[-_FRAMES_MAX:])}{name}: {message}\n"
    )
    cause = error
    for _ in range(_FRAMES_MAX):  # causes can form a cycle
        if (earlier := vars(BaseException)["__cause__"].__get__(cause)) is None:
            break
        cause = earlier
    if cause is not error:
        stack = f"{get_class_name(type(cause))}: {_write_message(cause)}{_CAUSED}{stack}"
    event = {"exception.type": name, "exception.message": message, "exception.stacktrace": stack}
    return ": ".join(filter(None, (get_class_name(kind), message))), event


def _write_message(error: BaseException) -> str:
    """A long one loses its middle, since its cause often comes last."""
    text = mask_message(_read_message(error, _DEPTH_MAX))
    return text if len(text) <= _MESSAGE_MAX else f"{text[:499]}…{text[-500:]}"


def _read_message(error: Any, depth: int) -> str:
    """Python's own wording of plain values; else the texts and errors among the arguments."""
    if not is_a(error, BaseException):
        return read_text(error)
    if _has_plain_wording(error):
        return str(error)
    arguments = vars(BaseException)["args"].__get__(error)
    texts = (_read_message(one, depth - 1) for one in arguments) if depth else ()
    stored = peek_first(error, "message", "msg", "detail", "description", "log_message")
    return ", ".join(filter(None, texts)) or read_text(stored)


def _has_plain_wording(error: BaseException) -> bool:
    """Whether `str` runs only Python's own code for it."""
    owner = peek(find_in_class(type(error), "__str__"), "__objclass__")
    if owner is None or get_module_name(owner) != "builtins":
        return False
    arguments = vars(BaseException)["args"].__get__(error)
    return is_plain([*arguments, *(peek(error, n) for n in _SHOWN if n in vars(owner))])
