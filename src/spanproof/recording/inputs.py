"""What each input was like as it stood, before anything was renamed or repaired."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

from spanproof.formats.reading import Reading
from spanproof.table.facts import Facts, facts_of
from spanproof.table.identity import Identity, identify


@dataclass(frozen=True, slots=True, kw_only=True)
class Input:
    """One file as it stood, before normalisation."""

    path: str
    format: str  # "otlp-json", "otlp-jsonl", "otlp-protobuf", "zipkin-v2", …
    compression: str  # "", "gzip", "zstd"
    spans: int
    traces: int
    bytes: int  # as stored
    facts: dict[str, Any]  # numbers; of Paxos, `chosen_values` is a list
    notes: dict[str, int] = field(default_factory=dict)  # oddity → times
    signals: dict[str, int] = field(default_factory=dict)  # "data_points", "log_records", …
    left_out: tuple[str, ...] = ()  # what was not read or is missing, a sentence each
    remarks: tuple[str, ...] = ()  # on settings that did not apply, a sentence each


def described(reading: Reading, identity: Identity | None = None) -> Input:
    """The facts of one file's spans; `identity`: their ids, if those are resolved. O(rows)."""
    return describe(reading, facts_of(identity or identify(reading.table)))


def describe(reading: Reading, of_spans: Facts) -> Input:
    """One file, whose tables may be emptied; `of_spans` is its entry of `FactCounts.by_input`."""
    facts: dict[str, Any] = of_spans
    if reading.journals:
        from spanproof.journal.facts import facts_of_all

        facts = facts_of_all(reading.journals)
    return Input(
        path=reading.path,
        format=reading.format,
        compression=reading.compression,
        spans=int(of_spans["spans"]),
        traces=int(of_spans["traces"]),
        bytes=reading.stored_bytes,
        facts=facts,
        notes=dict(sorted(reading.notes.items())),
        signals=dict(sorted(reading.signals.items())),
        left_out=tuple(f"{e.place}: {e.found}" if e.place else e.found for e in reading.left_out),
        remarks=reading.remarks,
    )
