"""Under steady traffic the judge checks little twice, and still finds what `check` finds."""

import pytest
from tests.support.judged_store import SECOND, judged_store, make_options
from tests.support.web_requests import make_requests

from spanproof.serve.judge import inspection, schedule, window

pytestmark = pytest.mark.integration

BUG, FIXED = 12, 1


@pytest.fixture
def checked(monkeypatch):
    """The number of spans of each run of the checks. A test's store spends 0.2 s on each."""
    sizes, stores, run_checks = [], [], inspection.run_checks

    def run_slowly(options, recording, *more):
        sizes.append(len(recording.spans))
        stores[-1].now += SECOND // 5
        return run_checks(options, recording, *more)

    monkeypatch.setattr(inspection, "run_checks", run_slowly)
    monkeypatch.setattr(schedule, "SMALL_WEIGHT", 40)
    monkeypatch.setattr(schedule, "WEIGHT_MAX", 400)
    monkeypatch.setattr(window, "WEIGHT_MAX", 400)
    monkeypatch.setattr(window, "_BURST_WEIGHT_MAX", 400)
    monkeypatch.setattr(window, "_CONTEXT_SPANS", 40)
    return sizes, stores


def test_a_closed_window_does_not_depend_on_how_it_was_checked(tmp_path, checked):
    sizes, stores = checked

    def run(name, *, is_watching):
        with judged_store(tmp_path / name, make_options(only="pattern", quiet=1)) as store:
            stores.append(store)
            begun = store.now
            for second, data in enumerate(requests):
                store.now = begun + second * SECOND
                store.send(data)
                if is_watching:
                    store.wait(0.5)
            store.settle(8)
            assert (store.progress.spans_checked, store.progress.spans_waiting) == (n_spans, 0)
            return store.findings

    start = 1_800_000_000 * SECOND
    requests = [make_requests(start + k * SECOND, "/a", BUG + k % 3, FIXED) for k in range(40)]
    n_spans = sum(BUG + k % 3 + 3 for k in range(40))
    watched = run("watched", is_watching=True)
    assert sum(sizes) < 5 * n_spans
    assert watched == run("late", is_watching=False)
    assert [one.cases for one in watched] == [40]


def test_new_traces_add_cases_and_bring_news_without_waiting_for_the_window(tmp_path, checked):
    sizes, stores = checked
    with judged_store(tmp_path, make_options(only="pattern", quiet=1)) as store:
        stores.append(store)

        def go_on(route, *queries, **more):
            """Traffic never pauses. Returns the sizes of the checks."""
            sizes.clear()
            store.send(make_requests(store.now, route, *queries, **more))
            for _ in range(8):
                store.send(make_requests(store.now, "/ping", 0))
                store.wait(1.1)
            return list(sizes)

        go_on("/a", *[BUG] * 15)
        assert max(go_on("/a", BUG)) < 30
        assert ([one.cases for one in store.findings], store.progress.spans_waiting > 1) == (
            [16],
            True,
        )
        assert max(go_on("/b", BUG, table="films")) < 30
        assert len(store.announced) == 2
        assert max(go_on("/b", *[FIXED] * 10)) > 200
        assert store.changes == ["not_seen"]
