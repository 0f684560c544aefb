"""Faults: the findings that one fix removes. Every report and the server show the same faults."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from spanproof.findings.cases import Cases
from spanproof.findings.durations import plural
from spanproof.findings.fixes import Fix
from spanproof.findings.frames import CodeFrame, ShownFrame
from spanproof.findings.harm import Harm, Impact, Severity
from spanproof.findings.lists import join_first
from spanproof.findings.printable import label, printable
from spanproof.findings.rates import Rate
from spanproof.findings.spans import SourceLine, SpanLine
from spanproof.findings.templates import Template
from spanproof.findings.verdicts import UNLISTED, Code, find_harm

_TESTS_MAX: Final = 3  # in a sentence
_CHAIN_MAX: Final = 8  # a program may pass any selection of findings, whose indexes then mislead


@dataclass(frozen=True, slots=True, kw_only=True)
class NamedFinding:
    """A finding with its spans named. The fields that `Finding` has mean the same."""

    code: str
    severity: Severity
    message: str
    trace_id: str
    spans: tuple[SpanLine, ...]
    evidence: dict[str, Any]
    details: tuple[str, ...] = ()  # more sentences
    advice: str = ""  # what to do, where it says more than the code's
    explains: dict[str, int] = field(default_factory=dict)  # code → findings that it accounts for
    explained_by: str = ""  # the code of its cause
    subject: str = ""  # what it concerns, where its spans are mere examples
    identity: str = field(default="", repr=False)
    fix: Fix | None = field(default=None, repr=False)
    headline: str = field(default="", compare=False, repr=False)
    frames: tuple[CodeFrame, ...] = field(default=(), compare=False, repr=False)
    excerpts: tuple[ShownFrame, ...] = field(default=(), compare=False, repr=False)  # those read
    series: tuple[NamedFinding, ...] = field(default=(), repr=False)
    key: str = field(default="", compare=False, repr=False)  # with its code, names its fault
    about: Code = field(default=UNLISTED, compare=False, repr=False)
    is_own: bool = field(default=False, compare=False, repr=False)  # of a user's check
    impact: Impact = field(default=Impact(), repr=False)
    rate: Rate | None = field(default=None, repr=False)
    blamed: tuple[str, ...] = field(default=(), compare=False, repr=False)  # `Finding.services`
    calls: tuple[tuple[str, str], ...] = field(default=(), compare=False, repr=False)
    place: str = field(default="", compare=False, repr=False)
    callee: str = field(default="", compare=False, repr=False)
    culprit: int = field(default=0, compare=False, repr=False)
    roles: tuple[str, ...] = field(default=(), compare=False, repr=False)
    is_of_worst_case: bool = field(default=False, compare=False, repr=False)
    is_crash: bool = field(default=False, compare=False, repr=False)
    is_after_start: bool = field(default=False, compare=False, repr=False)
    positions: tuple[int, ...] = field(default=(), compare=False, repr=False)  # of each span
    trace_ids: tuple[str, ...] = field(default=(), compare=False, repr=False)  # likewise
    n_cases: int = field(default=1, compare=False, repr=False)  # that it stands for
    cause: int | None = field(default=None, compare=False, repr=False)
    source: SourceLine | None = field(default=None, compare=False, repr=False)  # of its spans
    input: str = field(default="", compare=False, repr=False)  # of its first span, among several
    common_identity: str = field(default="", compare=False, repr=False)
    template: Template | None = field(default=None, compare=False, repr=False)
    brief: str = field(default="", compare=False, repr=False)
    tests: tuple[str, ...] = field(default=(), compare=False, repr=False)  # its example's first

    def __post_init__(self) -> None:
        if len(self.trace_ids) != len(self.spans):
            object.__setattr__(self, "trace_ids", (self.trace_id,) * len(self.spans))

    @property
    def check(self) -> str:
        return self.code.partition(".")[0]

    @property
    def harm(self) -> Harm:
        """How much it hurts the users of the system. An effect has the harm of its cause."""
        return find_harm(self.severity, self.about, self.impact)

    @property
    def shown_rate(self) -> str:
        """In words, unless there is only one request, or those that a suite happens to make."""
        return str(self.rate) if self.rate and self.rate.n_requests > 1 and not self.tests else ""

    @property
    def time_ns(self) -> int:
        """When the last of its spans started, or 0."""
        return max((span.start_ns or 0 for span in self.spans), default=0)

    @property
    def needs_baseline_entry(self) -> bool:
        """An effect goes with its cause, unless it is a symptom that may need its own fix."""
        return not self.explained_by or bool(self.about.symptom)

    @property
    def services(self) -> list[str]:
        """Those of its spans, or else those that it blames."""
        return [*dict.fromkeys([span.service for span in self.spans] or self.blamed)]

    @property
    def details_without_tests(self) -> tuple[str, ...]:
        """Its details without the one that names its tests, which is the first."""
        return self.details[1:] if self.tests else self.details

    @property
    def clues(self) -> dict[str, Any]:
        """The evidence whose keys reports may interpret. A user's keys can mean anything."""
        if not self.is_own:
            return self.evidence
        return {"input": self.input} if self.input else {}


class CasesByFinding:
    """The cases of a report's findings. They are kept apart, since a finding is plain data."""

    def __init__(self, pairs: Iterable[tuple[NamedFinding, Cases | None]] = ()) -> None:
        self._cases = {(one.code, one.key, one.positions): cases for one, cases in pairs if cases}

    def __deepcopy__(self, _memo: object) -> CasesByFinding:
        return self

    def find(self, finding: NamedFinding) -> Cases | None:
        """None if the finding is its only case."""
        return self._cases.get((finding.code, finding.key, finding.positions))


class Fault(NamedTuple):
    """Findings with one code and key, worst first, and those that they explain."""

    own: list[NamedFinding]
    explained: list[NamedFinding]
    cases: CasesByFinding
    stored_id: str = ""  # if a server knows it by another than its identity

    @property
    def id(self) -> str:
        return self.stored_id or identify(self.example)

    @property
    def example(self) -> NamedFinding:
        return self.own[0]

    @property
    def severity(self) -> Severity:
        return max(one.severity for one in self.own)

    @property
    def counted(self) -> list[NamedFinding]:
        """The findings whose cases are its cases. Most effects only show the same case again."""
        return [*self.own, *(one for one in self.explained if one.about.is_case_of_cause)]

    @property
    def n_cases(self) -> int:
        return sum(one.n_cases for one in self.counted)


def group_faults(findings: Sequence[NamedFinding], cases: CasesByFinding) -> tuple[Fault, ...]:
    """In the order of their first findings. An effect whose cause is not listed is in no fault."""
    faults: dict[tuple[str, str], Fault] = {}
    for finding in findings:
        if not finding.explained_by:
            if (key := (finding.code, finding.key)) not in faults:
                faults[key] = Fault([], [], cases)
            faults[key].own.append(finding)
    for finding in (one for one in findings if one.explained_by):
        cause = finding
        for _ in range(_CHAIN_MAX):  # a cause may be explained in its turn
            at = len(findings) if cause.cause is None else cause.cause
            if at < len(findings) and findings[at].code == cause.explained_by:
                cause = findings[at]
        if not cause.explained_by:
            faults[cause.code, cause.key].explained.append(finding)
    return tuple(faults.values())


def identify(finding: NamedFinding) -> str:
    """The same for the same fault in another run, and different for one with another fix."""
    return hash_names(finding.code, finding.key)


def hash_names(code: str, names: str) -> str:
    import hashlib  # with OpenSSL: 4 ms and 4 MB that a report as text does without

    return hashlib.sha256(f"{code}\0{names}".encode("utf-8", "surrogatepass")).hexdigest()[:16]


def name_tests(tests: Sequence[str], n_max: int = 1) -> str:
    """ "test_a, test_b and 38 more"."""
    return join_first([*map(printable, tests)], n_max)


def describe_tests(tests: Sequence[str]) -> str:
    return f"Seen in {plural(len(tests), 'test')}: {name_tests(tests, _TESTS_MAX)}"


def name_flag(code: str, about: Code) -> str:
    """A word or two that mark the spans of a fault."""
    return about.flag or printable(label(code.partition(".")[2] or code))


def name_kind(about: Code) -> str:
    """Of a title such as "lock convoy: threads keep queueing", the first part."""
    kind = about.title.partition(": ")[0]
    return kind[:1].upper() + kind[1:]


def write_help(about: Code, advice: str) -> str:
    """What to do, to stand after "help:": a finding's own advice, or else that of its code."""
    todo = about.todo
    is_one_sentence = ". " not in todo
    return advice or todo[:1].lower() + (
        todo[1:].removesuffix(".") if is_one_sentence else todo[1:]
    )
