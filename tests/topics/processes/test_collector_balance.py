"""Where a Collector's data went: what it delivered, held and discarded, also across restarts."""

from __future__ import annotations

from itertools import combinations
from pathlib import Path

import pytest
from tests.support.collector_balance import check_contents, check_paths, spell_cell
from tests.support.collector_telemetry import (
    config,
    dropped,
    exporter,
    log,
    message,
    partial,
    rejected,
    retried,
    scrape,
    start,
    stopped,
    stopping,
    unsent,
)

PLAIN, BATCHED = config("otlp >  > out"), config("otlp > batch > out")
STORED = {"sending_queue": {"storage": "file_storage"}}
NO_SPACE = "write queue/a: no space left on device"
RECORDINGS = Path(__file__).parents[4] / "shared/data/field/collector-real"


@pytest.fixture
def check(tmp_path, capsys):
    return lambda *contents: check_contents(tmp_path, capsys, *contents)


def test_data_in_flight_is_held_and_no_loss(check):
    got = check(BATCHED, log(start()), scrape(*exporter(60, queued=3)))
    assert (got.status, got.said, got.row()) == (0, [], "100 60 40 0 0 0")


def test_counters_that_were_read_at_different_moments_are_no_loss(check):
    for sent in (90, 110):
        got = check(PLAIN, log(start()), scrape(*exporter(sent)))
        assert (got.status, got.said) == (0, [])


def test_every_subset_of_the_files_finds_the_same_loss(check):
    batched = ("processor_batch_batch_send_size_sum", "batch", 70)
    files = (
        BATCHED,
        log(start(), rejected(30), unsent()),
        scrape(*exporter(70, unqueued=30), batched),
    )
    subsets = [one for n in (1, 2, 3) for one in combinations(files, n) if one != (BATCHED,)]
    for subset in subsets:
        (entry,) = (got := check(*reversed(subset))).document["entries"]
        assert (got.status, entry["count"], entry["lost_by"]) == (1, 30, ["batch"])


def test_a_partial_success_is_not_delivered_unless_it_only_warns(check):
    assert check(PLAIN, log(start(), partial(6)), scrape(*exporter(100))).row() == "100 94 0 0 0 6"
    assert check(PLAIN, log(start(), partial(0)), scrape(*exporter(100))).status == 0


def test_what_the_log_adds_after_the_scrape_stays_out_of_its_balance(check):
    lines = log(start(), dropped(20, second=59), dropped(5, second=61))
    got = check(PLAIN, lines, scrape(*exporter(70, unsent=20)))
    assert (got.said, got.row()) == (["lost 25 permanent at otlp_grpc"], "100 70 10 0 0 20")
    assert spell_cell(got.document["pipelines"][0]["lost_later"]) == "5"


@pytest.mark.parametrize(("n_failed", "status", "delivered"), [(0, 0, "100"), (4, 3, "≤100")])
def test_metrics_that_remote_write_could_not_translate(check, n_failed, status, delivered):
    failed = ("exporter_prometheusremotewrite_failed_translations", "out", n_failed)
    counts = scrape(*exporter(100), failed).replace("spans", "metric_points")
    got = check(counts.replace("traces", "metrics"))
    assert (got.status, got.row().split()[1]) == (status, delivered)


@pytest.mark.parametrize(("sent", "unsent", "n_extra"), [(130, 0, [30]), (0, 130, [])])
def test_what_an_exporter_lost_is_no_duplicate(check, sent, unsent, n_extra):
    counts = *exporter(sent, unsent=unsent), *exporter(100, unqueued=30, name="out/b")
    entries = check(config("otlp >  > out out/b"), scrape(*counts, refused=30)).document["entries"]
    assert [one["count"] for one in entries if one["fate"] == "duplicated"] == n_extra


def test_what_is_perhaps_lost_is_not_surely_held(check):
    both = config("otlp > batch > out", "otlp >  > out")
    got = check(both, scrape(*exporter(70, unqueued=30), refused=20))
    assert got.row().split()[2] == "≤130"


@pytest.mark.parametrize(
    ("error", "said"),
    [
        ("", []),
        ("limit", ["lost 7 stream_limit at delta_to_cumulative"]),
        ("delta.ErrOutOfOrder", ["lost 7 out_of_order at delta_to_cumulative"]),
    ],
)
def test_what_delta_to_cumulative_discards_is_lost(check, error, said):
    counts = scrape(*exporter(93)).replace("spans", "metric_points").replace("traces", "metrics")
    label = f'{{error="{error}"}}' if error else ""
    assert check(f"otelcol_deltatocumulative_datapoints_total{label} 7\n{counts}").said == said


@pytest.mark.parametrize(
    ("files", "said"),
    [
        ([config("otlp > groupbytrace/a > out")], ["lost 7 evicted at groupbytrace/a"]),
        ([config("otlp > groupbytrace > out", groupbytrace={"emit_strategy": "service"})], []),
        ([], ["doubtful ≤7 evicted at groupbytrace"]),
    ],
)
def test_what_groupbytrace_evicts_is_lost_unless_it_passes_that_on(check, files, said):
    evicted = ("processor_groupbytrace_traces_evicted", "", 7)
    assert check(*files, scrape(*exporter(93), evicted)).said == said


@pytest.mark.parametrize(
    ("way", "n_queued", "held"),
    [("filter", 0, "0"), ("filter", 2, "2"), ("filter batch", 0, "?"), ("filter batch", 2, "≥2")],
)
def test_a_holder_without_a_count_leaves_open_what_is_held(check, way, n_queued, held):
    got = check(config(f"otlp > {way} > out"), scrape(*exporter(60, queued=n_queued)))
    assert got.row().split()[2] == held


@pytest.mark.parametrize(
    ("n_sent", "n_queued", "status"), [(8999, 0, 3), (9000, 0, 0), (8999, 1, 0)]
)
def test_much_that_nothing_holds_is_in_doubt(check, n_sent, n_queued, status):
    assert (
        check(PLAIN, scrape(*exporter(n_sent, queued=n_queued), accepted=10_000)).status == status
    )


def test_a_tail_samplers_counters_get_its_name(check):
    names = {"new_trace_id_received": 83, "sampling_trace_dropped_too_early": 73}
    counts = [(f"processor_tail_sampling_{name}", "", n) for name, n in names.items()]
    one = check(config("otlp > tail_sampling/a > out"), scrape(*counts))
    two = check(
        config("otlp > tail_sampling/a > out", "otlp > tail_sampling/b > out/b"), scrape(*counts)
    )
    assert (one.said, one.row()[-2:]) == (["lost 73 evicted at tail_sampling/a"], "73")
    assert two.row().endswith(" ≤73")


def test_the_logs_of_one_process_or_of_a_restart_are_one_log(check):
    counts, first = scrape(*exporter(80, unsent=20)), [start(), dropped(10)]
    for rest in ([dropped(10, second=2)], [*first, dropped(10, second=2)]):
        assert check(log(*rest), log(*first), counts).said == ["lost 20 permanent at otlp_grpc"]
    restarted = check(
        PLAIN, log(start(80, instance="two")), log(start()), scrape(*exporter(9, queued=2))
    )
    assert restarted.said == ["doubtful 91 crash at otlp_grpc"]


def test_a_panic_ends_a_process_unless_it_goes_on(check):
    panicked = log(start()) + "panic: runtime error\n"
    assert check(PLAIN, panicked, scrape(*exporter(100))).said == ["doubtful ≥0 panic at otlp_grpc"]
    assert check(PLAIN, panicked + log(stopping(), stopped()), scrape(*exporter(100))).said == []


def test_a_filter_drops_on_purpose_and_its_counter_is_shared(check):
    filtered = ("processor_filter_spans_filtered", "filter", 30)
    alone = check(config("otlp > filter > out"), scrape(*exporter(65), filtered))
    assert (alone.status, alone.row()) == (0, "100 65 5 0 30 0")
    both = config("otlp > filter > out/a", "otlp > filter > out/b")
    counts = *exporter(85, name="out/a"), *exporter(85, name="out/b"), filtered
    assert check(both, scrape(*counts)).row(1) == "100 85 0 0 ≤30 0"


def test_counts_follow_a_connector_and_name_a_shared_exporter(check):
    ways = "otlp > filter > forward", "forward >  > out", "forward >  > out"
    got = check(
        config(*ways), scrape(*exporter(130), ("processor_filter_spans_filtered", "filter", 30))
    )
    assert [got.row(0), got.row(1)] == ["100 70 0 0 30 0", "70 130 10 0 0 0"]
    assert [row["shared_with"] for row in got.document["pipelines"]] == [
        [],
        ["traces/2"],
        ["traces/1"],
    ]


@pytest.mark.parametrize(
    ("settings", "n_decided", "said"),
    [
        ({}, 10, "lost 73"),
        ({}, 11, "doubtful ≤73"),
        ({"decision_wait_after_root_received": "1s"}, 10, "doubtful ≤73"),
    ],
)
def test_evictions_are_lost_unless_they_may_have_been_decided(check, settings, n_decided, said):
    names = (
        "new_trace_id_received",
        "global_count_traces_sampled",
        "sampling_trace_dropped_too_early",
    )
    counts = [
        (f"processor_tail_sampling_{name}", "tail_sampling", n)
        for name, n in zip(names, (83, n_decided, 73), strict=True)
    ]
    got = check(
        config("otlp > tail_sampling > out", tail_sampling=settings), scrape(*exporter(10), *counts)
    )
    assert got.said == [f"{said} evicted at tail_sampling"]


@pytest.mark.parametrize(("n_queued", "said"), [(0, "lost 60"), (1, "doubtful ≥0")])
def test_what_a_full_disk_skips_has_a_number_once_the_queue_is_empty(check, n_queued, said):
    error = message("Error deleting item from queue", 1, "out", error=NO_SPACE)
    got = check(
        config("otlp >  > out", out=STORED),
        log(start(), error),
        scrape(*exporter(40, queued=n_queued)),
    )
    assert got.said == [f"{said} skipped at otlp_grpc"]
    assert any("otlp_grpc" in gap["message"] for gap in got.document["not_shown"])


def test_a_branch_delivers_what_another_refuses(check):
    own = config("otlp >  > out/a out/b")
    refusing = exporter(100, unqueued=230, name="out/b")
    got = check(own, scrape(*exporter(330, name="out/a"), *refusing, refused=230))
    assert (got.status, got.said[1]) == (0, "duplicated 230 resent at otlp_grpc/a")
    ahead = check(own, scrape(*exporter(105, name="out/a"), *exporter(100, name="out/b")))
    assert ahead.said == []


@pytest.mark.parametrize(
    ("lines", "n_before", "n_now", "cause"),
    [
        ((), 10, 20, ""),
        ((), 10, 21, "behind"),
        ((), 500, 500, ""),
        ((), 501, 501, "behind"),
        ((retried(49),), 5, 5, ""),
        ((retried(51),), 5, 5, "retrying"),
    ],
)
def test_a_queue_is_named_only_with_a_sign_of_trouble(check, lines, n_before, n_now, cause):
    scrapes = scrape(*exporter(50, queued=n_now)), scrape(*exporter(40, queued=n_before), uptime=30)
    got = check(PLAIN, log(start(), *lines), *scrapes)
    assert (got.status, got.said) == (0, [f"held 50 {cause} at otlp_grpc"] if cause else [])


def test_a_kill_puts_only_memory_in_doubt(check):
    passed = ("processor_batch_batch_send_size_sum", "batch", 70)
    scrapes = (
        scrape(*exporter(50, queued=2), passed),
        scrape(*exporter(20), accepted=0, instance="two"),
    )
    again = start(80, instance="two")
    killed = check(BATCHED, log(start(), again), *scrapes)
    assert (killed.status, killed.row()) == (3, "≥100 ≥70 0 0 0 ?")
    assert killed.said == ["doubtful 30 crash at batch", "doubtful 20 crash at otlp_grpc"]
    stored = config("otlp > batch > out", out=STORED)
    assert check(stored, log(start(), stopping(), again), *scrapes).said == [
        "doubtful 30 hang at batch"
    ]
    assert check(config("otlp >  > out", out=STORED), log(start(), again), *scrapes).status == 0
    assert check(BATCHED, log(start(), stopping(), stopped(), again), *scrapes).status == 0
    assert check(BATCHED, *scrapes).status == 3


def test_replicas_in_one_log_are_no_restart(check):
    lines = log(start(), start(1, instance="two"))  # the first is scraped after that
    got = check(PLAIN, lines, scrape(*exporter(90)), scrape(*exporter(95), instance="two"))
    assert (got.status, got.row()) == (0, "200 185 15 0 0 0")


def test_what_was_not_seen_does_not_pass(check):
    healthy = scrape(*exporter(100))
    assert check(healthy).status == 0
    assert check(log(start(), stopping(), stopped())).status == 3
    assert check(healthy[: healthy.index("otelcol_receiver")]).status == 3
    assert check(config("otlp >  > out/other"), healthy).status == 3
    assert check(healthy, log(start(), dropped(5))[:-20]).status == 3
    broken = check(PLAIN.replace('"otlp_grpc": {', '"other": {'), scrape(*exporter(90, unsent=10)))
    assert broken.status == 1
    assert broken.document["not_shown"][0]["uncertain"]


@pytest.mark.integration
@pytest.mark.skipif(not RECORDINGS.is_dir(), reason="needs the recordings of a real Collector")
@pytest.mark.parametrize(
    ("folder", "row"),
    [
        ("01", "91 40 0 0 0 51"),
        ("03", "210 168 0 0 0 42"),
        ("04", "1800 ≤1740 0 0 0 ≥60"),
        ("06", "200 0 0 0 0 200"),
        ("09", "95 94 0 0 0 1"),
        ("12", "200 30 0 0 0 170"),
        ("16", "300 200 0 0 100 0"),
        ("18", "1200 0 1200 0 0 0"),
        ("24", "143 143 0 260 0 0"),
    ],
)
def test_the_balance_of_a_real_collector_is_what_its_backend_counted(capsys, folder, row):
    assert check_paths(capsys, RECORDINGS / folder).row() == row
