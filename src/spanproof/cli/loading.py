"""`FILE.py:NAME`: something of the caller's own, out of a Python file; and how his code is run."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Collection, Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from pathlib import Path
from traceback import walk_tb
from typing import Any, TypeVar

from spanproof.cli.terminal import unfiltered
from spanproof.errors import suggestion
from spanproof.guards.text import decode

T = TypeVar("T")


def loaded(place: str, kind: type[T], what: str, known: Collection[str] = ()) -> T:
    """Run the file and take what has that name. Raises UsageError where it is no such thing.

    `known`: names that would have done without a file. What the file raises is its own mistake.
    """
    from pathlib import Path
    from runpy import run_path

    from spanproof.errors import UsageError
    from spanproof.guards.reading import BYTES_MAX, too_large

    path, _colon, name = place.rpartition(":")
    if not path.endswith(".py"):
        names_known = f"there are {', '.join(known)}; or " if known else ""
        hint = suggestion(place, known, f"{names_known}write FILE.py:NAME")
        raise UsageError(f"{place!r} is not {what}", hint)
    if not Path(path).is_file():
        raise UsageError(f"{path}: there is no such file", "write FILE.py:NAME")
    if Path(path).stat().st_size > BYTES_MAX:
        raise too_large(path)
    with owned(path):
        names: dict[str, Any] = run_path(path)
    if not isinstance(names.get(name), kind):
        ours = names["__name__"]  # a function that the file imports is not its own
        fitting = [
            name
            for name, value in names.items()
            if isinstance(value, kind)
            and (not callable(value) or getattr(value, "__module__", ours) == ours)
        ]
        hint = f"there are {', '.join(fitting)}" if fitting else f"{what} has to be made there"
        raise UsageError(f"{name!r} in {path} is not {what}", hint)
    found: T = names[name]
    return found


@contextmanager
def owned(place: str) -> Iterator[None]:
    """Run code of the caller's file: what it raises is no mistake of ours.

    Raises UsageError with the last line of the file that the error went through.
    """
    from spanproof.errors import SpanproofError, UsageError

    path = place.rpartition(":")[0] if not place.endswith(".py") else place
    try:
        with aside():
            yield
    except SpanproofError:
        raise
    except Exception as error:
        # Not `extract_tb`: Python 3.15 warns when it looks up the source of what `run_path` ran.
        frames = walk_tb(error.__traceback__)
        lines: list[int | None] = [n for frame, n in frames if frame.f_code.co_filename == path]
        if isinstance(error, SyntaxError) and error.filename == path:
            lines = [error.lineno]
        if not lines and _is_misfit(error, path):
            raise UsageError(f"{path}: {error}", "the file is at fault") from error
        if not lines:
            raise
        said = error.msg if isinstance(error, SyntaxError) else error
        raise UsageError(
            f"{path}:{lines[-1]}: {type(error).__name__}: {said}", "the file is at fault"
        ) from error


def _is_misfit(error: Exception, path: str) -> bool:
    """Whether the file lacks a handler that we call, or defines a function with other arguments."""
    if not Path(path).is_file():
        return False
    if isinstance(error, AttributeError):
        return str(error.name).startswith("on_") and hasattr(error.obj, "on_message")
    call = re.search(r"(\w+|<lambda>)\(\) (?:takes|missing) ", str(error))
    if not (call and isinstance(error, TypeError)):
        return False
    definition = "lambda" if call[1] == "<lambda>" else f"def {call[1]}("
    return definition in decode(Path(path).read_bytes())


@contextmanager
def aside() -> Iterator[None]:
    """What is printed meanwhile goes to standard error, that of other processes too.

    Standard output has the answer, which other programs may read.
    """
    sys.stdout.flush()
    kept = os.dup(1)
    os.dup2(2, 1)
    try:
        with redirect_stdout(own := unfiltered(sys.stderr)), redirect_stderr(own):
            yield
    finally:
        _flush_standard_output()
        os.dup2(kept, 1)
        os.close(kept)


def _flush_standard_output() -> None:
    """What bypassed `sys.stdout` waits in a buffer: that of the first stream, or of C's stdio."""
    import ctypes

    for stream in filter(None, (sys.stdout, sys.__stdout__)):
        with suppress(OSError, ValueError):
            stream.flush()
    if sys.platform != "win32":
        ctypes.CDLL(None).fflush(None)
