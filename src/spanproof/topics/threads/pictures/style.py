"""What pictures of threads add to the colours and lines of space-time diagrams.

Every class begins with `lk-`.
"""

from __future__ import annotations

from typing import Final

from spanproof.drawing.charts.style import resolve_colours
from spanproof.drawing.spacetime import style

_RULES: Final = """\
.lk-card{fill:var(--band);stroke:var(--soft);stroke-width:1.4}
.lk-in{fill:var(--red-soft);stroke:var(--red);stroke-width:2}
.lk-may{stroke-dasharray:6 4;fill-opacity:.4}
.lk-pill{fill:var(--paper);stroke:var(--ink);stroke-width:1.4}
.lk-way{fill:none;stroke-width:1.8}.lk-none{stroke-width:2.2;stroke-dasharray:2 5}
.lk-way.lk-waits,.lk-none{stroke:var(--red)}.lk-tip.lk-waits{fill:var(--red)}
.lk-way.lk-holds{stroke:var(--ink)}.lk-tip.lk-holds{fill:var(--ink)}
.lk-way.lk-soft,.lk-life,.lk-skip{stroke:var(--soft)}.lk-tip.lk-soft{fill:var(--soft)}
.lk-many{fill:var(--muted);stroke:none}.lk-queue{fill-opacity:.5}
.lk-wait{fill:var(--band);stroke:var(--soft);stroke-width:.8}
.lk-held{stroke-width:1.2}.lk-life{stroke-width:1.4}.lk-skip{stroke-width:2;stroke-dasharray:1 5}
.lk-stuck{fill:var(--red-soft);stroke:var(--red);stroke-width:1.3}
.lk-event{fill:var(--paper);stroke:var(--ink);stroke-width:1.6}
.lk-access{fill:var(--red);stroke:var(--paper);stroke-width:1.5}
"""
BOTH: Final = style.STYLE + resolve_colours(_RULES)
