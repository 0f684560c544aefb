"""The report as one self-contained page: the causes first, how sure it is, then the traces.

Decides what stands on the page and in which order; its markup, style and script are in markup/.
Loads nothing from anywhere, and its content policy forbids that it could. Every text goes through
`printable`, and through Jinja's escaping or, for the script, JSON's.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from spanproof.drawing.spacetime.style import STYLE
from spanproof.drawing.waterfall.figure import Figure, figure, service_name, timed_arrows, worst
from spanproof.drawing.waterfall.model import Drawing
from spanproof.drawing.waterfall.sketch import Sketch, conflict
from spanproof.findings import Severity, Verdict
from spanproof.findings.durations import count, plural, unread
from spanproof.findings.printable import label, printable, words
from spanproof.recording.inputs import Input
from spanproof.report.groups import (
    beside_symptoms,
    groups,
    headline,
    met,
    outcome,
    partly_checked,
    symptoms,
)
from spanproof.report.model import Report
from spanproof.report.page_causes import MESSAGE_MAX, Card, cards, numbered
from spanproof.report.page_spans import Drawn
from spanproof.report.templates import fill_page, read_markup
from spanproof.topics.threads.pictures.style import BOTH

if TYPE_CHECKING:
    from spanproof.topics.threads.pictures.model import Picture

_PACKAGE: Final = "spanproof.report"
# Told apart with any kind of colour vision (after Okabe and Ito, 2008, whose vermilion is
# left to errors, and Tol); beyond, they come again, striped.
_N_COLOURS: Final = 9
_MARKS: Final = {Verdict.HOLDS: "✓", Verdict.VIOLATED: "✗", Verdict.UNKNOWN: "?"}
_OPEN_MAX: Final = 3  # traces that are open from the start
_ROWS_OPEN_MAX: Final = 300  # longer ones stay closed, but for the first
_LENSES_MAX: Final = 12  # of one trace; every early span has its arrow all the same
_SENTENCE_MAX: Final = 300
_DIAGRAM_PX: Final = 1278
_THREADS_PX: Final = 940  # pictures of threads scale with the page
_THREADS_NARROW_PX: Final = 480


class Shown(NamedTuple):
    """A picture of threads with its heading, drawn for wide and for narrow pages."""

    title: str
    about: str
    wide: str
    narrow: str


def render(report: Report) -> str:
    """The page. O(findings + bars); imports Jinja."""
    return fill_page(_PACKAGE, page(report))


def page(report: Report) -> dict[str, Any]:
    """What the template is filled with: text that is safe to show, and geometry."""
    drawings = sorted(report.drawings, key=lambda d: not any(bar.codes for bar in d.bars))
    drawn, told = Drawn(drawings), groups(report)
    causes, numbers = cards(told, drawn), numbered(told)
    figures = [figure(drawing, i, numbers) for i, drawing in enumerate(drawings)]
    colours = _colours(figures)
    on_cards, threads = _threads(report.threads, causes)
    lead = symptoms(report)
    return {
        "mark": "!" if lead else _MARKS[report.verdict],
        "tone": "warning" if lead else _tone(report, causes),
        "outcome": lead[:1].upper() + lead[1:] or outcome(report).capitalize(),
        "sentence": "" if lead else _sentence(report, causes, on_cards),
        "headline": beside_symptoms(report) if lead else headline(report),
        "caveats": _caveats(report),
        "causes": causes,
        "on_cards": on_cards,
        "threads": threads,
        "most_time": report.most_time(),
        "operations": _operations(report),
        "drawn": drawn,
        "drawings": figures,
        "lenses": [_lenses(drawing) for drawing in drawings],
        "diagrams": _diagrams(drawings, colours),
        "open": _open(figures, causes),
        "n_traces": max(report.n_traces, len(figures)),
        "checks": [
            {
                "name": printable(result.check),
                "question": printable(result.question, MESSAGE_MAX),
                "verdict": result.verdict,
                "reason": printable(result.reason, MESSAGE_MAX),
                "sound": printable(result.sound, MESSAGE_MAX),
                "complete": printable(result.complete, MESSAGE_MAX),
                "covered": words(met(result)),
            }
            for result in report.checks
        ],
        "inputs": [_input(read) for read in report.inputs],
        "normalisation": [(printable(label(k)), n) for k, n in report.normalisation.items()],
        "figures_told": [(printable(k), words(v, k)) for k, v in report.figures.items()],
        "style": read_markup(_PACKAGE, "page.css")
        + (BOTH if report.threads else STYLE if any(d.spacetime for d in drawings) else ""),
        "script": read_markup(_PACKAGE, "page.js"),
        "colours": colours,
        "plural": plural,
    }


def _operations(report: Report) -> dict[str, Any] | None:
    if report.overview is None:
        return None
    from spanproof.report.page_operations import operations  # needs NumPy

    return operations(report.overview)


def _tone(report: Report, causes: list[Card]) -> str:
    """A pass is green, unless there is more than notes."""
    warned = report.verdict is Verdict.HOLDS and any(
        card.severity > Severity.NOTE for card in causes
    )
    return "warning" if warned else report.verdict.value


def _sentence(report: Report, causes: list[Card], on_cards: dict[str, Shown]) -> str:
    """What a colleague would say: the first cause by its example, or why there is no answer.

    Under --fail-on a note may stand before the cause that failed the check.
    """
    causes = sorted(causes, key=lambda card: card.severity < report.fail_on)
    said = [on_cards[card.own.code].title for card in causes[:1] if card.own.code in on_cards]
    said += [card.example.message if card.example else card.heading for card in causes]
    said += [result.reason for result in report.checks if result.verdict is Verdict.UNKNOWN]
    new = "new " * bool(report.known)
    other = " beyond what is ignored" * bool(report.ignored)
    return printable(said[0], _SENTENCE_MAX) if said else f"the checks found no {new}problem{other}"


def _caveats(report: Report) -> list[tuple[str, str, str]]:
    """(tone, a word, the rest) of what the outcome does not cover: nobody should have to dig."""
    reasons: dict[str, list[str]] = {}
    for result in report.checks:
        if result.verdict is Verdict.UNKNOWN:
            reasons.setdefault(result.reason, []).append(result.check)
    found = [("unknown", "unknown", f"{', '.join(of)}: {why}") for why, of in reasons.items()]
    found += [("plain", "assumed", f"{r.check}: {a}") for r in report.checks for a in r.assumed]
    partial_checks, why_partial = partly_checked(report)
    if partial_checks:
        found.append(("plain", "partly checked", f"{', '.join(partial_checks)}: {why_partial}"))
    if n_unread := sum(len(read.left_out) for read in report.inputs):
        found.append(("warning", "left out", f"{unread(n_unread)}: see Inputs"))
    for word, counts in (("ignored", report.ignored), ("in the baseline", report.known)):
        if counts:
            found.append(("plain", word, ", ".join(f"{n:,} {code}" for code, n in counts.items())))
    return [(tone, word, printable(rest, MESSAGE_MAX)) for tone, word, rest in found]


def _lenses(drawing: Drawing) -> list[tuple[str, Sketch]]:
    """(severity, picture) of the first spans that start too early."""
    bars = drawing.bars
    return [
        (worst([arrow.code], drawing.legend), lens)
        for arrow in timed_arrows(drawing)[:_LENSES_MAX]
        if (lens := conflict(f"{arrow.kind}_start", bars[arrow.cause], bars[arrow.effect]))
    ]


def _open(figures: list[Figure], causes: list[Card]) -> set[int]:
    """The numbers of the traces that are open from the start: the first examples, or the first."""
    examples = {card.example.trace_id for card in causes[:_OPEN_MAX] if card.example}
    few = [f.number for f in figures if f.trace_id in examples and len(f.rows) <= _ROWS_OPEN_MAX]
    return set(few or [f.number for f in figures[:1]])


def _input(read: Input) -> dict[str, Any]:
    return {
        "path": printable(read.path, MESSAGE_MAX),
        "format": read.format + (f", {read.compression}" if read.compression else ""),
        "bytes": count(read.bytes),
        "spans": count(read.spans),
        "traces": count(read.traces),
        "facts": [
            (printable(label(k)), words(v, k))
            for k, v in read.facts.items()
            if k not in ("spans", "traces")
        ],
        "notes": [f"{printable(label(k))}: {n:,}" for k, n in read.notes.items()]
        + [f"{count(n)} {printable(label(k))}" for k, n in read.signals.items()]
        + [printable(remark, MESSAGE_MAX) for remark in read.remarks],
        "left_out": [printable(sentence, MESSAGE_MAX) for sentence in read.left_out],
    }


def _diagrams(drawings: list[Drawing], colours: dict[str, str]) -> dict[int, str]:
    """Number of the trace → its space-time diagram, as markup that is safe to stand there."""
    from markupsafe import Markup

    from spanproof.drawing.spacetime.svg import svg

    number = {service: i for i, service in enumerate(colours)}
    found: dict[int, str] = {}
    for i, diagram in enumerate(drawing.spacetime for drawing in drawings):
        if diagram is None:
            continue
        services = {process.service for process in diagram.processes}
        known = {s: number[service_name(s)] for s in services if service_name(s) in number}
        drawn = svg(diagram, width=_DIAGRAM_PX, colours=known, standalone=False)
        found[i] = Markup(drawn)  # noqa: S704 - svg escapes every text in it
    return found


def _threads(
    pictures: Sequence[Picture], causes: list[Card]
) -> tuple[dict[str, Shown], list[Shown]]:
    """(by code, the picture of threads that stands on a cause's card; the others)."""
    from markupsafe import Markup

    from spanproof.topics.threads.pictures.sentences import heading
    from spanproof.topics.threads.pictures.svg import svg

    on_cards: dict[str, Shown] = {}
    others: list[Shown] = []
    wanted = {card.own.code for card in causes}
    for picture in pictures:
        wide, narrow = (
            Markup(svg([picture], width=width, standalone=False))  # noqa: S704 - as above
            for width in (_THREADS_PX, _THREADS_NARROW_PX)
        )
        shown, code = Shown(*heading(picture), wide, narrow), getattr(picture, "code", "")
        if code in wanted - on_cards.keys():
            on_cards[code] = shown
        else:
            others.append(shown)
    return on_cards, others


def _colours(figures: list[Figure]) -> dict[str, str]:
    """Service → its classes; the same throughout the page, in the order of first appearance."""
    services = dict.fromkeys(service for drawn in figures for service in drawn.services)
    return {
        service: f"c{i % _N_COLOURS}" + (" lap" if i >= _N_COLOURS else "")
        for i, service in enumerate(services)
    }
