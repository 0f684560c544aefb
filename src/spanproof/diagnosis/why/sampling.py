"""What a diagnosis says if only a sample of the input was compared."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TypeVar

from spanproof.diagnosis.why.model import Diagnosis, Sample
from spanproof.findings.durations import plural
from spanproof.scale.options import format_size

D = TypeVar("D", bound=Diagnosis)


def add_sample(diagnosis: D, sample: Sample) -> D:
    """The headline has it too, since that is often all that is read or passed on."""
    headline = diagnosis.headline
    if sample.share < 1:
        headline += f" (in a sample of {_write_share(sample.share)} of the traces)"
    notes = (*_list_notes(sample), *diagnosis.notes)
    return replace(diagnosis, headline=headline, notes=notes, sample=sample)


def _list_notes(sample: Sample) -> Iterator[str]:
    reason = f"the input does not fit in {format_size(sample.memory_bytes)} (--memory)"
    if sample.share < 1:
        counts = [
            f"{sample.traces:,} of about {plural(sample.input_traces, 'trace')}",
            f"{sample.spans:,} of {plural(sample.input_spans, 'span')}",
        ]
        if sample.input_logs:
            counts.append(f"{sample.logs:,} of {plural(sample.input_logs, 'log record')}")
        yield (
            f"{reason}, so {_write_share(sample.share)} of the traces of both sides were compared, "
            f"whole and chosen by id: {', '.join(counts)}"
        )
        yield (
            "counts are those of the sample; it can miss a rare fault, the holder of a lock or "
            "pool, and lost messages between linked traces"
        )
    if sample.metric_points < sample.input_metric_points:
        opening = f"{reason}, so " if sample.share == 1 else ""
        yield (
            f"{opening}{sample.metric_points:,} of "
            f"{plural(sample.input_metric_points, 'metric point')} were kept, "
            "only of the usage and limits of resources"
        )


def _write_share(share: float) -> str:
    return f"{min(100 * share, 99):.2g} %"
