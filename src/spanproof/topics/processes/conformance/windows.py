"""A stream of spans → tables of whole traces, so that only unfinished ones stay in memory."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

import numpy as np

from spanproof.errors import TraceError
from spanproof.formats.dispatch import READERS
from spanproof.formats.how import How
from spanproof.formats.reading import Reading
from spanproof.formats.source import Source
from spanproof.table import Table


def reading_of(path: str, first: int, lines: list[bytes], how: How) -> Reading:
    """Lines of OTLP/JSON, of which the first has that number. Raises TraceError."""
    data = np.frombuffer(b"".join(lines), np.uint8)
    source = Source(path=path, data=data, compression="", stored_bytes=data.size)
    try:
        return READERS["otlp-json"](source, "otlp-jsonl", how)
    except TraceError as error:
        raise error.within(f"{path}, counted from line {first}") from None


def settled(windows: Iterable[Table]) -> Iterator[Table]:
    """After each window, the traces that had no span in it; at the end, the rest."""
    held: list[tuple[Table, set[bytes]]] = []
    for window in filter(len, windows):
        active, done, kept = set(_traces(window)), [], []
        for table, traces in held:
            if traces <= active:
                kept.append((table, traces))
                continue
            going = np.array([trace in active for trace in _traces(table)])
            done.append(table.keep(~going, emptied=False))
            if going.any():
                kept.append((table.keep(going, emptied=False), traces & active))
        held = [*kept, (window, active)]
        if done:
            yield Table.concat(done)
    if held:
        yield Table.concat([table for table, _ in held])


def _traces(table: Table) -> list[bytes]:
    return list(table.spans.column("trace_id").to_pylist())
