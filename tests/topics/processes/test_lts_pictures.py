"""The picture of a process: every arrow joins its states, and nothing covers anything."""

import random
import re
from itertools import combinations
from xml.etree import ElementTree as ET

import pytest
from tests.support.properties import draw_seeds

from spanproof.topics.processes.pictures.graph import Graph, Node
from spanproof.topics.processes.pictures.svg import as_svg


def read(element, *names):
    return [float(element.get(name)) for name in names]


@pytest.mark.parametrize("seed", draw_seeds(100))
def test_arrows_join_their_states_and_labels_stand_free(seed):
    rng = random.Random(seed)
    n = rng.randrange(2, 12)
    ends = [(rng.randrange(i), i) for i in range(1, n)]
    ends += [(rng.randrange(n), rng.randrange(n)) for _ in range(2 * n)]
    arrows = {pair: ["a" * rng.randrange(1, 20)] for pair in ends}
    nodes = [Node(str(i), "", stuck=False, cut=False) for i in range(n)]
    picture = ET.fromstring(as_svg(Graph("test", nodes, arrows)))

    centres = [complex(*read(one, "cx", "cy")) for one in picture.findall(".//{*}circle")]
    paths = picture.findall(".//{*}path[@class='edge']")
    for (source, target), path in zip(arrows, paths, strict=True):
        numbers = [*map(float, re.findall(r"-?\d+", path.get("d")))]
        assert abs(complex(*numbers[:2]) - centres[source]) == pytest.approx(15, abs=1.5)
        assert abs(complex(*numbers[-2:]) - centres[target]) == pytest.approx(15, abs=1.5)

    boxes = [read(one, "x", "y", "width", "height") for one in picture.findall("{*}g/{*}rect")]
    assert len(boxes) == len(arrows)
    boxes += [(centre.real - 15, centre.imag - 15, 30, 30) for centre in centres]
    *_, width, height = map(float, picture.get("viewBox").split())
    assert all(0 <= x <= width - w and 0 <= y <= height - h for x, y, w, h in boxes)
    for (x, y, w, h), (x2, y2, w2, h2) in combinations(boxes, 2):
        assert x + w <= x2 or x2 + w2 <= x or y + h <= y2 or y2 + h2 <= y
