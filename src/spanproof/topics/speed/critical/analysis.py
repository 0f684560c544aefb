"""The report on critical paths as an analysis in steps, for a whole recording and for its parts.

Labels are inferred first. Then each part finds its own paths, and the quantiles are selected from
the rows that the parts sent. Spans are brought together only where the question needs it: one
trace, paths across traces, or corrected clocks.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial

import numpy as np

from spanproof.calls.trees import EXCLUSIONS
from spanproof.errors import LimitError, UsageError
from spanproof.order.vouched import NOTHING
from spanproof.recording import Recording
from spanproof.recording.correction import without_skew
from spanproof.recording.extracts import gather_all
from spanproof.recording.labelling import analyse_labels
from spanproof.recording.selection import find_trace
from spanproof.recording.steps import Steps, collect, keep_first, together
from spanproof.topics.speed.critical import totals
from spanproof.topics.speed.critical.contexts import Operation
from spanproof.topics.speed.critical.counts import Counts, digest_paths
from spanproof.topics.speed.critical.digest import Digest, Question, digest_part
from spanproof.topics.speed.critical.operations import OPERATIONS_MAX, Sums, hash_operations
from spanproof.topics.speed.critical.quantiles import find_quantiles
from spanproof.topics.speed.critical.report import (
    ContextShare,
    CriticalPathReport,
    Frames,
    GenAiUse,
    Name,
    OperationShare,
    TracePath,
    TraceSums,
)
from spanproof.topics.speed.critical.skewed import count_skewed
from spanproof.topics.speed.critical.what_if import find_spellings

_Quantiles = Mapping[int, tuple[int, ...]]


def analyse_paths(question: Question) -> Steps[CriticalPathReport]:
    """Raises UsageError, and LimitError for what does not fit in an engine's memory."""
    is_whole = question.correct_skew or question.across
    analysis = _analyse_together(question) if is_whole else _analyse_as_recorded(question)
    report: CriticalPathReport = (yield from together([_refuse_events(), analysis]))[1]
    return report


def _refuse_events() -> Steps[None]:
    """In memory, events of threads and nodes have been turned into spans."""
    if paths := (yield from collect(_list_event_files, keep_first)):
        raise UsageError(f"{paths[0]} has no spans to cut into parts", "use --engine memory")


def _list_event_files(part: Recording) -> list[str]:
    return [*dict(part.event_files), *part.journal_files]


def _analyse_as_recorded(question: Question) -> Steps[CriticalPathReport]:
    chosen = _analyse_trace(question) if question.trace else _add_up(question)
    n_skewed, found = yield from together([count_skewed(), chosen])
    report: CriticalPathReport = found
    if n_skewed is None:
        return replace(report, omitted=(*report.omitted, "skewed"))
    return replace(report, skewed=n_skewed)


# -- spans that are brought together


def _analyse_together(question: Question) -> Steps[CriticalPathReport]:
    try:
        found = yield from gather_all(partial(_answer_together, question))
    except LimitError as error:
        option = "--correct-skew" if question.correct_skew else "--across"
        raise LimitError(
            f"{option} needs all spans in one process, and they do not fit",
            hint=f"leave out {option}, raise --memory, or read a shorter period",
        ) from error
    if isinstance(found, LimitError):
        raise found
    return found


def _answer_together(question: Question, spans: Recording) -> CriticalPathReport | LimitError:
    """Returns the error of any other limit, to tell it from that of the memory."""
    corrected: list[str] = []
    try:
        if question.correct_skew:  # by all traces together: they share their clocks
            table, corrected = without_skew(spans.spans, None, NOTHING)
            spans = spans.with_spans(table)
        return replace(spans.run(_analyse_as_recorded(question)), corrected=tuple(corrected))
    except LimitError as error:
        return error


def _analyse_trace(question: Question) -> Steps[CriticalPathReport]:
    position = yield from find_trace(question.trace)
    found = yield from collect(partial(_answer_trace, question, position), _choose_answer)
    assert found is not None  # one part has the trace
    return found


def _answer_trace(question: Question, position: int, part: Recording) -> CriticalPathReport | None:
    (row,) = part.find_rows(np.array([position]))
    if row < 0:
        return None
    trace = part.identity.trace
    return part.with_spans(part.spans.keep(trace == trace[row])).run(_add_up(question))


def _choose_answer(
    one: CriticalPathReport | None, other: CriticalPathReport | None
) -> CriticalPathReport | None:
    return one or other


# -- all traces


def _add_up(question: Question) -> Steps[CriticalPathReport]:
    labels = yield from analyse_labels()
    question = question._replace(changes=(yield from find_spellings(question.changes, labels)))
    rows, counts, digest = yield from digest_paths(
        partial(digest_part, question, labels), Digest.merged, keep_waits=question.keep_waits
    )
    if digest.operations is None:
        raise LimitError(
            f"there are more than {OPERATIONS_MAX:,} operations, even without their ids",
            hint="use --engine memory, on less input if need be",
        )
    on_path = _key_by_hash(digest.operations)
    sizes = {key: sums.n_paths for key, (_, sums) in on_path.items()}
    quantiles = yield from find_quantiles(rows, sizes, counts.longest_ns, totals.QUANTILES)
    return _write_report(question, counts, digest, _list_shares(on_path, quantiles))


def _key_by_hash(operations: Mapping[Operation, Sums]) -> dict[int, tuple[Operation, Sums]]:
    """The operations that are on a path."""
    on_path = {
        name: sums for name, sums in operations.items() if sums.exclusive_ns or sums.in_flight_ns
    }
    return dict(zip(hash_operations(on_path).tolist(), on_path.items(), strict=True))


def _list_shares(
    operations: Mapping[int, tuple[Operation, Sums]], quantiles: _Quantiles
) -> tuple[OperationShare, ...]:
    found = (
        OperationShare(
            operation=_name(operation),
            exclusive_ns=sums.exclusive_ns,
            in_flight_ns=sums.in_flight_ns,
            traces=sums.n_paths,
            quantiles_ns=quantiles.get(key, (0,) * len(totals.QUANTILES)),
            calls=sums.n_calls,
            requests=sums.n_requests,
            calls_range=sums.calls_range,
        )
        for key, (operation, sums) in operations.items()
    )
    return tuple(sorted(found, key=lambda t: (-t.exclusive_ns, -t.in_flight_ns, t.operation)))


def _write_report(
    question: Question, counts: Counts, digest: Digest, by_operation: tuple[OperationShare, ...]
) -> CriticalPathReport:
    tree = digest.contexts
    contexts, n_left_out = ([], 0) if tree is None else tree.ordered().rank(totals.FRAMES_MAX)
    waits = sorted(digest.waits.values(), key=lambda w: (-w.duration_ns, w.operation, w.reason))
    return CriticalPathReport(
        until=question.until,
        spans=counts.n_spans,
        n_traces=counts.n_traces,
        traces=tuple(digest.traces),
        by_operation=by_operation,
        by_context=tuple(
            ContextShare(
                context=tuple(map(_name, t.context)), exclusive_ns=t.exclusive_ns, traces=t.traces
            )
            for t in contexts
        ),
        contexts_left_out=n_left_out,
        total_ns=counts.total_ns,
        excluded={why: n for why in EXCLUSIONS if (n := counts.excluded[why])},
        asynchronous=digest.n_asynchronous,
        what_if=tuple(digest.what_if),
        path=digest.path,
        near=digest.near,
        frames=Frames.of(tree),
        waits=tuple(waits),
        waiting_traces=counts.n_waiting,
        gen_ai=_list_ai_uses(digest),
        unlisted=_add_up_unlisted(digest.all_traces, digest.traces),
        omitted=("by_context",) if tree is None else (),
    )


def _add_up_unlisted(every: TraceSums, listed: Sequence[TracePath]) -> TraceSums:
    if len(listed) == every.traces:
        return TraceSums()
    return TraceSums(
        every.traces - len(listed),
        every.in_flight_ns - sum(trace.in_flight_ns for trace in listed),
        every.work_ns - sum(trace.work_ns for trace in listed),
        every.with_several_roots - sum(trace.roots > 1 for trace in listed),
    )


def _list_ai_uses(digest: Digest) -> tuple[GenAiUse, ...]:
    operations = digest.operations or {}
    found = (
        GenAiUse(
            operation=_name(operation),
            model=use.model,
            tool=use.tool,
            calls=operations[operation].n_calls,
            duration_ns=digest.duration_ns[operation],
            input_tokens=use.input_tokens,
            output_tokens=use.output_tokens,
        )
        for operation, use in digest.ai.items()
    )
    return tuple(sorted(found, key=lambda use: (-use.duration_ns, use.operation)))


def _name(operation: Operation) -> Name:
    return operation.service, operation.name
