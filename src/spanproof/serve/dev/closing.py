"""The end of `dev`: which findings are fixed, and a text that lists what is still to fix.

The report has left out the fixed ones before it forms its verdict (`report/fixed.py`). The text
words what that report counts, with the figures and the advice of the newest code.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final, NamedTuple

from spanproof.drawing.styles import VERDICT_STYLE
from spanproof.errors import UsageError
from spanproof.findings import Harm, Severity, Verdict
from spanproof.findings.durations import plural
from spanproof.findings.faults import Fault, NamedFinding
from spanproof.findings.printable import printable
from spanproof.page.documents.findings import Card
from spanproof.report.groups import causes, first_line
from spanproof.report.model import Report
from spanproof.report.paragraphs import MESSAGE_MAX, Line
from spanproof.report.text import list_body
from spanproof.report.unchecked import explain_unknown
from spanproof.serve.dev.terminal import restore_finding, summarise_card
from spanproof.serve.edits.remarks import name_kind_briefly
from spanproof.serve.faults.listing import TerminalCard
from spanproof.serve.faults.reading import StoredFaults

_SHOWN_MAX: Final = 10  # findings of one code that have their lines and their edit
_HIDDEN: Final = "marking a finding on the page only hides it; to accept it, add a comment"


class _Listing(NamedTuple):
    """What the text shows of a report.

    `current` has the findings that are listed in full. Those that the user has `marked` on the
    page get one line each, and still count.
    """

    current: Report
    fixed: list[TerminalCard]
    unconfirmed: list[TerminalCard]
    marked: list[tuple[Fault, TerminalCard]]


def is_fixed(faults: StoredFaults, finding: NamedFinding) -> bool | None:
    """Return whether a request or a replay has confirmed its fix, or None if it has no card."""
    cards = _find_cards(faults, finding)
    return all(map(_is_gone, cards)) if cards else None


def _is_gone(card: Card) -> bool:
    """Clean requests without an edit prove no fix. A replaced loop counts as a newer finding."""
    return card.change in ("fixed", "replaced")


def _is_marked(card: Card) -> bool:
    return card.state in ("muted", "resolved") and card.change != "ignored"


def _find_cards(faults: StoredFaults | None, finding: NamedFinding) -> list[TerminalCard]:
    with suppress(UsageError):  # they cannot be read, so nothing is left out
        return faults.find_cards(finding) if faults else []
    return []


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
    listing = _follow_edits(report, faults, is_edited=is_edited)
    current = listing.current
    yield _write_head(listing, n_requests)
    # What `dev` did not see concerns every check, and is said once.
    losses = [loss for one in report.inputs for loss in one.left_out]
    inputs = tuple(replace(one, path="this run", left_out=()) for one in report.inputs)
    listed_reasons = {*losses, "; ".join(losses)}
    checks = tuple(one for one in report.checks if verbose or one.reason not in listed_reasons)
    body = replace(current, inputs=inputs, checks=checks)
    yield from list_body(body, every=every, verbose=verbose, n_shown=_SHOWN_MAX)
    for loss in losses:
        yield Line(0, ("not checked", "yellow"), f": {printable(loss, MESSAGE_MAX)}", hanging=2)
    n_minor = sum(len(group.faults) for group in causes(current) if group.can_be_hidden)
    if n_minor and current.hides_minor and not every:
        text = f"not listed: {plural(n_minor, 'minor finding')}; next time, add --all"
        yield Line(0, (text, "dim"))
    marked = _list_once(card for _fault, card in listing.marked)
    yield from map(summarise_card, [*listing.fixed, *listing.unconfirmed, *marked])
    if reason := _explain_verdict(listing):
        verdict = report.verdict.word, VERDICT_STYLE[report.verdict]
        yield Line(0, verdict, f": {reason}", hanging=2)


def _follow_edits(report: Report, faults: StoredFaults | None, *, is_edited: bool) -> _Listing:
    shown: dict[str, TerminalCard] = {}
    marked: list[tuple[Fault, TerminalCard]] = []
    successors: dict[int, list[NamedFinding]] = {}  # by the id of a finding
    for fault in report.faults:
        cards = [card for card in _find_cards(faults, fault.example) if not _is_gone(card)]
        active = [card for card in cards if not _is_marked(card)]
        if cards and not active:
            successors |= {id(finding): [] for finding in (*fault.own, *fault.explained)}
            marked += [(fault, cards[0])] if _is_to_fix(fault, report) else []
        elif _is_outdated(fault, active, is_edited=is_edited):
            successors |= {id(finding): [] for finding in fault.own}
            successors[id(fault.example)] = _renew(fault, active, shown)
            shown |= {card.id: card for card in active}
    fixed = (card for finding in report.fixed for card in _find_cards(faults, finding))
    return _Listing(
        _replace_findings(report, successors),
        _list_once(card for card in fixed if card.change == "fixed" and _matters(card)),
        [card for card in shown.values() if card.change == "unconfirmed" and _matters(card)],
        marked,
    )


def _is_outdated(fault: Fault, active: list[TerminalCard], *, is_edited: bool) -> bool:
    """Whether these cards of a fault know more than the report, which knows all windows."""
    is_newer = is_edited or any(card.change for card in active)
    return is_newer and bool(active) and bool(fault.example.about.measure)


def _renew(
    fault: Fault, active: list[TerminalCard], shown: dict[str, TerminalCard]
) -> list[NamedFinding]:
    """Return the fault as its cards describe it. It keeps the harm that the verdict has counted."""
    example = fault.example
    return [
        replace(restore_finding(card, example), key=card.id, impact=example.impact)
        for card in active
        if card.id not in shown
    ]


def _matters(card: Card) -> bool:
    return card.harm != Harm.MINOR.label


def _list_once(cards: Iterable[TerminalCard]) -> list[TerminalCard]:
    return [*{card.id: card for card in cards}.values()]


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


def _is_to_fix(fault: Fault, report: Report) -> bool:
    """Whether it fails the run, or would if `--fail-on` had not raised the line."""
    if fault.example.code in report.gate.later_codes:
        return False  # the report says that it is newer than the baseline
    return fault.severity > Severity.NOTE or report.gate.counts_minor


def _list_to_fix(report: Report) -> list[Fault]:
    return [fault for fault in report.faults if _is_to_fix(fault, report)]


def _write_head(listing: _Listing, n_requests: int) -> Line:
    report = listing.current
    verdict = report.verdict.word, VERDICT_STYLE[report.verdict]
    text = _describe_findings(listing, n_requests)
    if not text:
        return Line(0, verdict, first_line(report)[1])
    if report.verdict is Verdict.HOLDS and _list_to_fix(report):
        return Line(0, (text, "bold yellow"))  # "passed" would read as "all is well"
    if report.verdict is Verdict.UNKNOWN:
        why = explain_unknown(report) or "part of this run could not be checked"
        text = f"{why} (the rest has {text})"
    return Line(0, verdict, f": {report.failure}; {text}" if report.failure else f": {text}")


def _describe_findings(listing: _Listing, n_requests: int) -> str:
    """Return what is left to fix and what is fixed, or "" if the report's first line says more."""
    report, to_fix = listing.current, _list_to_fix(listing.current)
    states = Counter(card.state for _fault, card in listing.marked)
    parts = [plural(n, f"{state} finding") for state, n in states.items()]
    if to_fix:
        parts.insert(0, f"{plural(len(to_fix), 'finding')} to fix: {_name_kinds(to_fix)}")
    if parts:
        fixed = [f"{plural(len(listing.fixed), 'other')} fixed"] if listing.fixed else []
        return "; ".join([*parts, *fixed])
    if report.verdict is Verdict.VIOLATED and not report.failure:
        return ""
    if listing.fixed and report.failure:
        return f"{plural(len(listing.fixed), 'finding')} fixed"
    if listing.fixed:
        return f"nothing left to fix; {len(listing.fixed):,} fixed"
    return f"{_name_rest(report)} in {plural(n_requests, 'request')}" if n_requests else ""


def _name_kinds(faults: list[Fault]) -> str:
    kinds = Counter(name_kind_briefly(fault.example) for fault in faults)
    if len(kinds) == 1:
        return next(iter(kinds))
    return ", ".join(f"{n:,} × {kind}" if n > 1 else kind for kind, n in kinds.items())


def _name_rest(report: Report) -> str:
    """What a report has in which nothing is to fix."""
    if any(fault.severity > Severity.NOTE for fault in report.faults):
        return "only findings that are newer than the baseline"
    if report.faults:
        return "only minor findings"
    return "no new findings" if report.known else "no findings"


def _explain_verdict(listing: _Listing) -> str:
    """Return the last line after its verdict, or "" if the first line has said it all."""
    report, gate = listing.current, listing.current.gate
    marked = [fault for fault, _card in listing.marked]
    every = [*_list_to_fix(report), *marked]
    n_failing = sum(gate.counts(fault.severity) for fault in every)
    parts = [report.failure] if report.failure and every else []
    if n_failing:
        verb = "fail" if n_failing > 1 else "fails"
        parts.append(f"{plural(n_failing, 'finding')} above {verb} the run")
    if any(gate.counts(fault.severity) for fault in marked):
        parts.append(_HIDDEN)
    if n_uncounted := len(every) - n_failing:
        parts.append(f"--fail-on {gate.label} did not count {plural(n_uncounted, 'finding')}")
    return "; ".join(parts)
