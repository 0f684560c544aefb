"""The metrics of a period, and one of them over time."""

from __future__ import annotations

from typing import Literal

from msgspec import Struct


class Metric(Struct, frozen=True):
    """`type` is gauge, counter, up-down counter, histogram, exponential histogram or summary."""

    name: str
    unit: str
    type: str
    description: str
    services: list[str]
    n_series: int


class MetricList(Struct, frozen=True):
    """By name. A name occurs twice if its senders disagree on its unit or type."""

    metrics: list[Metric]
    notes: list[str]


class MetricLine(Struct, frozen=True):
    """The series that have these labels, with a number for each step; None where it is unknown.

    `measure` says what `values` are:

    - `rate`: how much a counter grew each second, or how many values a histogram or summary got.
    - `mean`: of a gauge, over the points and series.
    - `sum`: where the up-down counters stand together.
    - `change`: by how much they changed, if they are sent as deltas.

    Histograms and summaries also have `mean`, and histograms `p50`, `p90` and `p99`. These are of
    the values recorded in each step. A quantile is known only to within its bucket.
    """

    labels: list[tuple[str, str]]
    unit: str
    type: str
    n_series: int
    measure: Literal["rate", "mean", "sum", "change"]
    values: list[float | None]
    mean: list[float | None] | None = None
    p50: list[float | None] | None = None
    p90: list[float | None] | None = None
    p99: list[float | None] | None = None


class MetricChart(Struct, frozen=True):
    """`n_steps` equal steps over the part of the period that has points; the largest lines first.

    `keys` are those of the points' attributes, by which lines can be grouped or filtered.
    """

    name: str
    start_us: int | None
    end_us: int | None
    n_steps: int
    lines: list[MetricLine]
    keys: list[str]
    notes: list[str]
