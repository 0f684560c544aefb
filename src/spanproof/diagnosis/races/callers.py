"""What the callers of a statement say about its fix."""

from __future__ import annotations

import linecache
import re
from pathlib import PurePath
from typing import Final

from spanproof.probe.files import APPLICATION, rank_file
from spanproof.probe.races.model import Frame, Step

_OF_MIDDLEWARE: Final = r"__a?call__|process_\w+|\w*middleware"


def place_transaction(read: Step, write: Step) -> str:
    """Return the end of a sentence that says what the transaction has to enclose, or ""."""
    if not (caller := _find_common_caller(read, write)):
        return ""
    path, _line, function = caller
    if rank_file(path) <= APPLICATION:
        is_named = not function.startswith("<")
        return f", for example around {name_function(caller)}" if is_named else ""
    if re.search(r"/(?:rest_framework|django/views/generic)/", path):
        return f", for example around the view's inherited {function}()"
    return ", for example around the view and its decorators"


def name_function(frame: Frame) -> str:
    path, _line, function = frame
    return (
        PurePath(path).name
        if function.startswith("<")
        else f"{function}() in {PurePath(path).name}"
    )


def is_read_outside_view(read: Step, write: Step) -> bool:
    """Return whether no transaction can enclose both, as if a middleware has loaded the row."""
    are_known = bool(read.callers and write.callers)
    return are_known and not _find_common_caller(read, write)


def _find_common_caller(read: Step, write: Step) -> Frame | None:
    """Return the innermost function that is running during both statements."""
    common = None
    for at_read, at_write in zip(read.callers, write.callers, strict=False):
        (path, line, function), (later_path, later_line, later_function) = at_read, at_write
        if (path, function) != (later_path, later_function):
            break
        common = at_read
        if line != later_line:  # below this, they are in different calls
            break
    return common


def is_in_middleware(step: Step) -> bool:
    """Return whether a middleware has sent it. Django calls each one and the view apart."""
    return any(re.fullmatch(_OF_MIDDLEWARE, function) for _, _, function in step.callers[:1])


def drops_update_fields(write: Step) -> bool:
    """Whether a model's own `save` calls that of its base class without this argument."""
    lines = (
        linecache.getline(path, n) for path, n, function in write.callers if function == "save"
    )
    return any("super(" in line and not re.search(r"\*\*|update_fields", line) for line in lines)
