"""The drawings in the docstring of calls/outgoing.py are true. They are read from there."""

from __future__ import annotations

import re

import numpy as np
import pytest
from tests.support.field_worlds import CLIENT, INTERNAL, PRODUCER, SERVER, host
from tests.support.request_worlds import Script, asks, recording_of

from spanproof.calls import outgoing

WEB, API = host("web"), host("api")
KINDS = {"CLIENT": CLIENT, "INTERNAL": INTERNAL, "PRODUCER": PRODUCER, "SERVER": SERVER}
DRAWINGS = re.findall(r"(?m)(?:^    .+\n)+", outgoing.__doc__)
LINE = re.compile(
    r" +(?P<branch>[├└] )?(?P<kind>[A-Z]+) (?P<name>.+?) +(?P<start>\d+)-(?P<end>\d+)"
    r" +(?:(?P<status>failed|302)|(?P<library>orm|driver))? +(?P<verdict>call|-) *(?P<remark>.*)"
)


def choose_attributes(name, status):
    """Return what an instrumentation records for a span of this name."""
    verb, _, subject = name.partition(" ")
    if verb in ("GET", "POST"):
        code = {None: 200, "302": 302, "failed": 503}[status]
        return asks(f"api{subject}", code) | {"http.request.method": verb}
    if verb == "findOne":
        return {"db.operation.name": verb, "db.collection.name": subject}
    return {"db.query.text": name} if verb == "SELECT" else {}


def read(drawing):
    """Return the drawn trace, whose entry is row 0, and the line of each other row."""
    world = Script()
    top = entry = world.add(WEB, "GET /", SERVER, 0, 100)
    lines = [LINE.fullmatch(text) for text in drawing.splitlines()]
    for line in lines:
        kind, name, start = KINDS[line["kind"]], line["name"], int(line["start"])
        span = world.add(
            API if kind == SERVER else WEB,
            name,
            kind,
            start,
            int(line["end"]) - start,
            top if line["branch"] else entry,
            choose_attributes(name, line["status"]),
            library=line["library"] or "",
        )
        if not line["branch"]:
            top = span
    return recording_of(world).requests, dict(enumerate(lines, 1))


@pytest.mark.integration
def test_the_drawn_calls_and_retries_are_found():
    assert len(DRAWINGS) == 6
    for drawing in DRAWINGS:
        requests, lines = read(drawing)
        calls = [row for row, line in lines.items() if line["verdict"] == "call"]
        assert outgoing.find_calls(requests, np.array([0]))[0].tolist() == calls, drawing

        successes = [row for row in calls if lines[row]["status"] != "failed"]
        assert sorted(outgoing.group_calls(requests, 1)[0].rows) == successes, drawing

        runs = outgoing.find_attempts(requests)
        retries = [row for row, line in lines.items() if line["remark"] == "a retry"]
        assert sorted(runs.rows[runs.position > 0]) == retries, drawing


@pytest.mark.parametrize(("n_inside", "calls"), [(4, [0]), (5, [1, 2, 3, 4, 5])])
def test_a_fifth_candidate_inside_makes_a_container(n_inside, calls):
    world = Script()
    outer = world.add(WEB, "GET", CLIENT, 0, 9, None, asks("api/all"))
    for start in range(n_inside):
        world.add(WEB, "GET", CLIENT, start, 1, outer, asks("api/one"))
    assert outgoing.find_calls(recording_of(world).requests, np.array([0]))[0].tolist() == calls


def test_the_callee_lends_its_route_to_the_name():
    world = Script()
    call = world.add(WEB, "GET", CLIENT, 0, 9, None, asks("api/users/ann"))
    world.add(API, "GET", SERVER, 1, 7, call, {"http.route": "/users/{name}"})
    rows, keys = outgoing.find_calls(recording_of(world).requests, np.array([0]))
    assert (rows.tolist(), keys.spell(0)) == ([0], "GET /users/{id} api")
