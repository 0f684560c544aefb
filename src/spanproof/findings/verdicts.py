"""Verdicts and findings: what every judge gives back, as data.

Refuses to know Arrow, the judges, and how a finding is put into words on a page: `message`
is one sentence, everything else stands in `evidence`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, IntEnum
from typing import Any, Final, NamedTuple

FINDINGS_MAX: Final = 100  # listed of one code, unless all are asked for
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


class Severity(IntEnum):
    """How serious a finding is. The members ascend, so they can be compared with a threshold."""

    NOTE = 1
    WARNING = 2
    ERROR = 3

    @property
    def label(self) -> str:
        """The name in lower case."""
        return self.name.lower()


@dataclass(frozen=True, slots=True, kw_only=True)
class Finding:
    """One problem that a check found, with the evidence for it.

    - `rows`: the spans involved, as rows of the checked table. The span at fault comes first.
    - `evidence`: plain data (numbers, strings, lists and dicts) with which you can verify the
      finding by hand.
    - `details`: further sentences that follow `message`.
    - `advice`: if not empty, replaces the standard advice for the finding's code.
    - `explains`: if this finding is the cause of others, their number by code.
    - `explained_by`: the code of the finding that is the cause of this one, if any.
    - `subject`: identifies the problem in a later run, if its spans are only examples.
    - `rank`: internal; orders the findings of a check when those of several parts are merged.
    """

    code: str
    severity: Severity
    message: str
    rows: tuple[int, ...]
    evidence: dict[str, Any]
    details: tuple[str, ...] = ()
    advice: str = ""
    explains: dict[str, int] = field(default_factory=dict)
    explained_by: str = ""
    subject: str = ""
    rank: tuple[Any, ...] = field(default=(), compare=False, repr=False)

    @property
    def check(self) -> str:
        """The name of the check that found it."""
        return self.code.partition(".")[0]

    @staticmethod
    def of(
        codes: Mapping[str, Code],
        code: str,
        message: str,
        rows: tuple[int, ...],
        evidence: Any,
        **more: Any,
    ) -> Finding:
        """Internal: one of that code, with the code's severity."""
        severity = codes[code].severity
        return Finding(
            code=code, severity=severity, message=message, rows=rows, evidence=evidence, **more
        )


class Code(NamedTuple):
    """What is said of every finding of one code; the long form is its page.

    `many` heads several findings, with their number for `{}`; without it the first one does.
    A `cause` is told before findings that are none, unless those are errors. `undecided` is
    why its check has no answer while it has a finding of this code. A code with a `symptom` is
    about the user's system: that leads the report's first line, with a service for `{}`.
    """

    severity: Severity
    title: str
    why: str
    todo: str
    many: str = ""
    cause: bool = False
    undecided: str = ""
    symptom: str = ""


CauseKey = tuple[str, tuple[int, ...], str]
"""A finding of another check: its code, its `rows`, and its evidence's `edge` or ""."""

UNLISTED: Final = Code(Severity.WARNING, "", "", "")


@dataclass(frozen=True, slots=True, kw_only=True)
class Judgement:
    """What one check found: its findings (capped), their exact counts, and what it covered.

    `lacking` names the budget or the data without which there is no answer; empty where the
    check could answer. `figures` are named measurements that go into the report's summary.
    A check with `properties` has a verdict on each; `missing` names the fields that one lacks.
    `explains` counts, for codes of other checks, the findings that each of its codes accounts
    for, listed or not; `causes` gives that code for the listed ones, by their `CauseKey`.
    """

    check: str
    findings: tuple[Finding, ...] = ()
    counts: dict[str, int] = field(default_factory=dict)
    covered: dict[str, Any] = field(default_factory=dict)
    figures: dict[str, Any] = field(default_factory=dict)
    lacking: str = ""
    missing: tuple[str, ...] = ()
    assumed: tuple[str, ...] = ()  # what it took for granted, each with what changes it
    properties: tuple[Judgement, ...] = ()
    explains: dict[str, dict[str, int]] = field(default_factory=dict)
    cause_of: Callable[[Finding], str] | None = field(default=None, compare=False, repr=False)
    causes: dict[CauseKey, str] = field(default_factory=dict, repr=False)

    @staticmethod
    def of(check: str, findings: Iterable[Finding], limit: int | None, **more: Any) -> Judgement:
        """Of these findings: all are counted, the first `limit` of each code are kept."""
        counts: Counter[str] = Counter()
        kept = []
        for finding in findings:
            counts[finding.code] += 1
            if limit is None or counts[finding.code] <= limit:
                kept.append(finding)
        return Judgement(check=check, findings=tuple(kept), counts=dict(counts), **more)

    @staticmethod
    def merged(check: str, parts: Sequence[Judgement], limit: int | None = None) -> Judgement:
        """One check's answers about the parts that concern it, as one. Associative.

        Its counts are those of the whole if the parts keep to the check's `partition`.
        What they covered adds up, and what one lacks the whole lacks. Figures stay with their
        parts: most do not add up.
        """
        if not parts:
            return Judgement(check=check, lacking="the input has no data for this check")
        reasons = (reason for part in parts for reason in part.lacking.split("; ") if reason)
        properties: dict[str, list[Judgement]] = {}
        for one in (one for part in parts for one in part.properties):
            properties.setdefault(one.check, []).append(one)
        return replace(
            Judgement.of(check, (finding for part in parts for finding in part.findings), limit),
            counts=total(part.counts for part in parts),
            covered=total(part.covered for part in parts),
            lacking="; ".join(dict.fromkeys(reasons)),
            missing=tuple(dict.fromkeys(name for part in parts for name in part.missing)),
            assumed=tuple(dict.fromkeys(told for part in parts for told in part.assumed)),
            properties=tuple(Judgement.merged(*each, limit) for each in properties.items()),
        )

    def within(self, rows: Sequence[int]) -> Judgement:
        """The answer about a part, for the whole: the part's span i is `rows[i]` there."""
        moved = (replace(f, rows=tuple(int(rows[row]) for row in f.rows)) for f in self.findings)
        properties = tuple(one.within(rows) for one in self.properties)
        return replace(self, findings=tuple(moved), properties=properties)


def total(tables: Iterable[dict[str, Any]]) -> dict[str, Any]:
    """Counts added up by key, in nested tables too."""
    found: dict[str, Any] = {}
    for table in tables:
        for key, n in table.items():
            found[key] = (
                total([found.get(key, {}), n]) if type(n) is dict else found.get(key, 0) + n
            )
    return found
