"""Verdicts and findings: what every judge gives back, as data.

Refuses to know Arrow, the judges, and how a finding is put into words on a page: `message`
is one sentence, everything else stands in `evidence`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Any, Final, Literal, NamedTuple, cast

from spanproof.findings.cases import Cases
from spanproof.findings.fixes import Fix
from spanproof.findings.frames import CodeFrame
from spanproof.findings.harm import Harm, Impact, Severity
from spanproof.findings.spans import NamedSpan, SourceLine
from spanproof.findings.templates import Template

FINDINGS_MAX: Final = 100  # listed of one code, unless all are asked for
ALL_FINDINGS: Final = 10**9  # as a limit; with None, a race is listed under each code that fits
ROWS_MAX: Final = 40  # spans that a finding about a group of requests names


class Verdict(Enum):
    """The result of a check. Unknown comes with a reason, and never counts as a pass."""

    HOLDS = "holds"
    VIOLATED = "violated"
    UNKNOWN = "unknown"

    @property
    def exit_status(self) -> int:
        """The exit status of a command with this verdict: 0 (holds), 1 (violated) or 3."""
        return {"holds": 0, "violated": 1, "unknown": 3}[self.value]

    @property
    def word(self) -> str:
        """The word that text reports use: "passed", "failed" or "unknown"."""
        return {"holds": "passed", "violated": "failed", "unknown": "unknown"}[self.value]

    @staticmethod
    def of(verdicts: list[Verdict]) -> Verdict:
        """Combine verdicts: VIOLATED if any is, otherwise UNKNOWN if any is, otherwise HOLDS."""
        for verdict in (Verdict.VIOLATED, Verdict.UNKNOWN):
            if verdict in verdicts:
                return verdict
        return Verdict.HOLDS


OF_ITS_CODE: Final = cast("Severity", None)  # replaced as soon as a user's check yields it


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """One problem that a check found, with the evidence for it.

    - `severity`: by default, that of its code.
    - `message`: one sentence about this case.
    - `rows`: the spans involved, each by its `Span.row`. The span at fault comes first.
    - `evidence`: plain data (numbers, strings, lists and dicts) with which you can verify the
      finding by hand.
    - `details`: further sentences that follow `message`.
    - `advice`: if not empty, replaces the standard advice for the finding's code.
    - `explains`: if this finding is the cause of others, their number by code.
    - `explained_by`: the code of the finding that is the cause of this one, if any.
    - `subject`: identifies the problem in a later run, if its spans are only examples.
    - `identity`: internal; the same, where it tells more problems apart than `subject` does.
    - `common_identity`: internal; that without the route, if the rule joins those of all routes.
    - `template`: internal; its message for other numbers of cases.
    - `source`: internal; the line to fix, if that is not the first one that its spans name.
    - `fix`: internal; the exact change, if the rule knows it.
    - `headline`: internal; its title on the page, if the headings of its code cannot say it.
    - `frames`: internal; the lines at fault, if the rule knows more than `source`.
    - `series`: internal; if it joins several statements or routes, a finding for each.
    - `impact`: internal; its harm, which sets `severity`. A check lists its minor findings last.
    - `services`: internal; those at fault, if its spans do not show that.
    - `calls`: internal; pairs of caller and callee at fault, if its spans do not show them.
    - `place`: internal; where it happens, for the first line of a report.
    - `callee`: internal; if that place is the calls to something, what they call.
    - `brief`: internal; what happens there, for the same line.
    - `sequel`: internal; if its callee was not reached, its message to follow that one's name.
    - `culprit`: internal; the index of the span at fault, if not the first of `services`.
    - `roles`: internal; a word for each span, where their times do not show the point.
    - `operations`: internal; names of what its spans do. A cause and its effect share one.
    - `is_of_worst_case`: internal; whether the figures in its message hold only for its example.
    - `is_crash`: internal; whether an exception made its request answer with a server error.
    - `is_after_start`: internal; whether only the first requests after a start have it.
    - `rank`: internal; orders the findings of a check when those of several parts are merged.
    - `cases`: internal; all cases, if `rows` is only an example.
    - `cause`: internal; the index of its cause among a report's findings, if that is listed.
    """

    code: str
    severity: Severity = OF_ITS_CODE
    message: str
    rows: tuple[int, ...] = ()
    evidence: dict[str, Any] = field(default_factory=dict)
    details: tuple[str, ...] = ()
    advice: str = ""
    explains: dict[str, int] = field(default_factory=dict)
    explained_by: str = ""
    subject: str = ""
    identity: str = field(default="", repr=False)
    source: SourceLine | None = field(default=None, repr=False)
    fix: Fix | None = field(default=None, repr=False)
    headline: str = field(default="", compare=False, repr=False)
    frames: tuple[CodeFrame, ...] = field(default=(), compare=False, repr=False)
    series: tuple[Finding, ...] = field(default=(), repr=False)
    impact: Impact = field(default=Impact(), repr=False)
    services: tuple[str, ...] = field(default=(), repr=False)
    calls: tuple[tuple[str, str], ...] = field(default=(), repr=False)
    place: str = field(default="", repr=False)
    callee: str = field(default="", compare=False, repr=False)
    brief: str = field(default="", repr=False)
    sequel: str = field(default="", compare=False, repr=False)
    culprit: int | None = field(default=None, repr=False)
    roles: tuple[str, ...] = field(default=(), repr=False)
    operations: frozenset[tuple[str, ...]] = field(default=frozenset(), repr=False)
    is_of_worst_case: bool = field(default=False, repr=False)
    is_crash: bool = field(default=False, compare=False, repr=False)
    is_after_start: bool = field(default=False, compare=False, repr=False)
    rank: tuple[Any, ...] = field(default=(), compare=False, repr=False)
    cases: Cases | None = field(default=None, compare=False, repr=False)
    cause: int | None = field(default=None, compare=False, repr=False)
    common_identity: str = field(default="", compare=False, repr=False)
    template: Template | None = field(default=None, compare=False, repr=False)

    def __post_init__(self) -> None:
        if harm := Harm.MINOR if self.impact.is_rare else self.impact.harm:
            object.__setattr__(self, "severity", harm.severity)

    @property
    def check(self) -> str:
        """The name of the check that found it."""
        return self.code.partition(".")[0]

    def within(self, positions: Any, *rank: Any) -> Finding:
        """Internal: with the positions of its rows in place of those, and this rank, if any."""
        rows = tuple(int(positions[row]) for row in self.rows)
        return replace(self, rows=rows, rank=rank or self.rank)

    @staticmethod
    def of(
        codes: Mapping[str, Code],
        code: str,
        message: str,
        rows: tuple[int, ...],
        evidence: Any,
        **more: Any,
    ) -> Finding:
        """Internal: one of that code, with the code's severity unless its impact has a harm."""
        severity = codes[code].severity
        return Finding(
            code=code, severity=severity, message=message, rows=rows, evidence=evidence, **more
        )


Measure = Literal[
    "", "loops", "repeats", "time", "error", "presence", "replay",
    "index", "shape", "size", "stream", "pool", "connection",
]  # fmt: skip


class Code(NamedTuple):
    """What all findings of one code have in common. Reports and `spanproof explain` show it.

    - `title`: what is wrong, as in "a query names no tenant".
    - `why`: why it matters.
    - `todo`: what to do about it.
    - `many`: the heading of several findings, with `{}` for their number. By default the first
      finding is their heading.
    - `symptom`: leads the first line of a report that passed, with `{}` for a service.
    - `cause`: internal; its findings are listed before others, unless those are errors.
    - `undecided`: internal; why its check has no answer while it has a finding of this code.
    - `harm`: internal; that of a built-in code, from which its severity follows.
    - `flag`: internal; the word or two at its spans, by default the second half of the code.
    - `picture`: internal; what its card draws. "conflict" reads the evidence's `constraints` or
      `early_ns`, "orphans" its `parent_span_id` and `children`, and "lanes" its `gap_ns`.
    - `live`: internal; for a server, whether late spans can refute it ("refutable"), traces under
      way can resolve it ("unsettled"), or a correct sender causes it ("expected"). An "outage" is
      refutable too, and only more requests like that of its last span show that it is over.
    - `absence`: internal; if it only says that a span is not there, what is counted, and what a
      window assumes of that.
    - `is_case_of_cause`: internal; whether it adds a case to the fault that explains it.
    - `headings`, `gist`: internal; its row on the page. `{key}` stands for a value of the evidence,
      and `{key=value}` is a condition. The first heading whose keys all have a value holds.
    - `noun`: internal; what `dev` calls one finding, if its flag does not do.
    - `measure`: internal; what `dev` compares after an edit, if one request shows the fault.
    - `warm_up_s`: internal; if not 0, the first request of a process may have it without harm, and
      that of a route for so long.
    - `form`: internal; whether a short report gives each finding only a "line", or all of them one.
    - `keeps_line`: internal; whether a short report shows its findings even if they are minor.
    """

    severity: Severity
    title: str
    why: str = ""
    todo: str = ""
    many: str = ""
    cause: bool = False
    undecided: str = ""
    symptom: str = ""
    harm: Harm | None = None
    flag: str = ""
    picture: Literal["spans", "lanes", "path", "conflict", "orphans"] = "spans"
    live: Literal["", "refutable", "outage", "unsettled", "expected"] = ""
    absence: tuple[str, str] | None = None
    is_case_of_cause: bool = False
    headings: tuple[str, ...] = ()
    gist: str = ""
    noun: str = ""
    measure: Measure = ""
    warm_up_s: float = 0
    form: Literal["", "line", "folded"] = ""
    keeps_line: bool = False

    @staticmethod
    def of(harm: Harm, *texts: Any, **more: Any) -> Code:
        """Internal: a built-in code."""
        return Code(harm.severity, *texts, **more)._replace(harm=harm)


_HARMS_OF_OWN_CODES: Final = {
    Severity.ERROR: Harm.ERROR,
    Severity.WARNING: Harm.DAMAGE,
    Severity.NOTE: Harm.HYGIENE,
}


def find_harm(severity: Severity, about: Code, impact: Impact) -> Harm:
    """What the finding states, or else its code. A user's code has only a severity."""
    if impact.is_rare:
        return Harm.MINOR
    return impact.harm or about.harm or _HARMS_OF_OWN_CODES[severity]


CauseKey = tuple[str, tuple[int, ...], str]
"""A finding: its code, its `rows`, and its evidence's `edge` or ""."""

Stop = Literal["", "budget", "memory", "mistake", "bug"]
"""What cut a check short. A mistake is in a user's check, and a bug is in spanproof."""

UNLISTED: Final = Code(Severity.WARNING, "", "", "")


@dataclass(frozen=True, slots=True, kw_only=True)
class Judgement:
    """The whole answer of one check. Your own check needs one only to say more than its findings.

    - `lacking`: the data or the budget without which there is no answer. If it is not empty, the
      verdict is unknown, unless a finding fails the check.
    - `missing`: the names of the fields that it lacks.
    - `assumed`: what it took for granted.
    - `covered`, `figures`: named counts of what it looked at, and named measurements. Both are
      added up over the parts of the input.
    - `check`, `counts`: its name, and the exact number of findings by code. They are filled in.
    - `stopped_by`: internal; what cut it short, if anything did. `lacking` says more.
    - `properties`: internal; a judgement for each property, if each has its own verdict.
    - `leadership`: internal; the terms and leaders of each Raft cluster.
    - `explains`, `causes`: internal; for codes of other checks, how many findings each of its
      codes accounts for, and the cause of each listed finding.
    - `spans`: internal; the spans that findings refer to, by position.
    - `unlisted`: internal; the findings that `cut` has taken out. The first line counts them.
    """

    check: str = ""
    findings: tuple[Finding, ...] = ()
    counts: dict[str, int] = field(default_factory=dict)
    covered: dict[str, Any] = field(default_factory=dict)
    figures: dict[str, Any] = field(default_factory=dict)
    lacking: str = ""
    missing: tuple[str, ...] = ()
    assumed: tuple[str, ...] = ()  # what it took for granted, each with what changes it
    stopped_by: Stop = field(default="", compare=False, repr=False)
    properties: tuple[Judgement, ...] = ()
    leadership: tuple[dict[str, Any], ...] = field(default=(), repr=False)
    explains: dict[str, dict[str, int]] = field(default_factory=dict)
    causes: dict[CauseKey, CauseKey] = field(default_factory=dict, repr=False)
    spans: dict[int, NamedSpan] = field(default_factory=dict, repr=False)
    unlisted: tuple[Finding, ...] = field(default=(), compare=False, repr=False)

    @staticmethod
    def of(check: str, findings: Iterable[Finding], limit: int | None, **more: Any) -> Judgement:
        """Internal: of these findings; all are counted, the first `limit` of each code are kept."""
        counts: Counter[str] = Counter()
        kept = []
        for finding in findings:
            counts[finding.code] += 1
            if limit is None or counts[finding.code] <= limit:
                kept.append(finding)
        return Judgement(check=check, findings=tuple(kept), counts=dict(counts), **more)

    @staticmethod
    def merged(check: str, parts: Sequence[Judgement], limit: int | None = None) -> Judgement:
        """Internal: one check's answers about independent parts, as one. Associative.

        Minor findings come last. The order is else by `rank`, and then that of the parts. Counts,
        coverage and figures add up, and what one part lacks the whole lacks.
        """
        if not parts:
            return Judgement(check=check, lacking="the input has no data for this check")
        reasons = (reason for part in parts for reason in part.lacking.split("; ") if reason)
        properties: dict[str, list[Judgement]] = {}
        for one in (one for part in parts for one in part.properties):
            properties.setdefault(one.check, []).append(one)
        findings = sorted((f for part in parts for f in part.findings), key=lambda f: f.rank)
        counts = total(part.counts for part in parts)
        if any(finding.rank for finding in findings):  # in an order that no split changes
            counts = {f.code: counts[f.code] for f in findings if f.code in counts} | counts
        findings.sort(key=lambda f: f.impact.harm is Harm.MINOR)  # so that they displace no other
        return replace(
            Judgement.of(check, findings, limit),
            counts=counts,
            covered=total(part.covered for part in parts),
            figures=total(part.figures for part in parts),
            explains=total(part.explains for part in parts),
            causes={key: cause for part in parts for key, cause in part.causes.items()},
            spans={row: span for part in parts for row, span in part.spans.items()},
            lacking="; ".join(dict.fromkeys(reasons)),
            missing=tuple(dict.fromkeys(name for part in parts for name in part.missing)),
            assumed=tuple(dict.fromkeys(text for part in parts for text in part.assumed)),
            properties=tuple(Judgement.merged(*each, limit) for each in properties.items()),
        )

    def cut(self, limit: int | None) -> Judgement:
        """Internal: with only the first `limit` findings of each code listed."""
        listed = Judgement.of(self.check, self.findings, limit).findings
        kept = set(map(id, listed))
        rest = (finding for finding in self.findings if id(finding) not in kept)
        return replace(self, findings=listed, unlisted=(*self.unlisted, *rest))

    def plus(self, other: Judgement, limit: int | None = None) -> Judgement:
        """Internal: `merged` of two."""
        return Judgement.merged(self.check, [self, other], limit)

    def within(self, rows: Any) -> Judgement:
        """Internal: the answer about a part whose span i is at `rows[i]` in the whole."""
        moved = (finding.within(rows) for finding in self.findings)
        properties = tuple(one.within(rows) for one in self.properties)
        return replace(self, findings=tuple(moved), properties=properties)


def total(tables: Iterable[dict[str, Any]]) -> dict[str, Any]:
    """Counts added up by key, in nested tables too. A truth value is true if it is in all."""
    found: dict[str, Any] = {}
    for table in tables:
        for key, n in table.items():
            if key not in found:
                found[key] = n
            elif type(n) is dict:
                found[key] = total([found[key], n])
            else:
                found[key] = found[key] and n if type(n) is bool else found[key] + n
    return found
