"""The overview of a large period: figures from the index, and critical paths from a sample."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import numpy as np

from spanproof.calls.paths import paths_without_waits
from spanproof.calls.trees import calls_of
from spanproof.findings.durations import plural
from spanproof.kernels.span_groups import UNTIMED
from spanproof.recording import Recording
from spanproof.serve.query.spans import KeySet, hash_traces
from spanproof.serve.views.services.labels import Labeller
from spanproof.serve.views.services.sample import SampleReader, Trace, hash_own_traces
from spanproof.serve.views.services.survey import READING, Survey, describe_mapping
from spanproof.serve.views.services.traffic import Traffic
from spanproof.topics.speed.critical.contexts import Operation
from spanproof.topics.speed.critical.overview import (
    OperationRow,
    Overview,
    choose_rows,
    lay_out_flame,
)
from spanproof.topics.speed.critical.totals import Totals, totals_of


def count_overview(
    survey: Survey, samples: SampleReader, *, has_paths: bool
) -> tuple[Overview, list[str]]:
    """With its notes. The time for the sample, which only the paths need, is bounded."""
    operations, groups, notes = (
        survey.table.operations,
        survey.groups,
        describe_mapping(samples.task),
    )
    labeller, sampled = Labeller(operations), survey.sample.list_traces() if has_paths else []
    examples = labeller.choose_examples(groups, of_all=bool(notes))
    links = READING.submit(survey.links.count)
    labeller.learn(recording := samples.read(sampled, examples))
    totals = _add_up_paths(recording, sampled)
    exclusive_ns = Counter(dict(zip(totals.operations, totals.exclusive_ns, strict=True)))

    traffic = Traffic(operations, groups, labeller)
    tally, starts_ns = traffic.count_operations(), dict[Operation, tuple[int, int]]()
    for (service, label), group in zip(traffic.names, groups, strict=True):
        if label is not None:
            times = group.starts_ns + starts_ns.get(name := Operation(service, label), ())
            starts_ns[name] = min(times), max(times)
    ranked = sorted(starts_ns, key=lambda each: (-exclusive_ns[each], -tally.calls[each], each))
    chosen = choose_rows(ranked, Counter({each: tally.errors[each] for each in ranked}))
    all_quantiles = tally.find_quantiles(survey.histograms, chosen)
    rows = tuple(
        OperationRow(
            each, tally.calls[each], tally.errors[each], quantiles, exclusive_ns[each],
            starts_ns[each],
        )
        for each, quantiles in zip(chosen, all_quantiles, strict=True)
    )  # fmt: skip
    frames, n_left_out = lay_out_flame(totals.contexts(), totals.total_ns)
    overview = Overview(
        total_ns=totals.total_ns,
        n_traces=totals.paths.traces.size,
        n_waits=0,
        n_untimed=int(survey.histograms.n[survey.histograms.bucket == UNTIMED].sum()),
        rows=rows,
        n_operations=len(ranked),
        n_errors=tally.errors.total(),
        frames=tuple(frames),
        n_frames_left_out=n_left_out,
        period_ns=survey.period_ns,
        flows=traffic.count_flows(survey.histograms, links.result()),
    )
    sample = (
        f"The flame graph and the shares of critical paths come from {overview.n_traces:,} of the "
        f"{plural(survey.n_traces, 'trace')}. Calls, errors, rates and durations cover them all."
    )
    if n := sum(n for (_service, label), n in tally.calls.items() if label is None):
        notes.append(f"In no row of operations: {plural(n, 'span')} with too many different names.")
    return overview, [sample] * has_paths + notes


def _add_up_paths(recording: Recording, traces: list[Trace]) -> Totals:
    """Of these traces alone, since examples of rare operations would distort the shares."""
    wanted = KeySet(hash_traces(np.array([trace_id for trace_id, _size in traces], "S16")))
    calls = calls_of(recording.identity)
    calls = replace(calls, usable=calls.usable & (wanted.find(hash_own_traces(recording)) >= 0))
    paths = paths_without_waits(calls)[0]
    if not paths.length_ns.any():
        paths = paths_without_waits(calls, keep_waits=True)[0]
    return totals_of(paths, recording.labels)
