"""Which process a resource describes, and which processes are one program started again.

Source: OpenTelemetry semantic conventions, service (`service.instance.id`, for which SDKs draw a
UUID at each start) and process (`process.pid`, `process.creation.time`).
"""

from __future__ import annotations

import re
from typing import Any, Final, NamedTuple

import numpy as np

from spanproof.arrays import Int32
from spanproof.table.batches import Batches
from spanproof.table.resources import same_resource
from spanproof.vocabulary.attributes import (
    CLOCK_DOMAIN,
    PROCESS_CREATED,
    PROCESS_PID,
    RUN_ID,
    SERVICE_INSTANCE_ID,
    SERVICE_NAME,
)
from spanproof.vocabulary.consensus import CLUSTER, SEED

_KEYS: Final = (SERVICE_NAME, PROCESS_PID, PROCESS_CREATED, RUN_ID, *CLOCK_DOMAIN, SEED, CLUSTER)
_UUID: Final = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", re.IGNORECASE)


class Instance(NamedTuple):
    """A process, as far as its resource identifies it.

    slot        what stays the same when it is started again: its service, and where it runs
    one_life    its resource has something that is new at each start
    run         the id of its run, or None
    simulation  what identifies the simulated run that it is part of, or None
    """

    name: str
    slot: object
    one_life: bool
    run: object
    simulation: object


def identify_instances(table: Batches) -> tuple[Int32, list[Instance]]:
    """(the instance of each resource, the instances). O(resource attributes).

    Resources with an id of an instance, a process or a run differ by what identifies a process;
    others by every attribute, since exporters repeat a resource with each batch.
    """
    numbers, instances = table.remember(_identify_instances)
    return numbers.copy(), instances.copy()


def _identify_instances(table: Batches) -> tuple[Int32, list[Instance]]:
    same = same_resource(table)
    firsts = np.sort(np.unique(same, return_index=True)[1])
    columns = {key: table.attribute("resources", key) for key in _KEYS}
    numbers: dict[object, int] = {}
    instances: list[Instance] = []
    of_same = np.zeros(firsts.size, np.int32)
    for row in firsts.tolist():
        values = {key: column[row] for key, column in columns.items()}
        values[CLUSTER] = None if values[SEED] is None else values[CLUSTER]
        named = any(values[key] is not None for key in (SERVICE_INSTANCE_ID, PROCESS_PID, RUN_ID))
        # As text, because Zipkin and Jaeger may have made text of a number.
        key = tuple(map(str, values.values())) if named else row
        if key not in numbers:
            numbers[key] = len(instances)
            instances.append(_describe(values, key, len(instances) + 1))
        of_same[same[row]] = numbers[key]
    return of_same[same], instances


def _describe(values: dict[str, Any], key: object, number: int) -> Instance:
    service, instance = values[SERVICE_NAME], values[SERVICE_INSTANCE_ID]
    parts = [str(part) for part in (service, instance, values[PROCESS_PID]) if part is not None]
    drawn = bool(_UUID.fullmatch(str(instance)))
    one_life = drawn or any(values[k] is not None for k in (PROCESS_PID, PROCESS_CREATED, RUN_ID))
    host = None if values["container.id"] else values["host.name"]  # a container's name is its id
    return Instance(
        name=" ".join(parts[:2]) or f"process {number}",
        slot=(service, None if drawn else instance, host) if one_life else key,
        one_life=one_life,
        run=values[RUN_ID],
        simulation=None if values[SEED] is None else (values[SEED], values[CLUSTER]),
    )
