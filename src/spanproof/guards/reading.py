"""Files that are not recordings (settings, maps, models, schedules), within one size and depth.

Recordings may be packed and far larger: `formats/source.py` reads those.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from threading import Lock
from typing import TYPE_CHECKING, Any, ClassVar, Final

from spanproof.errors import LimitError, UsageError
from spanproof.guards.pipes import open_input
from spanproof.guards.repeats import repeat_possessively
from spanproof.guards.text import decode, hint_at_encoding

if TYPE_CHECKING:
    from json import JSONDecodeError

    from spanproof.guards.urls import Remote

BYTES_MAX: Final = 256 << 20
DEPTH_MAX: Final = 100
_AT: Final = r"(?s)(.*) \(at (?:line (\d+), column \d+|end of document)\)"
# Strings and comments (https://toml.io/en/v1.0.0#string), and what nests or ends a key.
# JSON's strings and brackets are among these.
_PIECE: Final = (
    '(?s)"""' + repeat_possessively(r'[^"\\]++|\\.|"(?!"")') + '"{0,5}'
    '|"' + repeat_possessively(r'[^"\\\n]++|\\.') + '"?'
    "|'''" + repeat_possessively("[^']++|'(?!'')") + "'{0,5}"
    r"|'[^'\n]*+'?|#[^\n]*+|(?P<mark>[][{}.,=\n])"
)  # fmt: skip


class _Pipes:
    kept: ClassVar[dict[str, bytes] | None] = None
    lock: Final = Lock()


@contextmanager
def keeping_pipes() -> Iterator[None]:
    """Within this a pipe can be read again, as a map is for each of several logs."""
    _Pipes.kept = {}
    try:
        yield
    finally:
        _Pipes.kept = None


def read_bounded(path: str) -> bytes:
    """A file, pipe or device; "-" is standard input. Raises LimitError, OSError, ValueError."""
    if (kept := _Pipes.kept) is None or (path != "-" and Path(path).is_file()):
        return _read(path)
    with _Pipes.lock:
        if path not in kept:
            kept[path] = _read(path)
        return kept[path]


def read_remote_file(remote: Remote, limit: int) -> bytes:
    """Raises TraceError, LimitError and UsageError."""
    from spanproof.guards.http import download

    if remote.url.backend:
        raise UsageError(f"{remote} is a backend, but a file is needed here", "name a file")
    download(remote, limit, file := BytesIO())
    return file.getvalue()


def _read(path: str) -> bytes:
    if "://" in path:
        from spanproof.guards.urls import Remote

        if isinstance(path, Remote):  # only a command line makes one, never a file's text
            return read_remote_file(path, BYTES_MAX)
    with open_input(path) as file:
        data = file.read(BYTES_MAX + 1)
    if len(data) > BYTES_MAX:
        raise too_large(path)
    return data


def too_large(path: str) -> LimitError:
    return LimitError(f"over the limit of {BYTES_MAX:,} bytes", "", "is it the right file?", path)


def read_text(path: str, hint: str) -> str:
    """Raises UsageError; `hint` says which file is expected."""
    try:
        return decode(read_bounded(path))
    except LimitError as error:
        raise UsageError(f"{path}: {error.found}", hint) from None
    except (OSError, ValueError) as error:
        raise UsageError(f"{path}: {getattr(error, 'strerror', error)}", hint) from None


def read_toml(path: str, hint: str) -> dict[str, Any]:
    """Raises UsageError, with the line of a mistake."""
    return parse_toml(path, read_text(path, hint), hint)


def parse_toml(path: str, text: str, hint: str) -> dict[str, Any]:
    """The same of a file that has been read."""
    import tomllib

    _check_depth(path, text, hint)
    try:
        return tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        at = re.fullmatch(_AT, str(error))
        line, message = (at[2] or text.count("\n") + 1, at[1]) if at else (1, str(error))
        hint = hint_at_encoding(text, int(line)) or hint
        raise UsageError(f"{path}:{line}: {message[:1].lower()}{message[1:]}", hint) from None
    except (RecursionError, ValueError):
        raise UsageError(f"{path}: a value is too long or too deeply nested", hint) from None


def read_json(path: str, hint: str) -> Any:
    """Raises UsageError, with the line of a mistake."""
    import json

    text = read_text(path, hint)
    _check_depth(path, text, hint)
    try:
        return json.loads(text)
    except json.JSONDecodeError as error:
        found = f"not JSON: {describe_json_error(error)} at column {error.colno}"
        hint = hint_at_encoding(text, error.lineno) or hint
        raise UsageError(f"{path}:{error.lineno}: {found}", hint) from None
    except (RecursionError, ValueError):
        raise UsageError(f"{path}: a value is too long or too deeply nested", hint) from None


def describe_json_error(error: JSONDecodeError) -> str:
    """The mistake without its place. Some of Python's messages end in words that lead up to it."""
    return error.msg.lower().removesuffix(" at").removesuffix(" starting")


def _check_depth(path: str, text: str, hint: str) -> None:
    """Before parsing: brackets make the parsers recurse, and a dotted key takes quadratic time."""
    brackets = dots = 0
    for token in re.finditer(_PIECE, text):
        if mark := token["mark"]:
            brackets += (mark in "[{") - (mark in "]}")
            dots = dots + 1 if mark == "." else 0
            if max(brackets, dots) > DEPTH_MAX:
                line = text.count("\n", 0, token.start()) + 1
                raise UsageError(f"{path}:{line}: too deeply nested: over {DEPTH_MAX} levels", hint)
