"""What every form of the report is made from: plain values, already in their final order."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, NoReturn

from spanproof.findings import Severity, Verdict
from spanproof.findings.faults import CasesByFinding, Fault, NamedFinding, group_faults
from spanproof.findings.printable import escaped
from spanproof.findings.rates import Receiver
from spanproof.report.gate import Gate
from spanproof.topics.registry import BUILT_IN, Registry

if TYPE_CHECKING:  # they know the order's relations, and with them NumPy
    from spanproof.page.documents.embedded import Embedded
    from spanproof.recording.inputs import Input
    from spanproof.topics.speed.critical.overview import Overview
    from spanproof.topics.threads.pictures.model import Picture

SCHEMA = "spanproof.report/1"
COMMAND = "command"  # the name of the result that a failed command adds to the checks


@dataclass(frozen=True, slots=True, kw_only=True)
class CheckResult:
    check: str
    question: str
    verdict: Verdict
    sound: str
    complete: str
    covered: dict[str, Any]
    reason: str  # why violated or unknown; what was found where it holds
    missing: tuple[str, ...] = ()  # the fields for want of which it is unknown
    assumed: tuple[str, ...] = ()  # what it took for granted, each with what changes it
    lacking: str = ""  # internal; what it has not checked, also if it is violated


class Pictures:
    """Draws a report's traces when its page is asked for. A pickled report leaves them behind."""

    def __init__(self, draw: Callable[[Report], Report] | None = None) -> None:
        self.draw = draw

    def __reduce__(self) -> tuple[type[Pictures], tuple[()]]:
        return Pictures, ()


class LazyText:
    """Text that is computed when it is first asked for. A pickled report has the text itself."""

    def __init__(self, source: str | Callable[[], str] = "") -> None:
        self._source = source

    def __call__(self) -> str:
        if not isinstance(self._source, str):
            self._source = self._source()
        return self._source

    def __reduce__(self) -> tuple[type[LazyText], tuple[str]]:
        return LazyText, (self(),)


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class Report:
    """The result of `check`: one verdict for all inputs, and everything that was found.

    Printing it gives the text report, and a notebook shows the HTML report. It has no truth value,
    because there are three verdicts. Write `assert report.verdict is Verdict.HOLDS, report`.
    """

    verdict: Verdict
    inputs: tuple[Input, ...]
    normalisation: dict[str, int]  # rule → spans touched
    checks: tuple[CheckResult, ...]
    counts: dict[str, int]  # code → findings, exact
    figures: dict[str, Any]
    findings: tuple[NamedFinding, ...]  # by harm, then effects; capped per code unless told
    threads: tuple[Picture, ...] = ()  # deadlocks, locks and races drawn
    n_traces: int = 0  # in all inputs
    fail_on: Severity | None = Severity.WARNING  # the least that makes a check violated, if any
    explained: dict[str, dict[str, int]] = field(default_factory=dict)  # code → cause → findings
    ignored: dict[str, int] = field(default_factory=dict)  # code → findings that are not counted
    known: dict[str, int] = field(default_factory=dict)  # the same, for being in the baseline
    n_services: int = 0
    leadership: tuple[dict[str, Any], ...] = ()  # of each Raft cluster in a log, as in the JSON
    pictures: Pictures = field(default_factory=Pictures, compare=False)
    most_time: LazyText = field(default_factory=LazyText, compare=False)  # if no finding says it
    overview: Overview | None = None  # the operations of the page; filled like `documents`
    documents: Embedded | None = field(default=None, compare=False)  # all that the page shows
    registry: Registry = field(default=BUILT_IN, compare=False)  # internal; without users' code
    later_codes: frozenset[str] = frozenset()  # internal; as in `Gate`
    requests: tuple[tuple[Receiver, int], ...] = ()  # internal; if a finding needs them
    hides_minor: bool = False  # internal; whether the short forms only count minor findings
    is_local: bool = False  # internal; whether `findings` have the order for a developer's requests
    cases: CasesByFinding = field(default_factory=CasesByFinding, compare=False)  # internal
    accepted: tuple[NamedFinding, ...] = ()  # internal; by the comment that is their `source`
    unlisted: tuple[NamedFinding, ...] = ()  # internal; outlines, which the first line counts
    fixed: tuple[NamedFinding, ...] = ()  # internal; `dev` has confirmed their fixes
    unmatched: frozenset[str] = frozenset()  # internal; entries of an old baseline, by identity
    faults: tuple[Fault, ...] = field(init=False, compare=False)  # internal; of `findings`

    def __post_init__(self) -> None:
        object.__setattr__(self, "faults", group_faults(self.findings, self.cases))

    @property
    def gate(self) -> Gate:
        """Internal: all that decides which findings fail."""
        return Gate(self.fail_on, self.later_codes)

    @property
    def failure(self) -> str:
        """Internal: how the user's command has ended, if that fails the run."""
        failed = (one for one in self.checks if one.verdict is Verdict.VIOLATED)
        return next((one.reason for one in failed if one.check == COMMAND), "")

    def text(self, *, every: bool = False, verbose: bool = False) -> str:
        """Return the report as `spanproof check` prints it. `every` corresponds to `--all`."""
        from spanproof.report.text import render

        return render(self, every=every, verbose=verbose)

    def html(self) -> str:
        """Return the HTML report, with diagrams of the traces. It needs no network access."""
        from spanproof.report.html import render

        return render(self.pictures.draw(self) if self.pictures.draw else self)

    def markdown(self, *, every: bool = False) -> str:
        """Return the report as Markdown, short enough for a comment on GitHub."""
        from spanproof.report.markdown import render

        return render(self, every=every)

    def __str__(self) -> str:
        return self.text().rstrip("\n")

    def __repr__(self) -> str:
        from spanproof.report.groups import in_short

        return f"<Report {in_short(self)}>"

    def _repr_html_(self) -> str:
        """In a frame: the page's style and script must not reach the notebook's."""
        style = "width:100%;height:40em;border:1px solid"
        page = escaped(self.html())
        allowed = "allow-scripts allow-downloads"
        return f'<iframe sandbox="{allowed}" style="{style}" srcdoc="{page}"></iframe>'

    def __bool__(self) -> NoReturn:
        raise TypeError(
            "a report is passed, failed or unknown, not true or false; write: "
            "assert report.verdict is spanproof.Verdict.HOLDS, report"
        )
