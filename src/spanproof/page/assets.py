"""The page's own files: its frame, its style and its modules, which are all in static/."""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Final

from spanproof.findings.printable import escaped

ENTRY: Final = "main.js"
_STATIC: Final = Path(__file__).with_name("static")


@cache
def read_modules() -> dict[str, str]:
    """The source of each module, by its path."""
    paths = sorted(_STATIC.rglob("*.js"))
    return {path.relative_to(_STATIC).as_posix(): path.read_text("utf-8") for path in paths}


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
