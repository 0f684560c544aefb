"""Numbers and names of services, instances and operations, the same for all three signals."""

from __future__ import annotations

from typing import Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.table.batches import Batches
from spanproof.table.resources import same_resource
from spanproof.vocabulary.attributes import SERVICE_INSTANCE_ID, SERVICE_NAME

INSTANCE_KEYS: Final[tuple[str, ...]] = (
    SERVICE_INSTANCE_ID,
    "k8s.pod.name",
    "container.id",
    "host.name",
)
# What names the service of a resource without `service.name`, as of the Collector's pod metrics.
_WORKLOAD_KEYS: Final = ("k8s.deployment.name", "k8s.statefulset.name", "k8s.daemonset.name")
UNNAMED: Final = "unknown_service"


class Instance(NamedTuple):
    service: int
    name: str | None


class Places:
    """Services and instances in order of appearance. Spans are registered first."""

    def __init__(self) -> None:
        self.services: list[str] = []
        self.instances: list[Instance] = []
        self._services: dict[str, int] = {}
        self._instances: dict[Instance, int] = {}
        self._aliases: dict[tuple[str, str], set[int]] = {}

    def register(self, table: Batches, *, of_spans: bool = False) -> Int32:
        """The instance of each resource.

        A resource of logs or metrics belongs to an instance that has spans, if its most specific
        key names just that one. So a pod's metrics need no `service.name`.
        """
        same = same_resource(table)
        firsts = np.unique(same, return_index=True)[1]
        keys = (SERVICE_NAME, *_WORKLOAD_KEYS, *INSTANCE_KEYS)
        columns = {key: table.attribute("resources", key) for key in keys}
        numbers = np.zeros(firsts.size, np.int32)
        for row in np.sort(firsts).tolist():
            values = {key: str(c[row]) for key, c in columns.items() if c[row] not in (None, "")}
            aliases = [(key, values[key]) for key in INSTANCE_KEYS if key in values]
            known = None if of_spans else self._find(aliases, values.get(SERVICE_NAME))
            if known is None:
                names = (values[key] for key in (SERVICE_NAME, *_WORKLOAD_KEYS) if key in values)
                known = self._add(next(names, UNNAMED), aliases[0][1] if aliases else None)
            for alias in aliases if of_spans else ():
                self._aliases.setdefault(alias, set()).add(known)
            numbers[same[row]] = known
        return numbers[same]

    def _find(self, aliases: list[tuple[str, str]], service: str | None) -> int | None:
        matches = self._aliases.get(aliases[0], set()) if aliases else set()
        if service is not None:
            matches = {i for i in matches if self.services[self.instances[i].service] == service}
        return next(iter(matches)) if len(matches) == 1 else None

    def _add(self, service: str, name: str | None) -> int:
        if service not in self._services:
            self._services[service] = len(self.services)
            self.services.append(service)
        instance = Instance(self._services[service], name)
        if instance not in self._instances:
            self._instances[instance] = len(self.instances)
            self.instances.append(instance)
        return self._instances[instance]

    def service_of(self, instances: Int32) -> Int32:
        return np.array([each.service for each in self.instances], np.int32)[instances]
