"""The style sheet of space-time diagrams.

Every class begins with `st-`, since the sheet may stand in a page.
"""

from __future__ import annotations

from typing import Final

from spanproof.drawing.charts.palette import N_SERIES
from spanproof.drawing.charts.style import MONOSPACE, resolve_colours

_RULES: Final = """\
.spacetime text.st-head{font-weight:600;font-size:14px}
.spacetime text.st-name{font-weight:600;font-size:12px}
.spacetime text.st-dim{fill:var(--soft)}.spacetime text.st-red{fill:var(--red);font-weight:600}
.spacetime .st-halo text{stroke:var(--paper);paint-order:stroke;stroke-width:4px;
stroke-linejoin:round}
.st-paper,.st-fold{fill:var(--paper)}.st-fold{fill-opacity:.75}
.st-band{fill:var(--band)}.st-grid{stroke:var(--line)}
.st-else{opacity:.55}.st-open{stroke-dasharray:3 2.5}
.st-ring{fill:none;stroke:var(--red);stroke-width:2}
.st-line,.st-tear{fill:none;stroke:var(--soft);stroke-opacity:.6}
.st-far{stroke:var(--soft);stroke-dasharray:2 2}
.st-path{stroke:var(--ink);stroke-width:3}.st-jump{stroke:var(--ink);stroke-dasharray:1.5 2}
.st-call{stroke:var(--ink);fill:var(--ink)}.st-answer{stroke:var(--soft);fill:var(--soft)}
.st-link{stroke:var(--purple);fill:var(--purple)}.st-wrong{stroke:var(--red);fill:var(--red)}
.st-arrow path{fill:none}.st-wrong path{stroke-width:2}.st-assumed path{stroke-dasharray:5 3}
.spacetime .st-arrow .st-hit{stroke:transparent;stroke-width:11;stroke-dasharray:none}
"""
_SERVICES: Final = "".join(
    f".st-s{i} .st-bar{{fill:var(--c{i}-soft);stroke:var(--c{i})}}"
    f".st-s{i} .st-dot{{fill:var(--c{i});stroke:var(--paper)}}\n"
    for i in range(N_SERIES)
)
STYLE: Final = resolve_colours(
    f".spacetime text{{font:11px {MONOSPACE};fill:var(--ink);stroke:none}}\n{_RULES}{_SERVICES}"
)
