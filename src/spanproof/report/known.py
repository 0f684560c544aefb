"""Findings that were settled once: ignored by code and service, or known from a baseline.

A fault is known by its code and by the names of what it concerns, never by ids or times: the
same fault in a later build has the same fingerprint. Its identity is the same again, but tells more
faults apart. Fingerprints were released first, so they stay as they are for what has stored them.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.guards.reading import read_json
from spanproof.report.model import NamedFinding
from spanproof.topics.registry import BUILT_IN, Registry

SCHEMA: Final = "spanproof.baseline/1"
_WRITE: Final = "write one with spanproof check --write-baseline FILE"
# Evidence that names what a finding concerns.
_NAMING: Final = (
    "location", "lock", "locks", "channel", "actor", "supervisor", "child", "history", "level",
    "metric", "program", "monitor",
)  # fmt: skip
_SPANS_OF: Final = {"structure.missing_parent": 1}  # it is known by its first child, not by all
_VARYING: Final = re.compile(
    r"(?<![^\W_])(?:(?=[a-f-]{0,36}\d)[\da-f-]{8,}|\d+)(?![^\W_])", re.IGNORECASE
)
_AMOUNT: Final = re.compile(r"#(?:[.,]#)*(?: (?:[nµm]?s|min|h|d)\b)?")


def subject(told: NamedFinding) -> str:
    """What a finding concerns, without the numbers and ids that differ from run to run."""
    if told.subject:
        return told.subject
    spans = {
        f"{span.service} · {_VARYING.sub('#', span.name[:200])}"
        for span in told.spans[: _SPANS_OF.get(told.code)]
    }
    named = [
        _VARYING.sub("#", str(value)[:200])
        for key in _NAMING
        if key in told.clues
        for value in _each(told.clues[key])
    ]
    if "metric" in told.clues:
        named += services(told)
    return ", ".join([*sorted(spans), *sorted(set(named))]) or _subject_in_message(told)


def _subject_in_message(finding: NamedFinding) -> str:
    from spanproof.report.released_wording import restore_wording

    message = restore_wording(finding.code, finding.message[:1000])
    return _AMOUNT.sub("#", _VARYING.sub("#", message))


def _each(value: Any) -> list[Any]:
    """The names in a value of the evidence, however they are nested in lists."""
    return [one for part in value for one in _each(part)] if isinstance(value, list) else [value]


def fingerprint(told: NamedFinding) -> str:
    """The same for the same fault in another run."""
    return _hash(told.code, subject(told))


def identify(finding: NamedFinding) -> str:
    """The same for the same fault in another run, and different for one with another fix."""
    return _hash(finding.code, finding.identity or subject(finding))


def _hash(code: str, names: str) -> str:
    import hashlib  # with OpenSSL: 4 ms and 4 MB that a report as text does without

    return hashlib.sha256(f"{code}\0{names}".encode("utf-8", "surrogatepass")).hexdigest()[:16]


def services(told: NamedFinding) -> list[str]:
    """Those of its spans, or of its metric's series."""
    series = told.clues.get("series")
    named = (
        [series["service.name"]] if isinstance(series, dict) and "service.name" in series else []
    )
    return [*dict.fromkeys([*(span.service for span in told.spans), *map(str, named)])]


class Known(NamedTuple):
    """`codes` are ignored everywhere, and `of` (code → services) there.

    `baseline` has the code of each known fingerprint. Its entries are compared by their
    `identities`; those that a release wrote have none, and their fingerprints are `released`.
    """

    codes: frozenset[str]
    of: dict[str, set[str]]
    baseline: dict[str, str]
    identities: frozenset[str] = frozenset()
    released: frozenset[str] = frozenset()

    @property
    def one_by_one(self) -> set[str]:
        """Codes of which each finding has to be looked at."""
        return {*self.of, *self.baseline.values()} - self.codes

    def ignores(self, told: NamedFinding) -> bool:
        """A finding that says whose fault it is, is ignored only if each of those services is."""
        if told.code in self.codes:
            return True
        ignored = self.of.get(told.code, set())
        if "services" in told.clues:
            return ignored.issuperset(told.clues["services"])
        return not ignored.isdisjoint(services(told))

    def knows(self, finding: NamedFinding) -> bool:
        """A finding is new if any of its series is."""
        series = finding.series or (finding,)
        return bool(self.baseline) and all(self.has(identify(s), fingerprint(s)) for s in series)

    def has(self, identity: str, released: str) -> bool:
        """Whether the baseline has this identity, or only a fingerprint, which is this one."""
        return identity in self.identities or released in self.released


def known(
    ignore: Iterable[str],
    baseline: str | os.PathLike[str] | None = None,
    registry: Registry = BUILT_IN,
) -> Known:
    """Of "CODE", "CHECK" and "CODE:service". Raises UsageError, also for a file that is no
    baseline."""
    everywhere: set[str] = set()
    of: dict[str, set[str]] = {}
    for entry in ignore:
        name, colon, service = entry.partition(":")
        if not name.strip() or (colon and not service.strip()):
            raise UsageError(f"cannot ignore {entry!r}", "write CODE or CODE:service")
        for code in registry.choose([name])[1]:
            if colon:
                of.setdefault(code, set()).add(service.strip())
            else:
                everywhere.add(code)
    entries = [] if baseline is None else _read(Path(baseline))
    return Known(
        frozenset(everywhere),
        of,
        {released: code for code, released, _identity in entries},
        frozenset(identity for _code, _released, identity in entries),
        frozenset(released for _code, released, identity in entries if not identity),
    )


def _read(path: Path) -> list[tuple[str, str, str]]:
    """(code, fingerprint, identity or "") of each entry."""
    content = read_json(str(path), _WRITE)
    with suppress(TypeError, KeyError):
        if content["schema"] == SCHEMA:
            return [
                (str(one["code"]), str(one["fingerprint"]), str(one.get("identity") or ""))
                for one in content["findings"]
            ]
    raise UsageError(f"{path}: not a spanproof baseline", _WRITE)


def refuse_other_file(target: str) -> None:
    """Raises UsageError if writing a baseline there would replace something else."""
    path = Path(target)
    if not os.path.isfile(path) or not path.stat().st_size:  # noqa: PTH113 # False for any OSError
        return
    try:
        _read(path)
    except UsageError:
        raise UsageError(
            f"{path} exists and is not a spanproof baseline", "name another file, or delete it"
        ) from None


def baseline_of(findings: Iterable[NamedFinding]) -> tuple[str, int]:
    """(the file's text, how many faults it has). Sorted, so that it changes only with them."""
    from spanproof.drawing.json_text import written

    findings = list(findings)
    entries = {
        (one.code, subject(one), fingerprint(one), one.identity or subject(one), identify(one))
        for finding in findings
        for one in finding.series or (finding,)
    }
    fields = "code", "subject", "fingerprint", "names", "identity"
    listed = [dict(zip(fields, one, strict=True)) for one in sorted(entries)]
    return written({"schema": SCHEMA, "findings": listed}), len(set(map(identify, findings)))
