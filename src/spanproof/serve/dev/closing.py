"""The text with which `dev` ends: what is still to fix, and a line for each fixed or muted finding.

The verdict and the other forms of the report are about the whole run, whatever was edited in it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final

from spanproof.drawing.styles import VERDICT_STYLE
from spanproof.errors import UsageError
from spanproof.findings import Harm, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import Card
from spanproof.report.groups import first_line
from spanproof.report.model import Report
from spanproof.report.paragraphs import MESSAGE_MAX, Line
from spanproof.report.text import list_body
from spanproof.serve.dev.terminal import restore_finding, summarise_card
from spanproof.serve.edits.remarks import name_kind_briefly
from spanproof.serve.faults.listing import TerminalCard
from spanproof.serve.faults.reading import StoredFaults

_SHOWN_MAX: Final = 10  # findings of one code that have their lines and their edit


def list_lines(
    faults: StoredFaults | None,
    n_requests: int,
    report: Report,
    *,
    is_edited: bool,
    every: bool,
    verbose: bool,
) -> Iterator[Line]:
    """`faults` are those of the live checks, if they know more than the report.

    `n_requests` are those that a probe has recorded. If the code `is_edited`, several versions
    of it have run.
    """
    current, settled = _follow_edits(report, faults, is_edited=is_edited)
    yield _write_head(current, settled, n_requests)
    # What `dev` did not see concerns every check, and is said once.
    losses = [loss for one in report.inputs for loss in one.left_out]
    inputs = tuple(replace(one, path="this run", left_out=()) for one in report.inputs)
    listed_reasons = {*losses, "; ".join(losses)}
    checks = tuple(one for one in report.checks if verbose or one.reason not in listed_reasons)
    body = replace(current, inputs=inputs, checks=checks)
    yield from list_body(body, every=every, verbose=verbose, n_shown=_SHOWN_MAX)
    for loss in losses:
        yield Line(0, ("not checked", "yellow"), f": {printable(loss, MESSAGE_MAX)}", hanging=2)
    if not every and (n := len(current.faults) - len(_list_serious(current))):
        yield Line(0, (f"not listed: {plural(n, 'minor finding')}; next time, add --all", "dim"))
    yield from map(summarise_card, settled)
    if reason := _explain_verdict(report, current):
        yield Line(
            0, (report.verdict.word, VERDICT_STYLE[report.verdict]), f": {reason}", hanging=2
        )


def _follow_edits(
    report: Report, faults: StoredFaults | None, *, is_edited: bool
) -> tuple[Report, list[TerminalCard]]:
    """Return the report of the newest code, and the cards of the findings that it leaves out."""
    settled: dict[str, TerminalCard] = {}
    shown: set[str] = set()
    successors: dict[int, list[NamedFinding]] = {}  # by the id of a finding
    for fault in report.faults:
        cards = _find_cards(faults, fault.example)
        settled |= {card.id: card for card in cards if _is_settled(card)}
        active = [card for card in cards if card.id not in settled]
        if cards and _is_outdated(fault, active, is_edited=is_edited):
            replaced = fault.own if active else [*fault.own, *fault.explained]
            successors |= {id(finding): [] for finding in replaced}
            successors[id(fault.example)] = [
                replace(restore_finding(card, fault.example), key=card.id)
                for card in active
                if card.id not in shown
            ]
            shown.update(card.id for card in active)
        if is_edited and not active:  # an effect may have outlived its cause
            successors |= _restore_effects(faults, fault, shown)
    cards = [card for card in settled.values() if _is_worth_a_line(card)]
    cards.sort(key=lambda card: card.state == "muted")
    return _replace_findings(report, successors), cards


def _is_outdated(fault: Fault, active: list[TerminalCard], *, is_edited: bool) -> bool:
    """Whether the cards of a fault, of which these are active, know more than the report."""
    if not active:
        return True
    # Without an edit the report is current, and it knows all windows.
    harm = fault.example.harm.label
    is_newer = is_edited or any(card.change or card.harm != harm for card in active)
    return is_newer and bool(fault.example.about.measure)


def _restore_effects(
    faults: StoredFaults | None, cause: Fault, shown: set[str]
) -> dict[int, list[NamedFinding]]:
    """Return the successors of the effects that are still active, and add them to `shown`."""
    successors = {}
    for effect in cause.explained:
        for card in _find_cards(faults, effect):
            if not _is_settled(card) and card.id not in shown:
                shown.add(card.id)
                successors[id(effect)] = [replace(restore_finding(card), key=card.id)]
    return successors


def _is_worth_a_line(settled: Card) -> bool:
    return settled.change != "replaced" and settled.harm != Harm.MINOR.label


def _replace_findings(report: Report, successors: dict[int, list[NamedFinding]]) -> Report:
    """Return the report with these successors in place of the findings with those ids."""
    findings: list[NamedFinding] = []
    counts = Counter(report.counts)
    explained = {code: Counter(causes) for code, causes in report.explained.items()}
    for one in report.findings:
        own = successors.get(id(one), [one])
        findings += (replace(each, cause=None) for each in own)
        counts[one.code] += len(own) - 1
        if one.explained_by and one.code in explained:
            explained[one.code][one.explained_by] -= id(one) in successors
    return replace(
        report,
        findings=tuple(findings),
        counts=+counts,
        explained={code: +causes for code, causes in explained.items()},
        hides_minor=not report.gate.counts_minor,
    )


def _find_cards(faults: StoredFaults | None, finding: NamedFinding) -> list[TerminalCard]:
    with suppress(UsageError):  # they cannot be read, so nothing is left out
        return faults.find_cards(finding) if faults else []
    return []


def _is_settled(card: Card) -> bool:
    """Clean requests without an edit do not prove a fix, so such a finding is still listed."""
    return card.state in ("muted", "resolved") or card.change in ("fixed", "replaced")


def _list_serious(report: Report) -> list[Fault]:
    return [f for f in report.faults if f.example.harm is not Harm.MINOR or not report.hides_minor]


def _write_head(current: Report, settled: list[TerminalCard], n_requests: int) -> Line:
    verdict = current.verdict.word, VERDICT_STYLE[current.verdict]
    kinds = Counter(name_kind_briefly(fault.example) for fault in _list_serious(current))
    states = Counter("fixed" if card.state == "not_seen" else card.state for card in settled)
    if not (kinds or states or n_requests):
        return Line(0, verdict, first_line(current)[1])
    amount = "only minor" if current.faults else "no new" if current.known else "no"
    text = (
        "nothing left to fix" if states else f"{amount} findings in {plural(n_requests, 'request')}"
    )
    if kinds:
        named = ", ".join(f"{n:,} × " * (n > 1) + kind for kind, n in kinds.items())
        named = named if len(kinds) > 1 else next(iter(kinds))
        text = f"{plural(kinds.total(), 'finding')} to fix: {named}"
    for state, n in states.items():
        text += f"; {plural(n, 'other') if kinds else n} {state}"
    if kinds and current.verdict is Verdict.HOLDS:  # "passed" would read as "all is well"
        return Line(0, (text, "bold yellow"))
    if current.verdict is Verdict.UNKNOWN:
        text = f"part of this run could not be checked; the rest has {text}"
    return Line(0, verdict, f": {text}")


def _explain_verdict(report: Report, current: Report) -> str:
    gate, serious = report.gate, _list_serious(current)
    if report.verdict is Verdict.HOLDS:
        return "these findings do not fail a run" if serious else ""
    if report.verdict is Verdict.UNKNOWN:
        return ""
    if n := sum(gate.stops(f.example.code, f.severity) for f in serious):
        return f"{plural(n, 'finding')} above {'fail' if n > 1 else 'fails'} the run"
    return "the exit status counts every finding of this run, also those not listed in full"
