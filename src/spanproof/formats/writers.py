"""From tables to a file: which formats can be written, and by whom."""

from __future__ import annotations

from typing import BinaryIO, Final

from spanproof.errors import UsageError
from spanproof.findings.printable import printable
from spanproof.table import Table
from spanproof.table.identity import identify
from spanproof.table.mixed import Mixed

FORMATS: Final = {  # name: (file endings, what it is)
    "otlp-json": ((".json",), "one OTLP/JSON document"),
    "otlp-jsonl": ((".jsonl", ".ndjson"), "OTLP/JSON lines, a request a line"),
    "otlp-protobuf": (
        (".pb", ".otlp", ".bin", ".binpb"),
        "one OTLP protobuf message with one signal: traces, or else metrics, or else logs",
    ),
    "otlp-protobuf-delimited": ((), "one length-prefixed protobuf message per request"),
    "jaeger-json": ((), "spans as Jaeger's UI opens them"),
    "parquet": ((".parquet",), "Parquet, one row per span, metric or log record"),
    "std": ((".std",), "STD text, one thread event per line, for RAPID and others"),
}
_NOTHING: Final = {  # a request without records: an empty file would be refused as a mistake
    "otlp-jsonl": b'{"resourceSpans":[]}\n',
    "otlp-protobuf": b"\n\0",
    "otlp-protobuf-delimited": b"\0\0\0\2\n\0",
}


def by_ending(out: str) -> str:
    for name, (endings, _what) in FORMATS.items():
        if out.lower().endswith(endings):
            return name
    raise UsageError(
        f"{out}: unknown file extension",
        "use another extension, or --format " + "|".join(FORMATS),
    )


def write(mixed: Mixed, name: str, file: BinaryIO) -> list[str]:
    """Write in that format; returns warnings for whoever goes on with the file."""
    if name == "std":
        return _write_events(mixed.traces, file)
    tables = mixed.tables
    if name in _NOTHING and not any(table.resources.num_rows for table in tables):
        file.write(_NOTHING[name])
    elif name == "parquet":
        from spanproof.formats.parquet.file import write_parquet

        write_parquet(mixed, file)
    elif name == "jaeger-json":
        from spanproof.formats.jaeger.writer import write_jaeger

        write_jaeger(mixed.traces, file)
    elif name == "otlp-protobuf":
        from spanproof.formats.otlp.protobuf_writer import encode

        file.write(encode(tables[0]))
    elif name == "otlp-protobuf-delimited":
        from spanproof.formats.otlp.delimited import write_delimited

        write_delimited(mixed, file)
    else:
        from spanproof.formats.otlp import json_writer as otlp_json

        writer = otlp_json.write_json if name == "otlp-json" else otlp_json.write_json_lines
        writer(tables[0], file, *tables[1:])
    return []


def _write_events(table: Table, file: BinaryIO) -> list[str]:
    """What threads did, as text. Raises UsageError where the spans tell nothing of it."""
    from spanproof.execution.recorded import execution_of
    from spanproof.formats.std.writer import to_text

    execution = execution_of(identify(table))
    if not len(execution):
        raise UsageError(
            "no span describes a lock operation or a memory access",
            "docs/reference/semantic-conventions.md lists such spans",
        )
    file.write(to_text(execution))
    if not execution.lossy and not execution.unsure.any():
        return []
    missing = execution.missing or "operations may be missing"
    hint = "check the trace itself; in the text, a correct program may seem to race or hang"
    return [f"warning: STD cannot record that {printable(missing, 400)}\n  help: {hint}"]
