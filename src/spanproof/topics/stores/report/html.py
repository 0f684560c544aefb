"""Answers as one self-contained page: every history with its evidence drawn, and its lattice.

Decides what stands on the page; page.html.j2 is its markup. Loads nothing, runs
nothing, and its content policy forbids that it could. Every text goes through `printable` and
Jinja's escaping.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from importlib.resources import files
from typing import Any, Final

from spanproof.drawing.charts.document import diagram_frame
from spanproof.drawing.charts.palette import css_variables
from spanproof.drawing.json_text import written
from spanproof.findings.printable import printable
from spanproof.topics.stores.report import lattice_svg
from spanproof.topics.stores.report.json_report import evidence_of
from spanproof.topics.stores.report.model import Judged, promise
from spanproof.topics.stores.report.selection import AROUND
from spanproof.topics.stores.report.sentences import (
    SIGNS,
    assumed,
    headline,
    overall,
    reason,
    summary,
)
from spanproof.topics.stores.report.style import STYLE
from spanproof.topics.stores.report.svg import evidence, told_of, urgent
from spanproof.topics.stores.report.wording import extent

_WIDE_PX: Final = 1110
_NARROW_PX: Final = 480
_HISTORIES_MAX: Final = 30  # drawn
_LISTED_MAX: Final = 2000
_RAW_LINES: Final = 400
_Marks = Callable[[int, float], tuple[list[str], float]]


def render(histories: Sequence[Judged], *, why: Collection[str] = (), around: int = AROUND) -> str:
    """The page. O(what is drawn + histories); imports Jinja."""
    from jinja2 import Environment, StrictUndefined

    source = files(__package__).joinpath("page.html.j2").read_text("utf-8")
    environment = Environment(
        autoescape=True, undefined=StrictUndefined, trim_blocks=True, lstrip_blocks=True
    )
    page = _page(histories, why, around)
    return environment.from_string(source).render(page).rstrip() + "\n"


def _page(histories: Sequence[Judged], why: Collection[str], around: int) -> dict[str, Any]:
    drawn = urgent(histories)[:_HISTORIES_MAX]
    anchors = {id(judged): f"h{i}" for i, judged in enumerate(drawn)}
    several = len(histories) != 1
    return {
        "verdict": overall(histories).value,
        "headline": summary(histories),
        "words": {verdict.value: verdict.word for verdict in SIGNS},
        "signs": {verdict.value: sign for verdict, sign in SIGNS.items()},
        "style": css_variables() + STYLE,
        "listed": [
            _named(judged) | {"anchor": anchors.get(id(judged), "")}
            for judged in (histories[:_LISTED_MAX] if several else ())
        ],
        "n_unlisted": f"{n:,}" if several and (n := len(histories) - _LISTED_MAX) > 0 else "",
        "histories": [
            _history(judged, why, around) | {"anchor": anchors[id(judged)]} for judged in drawn
        ],
    }


def _named(judged: Judged) -> dict[str, Any]:
    return {
        "name": printable(judged.name),
        "verdict": judged.verdict.value,
        "headline": headline(judged),
    }


def _history(judged: Judged, why: Collection[str], around: int) -> dict[str, Any]:
    return _named(judged) | {
        "extent": extent(judged.history),
        "notes": [printable(note, 1000) for note in judged.notes] + assumed([judged]),
        "evidence": [_evidence(judged, level, around) for level in told_of(judged, why)],
        "lattice": _pictures(lambda width, top: lattice_svg.draw(judged, width, top), "levels"),
        "levels": [_level(judged, level) for level in judged.answers],
    }


def _level(judged: Judged, level: str) -> dict[str, str]:
    answer = judged.answers[level]
    return {
        "level": level,
        "verdict": answer.verdict.value,
        "promise": promise(level, judged),
        "algorithm": printable(answer.algorithm),
        "reason": reason(judged, level),
    }


def _evidence(judged: Judged, level: str, around: int) -> dict[str, Any]:
    def marks(width: int, top: float) -> tuple[list[str], float]:
        return evidence(judged, level, around, width, top, titled=False)

    lines = written(evidence_of(judged, level)).rstrip().split("\n")[:_RAW_LINES]
    raw = "\n".join(printable(line, 10_000) for line in lines)
    return _level(judged, level) | _pictures(marks, f"evidence for {level}") | {"raw": raw}


def _pictures(marks: _Marks, title: str) -> dict[str, Any]:
    """One for wide and one for narrow pages, as markup that is safe to stand there."""
    from markupsafe import Markup

    found = {}
    for name, width in (("wide", _WIDE_PX), ("narrow", _NARROW_PX)):
        drawn, height = marks(width, 4)
        picture = diagram_frame(width, height + 6, title, *drawn, style="")
        found[name] = Markup(picture)  # noqa: S704 - every text in it was escaped
    return found
