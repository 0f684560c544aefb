"""The page's own files: its frame, its style and its modules, which are all in static/."""

from __future__ import annotations

import posixpath
import re
from functools import cache
from pathlib import Path
from typing import Final

from spanproof.findings.printable import escaped

_ENTRY: Final = "main.js"
_STATIC: Final = Path(__file__).with_name("static")
_JSDOC: Final = re.compile(r"^ */\*\*(?:(?!\*/).)*\*/\n", re.MULTILINE | re.DOTALL)
_IMPORT: Final = re.compile(r'^import (\{[\w\s,]*\}) from "([\w./-]+)";$', re.MULTILINE)
_EXPORT: Final = re.compile(
    r"^export ((?:async function|function|class|const) (\w+))", re.MULTILINE
)


@cache
def read_modules() -> dict[str, str]:
    """The source of each module, by its path."""
    paths = sorted(_STATIC.rglob("*.js"))
    return {path.relative_to(_STATIC).as_posix(): path.read_text("utf-8") for path in paths}


@cache
def join_modules() -> str:
    """One script in which each module is a block, after those that it imports.

    A report cannot import from itself, and a server saves a request for each module. The modules
    therefore use only named imports without cycles, and export only declarations.
    """
    blocks: dict[str, str] = {}

    def add(path: str) -> str:
        def resolve(match: re.Match[str]) -> str:
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), match[2]))
            return f"const {match[1]} = {add(target)};"

        name = f'modules["{path}"]'
        if path not in blocks:
            source = _IMPORT.sub(resolve, _JSDOC.sub("", read_modules()[path]))
            exports = ", ".join(match[2] for match in _EXPORT.finditer(source))
            body = _EXPORT.sub(r"\1", source)
            blocks[path] = f"{{\n{body}{name} = {{ {exports} }};\n}}\n"
        return name

    add(_ENTRY)
    return "\nconst modules = {};\n" + "".join(blocks.values())


@cache
def read_style() -> str:
    """The palette and the styles that SVG files have too, then the page's own."""
    from spanproof.drawing.charts.palette import css_variables
    from spanproof.drawing.charts.style import CHART_STYLE
    from spanproof.topics.threads.pictures.style import BOTH

    own = (path.read_text("utf-8") for path in sorted(_STATIC.glob("style/*.css")))
    return "\n".join([css_variables(), CHART_STYLE, BOTH, *own])


def fill_frame(title: str, text: str, head: str, scripts: str) -> str:
    """The HTML. `text` stays where no script runs. `head` and `scripts` are markup."""
    frame = (_STATIC / "frame.html").read_text("utf-8")
    return frame.format(title=escaped(title), text=escaped(text), head=head, scripts=scripts)
