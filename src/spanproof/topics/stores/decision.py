"""What is said of one level, with its witness. Refuses to know how it was decided."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Final, NamedTuple

from spanproof.arrays import Int64
from spanproof.findings import Verdict

_EXCUSE: Final = "; a missing operation can explain that; help: record every operation"
"""The end of the reason for what would be a violation if the history were complete."""


class Budget(NamedTuple):
    """Limits for a search.

    Limits on steps and bytes give repeatable verdicts, and a limit on seconds does not. `seconds`
    counts processor time, and 0 means no limit.
    """

    steps: int = 200_000_000
    bytes: int = 2**30
    seconds: float = 0.0


class Assumption(NamedTuple):
    """What is taken to be so, as a clause; `option` changes it. `about`: a name for programs."""

    about: str
    assumed: str
    option: str

    def __str__(self) -> str:
        return f"{self.assumed} ({self.option})"


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Answer:
    """One level of one history; `rows` are numbers of its operations, or of its transactions.

    algorithm  what decided it, in a few words: "cluster rule", "search"
    reason     violated: why, in a sentence. unknown: what was lacking, and what would help
    order      holds: rows in an order that explains all answers (operations of unknown outcome
               that had no effect are left out); empty where `views` say it
    views      holds: the same for each session, or each key, by its row of the names
    rows       violated: operations that violate the level on their own, the accused first, and
               none too many. unknown: where a search stopped, the prefix it could explain
    anomaly    violated: the field's name for it, such as "lost update"
    evidence   plain data from which the claim can be checked by hand
    unless     violated: another assumption, with which the level holds

    For code that would otherwise have to read `algorithm` or `reason`:

    implied_by   the level that was decided, if the answer only follows from that one's
    tells_times  violated: the reason says which of `rows` came before the accused, by their times
    is_excused   unknown: it would be violated if the history were complete
    """

    level: str
    verdict: Verdict
    algorithm: str
    reason: str = ""
    order: Int64 | None = None
    views: Mapping[int, Int64] = field(default_factory=dict)
    rows: tuple[int, ...] = ()
    anomaly: str = ""
    evidence: Mapping[str, Any] = field(default_factory=dict)
    unless: Assumption | None = None
    implied_by: str = field(default="", repr=False)
    tells_times: bool = field(default=False, repr=False)
    is_excused: bool = field(default=False, repr=False)

    @property
    def proviso(self) -> str:
        """`unless` as the end of a sentence; "" if there is none."""
        return f", unless {self.unless}" if self.unless else ""


def holds(level: str, algorithm: str, order: Int64 | None = None, **more: Any) -> Answer:
    """The level holds, as `order` (or `views`) shows."""
    return Answer(level=level, verdict=Verdict.HOLDS, algorithm=algorithm, order=order, **more)


def violated(level: str, algorithm: str, reason: str, rows: tuple[int, ...], **more: Any) -> Answer:
    """The level does not hold, as these rows alone show."""
    return Answer(
        level=level, verdict=Verdict.VIOLATED, algorithm=algorithm, reason=reason, rows=rows, **more
    )


def unknown(level: str, algorithm: str, reason: str, **more: Any) -> Answer:
    """Nobody can tell, for want of what `reason` names."""
    return Answer(level=level, verdict=Verdict.UNKNOWN, algorithm=algorithm, reason=reason, **more)


def excusable(level: str, algorithm: str, claim: str, **more: Any) -> Answer:
    """Return the unknown for a claim of a violation that a missing operation can explain."""
    return unknown(level, algorithm, claim + _EXCUSE, is_excused=True, **more)


def doubted(answer: Answer, reason: str, **more: Any) -> Answer:
    """Return an unknown in the place of this answer, which still says how it was reached."""
    return unknown(answer.level, answer.algorithm, reason, implied_by=answer.implied_by, **more)


def entry(key: object, value: object) -> str:
    """A value for a reason's text: "x = 1", or only "1" if the object has no key."""
    return f"{value}" if key is None else f"{key} = {value}"
