"""The settings file: which one applies, its tables, and the line of each key for errors.

`spanproof.toml` in the working directory wins. Otherwise the settings are `[tool.spanproof]` of the
nearest `pyproject.toml` that has this table. As in ruff, one without the table is passed over, and
files are never merged (docs.astral.sh/ruff/configuration, "Config file discovery").

What the tables mean is decided elsewhere: names.py reads `[map]`, history_mappings.py
`[history.NAME]`, remotes.py `[sources.NAME]`, report/options.py `[check]`.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

from spanproof.errors import LimitError, UsageError
from spanproof.guards.reading import parse_toml, read_bounded, read_text
from spanproof.guards.text import decode

FILE: Final = "spanproof.toml"
PYPROJECT: Final = "pyproject.toml"
TABLES: Final = ("map", "history", "check", "sources")
_TOOL: Final = ("tool", "spanproof")
_SHAPE: Final = (
    'write [map] and below it "their.name" = "our.name", or [history.NAME], [check] or '
    "[sources.NAME]"
)
_TOOL_SHAPE: Final = (
    "put settings under [tool.spanproof.check], [tool.spanproof.map], "
    "[tool.spanproof.history.NAME] or [tool.spanproof.sources.NAME]"
)
_EXPECTED: Final = "expected a TOML file"
_SYNTAX: Final = 'write the settings as TOML, with text in quotes: fail-on = "warning"'
# A quick test that spares most files a closer look: `tool.spanproof`, `[tool]` or `tool =`.
_MAY_HOLD_TABLE: Final = r"""tool["']?\s*+(\.\s*+["']?spanproof|\]|=)"""


class Settings(NamedTuple):
    """The file's tables; none where there is no file. `prefix` is the table that holds them."""

    path: str
    text: str
    tables: dict[str, Any]
    prefix: tuple[str, ...] = ()

    def at(self, *keys: str) -> str:
        """Where a key is, as file:line. For a key in an inline table, that table's line."""
        from spanproof.recording.toml_keys import line_of

        return f"{self.path}:{line_of(self.text, (*self.prefix, *keys))}"


def settings(path: str | None = None) -> Settings:
    """The settings in this file, or else in the file that applies to the working directory.

    Raises UsageError, with file and line, for a file that cannot be read or is not TOML, and for
    an unknown table.
    """
    if path is None and not os.path.isfile(FILE):  # noqa: PTH113 - Path.is_file can raise
        candidates = (_read_tool_table(name) for name in _upwards(PYPROJECT) if _has_table(name))
        return next(filter(None, candidates), Settings(FILE, "", {}))
    path = path or FILE
    if Path(path).name != PYPROJECT:
        return parsed(path, read_text(path, _EXPECTED), TABLES, _SHAPE)
    if found := _read_tool_table(path):
        return found
    text = read_text(path, _EXPECTED)
    tables = parse_toml(path, text, _SYNTAX)
    if not tables.keys() <= {*TABLES}:  # a named file of any name may be laid out as spanproof.toml
        raise UsageError(f"{path}: there is no table [tool.spanproof]", _TOOL_SHAPE)
    return _checked(Settings(path, text, tables), TABLES, _SHAPE)


def parsed(path: str, text: str, tables: tuple[str, ...], shape: str) -> Settings:
    """TOML that may have these tables. Raises UsageError, with `shape` as its hint."""
    return _checked(Settings(path, text, parse_toml(path, text, shape)), tables, shape)


def find_in_folder() -> str | None:
    """The file that applies, if it is in the working directory itself."""
    if os.path.isfile(FILE):  # noqa: PTH113 - Path.is_file can raise
        return FILE
    has_table = os.path.isfile(PYPROJECT) and _has_table(PYPROJECT)  # noqa: PTH113 - likewise
    return PYPROJECT if has_table else None


def find_unread_file() -> str | None:
    """The nearest `spanproof.toml`, if that is in a parent folder and therefore does not apply."""
    nearest = next(_upwards(FILE), None)
    return None if nearest == FILE else nearest


def _checked(found: Settings, tables: tuple[str, ...], shape: str) -> Settings:
    for key, value in found.tables.items():
        if key not in tables or not isinstance(value, dict):
            raise UsageError(f"{found.at(key)}: {key!r} is not known here", shape)
    return found


def _upwards(name: str) -> Iterator[str]:
    """The files of this name in the working directory and above it, as relative paths."""
    try:
        depth = len(Path.cwd().parents)
    except OSError:  # the working directory was removed
        return
    paths = (str(Path(*[os.pardir] * level, name)) for level in range(depth + 1))
    yield from filter(os.path.isfile, paths)


def _has_table(path: str) -> bool:
    """Whether the text shows `[tool.spanproof]`. Other files are not parsed, so may be broken."""
    try:
        text = decode(read_bounded(path))
    except (OSError, LimitError):
        return False
    if "spanproof" not in text or not re.search(_MAY_HOLD_TABLE, text):
        return False
    from spanproof.recording.toml_keys import keys_by_line

    lines = text.split("\n")
    return any(
        keys[:2] == _TOOL or (keys == _TOOL[:1] and "spanproof" in lines[number - 1])
        for number, keys in keys_by_line(text)
    )


def _read_tool_table(path: str) -> Settings | None:
    text = read_text(path, _EXPECTED)
    tools = parse_toml(path, text, _SYNTAX).get("tool")
    if not isinstance(tools, dict) or "spanproof" not in tools:
        return None
    found = Settings(path, text, tools["spanproof"], _TOOL)
    if not isinstance(found.tables, dict):
        raise UsageError(f"{found.at()}: tool.spanproof is not a table", _TOOL_SHAPE)
    return _checked(found, TABLES, _TOOL_SHAPE)
