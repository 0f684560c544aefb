"""The classes that all charts share."""

from __future__ import annotations

from typing import Final

CHART_STYLE: Final = """\
svg.chart text{font:12px system-ui,sans-serif;fill:var(--ink)}
svg.chart text.dim{fill:var(--soft)}
svg.chart .grid{fill:none;stroke:var(--grid)}
svg.chart .axis{fill:none;stroke:var(--soft)}
"""
"""For a page that has `css_variables`; it affects only `svg.chart`."""
