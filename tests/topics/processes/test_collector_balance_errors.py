"""Where an error in a Collector ends: as a loss in a buffer, or as a refusal to the sender."""

from __future__ import annotations

import json

import pytest
from tests.support.collector_balance import check_contents
from tests.support.collector_telemetry import (
    config,
    count_receiver,
    dropped,
    exporter,
    log,
    message,
    rejected,
    scrape,
    start,
    stopped,
    stopping,
    unsent,
)

PLAIN, BATCHED = config("otlp >  > out"), config("otlp > batch > out")
STORED = {"sending_queue": {"storage": "file_storage"}}
NO_QUEUE = {"sending_queue": {"enabled": False}}
SHUT_DOWN = "interrupted due to shutdown: rpc error"
GAVE_UP = "no more retries left: rpc error"
PERMANENT = "not retryable error: Permanent error: no"
NO_RETRIES = "ConsumeLogs() failed. Enable retry_on_failure to slow down reading logs"
OF_METRICS = {"otelcol.signal": "metrics"}


@pytest.fixture
def check(tmp_path, capsys):
    return lambda *contents: check_contents(tmp_path, capsys, *contents)


def test_rejecting_is_a_loss_only_behind_a_buffer(check):
    full = exporter(70, unqueued=30)
    lost = check(BATCHED, log(start(), rejected(30), unsent()), scrape(*full))
    refused = check(PLAIN, log(start(), rejected(30)), scrape(*full, accepted=70, refused=30))
    assert (lost.status, lost.said) == (1, ["lost 30 queue_full at otlp_grpc by batch"])
    assert (refused.status, refused.said) == (0, ["refused 30 queue_full at otlp_grpc"])
    assert (lost.row(), refused.row()) == ("100 70 0 0 0 30", "70 70 0 30 0 0")
    assert "sending_queue.batch" in lost.document["entries"][0]["help"]


def test_a_log_without_a_buffers_report_shows_only_a_refusal(check):
    got = check(log(start(), rejected(30)))
    assert (got.status, got.said) == (3, ["refused 30 queue_full at otlp_grpc"])


def test_an_error_that_can_reach_a_buffer_and_a_client_is_divided(check):
    both, full = config("otlp > batch > out", "otlp >  > out"), exporter(70, unqueued=30)
    lines = start(), rejected(10), rejected(10), rejected(10)
    assert check(both, scrape(*full)).said == ["lost 30 queue_full at otlp_grpc by batch"]
    assert check(both, scrape(*full, refused=20)).status == 3
    assert check(both, log(*lines), scrape(*full, refused=30)).status == 0
    assert check(both, log(*lines[1:]), scrape(*full, refused=20)).status == 3  # no warnings?
    each = check(both, log(*lines, *[unsent()] * 3), scrape(*full, refused=20))
    assert each.said[0] == "lost ≥10 queue_full at otlp_grpc by batch"
    reported = check(both, log(*lines, unsent()), scrape(*full, refused=20))
    assert reported.said[0] == "lost ≥10 queue_full at otlp_grpc by batch"


@pytest.mark.parametrize(
    ("settings", "said"), [({}, ["lost 21 shutdown at otlp_grpc"]), (STORED, [])]
)
def test_dropping_at_a_shutdown_is_no_loss_with_storage(check, settings, said):
    lines = log(start(), stopping(), dropped(21, SHUT_DOWN, 70), stopped())
    assert check(config("otlp >  > out", out=settings), lines).said == said


def test_the_log_alone_shows_whether_a_queue_is_stored(check):
    stored = message("Initializing new persistent queue", 0, "out", level="info")
    ending = stopping(), dropped(21, SHUT_DOWN, 70), stopped()
    assert check(log(start(), *ending)).status == 1
    assert check(log(start(), stored, *ending)).said == []
    assert check(log(*ending)).said == ["doubtful ≥21 shutdown at otlp_grpc"]


def test_wait_for_result_counts_one_failure_twice_and_loses_nothing(check):
    waits = config("otlp >  > out", out={"sending_queue": {"wait_for_result": True}})
    lines = log(start(), dropped(30, GAVE_UP), rejected(30, GAVE_UP))
    counts = scrape(*exporter(100, unsent=30, unqueued=30), refused=30)
    for files in ((waits, lines, counts), (lines, counts), (counts,)):
        (entry,) = check(*files).document["entries"]
        assert (entry["fate"], entry["count"]) == ("refused", 30)


def test_wait_for_result_is_told_from_two_kinds_of_failure_without_a_configuration(check):
    batched = ("processor_batch_batch_send_size_sum", "batch", 40)
    counts = *exporter(40, unsent=30, unqueued=30), batched
    assert check(scrape(*counts, accepted=70)).row() == "70 40 ? 0 0 30"
    assert check(scrape(*counts, accepted=100)).row() == "100 40 ? 0 0 60"
    cancelled = "request is cancelled or timed out: context canceled"
    waits = check(log(start(), dropped(30, cancelled), rejected(30, cancelled)))
    blocks = check(log(start(), dropped(30, GAVE_UP), rejected(30, "context canceled")))
    assert (waits.status, blocks.status) == (3, 1)


def test_a_limiter_loses_data_only_behind_a_buffer(check):
    limited = ("processor_memory_limiter_refused_spans", "memory_limiter", 40)
    after = check(config("otlp > batch memory_limiter > out"), scrape(*exporter(60), limited))
    before = check(
        config("otlp > memory_limiter batch > out"), scrape(*exporter(100), limited, refused=40)
    )
    assert (after.said, after.row()) == (
        ["lost 40 limiter at memory_limiter by batch"],
        "100 60 0 0 0 40",
    )
    assert (before.said, before.row()) == (
        ["refused 40 limiter at memory_limiter"],
        "100 100 0 40 0 0",
    )


def test_a_processor_that_fails_needs_its_error_and_the_buffers(check):
    own = config("otlp > batch transform > out")
    passed = [
        (f"processor_{way}_items", "transform", n)
        for way, n in (("incoming", 100), ("outgoing", 60))
    ]
    error = message("failed processing traces", 1, "transform", "processor", error="no key")
    counts = scrape(*exporter(60), *passed)
    assert check(own, log(start(), error, unsent("no key")), counts).said == [
        "lost 40 other at transform by batch"
    ]
    assert check(own, counts).said == ["doubtful ≤40 other at transform by batch"]
    in_flight = [(metric, name, max(n, 90)) for metric, name, n in passed]
    assert check(own, log(start(), error), scrape(*exporter(60), *in_flight)).said == []
    assert check(own, log(start(), unsent("no key"))).said == ["lost ≥0 other at batch"]


def test_a_loss_that_two_components_log_counts_once(check):
    own = config("otlp > queue_batch > out", out=NO_QUEUE)
    error = "not retryable error: Permanent error: no"
    again = dropped(30, error, name="queue_batch", role="processor")
    got = check(
        own, log(start(), rejected(30, error), again), scrape(*exporter(70, unsent=30, capacity=0))
    )
    assert got.said == ["lost 30 permanent at otlp_grpc by queue_batch"]


def test_a_queue_processor_that_waits_for_its_result_loses_nothing(check):
    own = config("otlp > queue_batch > out", out=NO_QUEUE, queue_batch={"wait_for_result": True})
    as_processor = {"name": "queue_batch", "role": "processor"}
    lines = (
        rejected(30, GAVE_UP),
        dropped(30, GAVE_UP, **as_processor),
        rejected(30, GAVE_UP, **as_processor),
    )
    for files in ((own,), ()):
        assert check(*files, log(start(), *lines)).said == [
            "refused 30 retry_exhausted at otlp_grpc"
        ]


def test_an_error_before_the_last_level_of_a_failover_is_no_loss(check):
    levels = {"priority_levels": [["traces/1"], ["traces/2"]], "sending_queue": {"enabled": False}}
    ways = "otlp > batch > failover", "failover >  > out/a", "failover >  > out/b"
    counts = *exporter(0, unsent=100, capacity=0, name="out/a"), *exporter(100, name="out/b")
    got = check(config(*ways, failover=levels, out_a=NO_QUEUE), scrape(*counts))
    assert (got.status, got.said) == (0, ["rerouted 100 send_failed at otlp_grpc/a"])


def test_an_error_of_the_last_level_of_a_failover_goes_on(check):
    levels = {"priority_levels": [["traces/1"], ["traces/2"]], "sending_queue": {"enabled": False}}
    ways = "otlp > batch > failover", "failover >  > out/a", "failover >  > out/b"
    counts = [one for name in "ab" for one in exporter(unsent=100, capacity=0, name=f"out/{name}")]
    got = check(config(*ways, failover=levels, out_a=NO_QUEUE, out_b=NO_QUEUE), scrape(*counts))
    assert got.said[0] == "lost 100 send_failed at otlp_grpc/b by batch"


@pytest.mark.parametrize(
    ("receiver", "said"),
    [
        ("prometheus", "lost 9"),
        ("file_log", "lost 9"),
        ("kafka", "doubtful ≤9"),
        ("zipkin", "refused 9"),
    ],
)
def test_a_refusal_is_a_loss_if_the_receiver_has_nobody_to_tell(check, receiver, said):
    got = check(scrape(*exporter(100), ("receiver_refused_spans", receiver, 9)))
    assert got.said == [f"{said} other at {receiver}"]


def test_a_receiver_reports_the_end_of_its_own_retries(check):
    text, error = "Max elapsed time expired. Dropping data.", "sending queue is full"
    gave_up = message(text, 1, "file_log", "receiver", error=error, dropped_items=10)
    assert check(log(start(), gave_up)).said == ["lost 10 queue_full at file_log"]


def read_failed(text="ConsumeLogs() failed"):
    return message(text, 1, "file_log", "receiver", error="sending queue is full")


def test_a_reader_of_files_without_retries_loses_what_is_rejected(check):
    reads, lines = (
        config("file_log >  > out"),
        (rejected(30), read_failed(NO_RETRIES), read_failed()),
    )
    counts = scrape(*exporter(70, unqueued=30), *count_receiver("file_log", 70, 30), accepted=0)
    for files in ((reads, log(start(), *lines), counts), (log(start(), *lines),), (reads, counts)):
        (entry,) = (got := check(*files)).document["entries"]
        assert (got.status, entry["count"], entry["lost_by"]) == (1, 30, ["file_log"])
        assert "retry_on_failure" in entry["help"]
    assert check(reads, counts).row() == "70 70 0 0 0 30"


def test_a_reader_of_files_with_retries_loses_only_what_it_counts(check):
    reads = config("otlp file_log >  > out", file_log={"retry_on_failure": {"enabled": True}})

    def check_after(n_refused):
        own = count_receiver("file_log", 100 - n_refused, n_refused)
        return check(reads, scrape(*exporter(100 - n_refused, unqueued=300), *own, accepted=0))

    assert (check_after(0).status, check_after(0).row()) == (0, "100 100 0 0 0 0")
    assert (check_after(9).status, check_after(9).row()) == (1, "91 91 0 0 0 9")


def test_a_reader_of_files_loses_its_share_and_a_client_keeps_its_own(check):
    counts = *exporter(170, unqueued=50), *count_receiver("file_log", 70, 30)
    got = check(config("otlp file_log >  > out"), scrape(*counts, refused=20))
    assert got.said[0] == "lost ≥30 queue_full at otlp_grpc by file_log"
    assert got.row().split()[3] == "20"


@pytest.mark.parametrize(
    ("is_reloaded", "said"),
    [
        (False, "lost 30 queue_full at otlp_grpc by batch"),
        (True, "refused 30 queue_full at otlp_grpc"),
    ],
)
def test_the_configuration_does_not_explain_what_came_before_a_reload(check, is_reloaded, said):
    reload = message("Config updated, restart service", 70, level="info")
    ending = [reload, stopping(), stopped(), start(72)] if is_reloaded else []
    assert check(BATCHED, log(start(), rejected(30), *ending)).said == [said]


def test_a_log_that_contradicts_the_configuration_outweighs_it(check):
    ending = stopping(), stopped()
    assert check(PLAIN, log(start(), rejected(30), unsent())).said == [
        "lost 30 queue_full at otlp_grpc by batch"
    ]
    assert check(BATCHED, log(start(), rejected(30), *ending)).said == [
        "refused 30 queue_full at otlp_grpc"
    ]


@pytest.mark.parametrize(("given", "status"), [(PLAIN, 0), (BATCHED, 3)])
def test_a_configuration_that_is_set_aside_prevents_a_pass(check, given, status):
    lines = log(start(), rejected(30), stopping(), stopped())
    counts = scrape(*exporter(70, unqueued=30), accepted=70, refused=30)
    assert check(given, lines, counts).status == status


def test_a_split_request_that_is_rejected_whole_loses_only_the_part_that_failed(check):
    waits = config("otlp > batch > out", out={"sending_queue": {"wait_for_result": True}})
    lines = log(start(), dropped(10), rejected(40, PERMANENT), unsent(PERMANENT))
    got = check(waits, lines, scrape(*exporter(90, unsent=10, unqueued=40)))
    assert got.said == ["lost 10 permanent at otlp_grpc by batch"]


@pytest.mark.parametrize(("connector", "blames_batch"), [("count", True), ("span_metrics", False)])
def test_metrics_that_a_connector_sums_up_begin_there(check, connector, blames_batch):
    document = json.loads(config("otlp > batch > forward", "forward >  > out"))
    pipelines = document["service"]["pipelines"]
    pipelines["metrics"] = pipelines.pop("traces/1")
    derives = json.dumps(document).replace("forward", connector)
    (entry,) = check(derives, log(start(), rejected(3, **OF_METRICS))).document["entries"]
    assert entry["lost_by"] == ["batch" if blames_batch else connector]
    assert ("remove batch" in entry["help"]) == blames_batch


def test_an_error_of_derived_metrics_loses_no_spans(check):
    got = check(log(start(), rejected(3, **OF_METRICS), unsent()))
    assert [(one["fate"], one["count"], one["signal"]) for one in got.document["entries"]] == [
        ("lost", 3, "metrics")
    ]


def test_evidence_of_a_queue_outweighs_the_configuration(check):
    got = check(config("otlp >  > out", out=NO_QUEUE), log(start(), dropped(10)))
    assert got.said == ["lost 10 permanent at otlp_grpc"]
