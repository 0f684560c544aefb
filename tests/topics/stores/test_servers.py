"""A violation names the servers that answered its reads."""

from __future__ import annotations

import json
import re
from dataclasses import replace

import pytest
from tests.support.jepsen_events import calls, edn, history
from tests.support.span_worlds import REGISTER, judged, reads, traced, write

import spanproof
from spanproof.history.recorded.places import Places
from spanproof.history.recorded.servers import find_servers
from spanproof.table.identity import identify
from spanproof.topics.stores.report import json_report
from spanproof.vocabulary.otlp import SpanKind

NODE = {"network.peer.address": "10.0.0.3", "network.peer.port": 5432}


def find_stale_read(level, attributes):
    leader = {"who": "a", "server.address": "leader"}
    spans = [write(0, 10, also=leader), write(20, 30, 2, also=leader)]
    spans.append(reads(40, 50, also={"who": "a", **attributes}))
    (finding,) = judged(traced(spans), [replace(REGISTER, level=level)]).findings
    return finding


@pytest.mark.integration
@pytest.mark.parametrize("level", ["linearizable", "sequential", "cc", "pram", "read-your-writes"])
def test_every_level_names_the_server_of_the_read_alone(level):
    finding = find_stale_read(level, {"server.address": "replica"})
    assert finding.message.endswith("(server replica answered read → 1)")
    assert finding.evidence["operations"][0]["server"] == "replica"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("attributes", "name"),
    [
        ({"server.address": "db", "server.port": 5432}, "db:5432"),
        ({"net.peer.name": "db", "net.peer.port": 5432}, "db:5432"),
        ({"server.address": "::1", "server.port": 5432}, "[::1]:5432"),
        (NODE, "10.0.0.3:5432"),
        ({"server.address": "10.0.0.3", **NODE}, "10.0.0.3:5432"),
        ({"server.address": "cluster", **NODE}, "cluster at 10.0.0.3:5432"),
        ({"server.port": 5432}, None),
        ({}, None),
    ],
)
def test_each_spelling_of_a_server_is_read(attributes, name):
    finding = find_stale_read("linearizable", attributes)
    assert finding.evidence["operations"][0].get("server") == name
    assert ("(server" in finding.message) == bool(name)


def test_the_peer_of_a_server_span_is_not_a_server():
    table = traced([reads(0, 1, also={"server.address": "db", **NODE}, kind=SpanKind.SERVER)])
    assert find_servers(Places(identify(table))).at(0) == "db"


def on_nodes(*operations):
    """Each completion has a node of its own: n1, n3 and so on."""
    lines = edn(calls(*operations)).splitlines()
    return "\n".join(f'{x[:-1]}, :node "n{i}"}}' if i % 2 else x for i, x in enumerate(lines))


@pytest.mark.parametrize(
    ("operations", "level", "servers"),
    [
        (["0 write 1", "0 write 2", "1 read nil -> 1"], "linearizable", ["n5"]),
        (["0 write 1", "1 read nil -> 1", "1 read nil"], "monotonic-reads", ["n3", "n5"]),
        (
            ["0 txn [[:append 1 1]]", "1 txn [[:r 1 nil]]", "2 txn [[:r 1 nil]] -> [[:r 1 [1]]]"],
            "strict-serializable",
            ["n3", "n5"],
        ),
    ],
)
def test_jepsens_nodes_are_named(operations, level, servers):
    found = spanproof.consistency(history(on_nodes(*operations)), levels=[level])
    assert sorted(re.findall(r"server (\w+) answered", str(found[0]))) == servers
    answer = json.loads(json_report.render(found))["histories"][0]["levels"][level]
    assert {*servers} <= {operation["server"] for operation in answer["witness"]}
