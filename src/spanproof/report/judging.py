"""A plan and a recording → judgements, as plain data. The recording may be in parts."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import partial
from operator import add, or_
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar

import numpy as np

from spanproof.calls.funnels import Sending, find_funnels
from spanproof.drawing.spans import SpanLines
from spanproof.findings import FINDINGS_MAX, Harm, Judgement
from spanproof.findings.rates import Receiver
from spanproof.findings.spans import NamedSpan, SourceLine
from spanproof.order.clocks import clocks_of
from spanproof.order.vouched import Vouched
from spanproof.recording import Recording
from spanproof.recording.inputs import Input
from spanproof.recording.steps import Steps, collect, gather, together
from spanproof.recording.totals import count_repairs
from spanproof.report.failures import concerns, judge_or_give_up
from spanproof.report.places import OF_REQUESTS
from spanproof.report.plan import Plan
from spanproof.report.source_lines import OwnFiles
from spanproof.topics.registry import BUILT_IN, Registry

if TYPE_CHECKING:
    from spanproof.scale.parted import Parted

R = TypeVar("R", Recording, "Parted")
THREADED_FROM: Final = 50_000  # spans; with fewer, threads mostly wait for the interpreter's lock
_FINDING_BYTES: Final = 4000  # with its spans, while the report is made
_ONE_TRACE: Final = "only one trace was checked, so conflicts with other traces were not looked for"


class Judged(NamedTuple):
    """All that a report is made of. Findings that may be known or ignored are all listed."""

    judgements: tuple[Judgement, ...]
    inputs: tuple[Input, ...]
    repairs: dict[str, int]
    n_traces: int
    n_services: int
    requests: Counter[Receiver]  # if the harm of a finding depends on them


class _Overview(NamedTuple):
    """What decides which checks run."""

    checks: frozenset[str]
    services: frozenset[object]
    used_mappings: frozenset[str]
    n_traces: int
    sendings: frozenset[Sending]  # only of parts, since a whole recording finds its own funnels

    def merged(self, other: _Overview) -> _Overview:
        return _Overview(
            self.checks | other.checks,
            self.services | other.services,
            self.used_mappings | other.used_mappings,
            self.n_traces + other.n_traces,
            self.sendings | other.sendings,
        )


def apply_plan(plan: Plan, recording: R) -> R:
    """The recording with the plan's assumptions and thresholds. Reads it."""
    _ = recording.mappings  # a mistake in them is reported before a long read
    _ = recording.inputs
    vouched = _add_usual_clocks(plan, recording) if plan.usual_clocks else plan.vouched
    own_files = OwnFiles(plan.project) if plan.project else None
    thresholds = replace(plan.thresholds, find_own_file=own_files)
    return recording.assuming(vouched, plan.threads).with_thresholds(thresholds)


def _add_usual_clocks(plan: Plan, recording: Recording | Parted) -> Vouched:
    wanted = frozenset(name for group in plan.usual_clocks for name in group)
    there = recording.run(collect(partial(_find_clocks, wanted), or_))
    groups = (tuple(name for name in group if name in there) for group in plan.usual_clocks)
    same_clock = (*plan.vouched.same_clock, *(group for group in groups if len(group) > 1))
    return replace(plan.vouched, same_clock=same_clock)


def judge(plan: Plan, recording: Recording | Parted) -> Judged:
    """Run the plan's checks on a recording that `apply_plan` has prepared."""
    with_mappings = not plan.checks or "consistency" in plan.checks
    registry = plan.registry
    look = partial(_look_over, None if plan.checks else registry, with_mappings=with_mappings)
    overview = recording.run(collect(look, _Overview.merged))
    if overview.sendings and not isinstance(recording, Recording):
        recording = recording.with_funnels(find_funnels(overview.sendings))
    checks = plan.checks or [name for name in registry.checks if name in overview.checks]
    judgements, repairs = _run_checks(plan, recording, checks)
    judgements = [_restrict(each, plan) for each in judgements]
    judgements, requests = recording.run(
        together([_name_spans(judgements, plan), _count_requests(judgements, registry)])
    )
    inputs, remarks = recording.inputs, [_ONE_TRACE] if recording.trace else []
    if with_mappings:  # a name may be misspelt
        idle = (m.name for m in recording.mappings if m.name not in overview.used_mappings)
        remarks += (f"[history.{name}] matches no span, so it was not checked" for name in idle)
    if any(each.check == "consensus" and each.properties for each in judgements):
        from spanproof.topics.consensus.parts import key_by_cluster

        of_spans = recording.run(gather(key_by_cluster, _describe_clusters, _merge_clusters))
        inputs = tuple(replace(r, facts=of_spans.get(r.path, {}) | r.facts) for r in inputs)
    if remarks and inputs:  # those about the whole recording go with its first input
        inputs = (replace(inputs[0], remarks=(*inputs[0].remarks, *remarks)), *inputs[1:])
    amounts = overview.n_traces, len(overview.services), requests
    return Judged(tuple(judgements), inputs, repairs, *amounts)


def _run_checks(
    plan: Plan, recording: Recording | Parted, checks: Sequence[str]
) -> tuple[list[Judgement], dict[str, int]]:
    """Return the judgements and the counts of repairs. A check that lists too few runs again."""
    limit, registry = plan.limit, plan.registry
    if limit is None and not isinstance(recording, Recording):  # count them before listing all
        limit = FINDINGS_MAX
    n_threads = _count_threads(plan, recording, checks)
    running = run_checks(recording, checks, limit, plan.budget, registry, at_once=n_threads > 1)
    work = together([running, count_repairs()])
    judgements, repairs = (
        recording.run(work, n_threads) if isinstance(recording, Recording) else recording.run(work)
    )
    wanted = plan.known.one_by_one
    if limit != plan.limit or plan.is_fixed:
        wanted = {code for each in judgements for code in each.counts}
    if again := _find_incomplete(wanted, judgements):
        if not isinstance(recording, Recording):
            _refuse_long_list([each for each in judgements if each.check in again], recording)
        listed = recording.run(run_checks(recording, again, None, plan.budget, registry))
        complete = dict(zip(again, listed, strict=True))
        judgements = [complete.get(each.check, each) for each in judgements]
    return judgements, repairs


def _count_threads(plan: Plan, recording: Recording | Parted, checks: Sequence[str]) -> int:
    """Users' code need not be safe in threads, and a budget counts the time of one check alone."""
    if plan.n_threads == 1 or plan.registry.own or plan.budget is not None or "monitor" in checks:
        return 1
    is_large = isinstance(recording, Recording) and len(recording.spans) >= THREADED_FROM
    return plan.n_threads if is_large else 1


def run_checks(
    recording: Recording | Parted,
    checks: Iterable[str],
    limit: int | None,
    budget: float | None = None,
    registry: Registry = BUILT_IN,
    *,
    at_once: bool = False,
) -> Steps[list[Judgement]]:
    """The answer of each of these checks, which has this `budget`.

    With one trace, a check that would take the absence of the others for a fault has no answer.
    """
    left_out = len(recording.left_out)
    is_open = any(store.is_open for store in recording.unsettled)

    def run_check(name: str) -> Steps[Judgement]:
        check = registry.checks[name]
        if recording.trace and check.scope == "run":
            return Judgement(check=name, lacking="one trace is not enough; help: remove --trace")
        judgement = yield from judge_or_give_up(check, limit, left_out, budget)
        if recording.how.missing or (is_open and name != "structure"):  # it knows which traces
            from spanproof.report.windows import assume_outside

            return assume_outside(judgement, check.codes)
        return judgement

    def run_and_count(name: str) -> Steps[Judgement]:
        judgement = yield from run_check(name)
        unfinished.remove(name)
        if unfinished:
            recording.how.announce(f"checking {', '.join(unfinished)}")
        return judgement

    if at_once:
        unfinished = list(checks)
        recording.how.announce(f"checking {', '.join(unfinished)}")
        return (yield from together(map(run_and_count, unfinished.copy())))
    if isinstance(recording, Recording):  # one after another, so that progress can name each
        judgements = []
        for name in checks:
            recording.how.announce(f"checking {name}")
            judgements.append((yield from run_check(name)))
        return judgements
    return (yield from together(map(run_check, checks)))


def _find_clocks(wanted: frozenset[str], recording: Recording) -> frozenset[str]:
    return wanted.intersection(clocks_of(recording.identity).number_names())


def _look_over(among: Registry | None, recording: Recording, *, with_mappings: bool) -> _Overview:
    """`among` is None if the checks are chosen already."""
    identity = recording.identity  # what cannot be read or repaired is no fault of one check
    mappings = recording.mappings if with_mappings else []
    if mappings:
        from spanproof.history.recorded import concerns as has_operations

        mappings = [mapping for mapping in mappings if has_operations(identity, [mapping])]
    numbers = (np.flatnonzero(np.bincount(identity.service + 1)) - 1).tolist()  # −1: no name
    checks = among.checks if among else {}
    return _Overview(
        frozenset(name for name, check in checks.items() if concerns(check, recording)),
        frozenset(identity.service_names[number] for number in numbers),
        frozenset(mapping.name for mapping in mappings),
        identity.n_traces,
        recording.call_attributes.list_sendings() if recording.is_part else frozenset(),
    )


def _find_incomplete(wanted: set[str], judgements: Sequence[Judgement]) -> list[str]:
    """The checks with unlisted findings of these codes, and those that explain such findings."""
    codes: set[str] = set()
    for each in judgements:
        n_listed = Counter(finding.code for finding in each.findings)
        codes |= {code for code in wanted if n_listed[code] < each.counts.get(code, 0)}
    return [each.check for each in judgements if codes & {*each.counts, *each.explains}]


def _refuse_long_list(judgements: Sequence[Judgement], recording: Parted) -> None:
    """Raise LimitError if all findings of these checks would not fit in one process."""
    counts = Counter({code: n for each in judgements for code, n in each.counts.items()})
    recording.require_memory(
        counts.total() * _FINDING_BYTES,
        f"listing {counts.total():,} findings, mostly {counts.most_common(1)[0][0]},",
        "; --all, baselines and --ignore CODE:service list every finding, but --ignore CODE "
        "does not",
    )


def _restrict(judgement: Judgement, plan: Plan) -> Judgement:
    if not (codes := plan.codes):
        return judgement
    declared = plan.registry.checks[judgement.check].codes
    asked = (one for one in judgement.properties if one.check in codes or one.check not in declared)
    return replace(
        judgement,
        properties=tuple(asked),
        findings=tuple(f for f in judgement.findings if f.code in codes),
        counts={code: n for code, n in judgement.counts.items() if code in codes},
    )


def _name_spans(judgements: list[Judgement], plan: Plan) -> Steps[list[Judgement]]:
    """Each with the spans that its findings refer to."""
    wanted = [
        {row for finding in each.findings for one in (finding, *finding.series) for row in one.rows}
        for each in judgements
    ]
    positions = np.array(sorted(set().union(*wanted)), np.int64)
    if not positions.size:
        return judgements
    stacks = any(plan.registry.checks[each.check].stacks and each.findings for each in judgements)
    of_requests = frozenset().union(
        *(own for each, own in zip(judgements, wanted, strict=True) if each.check in OF_REQUESTS)
    )
    name = partial(_name_own_spans, positions, with_stacks=stacks, of_requests=of_requests)
    spans = yield from collect(name, or_)
    return [
        replace(each, spans={position: spans[position] for position in sorted(own)})
        for each, own in zip(judgements, wanted, strict=True)
    ]


def _count_requests(judgements: list[Judgement], registry: Registry) -> Steps[Counter[Receiver]]:
    if not any(
        f.impact.requests
        or f.impact.rare_below
        or Harm.MINOR in (f.impact.harm, registry.about(f.code).harm)
        for each in judgements
        for f in each.findings
    ):
        return Counter()
    return (yield from collect(_count_own_requests, add))


def _count_own_requests(recording: Recording) -> Counter[Receiver]:
    from spanproof.calls.rates import count_received

    return count_received(recording.requests, recording.requests.list_entries())


def _look_above(recording: Recording, row: int) -> tuple[SourceLine | None, str]:
    """Return the nearest line and method of the application, if the span has no line itself."""
    attributes = recording.call_attributes
    if not attributes.has_code or attributes.read_source(row):
        return None, ""
    from spanproof.calls.operation import Operation

    span = Operation(recording.requests, row)
    return span.source, span.method


def _name_own_spans(
    positions: np.ndarray, recording: Recording, *, with_stacks: bool, of_requests: frozenset[int]
) -> dict[int, NamedSpan]:
    lines, rows = SpanLines(recording.spans), recording.find_rows(positions)
    attributes = recording.call_attributes
    requests = recording.requests if attributes.has_tests else None
    return {
        position: NamedSpan(
            lines(row),
            lines.trace_id(row),
            recording.input_of(row),
            lines.stack(row) if with_stacks else (),
            attributes.read_source(row),
            attributes.read_callers(row),
            attributes.test.at(requests.entry[row]) if requests else "",
            attributes.read_funnel(row),
            *(_look_above(recording, row) if position in of_requests else (None, "")),
        )
        for position, row in zip(positions.tolist(), rows.tolist(), strict=True)
        if row >= 0
    }


def _describe_clusters(recording: Recording) -> dict[str, dict[str, Any]]:
    """By input, the facts of the cluster that its spans record; none where it has several."""
    from spanproof.journal.facts import facts_of

    n_clusters = Counter(path for path, _journal in recording.journals)
    return {
        path: facts_of(one) if one.of_spans and n_clusters[path] == 1 else {}
        for path, one in recording.journals
    }


def _merge_clusters(
    first: dict[str, dict[str, Any]], second: dict[str, dict[str, Any]]
) -> dict[str, dict[str, Any]]:
    return first | second | {path: {} for path in first.keys() & second.keys()}
