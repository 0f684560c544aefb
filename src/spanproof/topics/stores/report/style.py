"""What pictures of histories add to the colours and lines of space-time diagrams.

Every class begins with `cs-`. Colour is never the only sign: a violation has heavy lines and ✗,
and a level that holds has ✓.
"""

from __future__ import annotations

from typing import Final

from spanproof.drawing.charts.style import resolve_colours
from spanproof.drawing.spacetime import style

_RULES: Final = """\
.cs-bar{fill:var(--band);stroke:var(--soft)}.cs-effect{fill:var(--blue-soft);stroke:var(--blue)}
.cs-core,.cs-accused,.cs-violated{fill:var(--red-soft);stroke:var(--red)}
.cs-core{stroke-width:2}.cs-accused{stroke-width:3}.cs-open{stroke-dasharray:4 3}
.cs-inside{stroke:none}.cs-order{fill:none;stroke:var(--blue);stroke-width:1.5}
.cs-dot{fill:var(--blue);stroke:var(--paper);stroke-width:1.5}
.cs-rest{stroke:var(--soft);stroke-dasharray:1.5 3}
path.cs-link{fill:none;stroke:var(--red);stroke-width:1.8}polygon.cs-link{fill:var(--red)}
.cs-box{stroke-width:1.3}.cs-violated{stroke-width:2.2}
.cs-holds{fill:var(--green-soft);stroke:var(--green)}
.cs-unknown{fill:var(--paper);stroke:var(--soft);stroke-dasharray:4 3}
.cs-edge{fill:none;stroke:var(--soft);stroke-width:1.2}
"""
STYLE: Final = style.STYLE + resolve_colours(_RULES)
