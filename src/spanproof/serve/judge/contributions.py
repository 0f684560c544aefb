"""Findings of one window → what each adds to the fault that it shows."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Final

import msgspec

from spanproof.findings.faults import NamedFinding, identify
from spanproof.findings.printable import printable
from spanproof.report.fingerprints import fingerprint
from spanproof.serve.judge.findings import Description, Example

_TEXT_MAX: Final = 2000
_NAME_MAX: Final = 200
_LISTED_MAX: Final = 40
_OF_PROCESS: Final = ("location", "lock", "locks", "channel")
_PROCESS: Final = re.compile(r"#\d+(?: of .*)?\Z", re.DOTALL)  # as in "revenue#4 of checkout"


class Contribution(msgspec.Struct):
    """The occurrences of one fault at one place.

    place        the id of a trace in hex, or else a digest of the series or of the evidence
    is_group     it stands for all cases of the fault, and counts once however many windows have it
    is_of_trace  checking this trace again replaces it
    may_repeat   it may have come from the context, so it is dropped if another window has it
    digest       changes when the evidence does
    """

    fingerprint: str
    place: str
    description: Description
    arrival: int
    digest: str
    is_group: bool
    is_of_trace: bool
    may_repeat: bool
    count: int = 0
    n_explained: int = 0


def list_contributions(
    findings: Iterable[NamedFinding],
    arrivals: Mapping[str, int],
    assign: Callable[[NamedFinding], str],
    *,
    of_histories: bool = False,
) -> list[Contribution]:
    """`arrivals` has those of the window's own traces by id, and its last one under "".

    `assign` gives the id of a finding's fault.
    """
    found: dict[tuple[str, str], Contribution] = {}
    for finding in findings:
        is_group = _is_group(finding)
        is_digested = is_group or not finding.trace_id
        digest = _digest(finding.message, finding.evidence) if is_digested else ""
        key = assign(finding), finding.trace_id or _identify_series(finding) or digest
        if key not in found:
            is_own = bool(finding.trace_id) and finding.trace_id in arrivals and not of_histories
            found[key] = Contribution(
                *key,
                _describe(finding),
                arrivals.get(finding.trace_id, arrivals[""]),
                digest,
                is_group=is_group,
                is_of_trace=not of_histories and is_of_trace(finding),
                may_repeat=not is_own,
            )
        found[key].count += 1
        found[key].n_explained += bool(finding.explained_by)
    return list(found.values())


def is_of_trace(finding: NamedFinding) -> bool:
    """For the checks of traces: whether checking its trace again replaces it."""
    return not _is_group(finding) or finding.about.live == "refutable"


def _is_group(finding: NamedFinding) -> bool:
    if finding.is_own:
        return not finding.spans
    return bool(finding.subject) or finding.check == "skew"


def identify_fault(finding: NamedFinding) -> str:
    """Its fingerprint, as if no other lock or variable in its window had the same name.

    Those get their number and process only to distinguish them, as after a restart.
    """
    named = {key: _drop_process(finding.clues[key]) for key in _OF_PROCESS if key in finding.clues}
    return fingerprint(replace(finding, evidence=finding.evidence | named) if named else finding)


def _drop_process(value: object) -> object:
    if isinstance(value, list):
        return [_drop_process(one) for one in value]
    return _PROCESS.sub("", value) if isinstance(value, str) else value


def _identify_series(finding: NamedFinding) -> str:
    """`check` counts a fault of a metric once for each series."""
    evidence = finding.evidence
    return _digest(evidence["metric"], evidence["series"]) if finding.check == "metric" else ""


def _digest(*values: object) -> str:
    return hashlib.sha256(repr(values).encode(errors="replace")).hexdigest()[:16]


def _describe(finding: NamedFinding) -> Description:
    span_ids = [span.span_id for span in finding.spans[:_LISTED_MAX]]
    return Description(
        finding.code,
        finding.severity.label,
        printable(finding.message, _TEXT_MAX),
        printable(finding.advice or finding.about.todo, _TEXT_MAX),
        [name[:_NAME_MAX] for name in finding.services[:_LISTED_MAX]],
        Example(finding.trace_id, span_ids) if finding.trace_id else None,
        identify(finding),
        printable(str(finding.source or ""), _TEXT_MAX),
    )
