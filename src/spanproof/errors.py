"""The exceptions: wrong usage, bad input, or an exceeded limit.

A violation found in a trace is never an exception; it is a finding. Every class here keeps
its texts in `args`, and takes no other arguments, so that it survives pickling when a check runs in
another process. What code needs to know beside the texts is in attributes, which pickle keeps.
"""

from __future__ import annotations

from collections.abc import Iterable


class SpanproofError(Exception):
    """The base class of spanproof's exceptions. It is never raised directly."""


class UsageError(SpanproofError):
    """The caller named something that does not exist, or combined incompatible options."""

    def __init__(self, message: str, hint: str = "") -> None:
        super().__init__(message, hint)
        self.message, self.hint = message, hint

    def __str__(self) -> str:
        return self.message + (f"\n  help: {self.hint}" if self.hint else "")


class TraceError(SpanproofError):
    """An input is malformed or cannot be read.

    - `found`: a description of the problem.
    - `place`: its position, as a byte offset ("4182"), a line ("line 3"), or a line and a JSON
      path.
    - `hint`: how to fix it.
    - `path`: the file, as the caller named it. The code that opened the file adds it with `within`.
    """

    def __init__(self, found: str, place: str = "", hint: str = "", path: str = "") -> None:
        super().__init__(found, place, hint, path)
        self.found, self.place, self.hint, self.path = found, place, hint, path

    def within(self, path: str) -> TraceError:
        """Return a copy of this error with `path` set."""
        return copy_error(self, path=path)

    def __str__(self) -> str:
        where = ":".join(part for part in (self.path, self.place) if part).replace("\n", "\\n")
        return (
            (f"{where}: " if where else "")
            + self.found
            + (f"\n  help: {self.hint}" if self.hint else "")
        )


class NotATraceError(TraceError):
    """The input is something else than traces, whole as it may be; or there is nothing in it."""


class EmptyFileError(NotATraceError):
    """Internal: a file has no content, as a log has just after its rotation."""


class LimitError(TraceError):
    """An input exceeds a limit. `hint` names the option that sets the limit."""

    max_bytes: int | None = None  # the limit, if it is one on the size of a file's content


class ExtractError(Exception):
    """Internal: the answer depends on spans that were not gathered. Its analysis catches it."""


class CheckError(Exception):
    """Internal: a user's check went wrong while it ran. The message says where and how."""


def copy_error(
    error: TraceError,
    *,
    found: str | None = None,
    place: str | None = None,
    path: str | None = None,
) -> TraceError:
    """Return the error with other texts. It keeps its class and that class's attributes."""
    copy = type(error)(
        error.found if found is None else found,
        error.place if place is None else place,
        error.hint,
        error.path if path is None else path,
    )
    vars(copy).update(vars(error) | vars(copy))
    return copy


def exceeded_size(found: str, place: str, hint: str, *, max_bytes: int) -> LimitError:
    """Return the error for a file with more content than `max_bytes`.

    `check` switches engines if that is the default limit.
    """
    error = LimitError(found, place, hint)
    error.max_bytes = max_bytes
    return error


def locate(error: BaseException) -> str:
    """The file and line that raised it, which it then remembers when it is pickled."""
    if "raised_at" not in vars(error):
        from pathlib import PurePath
        from traceback import extract_tb

        frame = extract_tb(error.__traceback__)[-1]
        vars(error)["raised_at"] = f"{PurePath(frame.filename).name}:{frame.lineno}"
    return str(vars(error)["raised_at"])


def suggestion(name: str, known: Iterable[str], otherwise: str, *, quoted: bool = False) -> str:
    """The hint for a name that is not known: "did you mean …?" where one is close."""
    from difflib import get_close_matches

    near = get_close_matches(name, list(known), n=1)
    return f"did you mean {repr(near[0]) if quoted else near[0]}?" if near else otherwise
