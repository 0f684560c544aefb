"""Findings that were settled once: ignored by code and service, or known from a baseline.

A baseline knows a fault by its identity, which is the same in a later build. The baselines of
earlier releases have only fingerprints, which tell fewer faults apart. Those of the first probes
have other names for some faults (former_names.py).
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
from spanproof.report.fingerprints import RELEASED_CODES, RELEASED_REVISIONS, fingerprint, subject
from spanproof.report.former_names import (
    find_renamed,
    had_same_harm,
    identify_renamed,
    match_former_names,
)
from spanproof.report.revisions import REVISIONS, find_outdated
from spanproof.topics.registry import BUILT_IN, Registry
from spanproof.topics.requests.codes import CODES as OF_REQUESTS
from spanproof.topics.requests.codes import INCIDENT

SCHEMA: Final = "spanproof.baseline/1"
_WRITE: Final = "write one with spanproof check --write-baseline FILE"


class _Entry(NamedTuple):
    code: str
    fingerprint: str
    identity: str  # "" in the baselines of earlier releases
    is_minor: bool
    names: str


class Known(NamedTuple):
    """`codes` are ignored everywhere, and `of` (code → services) there.

    `baseline` has the code of each known fingerprint. Its entries are compared by their
    `identities`; those that a release wrote have none, and their fingerprints are `released`.
    `later_codes` did not exist when it was written. The `minor` identities cover only minor ones.
    `outdated` has its revision of each rule that has grown since. `former` has its entries by
    code if the first probes may have written it, and is None otherwise.
    """

    codes: frozenset[str]
    of: dict[str, set[str]]
    baseline: dict[str, str]
    identities: frozenset[str] = frozenset()
    released: frozenset[str] = frozenset()
    later_codes: frozenset[str] = frozenset()
    minor: frozenset[str] = frozenset()
    outdated: dict[str, int] = {}  # noqa: RUF012 - never changed
    former: dict[str, list[_Entry]] | None = None

    @property
    def one_by_one(self) -> set[str]:
        """Codes of which each finding has to be looked at."""
        of_probes = OF_REQUESTS if self.former is not None else ()
        return {*self.of, *self.baseline.values(), *self.outdated, *of_probes} - self.codes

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
        is_minor, series = finding.harm is Harm.MINOR, finding.series or (finding,)
        return bool(self.baseline) and all(self._has_series(s, is_minor=is_minor) for s in series)

    def _has_series(self, series: NamedFinding, *, is_minor: bool) -> bool:
        if self.former and series.former and (entries := self.former.get(series.code)):
            names = match_former_names(series.code, series.key, series.former)
            any_harm = is_minor or not had_same_harm(series.code, series.former)
            if any(names.fullmatch(one.names) for one in entries if any_harm or not one.is_minor):
                return True
        former, of_test = identify_renamed(series), bool(series.tests)
        renamed = find_renamed(former, self.identities, self.outdated, of_test=of_test)
        if renamed - self.minor or (renamed and is_minor):
            return True
        if not is_minor and identify(series) in self.minor:
            return False
        return self.has(identify(series), fingerprint(series))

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
        is_incident = name.strip() in (INCIDENT, INCIDENT.partition(".")[0])
        for code in [INCIDENT] if is_incident else registry.choose([name])[1]:
            if colon:
                of.setdefault(code, set()).add(service.strip())
            else:
                everywhere.add(code)
    if baseline is None:
        return Known(frozenset(everywhere), of, {})
    entries, codes, revisions, is_former = _read(Path(baseline))
    by_code: dict[str, list[_Entry]] = {}
    for one in entries:
        by_code.setdefault(one.code, []).append(one)
    return Known(
        frozenset(everywhere),
        of,
        {one.fingerprint: one.code for one in entries},
        frozenset(one.identity for one in entries),
        frozenset(one.fingerprint for one in entries if _has_only_fingerprint(one)),
        frozenset(BUILT_IN.list_codes()) - codes,
        frozenset(one.identity for one in entries if one.is_minor),
        find_outdated(revisions),
        by_code if is_former else None,
    )


def _has_only_fingerprint(entry: _Entry) -> bool:
    """The identity that release 0.3.0 gave a race is its fingerprint, and it still has that."""
    is_of_race = entry.code.startswith("replay.")
    return not entry.identity or (is_of_race and entry.identity == entry.fingerprint)


def _read(path: Path) -> tuple[list[_Entry], frozenset[str], dict[str, int], bool]:
    """Return its entries, the codes that existed, and their revisions above 1.

    Last comes whether the release of the first probes wrote it, with codes but no revisions.
    """
    content = read_json(str(path), _WRITE)
    with suppress(TypeError, KeyError):
        if content["schema"] == SCHEMA:
            entries = [
                _Entry(
                    str(one["code"]),
                    str(one["fingerprint"]),
                    str(one.get("identity") or ""),
                    one.get("minor") is True,
                    str(one.get("names", "")),
                )
                for one in content["findings"]
            ]
            if (codes := content.get("codes")) is None:
                return entries, RELEASED_CODES, {}, False
            revisions = content.get("revisions", {})
            if (
                isinstance(codes, list)
                and all(isinstance(code, str) for code in codes)
                and isinstance(revisions, dict)
                and all(type(number) is int and number >= 1 for number in revisions.values())
            ):
                # An unknown name is damaged, or of a later version, which has all released codes.
                is_exact = BUILT_IN.list_codes().keys() >= set(codes)
                existing = frozenset(codes) if is_exact else RELEASED_CODES.union(codes)
                return entries, existing, RELEASED_REVISIONS | revisions, "revisions" not in content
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


class BaselineEntry(NamedTuple):
    """`identity` is "" if only the fingerprint is known."""

    code: str
    subject: str
    fingerprint: str
    names: str
    identity: str
    is_minor: bool


def list_entries(finding: NamedFinding) -> list[BaselineEntry]:
    """One for each of its series."""
    is_minor = finding.harm is Harm.MINOR
    return [
        BaselineEntry(one.code, subject(one), fingerprint(one), one.key, identify(one), is_minor)
        for one in finding.series or (finding,)
    ]


def baseline_of(findings: Iterable[NamedFinding]) -> tuple[str, int]:
    """(the file's text, how many faults it has)."""
    findings = list(findings)
    entries = [entry for finding in findings for entry in list_entries(finding)]
    return write_baseline(entries), len(set(map(identify, findings)))


def _hide_subject(text: str) -> str:
    """It has `?` where a label has `{id}`, by which the rest of a key is recognised."""
    label = text.replace("?", "{id}")
    return hide_in_message(text if hide_in_message(label) == label else label)


def write_baseline(entries: Sequence[BaselineEntry]) -> str:
    """Sorted, so that the text changes only with the entries."""
    from spanproof.drawing.json_text import written

    serious = {(one.identity or one.fingerprint) for one in entries if not one.is_minor}
    listed = [
        dict(zip(BaselineEntry._fields, one[:-1], strict=False))
        | {"subject": _hide_subject(one.subject), "names": hide_in_message(one.names)}
        | ({} if (one.identity or one.fingerprint) in serious else {"minor": True})
        for one in sorted({one._replace(is_minor=False) for one in entries})
    ]
    codes = sorted(BUILT_IN.list_codes())
    return written({"schema": SCHEMA, "findings": listed, "codes": codes, "revisions": REVISIONS})
