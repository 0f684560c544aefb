"""A transition system as Parquet: a row a transition, with the columns source, label, target.

The metadata `spanproof.lts.states` and `spanproof.lts.initial` are optional: a table that
DuckDB or Polars wrote starts in state 0 and has the states that it names.
"""

from __future__ import annotations

from pathlib import Path
from typing import BinaryIO, Final

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from spanproof.findings.printable import printable
from spanproof.topics.processes.lts.bounds import DEFAULT, Bounds
from spanproof.topics.processes.lts.columns import Lts
from spanproof.topics.processes.lts.labels import TAU
from spanproof.topics.processes.lts.sources import ModelError

_STATES, _INITIAL = b"spanproof.lts.states", b"spanproof.lts.initial"
_COLUMNS: Final = ["source", "label", "target"]


def write_parquet(lts: Lts, file: BinaryIO) -> None:
    label = pa.DictionaryArray.from_arrays(lts.label, pa.array(lts.labels))
    metadata = {_STATES: str(lts.n_states), _INITIAL: str(lts.initial)}
    table = pa.table([lts.source, label, lts.target], _COLUMNS, metadata=metadata)
    pq.write_table(table, file, compression="zstd")


def read_parquet(path: str, bounds: Bounds = DEFAULT) -> Lts:
    """Raises ModelError, BoundError."""
    try:
        with Path(path).open("rb") as file:  # Arrow would take a path for a URL
            return _read(file, bounds)
    except (OSError, ValueError, pa.ArrowException) as error:
        found = printable(getattr(error, "strerror", None) or str(error))
        hint = "create the file with spanproof lts convert SYSTEM -o FILE.parquet"
        raise ModelError(found, hint=hint, path=path) from None


def _read(file: BinaryIO, bounds: Bounds) -> Lts:
    head = pq.read_metadata(file)
    if any(head.schema.to_arrow_schema().names.count(name) != 1 for name in _COLUMNS):
        raise ValueError("not a transition system: it needs the columns source, label and target")
    bounds.check("reading", 0, 40 * head.num_rows)
    table = pq.ParquetFile(file, read_dictionary=["label"]).read(_COLUMNS)
    if any(column.null_count for column in table.columns):
        raise ValueError("a source, label or target is null")
    source, target = (table[name].cast(pa.int32()).to_numpy() for name in ("source", "target"))
    metadata = head.metadata or {}
    n = int(metadata.get(_STATES, 1 + int(max(source.max(initial=0), target.max(initial=0)))))
    if not 0 <= (initial := int(metadata.get(_INITIAL, 0))) < n:
        raise ValueError(f"the initial state {initial} does not exist")
    bounds.check("reading", n, 4 * n)
    label, ids = table["label"].combine_chunks().dictionary_encode(), {TAU: 0}
    label.validate(full=True)
    number = [ids.setdefault(str(name), len(ids)) for name in label.dictionary.to_pylist()]
    return Lts.of(
        tuple(ids), n, source, np.array(number)[label.indices.to_numpy()], target, initial
    )
