"""Divides a recording by an attribute: the requests with one value against the rest.

Only services that have several values take part, since each has its own `service.version`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from typing import Final

import numpy as np

from spanproof.arrays import Int32, Mask
from spanproof.diagnosis.why.attributes import RELEASE, spell
from spanproof.diagnosis.why.changes import BEFORE, DURING, NEITHER, Sides
from spanproof.diagnosis.why.scene import Scene
from spanproof.diagnosis.why.telemetry import Division, Telemetry
from spanproof.errors import UsageError, suggestion
from spanproof.findings.credentials import hide_value
from spanproof.table.grouping import Groups, mask_of, rows_where

_VALUES_MAX: Final = 10
_VERSION: Final = re.compile(r"v?(\d{1,18}(?:\.\d{1,18})*)(?:[-+].*)?")
_ALL: Final = -1


def divide_by_attribute(telemetry: Telemetry, question: str) -> Iterator[Division]:
    """For KEY=VALUE one division, and for KEY one for each value. Raises UsageError."""
    key, has_value, wanted = question.partition("=")
    scene = telemetry.scene
    value, texts = _read_attribute(scene, key)
    if has_value and wanted not in texts:
        hint = suggestion(wanted, texts, f"its values include {', '.join(texts[:5])}")
        raise UsageError(f"no span has {key}={wanted}", hint)
    rows = rows_where((value >= 0) & (scene.trace >= 0))
    groups = Groups.by(rows, scene.service[rows], value[rows])
    services, codes = scene.service[groups.first].tolist(), value[groups.first].tolist()
    n_values = Counter(services)
    counts = {
        (service, code): n
        for service, code, n in zip(services, codes, groups.sizes.tolist(), strict=True)
        if n_values[service] > 1
    }
    candidates = _list_candidates(counts, texts, is_release=bool(RELEASE.search(key)))
    if has_value:
        candidates = [*{(_ALL, code) for _service, code in counts if texts[code] == wanted}]
    if not candidates:
        what = f"{wanted} and another value" if has_value else "more than one value"
        raise UsageError(
            f"no service has {what} of {key}, so there is nothing to compare",
            "to compare two periods, use --at, or --before and --during",
        )
    untried = ""
    if len(candidates) > _VALUES_MAX:
        untried = (
            f"only the {_VALUES_MAX} most frequent of {len(candidates):,} values of {key} were "
            f"compared; name another as {key}=VALUE"
        )
    for service, code in candidates[:_VALUES_MAX]:
        taking_part = [one for one, each in counts if each == code and service in (_ALL, one)]
        own = rows[np.isin(scene.service[rows], taking_part)]
        chosen, others = own[value[own] == code], own[value[own] != code]
        sides = np.full(scene.root.size, NEITHER, np.int8)
        sides[scene.trace[others]] = BEFORE
        sides[scene.trace[chosen]] = DURING
        split = telemetry.split(sides, min(len(candidates), _VALUES_MAX), is_by_time=False)
        n = len(scene.places.instances)
        of_instance = _assign(*(mask_of(scene.instance[each], n) for each in (chosen, others)))
        points = np.full(telemetry.metrics.number_points.num_rows, NEITHER, np.int8)
        points[telemetry.usage.point] = of_instance[telemetry.usage.instance]
        yield Division(
            split,
            telemetry.follow_spans(split, of_instance[telemetry.messages.instance]),
            points,
            names=("the rest", f"{key}={texts[code]}"),
            by_attribute=True,
            untried=untried,
            notes=(untried,) if untried else (),
        )


def _read_attribute(scene: Scene, key: str) -> tuple[Int32, list[str]]:
    """(by row, the number of its own value or its resource's, or −1; the values)."""
    table, numbers = scene.table, dict[str, int]()

    def number(batch: str) -> Int32:
        values = table.attribute(batch, key)
        codes = (-1 if v is None else numbers.setdefault(spell(v), len(numbers)) for v in values)
        return np.fromiter(codes, np.int32, len(values))

    inherited, own = number("resources")[scene.identity.resource], number("spans")
    if not numbers:
        batches = ("resource_attributes", "span_attributes")
        keys = [name for batch in batches for name in table.codes(batch, "key")[1].to_pylist()]
        raise UsageError(
            f"no span or resource has the attribute {key}",
            suggestion(key, keys, "name an attribute such as service.version"),
        )
    return np.where(own >= 0, own, inherited), [hide_value(key, text) for text in numbers]


def _list_candidates(
    counts: dict[tuple[int, int], int], texts: list[str], *, is_release: bool
) -> list[tuple[int, int]]:
    """Pairs of a service, or all, and a value; the most frequent first.

    Where a service's versions are numbered, the oldest is only the baseline.
    """
    oldest: dict[int, int] = {}
    if is_release:
        numbered: dict[int, list[tuple[tuple[int, ...], int]]] = {}
        for service, code in counts:
            found = _VERSION.fullmatch(texts[code])
            parts = tuple(map(int, found[1].split("."))) if found else ()
            numbered.setdefault(service, []).append((parts, code))
        for service, versions in numbered.items():
            first, second = sorted(versions)[:2]
            # A version without numbers is (), and sorts first. Then the oldest is not known.
            if first[0] and first[0] < second[0]:
                oldest[service] = first[1]
    candidates, baselines = Counter[tuple[int, int]](), set(oldest.values())
    for (service, code), n in counts.items():
        if code != oldest.get(service):
            candidates[service if code in baselines else _ALL, code] += n
    return sorted(candidates, key=lambda pair: (-candidates[pair], texts[pair[1]], pair[0]))


def _assign(chosen: Mask, others: Mask) -> Sides:
    """Return the side of each instance. One that has spans of both sides is on neither."""
    sides = np.select([chosen & ~others, others & ~chosen], [DURING, BEFORE], NEITHER)
    return sides.astype(np.int8)
