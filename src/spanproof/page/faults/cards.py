"""A fault → its card, without the timeline. Each list and each text of a card is bounded."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from itertools import islice
from typing import Any, Final

from msgspec.structs import replace

from spanproof.drawing.names import service_name
from spanproof.findings.durations import roughly
from spanproof.findings.faults import Fault, NamedFinding, name_flag, write_help
from spanproof.findings.frames import keep_shown
from spanproof.findings.printable import label, printable, words
from spanproof.page.documents.findings import (
    MESSAGE_MAX,
    Card,
    Consequence,
    Instance,
    add_rate,
    name_harm,
    name_level,
)
from spanproof.page.documents.pictures import Diagram
from spanproof.page.faults.diagrams import draw_schedule
from spanproof.page.faults.ignoring import choose_services, write_ignore
from spanproof.page.faults.sketches import draw_sketches
from spanproof.page.faults.spans import RecordedSpans, list_spans
from spanproof.page.faults.titles import write_title
from spanproof.topics.registry import BUILT_IN

_SPANS_MAX: Final = 20
_ITEMS_MAX: Final = 40  # services, details, and entries of evidence
_DEPTH_MAX: Final = 9
_SHOWN_APART: Final = ("schedule", "all_steps", "regression_test", "request", "gist")  # of a race
_MOMENT_NS: Final = 10**18  # as in `words`, anything greater is no duration


def choose_faults(faults: Sequence[Fault], n_max: int) -> list[Fault]:
    """The worst, in their order. If they are too many, each code still has its first."""
    firsts = {fault.example.code: fault.id for fault in reversed(faults)}
    chosen = sorted(faults, key=lambda fault: firsts[fault.example.code] != fault.id)[:n_max]
    ids = {fault.id for fault in chosen}
    return [fault for fault in faults if fault.id in ids]


def outline_card(fault: Fault) -> Card:
    """The card without pictures and evidence."""
    finding, code = fault.example, fault.example.about
    culprit = list_spans(finding, finding.culprit + 1)[-1:]
    title = write_title(finding)
    test = str(finding.clues.get("regression_test", ""))
    reference = culprit[0].reference if culprit else None
    if reference and code.measure == "replay":  # its own span has only the record
        reference = replace(reference, **finding.clues["request"], name=title.operation)
    card = Card(
        id=fault.id,
        code=printable(finding.code),
        severity=name_level(fault.severity),
        message=printable(finding.message, MESSAGE_MAX),
        details=_list_details(finding),
        advice=printable(write_help(code, finding.advice), MESSAGE_MAX),
        why=code.why,
        services=list(map(service_name, finding.services[:_ITEMS_MAX])),
        n_cases=fault.n_cases,
        first_seen_us=None,
        last_seen_us=None,
        timeline=None,
        sketches=[],
        diagram=None,
        culprit=reference,
        instances=[],
        explains=[],
        ignore=write_ignore(finding, choose_services(fault.own)),
        n_instances=len(fault.own),
        location=printable(str(finding.source or ""), MESSAGE_MAX),
        harm=name_harm(finding.harm),
        title=title.text,
        gist=title.gist,
        statement=title.statement,
        flag="crash" if finding.is_crash else name_flag(finding.code, code),
        service=title.service,
        operation=title.operation,
        cost_ns=min(sum(one.impact.cost_ns for one in fault.own), _MOMENT_NS),
        fix=printable(str(finding.fix or ""), MESSAGE_MAX),
        diff=finding.fix.diff if finding.fix else "",
        frames=[*map(keep_shown, finding.excerpts)],
        test="\n".join(printable(line, MESSAGE_MAX) for line in test.splitlines()[:_ITEMS_MAX]),
        is_brief=bool(code.form),
    )
    return add_rate(card, finding.rate) if finding.rate and not finding.tests else card


def draw_card(
    fault: Fault, recorded: RecordedSpans | None, diagram: Diagram | None, n_listed: int
) -> Card:
    """With the evidence of `n_listed` of its findings, and of each code that it explains."""
    counts: Counter[str] = Counter()
    effects: dict[str, list[NamedFinding]] = {}
    for one in (*fault.own, *fault.explained):
        if one.explains:
            counts.update(one.explains)
    for one in fault.explained:
        effects.setdefault(one.code, []).append(one)
    diagram = diagram or draw_schedule(fault.example)
    counts |= Counter({code: len(own) for code, own in effects.items()})
    return replace(
        outline_card(fault),
        sketches=[] if diagram else draw_sketches(fault.own[0], recorded),
        diagram=diagram,
        whole_statement=recorded.read_statement(fault.example) if recorded else "",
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
    is_general = (finding.subject or finding.n_cases > 1) and not (
        finding.is_of_worst_case or finding.is_own
    )
    return printable(finding.message if is_general else finding.about.title, MESSAGE_MAX)


def _list_details(finding: NamedFinding) -> list[str]:
    details = [printable(detail, MESSAGE_MAX) for detail in finding.details[:_ITEMS_MAX]]
    return [*details, "…"] if len(finding.details) > _ITEMS_MAX else details


def _describe_instance(finding: NamedFinding) -> Instance:
    return Instance(
        message=printable(finding.message, MESSAGE_MAX),
        details=_list_details(finding),
        spans=[span.reference for span in list_spans(finding, _SPANS_MAX)],
        n_spans=len(finding.spans),
        evidence=[
            (printable(label(key)), printable(words(value, key), MESSAGE_MAX))
            for key, value in _shorten(finding.evidence).items()
            if not (finding.about.measure == "replay" and key in _SHOWN_APART)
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
