"""What is known of a fault from some of its occurrences. Summaries add up."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import replace

from spanproof.findings.histogram import NO_TIMES, Histogram, add_histograms
from spanproof.findings.templates import Sums, Template
from spanproof.page.documents.findings import Location
from spanproof.report.known import BaselineEntry
from spanproof.serve.faults.findings import Example
from spanproof.serve.faults.rates import Suffered
from spanproof.topics.requests.codes import INCIDENT

EXAMPLES_MAX: Final = 5
SERVICES_MAX: Final = 40
ENTRIES_MAX: Final = 200


class Arrival(NamedTuple):
    """Of a record. Only its position tells the order, since a clock can be set back."""

    position: int
    time_ns: int


class Description(msgspec.Struct, frozen=True):
    """A fault as one window shows it.

    any_case    a sentence that also holds in its other traces
    ignored_in  the services of its card's `ignore`
    on_graph    None if other findings explain it
    order       its check's place among all checks, and its own in that window's report
    """

    code: str
    advice: str
    identity: str
    location: str
    any_case: str
    ignored_in: list[str]
    on_graph: Location | None
    is_cause: bool
    order: tuple[int, int]
    fix: str = ""
    diff: str = ""

    @property
    def origin(self) -> str:
        """Its identity, if that names the query to fix."""
        return self.identity if self.fix else ""


class Summary(msgspec.Struct, frozen=True, kw_only=True):
    """`description` and `message` are the newest.

    is_group     one finding stands for all cases, and counts once however many windows have it
    n_findings   in all windows; `n_explained` of them have a cause, and one window had `n_most`
    stated       the figures of `message`; `sums` are those of all occurrences, each case once
    template     that of the worst case, whose own message is `worst_message`
    harm         the worst, without regard to rarity, or 0 if that of its code is all that is known
    entries      for a baseline: its own, and those of the symptoms that it explains
    upgraded_at  the last arrival of which a release without cards kept only examples, or 0
    n_repeats    as in `Impact`, and so is `is_cached`; the newest, as on its card
    in_tests     by the identity of an entry in a test, another that a mute may have for it
                 (report/keys_in_tests.py)
    suffered     the requests that its rate counts
    """

    description: Description
    severity: int
    is_group: bool
    services: list[str]
    message: str = ""
    first: Arrival = Arrival(0, 0)
    last: Arrival = Arrival(0, 0)
    n_findings: int = 0
    n_explained: int = 0
    n_most: int = 0
    examples: list[Example] = []
    times: Histogram = NO_TIMES
    stated: Sums = Sums()
    sums: Sums = Sums()
    template: Template | None = None
    worst_message: str = ""
    harm: int = 0
    rare_below: int = 0
    cost_ns: float = 0
    entries: list[BaselineEntry] = []
    upgraded_at: int = 0
    n_repeats: int = 0
    is_cached: bool = False
    in_tests: dict[str, str] = {}
    suffered: Suffered = Suffered()

    @property
    def count(self) -> int:
        """What `check` would count. It knows no incidents."""
        if self.description.code == INCIDENT:
            return 0
        return self.n_most if self.is_group else self.n_findings

    @property
    def n_unexplained(self) -> int:
        if self.is_group:
            return self.n_most * (self.n_explained < self.n_findings)
        return self.n_findings - self.n_explained

    @property
    def n_cases(self) -> int:
        return max(self.times.total, self.n_unexplained) if self.n_unexplained else self.count

    def identify_series(self) -> list[tuple[str, str]]:
        """Return both identities of each of its own entries. Outside tests, they are the same."""
        own = (one.identity for one in self.entries if one.code == self.description.code)
        return [(identity, self.in_tests.get(identity, identity)) for identity in own]

    def plus(self, other: Summary) -> Summary:
        """Of two with the same last arrival, the other counts as newer."""
        old, new = (other, self) if other.last < self.last else (self, other)
        worst = max(
            new, old, key=lambda one: (bool(one.template), one.template and one.template.rank)
        )
        shown = {one.trace_id for one in new.examples}
        examples = [*new.examples, *(one for one in old.examples if one.trace_id not in shown)]
        most_harmful = min(old, new, key=lambda one: (not one.harm, one.harm, one.rare_below))
        entries = {one[:-1]: one for one in sorted([*old.entries, *new.entries], reverse=True)}
        return replace(
            new,
            description=(new if new.n_unexplained or not old.n_unexplained else old).description,
            severity=max(old.severity, new.severity),
            first=min(old.first, new.first),
            is_group=old.is_group or new.is_group,
            n_findings=old.n_findings + new.n_findings,
            n_explained=old.n_explained + new.n_explained,
            n_most=max(old.n_most, new.n_most),
            services=[*dict.fromkeys([*new.services, *old.services])][:SERVICES_MAX],
            examples=examples[:EXAMPLES_MAX],
            times=add_histograms([old.times, new.times]),
            sums=old.sums.plus(new.sums),
            template=worst.template,
            worst_message=worst.worst_message,
            harm=most_harmful.harm,
            rare_below=most_harmful.rare_below,
            cost_ns=old.cost_ns + new.cost_ns,
            suffered=old.suffered.plus(new.suffered),
            entries=sorted(entries.values())[:ENTRIES_MAX],
            upgraded_at=max(old.upgraded_at, new.upgraded_at),
            in_tests=dict([*(old.in_tests | new.in_tests).items()][:ENTRIES_MAX]),
        )

    def write_message(self) -> str:
        """With the figures of all occurrences."""
        n_cases, n_stated = round(self.sums.n_cases), round(self.stated.n_cases)
        if template := self.template:
            if n_cases == template.sums.n_cases:
                return self.worst_message
            return template.fill(self.sums) if n_cases > 1 else self.description.any_case
        # No stored field says whether the message has its count, so look for that number, where it
        # is neither a part of a name nor a duration.
        count = rf"(?<![\w.,-]){n_stated:,} (?!(?:[nµm]?s|min|h|d)\b)"
        if self.is_group and n_cases != n_stated and re.search(count, self.message):
            return f"{self.message} (in its latest window; {n_cases:,} cases in all)"
        return self.message
