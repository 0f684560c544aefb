"""Words what was not checked: why a verdict is unknown, and what checks of requests left out."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from spanproof.findings import Verdict
from spanproof.findings.durations import plural
from spanproof.findings.printable import printable

if TYPE_CHECKING:
    from spanproof.report.model import Report

_OF_REQUESTS: Final = ("propagation", "pattern")
# Any other check shows that the spans are those of threads, stores or protocols.
_OF_APPLICATIONS: Final = (
    *_OF_REQUESTS,
    *("causality", "structure", "skew", "convention", "status", "metric", "log", "command"),
)
_UNCHECKED: Final = {
    "crowded_roots",
    "selected_traces",
    "indexes_not_checked",
    "unprocessed_messages",
}
_REASON_MAX: Final = 400
_NAMED_MAX: Final = 3
_INSTRUMENT: Final = (
    "so nothing shows which belong together; instrument the web framework or the worker"
)


def explain_unknown(report: Report) -> str:
    """For the first line: why input or requests were not checked and what to do, or ""."""
    if report.verdict is not Verdict.UNKNOWN:
        return ""
    reasons = [result.reason for result in report.checks if result.verdict is Verdict.UNKNOWN]
    partial = [read for read in report.inputs if read.left_out]
    if lost := [why for read in partial for why in read.left_out if why in "".join(reasons)]:
        return printable(lost[0], _REASON_MAX)
    if partial and len(report.inputs) > 1:
        more = f" and {plural(len(partial) - 1, 'other input')}" if partial[1:] else ""
        files = printable(partial[0].path, _REASON_MAX) + more
        return f"{files} could not be read whole; replace or remove what is damaged"
    if not partial and len(reasons) == 1 and _is_pattern_unknown(report):
        return printable(reasons[0], _REASON_MAX)
    return ""


def _is_pattern_unknown(report: Report) -> bool:
    return any(r.check == "pattern" and r.verdict is Verdict.UNKNOWN for r in report.checks)


def name_unread(report: Report) -> str:
    """The end of the first line, if there are calls but no requests, or requests but no spans."""
    covered = next((result.covered for result in report.checks if result.check == "pattern"), {})
    if _is_of_application(report) and _describe_lacking_requests(report, covered):
        return "; no request was recorded, so requests were not checked"
    if unseen := _count_unseen(report):
        return f"; not checked: {_describe_unseen(unseen)}"
    return ""


def partly_checked(report: Report) -> tuple[list[str], str]:
    """(the checks of requests, if they could not use every span; why not)."""
    results = [r for r in report.checks if r.check in _OF_REQUESTS and r.covered]  # not if stopped
    # All see the same spans, and the last counts most about them.
    reasons = [*_list_unused_spans(report, results[-1].covered)] if results else []
    if unseen := _count_unseen(report):
        reasons.append(f"{_describe_unseen(unseen)} left no spans, so their faults do not show")
    checks = [r.check for r in results if reasons or r.covered.keys() & _UNCHECKED]
    if any("selected_traces" in result.covered for result in results):
        reasons.append("lost context and queues do not show in one trace")
    for result in results:
        reasons += _list_unchecked(result.covered)
    return checks, "; ".join(reasons)


def _count_unseen(report: Report) -> Mapping[str, int]:
    """By service: the requests that it served while its spans did not arrive."""
    counts = (result.covered.get("unseen_requests") for result in report.checks)
    return next(filter(None, counts), {})


def _describe_unseen(unseen: Mapping[str, int]) -> str:
    return f"{plural(sum(unseen.values()), 'request')} to {_name_commonest(unseen)}"


def _is_of_application(report: Report) -> bool:
    return all(result.check in _OF_APPLICATIONS for result in report.checks)


def _describe_lacking_requests(report: Report, covered: Mapping[str, Any]) -> str:
    if not covered or covered["without_kind"]:  # which is another reason
        return ""
    if covered["calls"] > 1 and not covered.get("request_spans", 1):
        return f"{plural(covered['calls'], 'call')} without a request, {_INSTRUMENT}"
    if (n := covered.get("roots_without_request")) and _is_of_application(report):
        traces = plural(n, "trace")
        return f"{traces} without a request, {_INSTRUMENT}, and let its spans pass the filter"
    return ""


def _list_unused_spans(report: Report, covered: Mapping[str, Any]) -> Iterator[str]:
    if covered["without_kind"] == covered["spans"] > 0:
        yield "no span has a kind, so requests and calls are not known"
    elif n := covered["without_kind"]:
        yield f"{plural(n, 'span')} without a kind, not taken for requests or calls"
    if not _is_pattern_unknown(report) and (lacking := _describe_lacking_requests(report, covered)):
        yield f"no request spans: {lacking}"
    if n := covered["without_times"]:
        yield f"{plural(n, 'span')} without a usable start or end skipped"


def _list_unchecked(covered: Mapping[str, Any]) -> Iterator[str]:
    if n := covered.get("crowded_roots"):
        yield f"{plural(n, 'SERVER root')} with too many possible callers to pair"
    if reasons := covered.get("indexes_not_checked"):
        n_queries, most = plural(sum(reasons.values()), "query"), _list_commonest(reasons)
        yield f"indexes were not checked for {n_queries}: {printable('; '.join(most), 600)}"
    if sent := covered.get("unprocessed_messages"):
        yield (
            f"no span processes the {plural(sum(sent.values()), 'message')} to "
            f"{_name_commonest(sent)}, so the consumer has stopped or is not traced"
        )


def _name_commonest(counts: Mapping[str, int]) -> str:
    more = ", …" if len(counts) > _NAMED_MAX else ""
    return printable(", ".join(_list_commonest(counts)) + more, 200)


def _list_commonest(counts: Mapping[str, int]) -> list[str]:
    return sorted(counts, key=counts.__getitem__, reverse=True)[:_NAMED_MAX]
