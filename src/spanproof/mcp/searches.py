"""The answers of the tool `search`."""

from __future__ import annotations

from bisect import bisect
from collections.abc import Callable, Iterator
from itertools import accumulate
from typing import Final, TypeVar

from spanproof.findings.durations import moment, plural, roughly
from spanproof.findings.lists import join_first
from spanproof.mcp.answers import Answer, measure_lines
from spanproof.mcp.sources import Matches
from spanproof.mcp.spans import write_value
from spanproof.page.documents.logs import LogEntry
from spanproof.page.documents.search import Hit, TraceSummary
from spanproof.vocabulary import calls
from spanproof.vocabulary.attributes import EXCEPTION_MESSAGE, EXCEPTION_TYPE

_LISTED_MAX: Final = 20  # most questions need only a few, and the others cost the assistant
_NOTE_TOKENS: Final = 400
_HALF_TOKENS: Final = 1200  # of a whole log record
_FINDINGS_MAX: Final = 3
T = TypeVar("T")


def list_requests(matches: Matches[Hit], offset: int, *, is_by_duration: bool) -> Answer:
    order = "slowest" if is_by_duration else "newest"
    answer = _list(matches, offset, "request", order, _describe_hit)
    if matches.first[offset:]:
        answer.note("trace(id) shows a request's spans and log records.")
    elif not matches.n:
        answer.note(
            "If you expected matches: quote values with spaces, and give a route or path as a "
            "word. A key that the tool's description does not name is taken for an attribute."
        )
    return answer


def list_logs(matches: Matches[LogEntry], offset: int, *, is_whole: bool) -> Answer:
    describe = _describe_whole_entry if is_whole else _describe_entry
    answer = _list(matches, offset, "log record", "newest", describe)
    if matches.first[offset:] and not is_whole:
        answer.note("whole=true gives the records with their attributes and stack traces.")
    elif not matches.n:
        answer.note(
            "`spanproof dev` records only what Python's `logging` writes within a request, at the "
            "application's own level. Otherwise the application must export its logs."
        )
    return answer


def _list(
    matches: Matches[T], offset: int, noun: str, order: str, describe: Callable[[T], Iterator[str]]
) -> Answer:
    answer, (first, n_all, is_whole, notes) = Answer(), matches
    amount = plural(n_all, f"matching {noun}")
    answer.quote(f"{'' if is_whole else 'At least '}{amount}" + f", {order} first:" * bool(n_all))
    answer.quote_first(notes, _NOTE_TOKENS, "note", "check names what was not read")
    end = offset + answer.quote_each([*describe(one)] for one in first[offset:][:_LISTED_MAX])
    if end != len(first):
        n_left = (n_all if end < len(first) else len(first)) - end
        answer.note_rest(n_left, noun, end, is_least=not is_whole)
    elif n_all > len(first) or not is_whole:
        answer.note(
            f"Only {len(first)} can be listed. For others, narrow the query, or give `until`."
        )
    return answer


def describe_response(summary: TraceSummary) -> str:
    """Such as "/users/7 → 404". A path that the request's name ends with is left out."""
    path = "" if summary.request.endswith(summary.path) else summary.path
    status = f"HTTP {summary.http_status}" if summary.http_status else ""
    return " → ".join(filter(None, (path, status)))


def _describe_hit(hit: Hit) -> Iterator[str]:
    """The request, and below it the matching span, unless that is its root."""
    summary, span = hit.summary, f"{hit.service} · {hit.name}"
    span += "" if hit.duration_ns is None else f", {roughly(hit.duration_ns)}"
    span += ", FAILED" * hit.failed
    facts = ["no time" if hit.start_us is None else moment(hit.start_us * 1000)]
    is_root = summary is None or summary.root_id in ("", hit.span_id)
    if summary is None or is_root:
        facts.append(span)
    else:
        length = "" if summary.duration_ns is None else f", {roughly(summary.duration_ns)}"
        facts.append(summary.request + length)
    if summary:
        facts += filter(None, [describe_response(summary)])
        failed = f" ({summary.n_errors:,} failed)" * bool(summary.n_errors)
        facts.append(f"{'at least ' * summary.is_partial}{plural(summary.n_spans, 'span')}{failed}")
    if hit.findings:
        facts.append(f"findings {join_first(hit.findings, _FINDINGS_MAX)}")
    yield f"trace {hit.trace_id}: {'; '.join(facts)}"
    if not is_root:
        yield f"  span {hit.span_id}: {span}"


def _describe_whole_entry(entry: LogEntry) -> Iterator[str]:
    """If even one record is too long for an answer, its end stays, as of a stack trace."""
    yield from _describe_entry(entry)
    pairs = [("text", entry.text), *entry.attributes]
    lines = [line for key, text in pairs for line in write_value(f"  {key}", text)]
    sizes = [measure_lines([line]) for line in lines]
    n_first, n_last = (bisect([*accumulate(own)], _HALF_TOKENS) for own in (sizes, sizes[::-1]))
    if (n := len(lines) - n_first - n_last) > 0:
        lines[n_first:-n_last] = [f"  … {plural(n, 'line')} left out, which no answer has room for"]
    yield from lines


def _describe_entry(entry: LogEntry) -> Iterator[str]:
    level, attributes = entry.level or entry.severity or "no level", dict(entry.attributes)
    yield f"{moment(entry.time_us * 1000)} {level} {entry.service}: {' '.join(entry.text.split())}"

    def join(separator: str, *keys: str) -> str:
        return separator.join(attributes[key] for key in keys if key in attributes)

    place = join(":", *calls.SOURCE_FILE, *calls.SOURCE_LINE)
    facts = (
        entry.trace_id and f"trace {entry.trace_id}",
        entry.span_id and f"span {entry.span_id}",
        place and f"at {place}",
        join(": ", EXCEPTION_TYPE, EXCEPTION_MESSAGE),
    )
    if any(facts):
        yield f"  {', '.join(filter(None, facts))}"
