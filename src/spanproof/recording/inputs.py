"""What each input was like as it stood, before anything was renamed or repaired."""

from __future__ import annotations

from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True, kw_only=True)
class Input:
    """One file as it stood, before normalisation."""

    path: str
    format: str  # "otlp-json", "otlp-jsonl", "otlp-protobuf", "zipkin-v2", …
    compression: str  # "", "gzip", "zstd"
    spans: int
    traces: int
    bytes: int  # as stored
    facts: dict[str, float | int]
    notes: dict[str, int] = field(default_factory=dict)  # oddity → times
    signals: dict[str, int] = field(default_factory=dict)  # "data_points", "log_records", …
    left_out: tuple[str, ...] = ()  # what --keep-going passed over, a sentence each
