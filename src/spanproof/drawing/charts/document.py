"""The `svg` element around a picture. It loads no script, font or link."""

from __future__ import annotations

from spanproof.drawing.charts.shapes import box, number
from spanproof.drawing.charts.style import MONOSPACE, file_style
from spanproof.findings.printable import escaped


def chart(
    width: float, height: float, title: str, *marks: str, style: str = "", font: str = MONOSPACE
) -> str:
    """A chart's file. `style` adds rules to those of `file_style`."""
    markup = "\n".join([box(0, 0, width, height, "fill-paper", 0), *marks])
    return _frame("chart", (width, height), title, "", file_style(style, markup, font), markup)


def diagram_frame(
    width: float, height: float, title: str, *marks: str, style: str, description: str = ""
) -> str:
    """A picture in the classes of space-time diagrams.

    With its whole sheet as `style`, it is a file. With none, it is for a page that has the sheet.
    """
    markup = "\n".join([box(0, 0, width, height, "st-paper", 0), *marks])
    return _frame("spacetime", (width, height), title, description, style, markup)


def _frame(
    kind: str, size: tuple[float, float], title: str, description: str, style: str, markup: str
) -> str:
    width, height = map(number, size)
    namespace = 'xmlns="http://www.w3.org/2000/svg" ' if style else ""
    place = f'width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
    head = {"title": escaped(title), "desc": escaped(description), "style": style}
    return (
        f'<svg {namespace}class="{kind}" role="img" aria-label="{escaped(title)}" {place}>\n'
        + "".join(f"<{tag}>{content}</{tag}>\n" for tag, content in head.items() if content)
        + f"{markup}\n</svg>\n"
    )
