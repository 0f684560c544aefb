"""The answers of the tools `check` and `finding`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Final, get_args

from spanproof.errors import TraceError, UsageError
from spanproof.findings.durations import plural, roughly
from spanproof.findings.fixes import list_changes
from spanproof.findings.printable import label
from spanproof.mcp.answers import Answer, estimate_tokens, is_too_long, split_text
from spanproof.mcp.sources import Source
from spanproof.mcp.spans import Spans
from spanproof.page.documents.findings import Card, Findings, Instance, SpanReference, State
from spanproof.report.pages import page
from spanproof.serve.faults.outcome import ACTIVE, choose_lead
from spanproof.serve.status import Status

_CAVEAT_TOKENS: Final = 500
_SPAN_TOKENS: Final = 700
_LEAST_TOKENS: Final = 400  # of the evidence, before the page is given up for it
_DETAILS_MAX: Final = 2  # in a list
_SPANS_MAX: Final = 4
_STATES: Final = {label(state) for state in get_args(State)}


def list_findings(findings: Findings, offset: int, status: Status | None = None) -> Answer:
    """Outline the findings from `offset` on. `status` is that of their server, if they have one."""
    answer, cards = Answer(), findings.cards
    most_time = findings.most_time and f"most time: {findings.most_time}"
    answer.quote(*filter(None, (_write_title(findings, status), most_time)))
    quote_caveats(answer, findings)
    n = answer.quote_each(["", *outline_card(card, findings)] for card in cards[offset:])
    if not n and cards[offset:]:  # so that every offset shows one
        n = int(answer.quote(outline_card(cards[offset], findings)[0]))
    answer.note_rest(len(cards) - offset - n, "finding", offset + n)
    if findings.is_empty:
        answer.note("The server has no telemetry yet. Send the application requests, then wait.")
    if findings.is_pending:
        answer.note("Some spans are not checked yet; wait returns when they are.")
    if n:
        answer.note("finding(id) gives the whole statement, the evidence and how to fix it.")
    return answer


def _write_title(findings: Findings, status: Status | None) -> str:
    """Return the title and the summary. A server's title is left out if a card repeats it."""
    if status and choose_lead(findings.cards, status):
        return findings.summary
    return ". ".join(filter(None, (findings.title, findings.summary)))


def quote_caveats(answer: Answer, findings: Findings) -> None:
    """What was not checked or is not listed, so that no answer claims too much."""
    caveats = (one for one in findings.caveats if one.word not in _STATES)  # cards show those
    lines = [": ".join(filter(None, (one.word, one.text))) for one in caveats]
    how = "`spanproof check` lists all for files, and the page for a server"
    answer.quote_first([*filter(None, [findings.left_out]), *lines], _CAVEAT_TOKENS, "caveat", how)


def name_card(card: Card) -> str:
    return f"finding {card.id} ({card.severity}): {card.code}"


def outline_card(card: Card, findings: Findings) -> list[str]:
    """What to fix and where. A finding that asks for nothing now is brief."""
    head = f"{name_card(card)}: {card.message}"
    if card.change == "fixed" and card.state == "not_seen":
        return [f"fixed: {name_card(card)}: {card.title}", *_describe_state(card)]
    if card.state not in ACTIVE:
        return [f"{label(card.state)}: {head}", *_describe_state(card)]
    if card.harm == "minor" and findings.hides_minor:
        return [head, *_describe_facts(card), *(f"  {one}" for one in card.details[:1])]
    details = [f"  {detail}" for detail in card.details[: 1 if card.test else _DETAILS_MAX]]
    if n := len(card.details) - len(details):
        details[-1] += f" (and {plural(n, 'more detail')})"
    return [head, *_describe_facts(card), *details, *_describe_remedy(card)]


def _describe_facts(card: Card) -> Iterator[str]:
    if card.location:
        yield f"  {card.fix or f'at {card.location}'}"
    if callers := [str(frame.place) for frame in card.frames if frame.is_caller]:
        yield f"  called from {', '.join(callers)}"
    if any(piece not in card.message for piece in card.statement.split("…")):
        yield f"  statement: {card.statement}"
    parts = [f"{roughly(card.cost_ns)} in all"] * bool(card.cost_ns)
    parts += [plural(card.n_cases, "case"), *([f"in {card.rate}"] * bool(card.rate))]
    yield f"  {'cost' if card.cost_ns else 'seen'}: {', '.join(parts)}"


def _describe_remedy(card: Card) -> Iterator[str]:
    yield from (f"  {change}" for change in list_changes(card.diff))
    if card.advice:
        yield f"  help: {card.advice}"
    if card.culprit and card.culprit.trace_id:
        yield f"  example: trace {card.culprit.trace_id}, span {card.culprit.span_id}"
    yield from _describe_state(card)


def _describe_state(card: Card) -> Iterator[str]:
    if card.state_reason:
        yield f"  state: {card.state_reason}"


def explain_code(code: str) -> Answer:
    """Raises UsageError."""
    answer = Answer()
    if not answer.append_page(page(code)):
        raise UsageError("the page is too long", f"run `spanproof explain {code}`")
    return answer


def describe_finding(source: Source, finding_id: str, offset: int) -> Answer:
    """With an offset, only more of its evidence."""
    card, answer = _find_card(source, finding_id), Answer()
    answer.quote(f"{name_card(card)}: {card.message}")
    manual = ""
    if not offset:
        answer.quote(*_describe_facts(card), *_describe_remedy(card))
        _quote_culprit(answer, source, card.culprit)
        with suppress(UsageError):  # the code of a user's check, which a server may run
            manual = page(card.code)
    spare = answer.room - estimate_tokens(manual)
    cut = [text for text in (card.message, card.advice) if is_too_long(text)]
    every = (*cut, *_list_evidence(card))
    lines = [
        piece for line in every for piece in (split_text(line) if is_too_long(line) else [line])
    ]
    n = answer.quote_each(([line] for line in lines[offset:]), max(spare, _LEAST_TOKENS))
    answer.note_rest(len(lines) - offset - n, "line", offset + n)
    if manual and not answer.append_page(manual):
        answer.note(f'finding(id="{card.code}") explains this kind of finding.')
    return answer


def _find_card(source: Source, finding_id: str) -> Card:
    cards = [card for card in source.read_findings().cards if card.id.startswith(finding_id)]
    if not cards:
        hint = f"{source.hint}; for the id of a trace, call trace"
        raise UsageError(f"there is no finding {finding_id!r}", hint)
    if len(cards) > 1:
        raise UsageError(f"{len(cards)} findings begin with {finding_id!r}", "give the whole id")
    return cards[0]


def _quote_culprit(answer: Answer, source: Source, culprit: SpanReference | None) -> None:
    """A card shortens the statement, and has no stack trace."""
    if culprit is None or not culprit.trace_id:
        return
    try:
        spans = Spans(source.read_trace(culprit.trace_id))
        lines = spans.describe(spans.find(culprit.span_id), is_brief=True)
    except (UsageError, TraceError) as error:
        answer.quote(f"The example cannot be read: {error.args[0]}")
        return
    answer.quote(f"The example's span, {culprit.service} · {culprit.name}:")
    if answer.quote_each(([line] for line in lines), _SPAN_TOKENS) < len(lines):
        answer.quote("  …")
        answer.note("trace(id, span) gives the rest of the example's span.")


def _list_evidence(card: Card) -> Iterator[str]:
    if card.diff:
        yield from ("The diff, which nothing has applied:", *card.diff.splitlines())
    if card.test:
        yield from ("A regression test, which fails until it is fixed:", *card.test.splitlines())
    yield "Evidence:"
    yield from (f"  {detail}" for detail in card.details)
    for effect in card.explains:
        yield f"  It explains {effect.count:,} × {effect.code}: {effect.title}"
    for instance in card.instances:
        yield from _describe_instance(instance, card)
    if n := card.n_instances - len(card.instances):
        yield f"  … and {plural(n, 'more occurrence')}, whose evidence is not listed"


def _describe_instance(instance: Instance, card: Card) -> Iterator[str]:
    if instance.message != card.message:
        yield f"  - {instance.message}"
    yield from (f"    {detail}" for detail in instance.details if detail not in card.details)
    yield from (f"    {name}: {value}" for name, value in instance.evidence)
    for span in instance.spans[:_SPANS_MAX]:
        length = "" if span.duration_ns is None else f", {roughly(span.duration_ns)}"
        ids = f"trace {span.trace_id}, span {span.span_id}"
        yield f"    {span.service} · {span.name}{length}: {ids}"
    if (n := instance.n_spans - len(instance.spans[:_SPANS_MAX])) > 0:
        yield f"    … and {plural(n, 'more span')}, which trace(id) marks"
