"""What the callers of a statement say about its fix."""

from __future__ import annotations

import linecache
import re
from pathlib import PurePath
from typing import Final

from spanproof.probe.files import APPLICATION, rank_file
from spanproof.probe.races.model import Step

_OF_MIDDLEWARE: Final = r"__a?call__|process_\w+|\w*middleware"


def place_transaction(read: Step, write: Step) -> str:
    """Return the end of a sentence that says what the transaction has to enclose, or "".

    That is the innermost function that is running during both statements.
    """
    common = None
    for one, other in zip(read.callers, write.callers, strict=False):
        if one[::2] == other[::2]:  # the same path and function
            common = one
        if one != other:
            break
    if common is None:
        is_known = read.callers and write.callers
        return "; the read is outside the view, so repeat it in there" if is_known else ""
    path, _line, function = common
    if rank_file(path) <= APPLICATION:
        is_named = not function.startswith("<")
        return f", for example around {function}() in {PurePath(path).name}" if is_named else ""
    if re.search(r"/(?:rest_framework|django/views/generic)/", path):
        return f", for example around the view's inherited {function}()"
    return ", for example around the view and its decorators"


def is_in_middleware(step: Step) -> bool:
    """For Django, whose handler calls each middleware and the view apart."""
    return any(re.fullmatch(_OF_MIDDLEWARE, function) for _, _, function in step.callers[:1])


def drops_update_fields(write: Step) -> bool:
    """Whether a model's own `save` calls that of its base class without this argument."""
    lines = (
        linecache.getline(path, n) for path, n, function in write.callers if function == "save"
    )
    return any("super(" in line and not re.search(r"\*\*|update_fields", line) for line in lines)
