"""A part gives each span the resolution and the clock that it has in the whole."""

from __future__ import annotations

import random
from dataclasses import replace
from functools import reduce

import numpy as np
import pytest
from tests.support.field_worlds import INTERNAL, MS, SERVER, T0, US, Machine, S, World
from tests.support.properties import draw_seeds

from spanproof.order.clocks import clocks_of
from spanproof.order.devices import on_devices
from spanproof.order.resolution import resolution_ns, suspected_ns
from spanproof.scale.surveys import SURVEYS
from spanproof.table import views
from spanproof.table.identity import identify
from spanproof.table.part import Part
from spanproof.table.parts import compacted, take

pytestmark = pytest.mark.integration

RESOURCES = (
    {},
    {"process.pid": "1"},
    {"process.pid": "2"},
    {"host.name": "a"},
    {"container.id": "a"},
    {"host.name": "h"},
    {"device.id": "d"},
    {"telemetry.sdk.language": "webjs"},
)
SPANS = ({}, {}, {}, {"session.id": "1"}, {"session.id": "2"}, {"host.name": "b"})


def confusing(seed):
    """Names that clash, parents of one process under other names, and times that look round."""
    world = World(seed)
    chance = world.chance
    machines = [Machine(chance.choice("abc"), chance.choice(RESOURCES)) for _ in range(5)]
    units = [chance.choice([1, US, MS, S][chance.randrange(4) :]) for _ in machines]
    for _ in range(chance.randint(5, 40)):
        parent = None
        for at in chance.choices(range(5), k=chance.randint(1, 4)):
            unit = units[at] if chance.random() < 0.97 else 1
            start = (T0 + chance.randrange(100 * S)) // unit * unit
            kind = SERVER if chance.random() < 0.02 else INTERNAL
            more = {"attributes": chance.choice(SPANS)}
            parent = world.span(machines[at], "x", kind, start, start + unit, parent, **more)
    table = world.table
    flags = [0x100 * (chance.random() < 0.04) for _ in world.spans]

    return table.with_columns("spans", {"flags": views.column(np.array(flags, np.uint32))})


def cut(whole, n):
    rows = [np.flatnonzero(whole.trace % n == part) for part in range(n + 1)]  # the last is empty
    parts = [identify(compacted(take(whole.table, own))) for own in rows]
    random.Random(n).shuffle(parts)
    surveys = {each.name: reduce(each.merge, map(each.take, parts)) for each in SURVEYS}
    return [identify(replace(p.table, part=Part(p.table.positions, surveys))) for p in parts]


def facts(identity, same_clock):
    known, clocks = resolution_ns(identity), clocks_of(identity, same_clock)
    return [
        *(known, suspected_ns(identity, known), on_devices(identity)),
        *(np.array(each)[clocks.of] for each in clocks[1:4]),
    ]


@pytest.mark.parametrize("seed", draw_seeds(12))
def test_parts_agree_with_the_whole(seed):
    whole = identify(confusing(seed))
    names = clocks_of(whole).names
    group = random.Random(seed).sample(names, min(len(names), 2 * (seed % 2)))
    expected, parts = facts(whole, [group]), cut(whole, 2 + seed % 3)
    for part in parts:
        for found, wanted in zip(facts(part, [group]), expected, strict=True):
            assert found.tolist() == wanted[part.table.positions].tolist()
    assert {name for part in parts for name in clocks_of(part).names} == set(names)
