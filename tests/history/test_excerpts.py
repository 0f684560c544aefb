"""Histories that are read from excerpts are those of the whole table."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from benchmarks import shop_spans

import spanproof
from spanproof.history import operation
from spanproof.history.recorded import histories, reading
from spanproof.history.recorded.excerpts import Excerpt, RunExcerpts
from spanproof.history.recorded.operations import operations
from spanproof.history.recorded.places import Places

pytestmark = pytest.mark.integration


def shop(tmp_path, n_rounds, shape):
    shop_spans.write(tmp_path / "shop.pb", n_rounds * shop_spans.SPANS_PER_ROUND, shape)
    return spanproof.Recording(tmp_path / "shop.pb")


def plain_data(recorded):
    history = recorded.history
    listed = [operation(history, i) for i in range(len(history))]
    rest = replace(recorded, history=None, overlaps=recorded.overlaps.tolist())
    return listed, history.row.tolist(), history.assumed, rest


@pytest.mark.compiled
@pytest.mark.parametrize("shape", ["long", "own"])
def test_the_repeated_shop_is_a_correct_run(shape, tmp_path):
    report = spanproof.check(shop(tmp_path, 3, shape), fail_on="error")
    assert report.verdict is spanproof.Verdict.HOLDS
    assert report.counts.keys() <= {"lock.contention"}  # the recorded waits add up
    assert report.figures["consistency.levels"]["stock"] == "linearizable"


@pytest.mark.compiled
def test_many_histories_are_read_as_few_are(tmp_path, monkeypatch):
    monkeypatch.setattr(shop_spans, "OWN", ("service.instance.id", "spanproof.history.id"))
    identity = shop(tmp_path, 5, "own").identity
    read = []
    for fan_out in (2, 1000):
        monkeypatch.setattr(reading, "FAN_OUT", fan_out)
        read.append(list(map(plain_data, histories(identity))))
    assert len(read[0]) == 10
    assert read[0] == read[1]


@pytest.mark.compiled
def test_an_excerpt_gives_what_a_mask_on_the_whole_table_gives(tmp_path):
    recording = shop(tmp_path, 4, "plain")
    identity, run = recording.identity, recording.runs.of
    within = (run == 1) | (run == 2)
    excerpt, places = Excerpt.of_all(identity).keep(within), Places(identity)
    expected = [
        operations(places.within(within & np.isin(np.arange(run.size), rows)), mapping)
        for mapping, rows in reading.find_own_operations(places)
    ]
    found = [plain_data(excerpt.locate(each)) for each in histories(excerpt.identity)]
    assert [len(listed) for listed, *_rest in found] == [2 * 19, 2 * 48]
    assert found == list(map(plain_data, expected))


@pytest.mark.compiled
def test_every_stretch_of_runs_has_exactly_its_spans(tmp_path):
    identity = shop(tmp_path, 1, "plain").identity
    run = identity.trace * 11 % 35 * 9
    excerpts = RunExcerpts(identity, run, 320)
    start = identity.table.numbers("spans", "start_time_unix_nano")
    for first, length in np.random.default_rng(1).integers(0, (320, 90), (25, 2)).tolist():
        excerpt = excerpts.between(first, first + length)
        rows = np.flatnonzero((run >= first) & (run <= first + length))
        assert excerpt.rows.tolist() == rows.tolist()
        assert (excerpt.table.numbers("spans", "start_time_unix_nano") == start[rows]).all()
