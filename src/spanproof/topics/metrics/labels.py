"""What a series is called: its metric's name, and the attributes that tell it from others."""

from __future__ import annotations

from typing import Any, Final

from spanproof.arrays import Int64
from spanproof.table.metrics import POINTS, Metrics
from spanproof.table.values import python_value
from spanproof.vocabulary.attributes import SERVICE_NAME, SOURCE

_VALUES: Final = ("str", "int", "double", "bool", "bytes")


class Labels:
    """Looks names and attributes up by a point's row. O(metrics) once; each key once O(points)."""

    def __init__(self, metrics: Metrics) -> None:
        self._metrics = metrics
        codes, texts = metrics.codes("metrics", "name")
        self._names = codes, texts.to_pylist()
        codes, texts = metrics.codes("metrics", "unit")
        self._units = codes, texts.to_pylist()
        self._columns: dict[tuple[str, str], list[Any]] = {}
        self._edges: dict[str, Int64] = {}
        scope = metrics.numbers("metrics", "scope")
        self._resource_of = metrics.numbers("scopes", "resource")[scope]
        self._metric_of = {batch: metrics.numbers(batch, "parent_id") for batch in POINTS}

    def metric(self, batch: str, row: int) -> tuple[str, str]:
        """(name, unit) of a point's metric."""
        metric = int(self._metric_of[batch][row])
        names, units = self._names, self._units
        return names[1][names[0][metric]], units[1][units[0][metric]]

    def value(self, batch: str, row: int, key: str) -> Any:
        """An attribute of the point, else of its resource; None where neither has it."""
        own = self._column(batch, key)[row]
        return (
            own if own is not None else self._column("resources", key)[self._resource(batch, row)]
        )

    def series(self, batch: str, row: int) -> dict[str, Any]:
        """The service, if it is named, and the attributes of the point."""
        service = self._column("resources", SERVICE_NAME)[self._resource(batch, row)]
        named = {} if service is None else {SERVICE_NAME: service}
        name = batch.removesuffix("s") + "_attributes"
        if name not in self._edges:
            self._edges[name] = self._metrics.edges(name)
        begin, end = self._edges[name][row : row + 2].tolist()
        rows = getattr(self._metrics, name).slice(begin, end - begin).to_pylist()
        return named | {row["key"]: _value(row) for row in rows}

    def source(self, batch: str, row: int) -> dict[str, str]:
        """The names of the container, service and host that a point is of."""
        names = {key: self.value(batch, row, key) for key in SOURCE}
        return {key: name for key, name in names.items() if isinstance(name, str)}

    def _resource(self, batch: str, row: int) -> int:
        return int(self._resource_of[self._metric_of[batch][row]])

    def _column(self, owner: str, key: str) -> list[Any]:
        if (owner, key) not in self._columns:
            self._columns[owner, key] = self._metrics.attribute(owner, key)
        return self._columns[owner, key]


def _value(row: dict[str, Any]) -> Any:
    if row["ser"] is not None:
        return python_value(row["ser"])
    return next((row[column] for column in _VALUES if row[column] is not None), None)
