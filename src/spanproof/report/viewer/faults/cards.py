"""A fault → its card, without the timeline. Each list and each text of a card is bounded."""

from __future__ import annotations

from collections import Counter
from itertools import islice
from typing import Any, Final

from msgspec.structs import replace

from spanproof.drawing.names import service_name
from spanproof.findings.durations import roughly
from spanproof.findings.printable import label, printable, words
from spanproof.report.groups import Group, advice
from spanproof.report.known import services
from spanproof.report.model import NamedFinding
from spanproof.report.viewer.documents.findings import Card, Consequence, Instance
from spanproof.report.viewer.documents.pictures import Diagram
from spanproof.report.viewer.faults.grouping import Fault, Witness
from spanproof.report.viewer.faults.ignoring import choose_services, write_ignore
from spanproof.report.viewer.faults.marks import MESSAGE_MAX, name_level
from spanproof.report.viewer.faults.sketches import draw_sketches
from spanproof.report.viewer.faults.spans import RecordedSpans, list_spans
from spanproof.topics.registry import BUILT_IN

_SPANS_MAX: Final = 20
_ITEMS_MAX: Final = 40  # services, details, and entries of evidence
_DEPTH_MAX: Final = 9
_MOMENT_NS: Final = 10**18  # as in `words`, anything greater is no duration


def outline_card(fault: Fault) -> Card:
    """The card without pictures and evidence."""
    finding, code = fault.example, fault.example.about
    culprit = list_spans(fault.own[0], fault.own[0].culprit + 1)[-1:]
    return Card(
        id=fault.id,
        code=printable(finding.code),
        severity=name_level(fault.severity),
        message=printable(finding.message, MESSAGE_MAX),
        details=_list_details(finding),
        advice=printable(
            advice(Group(finding.code, code, finding.severity, 1, (finding,))), MESSAGE_MAX
        ),
        why=code.why,
        services=list(map(service_name, services(finding)[:_ITEMS_MAX])),
        n_cases=fault.n_cases,
        first_seen_us=None,
        last_seen_us=None,
        timeline=None,
        sketches=[],
        diagram=None,
        culprit=culprit[0].reference if culprit else None,
        instances=[],
        explains=[],
        ignore=write_ignore(finding, choose_services(fault.own)),
        n_instances=len(fault.own),
        location=printable(str(finding.source or ""), MESSAGE_MAX),
    )


def draw_card(
    fault: Fault, recorded: RecordedSpans | None, diagram: Diagram | None, n_listed: int
) -> Card:
    """With the evidence of `n_listed` of its findings, and of each code that it explains."""
    counts: Counter[str] = Counter()
    effects: dict[str, list[Witness]] = {}
    for one in (*fault.own, *fault.explained):
        if one.named.explains:
            counts.update(one.named.explains)
    for one in fault.explained:
        effects.setdefault(one.named.code, []).append(one)
    counts |= Counter({code: len(own) for code, own in effects.items()})
    return replace(
        outline_card(fault),
        sketches=[] if diagram else draw_sketches(fault.own[0], recorded),
        diagram=diagram,
        instances=list(map(_describe_instance, fault.own[:n_listed])),
        explains=[
            Consequence(
                printable(code),
                printable(BUILT_IN.about(code).title),
                n,
                list(map(_describe_instance, effects.get(code, [])[:n_listed])),
            )
            for code, n in counts.items()
        ],
    )


def describe_any_case(finding: NamedFinding) -> str:
    """A sentence that also holds in the other traces of its fault.

    That of a single case does not, nor that of a pattern with the figures of its worst case.
    """
    is_of_worst = finding.check == "pattern" and "waiting" not in finding.evidence
    is_general = (finding.subject or finding.n_cases > 1) and not (is_of_worst or finding.own_code)
    return printable(finding.message if is_general else finding.about.title, MESSAGE_MAX)


def _list_details(finding: NamedFinding) -> list[str]:
    details = [printable(detail, MESSAGE_MAX) for detail in finding.details[:_ITEMS_MAX]]
    return [*details, "…"] if len(finding.details) > _ITEMS_MAX else details


def _describe_instance(witness: Witness) -> Instance:
    finding = witness.named
    return Instance(
        message=printable(finding.message, MESSAGE_MAX),
        details=_list_details(finding),
        spans=[span.reference for span in list_spans(witness, _SPANS_MAX)],
        n_spans=len(finding.spans),
        evidence=[
            (printable(label(key)), printable(words(value, key), MESSAGE_MAX))
            for key, value in _shorten(finding.evidence).items()
        ],
    )


def _shorten(value: Any, name: str = "", depth: int = 0) -> Any:
    """Evidence with its long lists cut, and its durations to three digits."""
    if type(value) is int and name.endswith("_ns") and value <= _MOMENT_NS:
        return roughly(value)
    if depth > _DEPTH_MAX or not isinstance(value, dict | list | tuple):
        return value
    rest = [f"{len(value) - _ITEMS_MAX:,} more"] if len(value) > _ITEMS_MAX else []
    if isinstance(value, dict):
        items = [*islice(value.items(), _ITEMS_MAX), *(("…", text) for text in rest)]
        return {str(key): _shorten(item, str(key), depth + 1) for key, item in items}
    return [*(_shorten(item, name, depth + 1) for item in value[:_ITEMS_MAX]), *rest]
