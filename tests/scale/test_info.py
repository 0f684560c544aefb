"""`info` says the same of each file, whatever the parts."""

from __future__ import annotations

import pytest
from tests.support.parts import in_parts
from tests.support.paths import OURS, ROOT
from tests.support.shared import shared

from spanproof.scale.info import inputs

pytestmark = pytest.mark.integration

SIGNALS = [
    ROOT / "examples" / "metrics" / "shop.jsonl",
    OURS / "metrics" / "two-writers.json",
    OURS / "metrics" / "counted-twice.json",
    OURS / "otel" / "synthetic" / "coverage" / "logs.json",
    ROOT / "examples" / "shop" / "recorded" / "crash.jsonl.gz",
]


@pytest.mark.parametrize("n_parts", [1, 4])
def test_spans_metrics_and_logs_are_counted_for_each_file(n_parts):
    whole = inputs(SIGNALS)
    assert inputs(in_parts(SIGNALS, n_parts)) == whole
    assert whole == tuple(inputs(path)[0] for path in SIGNALS)
    assert ["series" in read.facts for read in whole[:4]] == [True, True, True, False]
    assert "log_records_in_traces" in whole[3].facts


def test_files_of_others_that_share_ids_are_counted_each_by_itself():
    paths = sorted(shared("otel/zipkin").glob("**/*.json"))[:12]
    whole = inputs(paths)
    assert inputs(in_parts(paths, 3)) == whole
    assert sum(read.facts["shared_client_server_pairs"] for read in whole)
