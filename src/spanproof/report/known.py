"""Findings that were settled once: ignored by code and service, or known from a baseline.

A baseline knows a fault by its identity, which is the same in a later build.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from spanproof.errors import UsageError
from spanproof.findings import Harm
from spanproof.findings.credentials import hide_in_message
from spanproof.findings.faults import NamedFinding, identify
from spanproof.guards.reading import read_json
from spanproof.report.keys_in_tests import (
    identify_as_released,
    is_before_release,
    list_released_jobs,
)
from spanproof.report.revisions import REVISIONS, find_outdated
from spanproof.topics.registry import BUILT_IN, Registry
from spanproof.topics.requests.codes import INCIDENT

SCHEMA: Final = "spanproof.baseline/1"
_WRITE: Final = "write one with spanproof check --write-baseline FILE"


class BaselineEntry(NamedTuple):
    """The oldest entries have no `names`, and another hash in place of the `identity`."""

    code: str
    names: str
    identity: str
    is_minor: bool


class Known(NamedTuple):
    """`codes` are ignored everywhere, and `of` (code → services) there.

    `baseline` has the code of each known identity. The `minor` ones cover only minor findings.
    `later_codes` did not exist when it was written, and `outdated` has its revision of each rule
    that has grown since. If it `is_old`, its entries need not match. keys_in_tests.py explains
    `released_jobs`.
    """

    codes: frozenset[str]
    of: dict[str, set[str]]
    baseline: dict[str, str]
    later_codes: frozenset[str] = frozenset()
    minor: frozenset[str] = frozenset()
    outdated: dict[str, int] = {}  # noqa: RUF012 - never changed
    is_old: bool = False
    released_jobs: set[str] | None = None

    @property
    def one_by_one(self) -> set[str]:
        """Codes of which each finding has to be looked at."""
        return {*self.of, *self.baseline.values(), *self.outdated} - self.codes

    def ignores(self, finding: NamedFinding) -> bool:
        """A finding that says whose fault it is, is ignored only if each of those services is."""
        if finding.code in self.codes:
            return True
        ignored = self.of.get(finding.code, set())
        if finding.blamed:
            return ignored.issuperset(finding.blamed)
        return not ignored.isdisjoint(finding.services)

    def knows(self, finding: NamedFinding) -> bool:
        """A finding is new if any of its series is."""
        too_minor = frozenset() if finding.harm is Harm.MINOR else self.minor
        return all(self.find_entries(one) - too_minor for one in finding.series or (finding,))

    def find_entries(self, series: NamedFinding) -> set[str]:
        """Return the identities under which the baseline has this series."""
        if not self.baseline:
            return set()
        identities = {identify(series)}
        if self.released_jobs is not None:
            identities.add(identify_as_released(series))
        return self.baseline.keys() & identities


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
        is_incident = name.strip() in (INCIDENT, INCIDENT.partition(".")[0])
        for code in [INCIDENT] if is_incident else registry.choose([name])[1]:
            if colon:
                of.setdefault(code, set()).add(service.strip())
            else:
                everywhere.add(code)
    if baseline is None:
        return Known(frozenset(everywhere), of, {})
    entries, codes, revisions = _read(Path(baseline))
    keys = [one.names for one in entries]
    return Known(
        frozenset(everywhere),
        of,
        baseline={one.identity: one.code for one in entries},
        later_codes=_find_later_codes(codes),
        minor=frozenset(one.identity for one in entries if one.is_minor),
        outdated=find_outdated(revisions),
        is_old=is_before_release(revisions) or not all(keys),
        released_jobs=list_released_jobs(keys, revisions),
    )


def _find_later_codes(listed: frozenset[str]) -> frozenset[str]:
    """A list with an unknown code is damaged or of a later version, so it excuses nothing."""
    current = frozenset(BUILT_IN.list_codes())
    return current - listed if listed <= current else frozenset()


def _read(path: Path) -> tuple[list[BaselineEntry], frozenset[str], dict[str, int]]:
    """Return its entries, the codes that existed, and their revisions above 1."""
    content = read_json(str(path), _WRITE)
    with suppress(TypeError, KeyError):
        if content["schema"] == SCHEMA:
            entries = [
                BaselineEntry(
                    str(one["code"]),
                    str(one.get("names", "")),
                    str(one.get("identity") or one["fingerprint"]),
                    one.get("minor") is True,
                )
                for one in content["findings"]
            ]
            codes = content.get("codes", [*BUILT_IN.list_codes()])
            revisions = content.get("revisions", {})
            if (
                isinstance(codes, list)
                and all(isinstance(code, str) for code in codes)
                and isinstance(revisions, dict)
                and all(type(number) is int and number >= 1 for number in revisions.values())
            ):
                return entries, frozenset(codes), revisions
    raise UsageError(f"{path}: not a spanproof baseline", _WRITE)


def refuse_partial(target: str, gap: str) -> None:
    """Raises UsageError if a run with this gap would replace a baseline, and so drop entries."""
    if _has_content(Path(target)):
        hint = (
            "run it again without that fault; or delete the file, to keep only this run's findings"
        )
        raise UsageError(f"{gap}, so the old baseline stays", hint)


def _has_content(path: Path) -> bool:
    return os.path.isfile(path) and bool(path.stat().st_size)  # noqa: PTH113 # False for any OSError


def refuse_other_file(target: str) -> None:
    """Raises UsageError if writing a baseline there would replace something else."""
    if not _has_content(path := Path(target)):
        return
    try:
        _read(path)
    except UsageError:
        raise UsageError(
            f"{path} exists and is not a spanproof baseline", "name another file, or delete it"
        ) from None


def list_entries(finding: NamedFinding) -> list[BaselineEntry]:
    """One for each of its series."""
    is_minor = finding.harm is Harm.MINOR
    return [
        BaselineEntry(one.code, one.key, identify(one), is_minor)
        for one in finding.series or (finding,)
    ]


def baseline_of(findings: Iterable[NamedFinding]) -> tuple[str, int]:
    """(the file's text, how many faults it has)."""
    findings = list(findings)
    entries = [entry for finding in findings for entry in list_entries(finding)]
    return write_baseline(entries), len(set(map(identify, findings)))


def write_baseline(entries: Sequence[BaselineEntry]) -> str:
    """Sorted, so that the text changes only with the entries."""
    from spanproof.drawing.json_text import written

    serious = {one.identity for one in entries if not one.is_minor}
    listed = [
        {"code": one.code, "names": hide_in_message(one.names), "identity": one.identity}
        | ({} if one.identity in serious else {"minor": True})
        for one in sorted({one._replace(is_minor=False) for one in entries})
    ]
    codes = sorted(BUILT_IN.list_codes())
    return written({"schema": SCHEMA, "findings": listed, "codes": codes, "revisions": REVISIONS})
