"""Zipkin's parts of a span are merged for judging, and kept for everything else."""

from __future__ import annotations

import json
from itertools import permutations

import pytest
from tests.support.parts import differences

import spanproof
from spanproof import Recording
from spanproof.recording.rules import normalise, translate
from spanproof.table.contents import span_contents

pytestmark = pytest.mark.integration

T0 = 1_700_000_000_000_123
API = {"serviceName": "api", "ipv4": "10.0.0.2"}
IDS = {"traceId": "a" * 32, "id": "b" * 16}
CLIENT = IDS | {
    "kind": "CLIENT",
    "name": "get",
    "timestamp": T0,
    "duration": 900,
    "localEndpoint": {"serviceName": "web"},
    "annotations": [{"timestamp": T0 + 1, "value": 'sent|{"bytes":1}|0'}],
}
SERVER = IDS | {
    "kind": "SERVER",
    "shared": True,
    "timestamp": T0 + 100,
    "duration": 500,
    "localEndpoint": API,
    "tags": {"tier": "gold"},
}
PART = IDS | {
    "name": "get /cart",
    "localEndpoint": API,
    "tags": {"tier": "late", "error": "broken", "user": "7"},
    "annotations": [{"timestamp": T0 + 200, "value": 'read|{"rows":2}|0'}],
}


def write(folder, *spans):
    path = folder / "trace.json"
    path.write_text(json.dumps(spans))
    return path


@pytest.mark.parametrize("spans", [*permutations((CLIENT, SERVER, PART))])
def test_parts_give_the_span_that_one_report_would(tmp_path, spans):
    whole = SERVER | PART | {"tags": PART["tags"] | SERVER["tags"]}
    expected = Recording(write(tmp_path, CLIENT, whole)).spans
    recording = Recording(write(tmp_path, *spans))
    recording.spans.validate()
    assert recording.repairs == {"span_part": 1, "shared_id": 1}
    contents = span_contents(expected.concat([expected, recording.spans])).tolist()
    assert sorted(contents[:2]) == sorted(contents[2:])
    assert normalise(recording.spans)[1] == []


@pytest.mark.parametrize(
    "other",
    [
        {"localEndpoint": API | {"ipv4": "10.0.0.3"}},
        {"localEndpoint": {"serviceName": "mail"}},
        {"kind": "PRODUCER"},
        {"timestamp": T0},
    ],
)
def test_another_span_with_that_id_is_still_a_conflict(tmp_path, other):
    report = spanproof.check(write(tmp_path, CLIENT, SERVER, PART | other))
    assert report.counts["structure.duplicate_span_id"] == 1


def test_only_judging_merges_them(tmp_path):
    path = write(tmp_path, PART, CLIENT, SERVER)
    assert spanproof.check(path, only="structure").counts == {}
    assert differences(path, 3) == []
    assert len(translate(spanproof.read(path))) == 3
