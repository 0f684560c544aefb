"""All that a self-contained report holds."""

from __future__ import annotations

from msgspec import Struct

from spanproof.page.documents.endpoints import Endpoint, Endpoints
from spanproof.page.documents.findings import Findings
from spanproof.page.documents.metrics import MetricChart, MetricList
from spanproof.page.documents.pictures import Tone
from spanproof.page.documents.services import Services
from spanproof.page.documents.trace import LogRecords, Traces
from spanproof.page.documents.why import Why


class FactSheet(Struct, frozen=True):
    """A check or an input, as names and values."""

    name: str
    tone: Tone
    result: str
    facts: list[tuple[str, str]]


class Coverage(Struct, frozen=True):
    """What was read, and what each check covered."""

    checks: list[FactSheet]
    inputs: list[FactSheet]
    figures: list[tuple[str, str]]


class Excerpt(Struct, frozen=True):
    """The traces that fit. `otlp` is their OTLP/JSON lines, gzipped; empty if that is too large."""

    traces: Traces
    otlp: bytes


class OtherLogs(Struct, frozen=True):
    """Log records that the excerpt lacks, as in `Traces`. `notes` say what neither of them has."""

    logs: LogRecords
    texts: list[str]
    encoded: list[int]
    notes: list[str]


class ServiceChart(Struct, frozen=True):
    service: str  # "" for all
    chart: MetricChart


class Details(Struct, frozen=True):
    """The first endpoints and metrics of the lists, one by one."""

    endpoints: list[Endpoint]
    charts: list[ServiceChart]


class Embedded(Struct, frozen=True):
    """`n_traces` counts those of the whole input. `files` are its paths, quoted for a shell.

    `details` is the JSON of `Details`, gzipped.
    """

    findings: Findings | None = None
    services: Services | None = None
    coverage: Coverage | None = None
    why: Why | None = None
    excerpt: Excerpt | None = None
    n_traces: int = 0
    files: str = ""
    other_logs: OtherLogs | None = None
    endpoints: Endpoints | None = None
    metrics: MetricList | None = None
    details: bytes = b""
