"""What the server's judge checks, and when."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Literal

if TYPE_CHECKING:
    from spanproof.report.plan import Plan
    from spanproof.serve.dev.restarts import Run

BUDGET: Final = 10.0


@dataclass(frozen=True, slots=True)
class JudgeOptions:
    """Picklable. Times are in seconds.

    - `config`: the settings file, None for the project's, or False for none.
    - `quiet`: how long nothing must arrive of a trace with a root. SDKs export every 5 s.
    - `rootless`: the same for a trace without a root.
    - `budget`: the seconds of processor time that one check may take on one window.
    - `bytes_max`: for the stored findings.
    - `awaits_tests`: while only tests send traces, a window is not checked until it is full.
    - `run`: that of `dev`, whose command may export its spans itself.
    """

    plan: Plan
    config: str | Literal[False] | None = None
    quiet: float = 7
    rootless: float = 60
    budget: float = BUDGET
    bytes_max: int | None = None
    awaits_tests: bool = False
    run: Run | None = None

    @property
    def is_watched(self) -> bool:
        """Whether a developer waits for each request, so that promptness counts more than cost."""
        return self.plan.project is not None
