"""Style sheets of pictures: the classes that charts share, and their form in a file.

A sheet names its colours as `var(--ink)`. Viewers other than browsers, such as librsvg, have no
variables, so files get the colours written out. Those viewers show the light ones.
"""

from __future__ import annotations

import re
from typing import Final

from spanproof.drawing.charts.palette import colours

MONOSPACE: Final = 'ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace'
CHARACTER_PX: Final = 7.3
"""The width of a character in a chart's file, in the widest of the usual monospaced fonts."""

CHART_STYLE: Final = """\
svg.chart{font:12px system-ui,sans-serif}
svg.chart text{fill:var(--ink)}
svg.chart .dim{fill:var(--soft)}
svg.chart .grid{fill:none;stroke:var(--line)}
svg.chart .axis{fill:none;stroke:var(--soft)}
"""
"""For a page that has `css_variables`; it affects only `svg.chart`."""

_IN_FILES: Final = """\
.head{font-weight:600;font-size:14px}.bold{font-weight:600}
.mid{text-anchor:middle}.end{text-anchor:end}
polyline,.curve{fill:none;stroke-linecap:round;stroke-linejoin:round}
"""


def resolve_colours(style: str) -> str:
    """The sheet without variables: once in light colours, and again for dark screens."""

    def resolve(named: dict[str, str]) -> str:
        return re.sub(r"var\(--([\w-]+)\)", lambda match: named[match[1]], style)

    light, dark = resolve(colours(dark=False)), resolve(colours(dark=True))
    return f"{light}@media(prefers-color-scheme:dark){{\n{dark}}}\n"


def file_style(own: str, markup: str, font: str) -> str:
    """The sheet of a chart's file: shared rules, its `own`, and the colours that `markup` uses.

    For each colour of the palette, there are classes such as `fill-red` and `stroke-red`.
    """
    used = set(" ".join(re.findall(r' class="([^"]*)"', markup)).split())
    paints = sorted(name.split("-", 1) for name in used if name.startswith(("fill-", "stroke-")))
    rules = _IN_FILES + own
    rules += "".join(f".{part}-{colour}{{{part}:var(--{colour})}}\n" for part, colour in paints)
    scoped = re.sub(r"[^\s{},][^{},]*(?=[^{}]*\{)", r"svg.chart \g<0>", rules)  # each selector
    return resolve_colours(f"{CHART_STYLE}svg.chart{{font-family:{font}}}\n{scoped}")
