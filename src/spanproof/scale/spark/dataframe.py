"""A Spark DataFrame as a feed: each partition is a task, and no row passes through the driver.

Its rows are those of our Parquet, or of ClickHouse's `otel_traces`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from inspect import signature
from typing import Any, Final
from uuid import uuid4

import numpy as np
import pyarrow as pa

from spanproof.errors import TraceError, UsageError
from spanproof.formats.clickhouse import blocks, layout
from spanproof.formats.clickhouse.reader import table_of
from spanproof.formats.how import AS_USUAL, How
from spanproof.formats.parquet.rows import find_columns, read_rows
from spanproof.formats.reading import Reading
from spanproof.scale.engine import Task
from spanproof.scale.spark.engine import SparkEngine, translating_errors
from spanproof.table.mixed import Mixed

PATH: Final = "DataFrame"
_EXPANSION: Final = 4  # from Spark's estimate, which is the size of the files, to tables
_ESTIMATE_MAX: Final = 2**27  # of a partition: Spark's estimate is huge where it has none


class DataFrameFeed:
    """A `Feed` of one input, on the engine of the DataFrame's session.

    Raises TraceError if its columns are not known. The DataFrame may be computed more than once.
    """

    def __init__(self, dataframe: Any, engine: SparkEngine, how: How = AS_USUAL) -> None:
        self._keep_going, self._is_clickhouse = how.keep_going, layout.looks_like(dataframe.columns)
        self.reads = (f"rows {uuid4()}",)
        with translating_errors():
            if dataframe.isStreaming:
                raise UsageError("a streaming DataFrame has no end", "check it in foreachBatch")
            try:
                names = self._choose_columns(dataframe)
            except TraceError as error:
                raise error.within(PATH) from None
            # By position, since a name may contain a dot.
            chosen = dataframe.toDF(*(f"c{i}" for i in range(len(dataframe.columns))))
            chosen = chosen.select(*(f"c{dataframe.columns.index(name)}" for name in names))
            # What `toArrow` collects: batches without their schema. `mapInArrow` would need pandas.
            n_tasks = engine.attach(self.reads[0], chosen._jdf.toArrowBatchRdd().toJavaRDD())
            self._schema = _arrow_schema(chosen.toDF(*names))
            estimate = int(str(chosen._jdf.queryExecution().optimizedPlan().stats().sizeInBytes()))
        self.input_numbers = [0] * n_tasks
        self.table_bytes = _EXPANSION * min(estimate, n_tasks * _ESTIMATE_MAX)

    def _choose_columns(self, dataframe: Any) -> list[str]:
        if self._is_clickhouse:
            blocks.require(dataframe.columns)
            return [name for name in layout.COLUMNS if name in dataframe.columns]
        fields = [
            (field.name, pa.struct([(n, pa.null()) for n in getattr(field.dataType, "names", ())]))
            for field in dataframe.schema
        ]
        found = find_columns(pa.schema(fields))
        return [*dict.fromkeys(name.partition(".")[0] for own in found.values() for name in own)]

    def read(self, task: Task) -> Iterator[Reading]:
        n_before = 0
        for message in task.receive(self.reads[0]):
            rows = pa.ipc.read_record_batch(message, self._schema)
            log = blocks.Log(self._keep_going)
            try:
                if self._is_clickhouse:
                    numbers = np.arange(len(rows)) + n_before + 1
                    columns = dict(zip(rows.schema.names, rows.columns, strict=True))
                    block = blocks.Block(log, np.zeros_like(numbers), numbers, columns)
                    held = Mixed(traces=table_of([block]))
                else:
                    held = read_rows(rows, log, n_before)
            except TraceError as error:
                raise _place(error, task) from None
            n_before += len(rows)
            left_out = tuple(_place(error, task) for error in log.left_out)
            yield replace(Reading.of(held), notes=log.notes, left_out=left_out)

    def join(self, readings: Sequence[Sequence[Reading]]) -> list[Reading]:
        every = [reading for of_task in readings for reading in of_task]
        whole = replace(
            Reading.of(Mixed()),
            path=PATH,
            stored_bytes=sum(reading.stored_bytes for reading in every),
            notes=sum((reading.notes for reading in every), Counter[str]()),
            signals=sum((reading.signals for reading in every), Counter[str]()),
            left_out=tuple(error for reading in every for error in reading.left_out),
        )
        return [whole]


def _place(error: TraceError, task: Task) -> TraceError:
    place = ", ".join(filter(None, (f"partition {task.number}", error.place)))
    return type(error)(error.found, place, error.hint, PATH)


def _arrow_schema(dataframe: Any) -> pa.Schema:
    from pyspark.sql.pandas.types import to_arrow_schema

    is_large = dataframe.sparkSession.conf.get("spark.sql.execution.arrow.useLargeVarTypes")
    zone = {"timezone": "UTC"} if "timezone" in signature(to_arrow_schema).parameters else {}
    return to_arrow_schema(dataframe.schema, prefers_large_types=is_large.lower() == "true", **zone)
