"""The spans that a page draws: where each is, which report errors, and what its script shows.

The script gets text that is ready to show, so it knows no units and no formats.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from typing import Any, Final, NamedTuple

from spanproof.drawing.waterfall.figure import lasted, service_name, span_name
from spanproof.drawing.waterfall.model import Attributes, Bar, Contents, Drawing
from spanproof.findings.durations import duration, moment
from spanproof.findings.printable import printable
from spanproof.findings.spans import SpanLine

_KINDS_MAX: Final = 100  # of errors in the list
_EXAMPLES_MAX: Final = 8  # spans of each
_AS_TEXT: Final = str.maketrans({"<": "\\u003c", ">": "\\u003e", "&": "\\u0026"})


class Errors(NamedTuple):
    """Spans of one operation that report the same error."""

    service: str
    name: str
    message: str
    n: int
    examples: tuple[tuple[str, str], ...]  # (span id, anchor)


class Drawn:
    """Looks spans up in the drawings of a page. An anchor is the id of a span's row there."""

    def __init__(self, drawings: Sequence[Drawing]) -> None:
        self._drawings = drawings
        self._at: dict[tuple[str, SpanLine | str] | SpanLine, tuple[int, int]] = {}
        for i, drawing in enumerate(drawings):
            for j, bar in enumerate(drawing.bars):
                trace_id, span = drawing.trace_id, bar.span
                for key in ((trace_id, span), span, (trace_id, span.span_id)):
                    self._at.setdefault(key, (i, j))

    def _find(self, trace_id: str, span: SpanLine) -> tuple[int, int] | None:
        """In that trace, else in another (a finding may join several), else by its id."""
        at = self._at
        return at.get((trace_id, span)) or at.get(span) or at.get((trace_id, span.span_id))

    def anchor(self, trace_id: str, span: SpanLine) -> str:
        """Empty where the span is not drawn."""
        return _anchor(self._find(trace_id, span))

    def bar(self, trace_id: str, span: SpanLine) -> Bar:
        """Its bar, or a bare one where it is not drawn."""
        at = self._find(trace_id, span)
        return self._drawings[at[0]].bars[at[1]] if at else Bar(span=span, depth=0, offset_ns=None)

    def path(self, trace_id: str, span: SpanLine) -> list[Bar]:
        """The bars from its root down to the span."""
        found = [self.bar(trace_id, span)]
        if at := self._find(trace_id, span):
            for bar in reversed(self._drawings[at[0]].bars[: at[1]]):
                if bar.depth < found[-1].depth:
                    found.append(bar)
        return found[::-1]

    def errors(self) -> tuple[list[Errors], int]:
        """(the first kinds of errors, in the order of the page; how many spans report any)."""
        kinds: dict[tuple[str, str, str], list[tuple[str, str]]] = {}
        for i, j, bar in self._bars():
            if bar.error:
                message = printable(_reason(bar.contents or Contents()).partition("\n")[0])
                kind = (service_name(bar.span.service), span_name(bar.span.name), message)
                kinds.setdefault(kind, []).append((printable(bar.span.span_id), _anchor((i, j))))
        listed = [Errors(*kind, len(of), tuple(of[:_EXAMPLES_MAX])) for kind, of in kinds.items()]
        return listed[:_KINDS_MAX], sum(one.n for one in listed)

    def as_json(self) -> str:
        """Every span by its anchor, and the resources. No character of it can end a script."""
        resources: dict[Attributes, int] = {}
        spans = {}
        for i, j, bar in self._bars():
            contents = bar.contents or Contents()
            spans[_anchor((i, j))] = self._span(self._drawings[i].trace_id, bar, contents) | {
                "resource": resources.setdefault(contents.resource, len(resources))
            }
        whole = {"spans": spans, "resources": list(resources)}
        return json.dumps(whole, ensure_ascii=False, separators=(",", ":")).translate(_AS_TEXT)

    def _bars(self) -> Iterator[tuple[int, int, Bar]]:
        for i, drawing in enumerate(self._drawings):
            yield from ((i, j, bar) for j, bar in enumerate(drawing.bars))

    def _span(self, trace_id: str, bar: Bar, contents: Contents) -> dict[str, Any]:
        span = bar.span
        facts = {
            "duration": lasted(bar),
            "start": "" if span.start_ns is None else moment(span.start_ns),
            "offset": "" if bar.offset_ns is None else f"{duration(bar.offset_ns)} into the trace",
            "kind": "" if span.kind == "unspecified" else span.kind,
            "span": printable(span.span_id),
            "parent": contents.parent_id + " (missing)" * bar.missing_parent,
            "trace": printable(trace_id),
            "scope": contents.scope,
        }
        events = [(e.name, _when(e.time_ns, span), e.attributes) for e in contents.events]
        links = [
            (
                f"span {link.span_id} of trace {link.trace_id}",
                _anchor(self._at.get((link.trace_id, link.span_id))),
                link.attributes,
            )
            for link in contents.links
        ]
        return {
            "service": service_name(span.service),
            "name": span_name(span.name),
            "error": bar.error,
            "message": contents.message,
            "facts": [fact for fact in facts.items() if fact[1]],
            "attributes": contents.attributes,
            "events": (events, contents.n_events_more),
            "links": (links, contents.n_links_more),
        }


def _anchor(at: tuple[int, int] | None) -> str:
    return f"t{at[0]}r{at[1]}" if at else ""


def _reason(contents: Contents) -> str:
    """The status message; many SDKs leave it empty and record an exception."""
    thrown = (dict(event.attributes.pairs).get("exception.message") for event in contents.events)
    return contents.message or next(filter(None, thrown), "")


def _when(time_ns: int, span: SpanLine) -> str:
    if not time_ns:
        return "no time"
    if span.start_ns is None:
        return moment(time_ns)
    after_ns = time_ns - span.start_ns
    return f"{duration(abs(after_ns))} {'before' if after_ns < 0 else 'after'} the span's start"
