"""Where a Collector's data went: each rule of the balance, on both sides of its boundary."""

from __future__ import annotations

import json
from itertools import combinations
from pathlib import Path

import pytest
from tests.support.collector_telemetry import (
    config,
    count_receiver,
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

from spanproof.cli import main

pytestmark = pytest.mark.every_case

PLAIN, BATCHED = config("otlp >  > out"), config("otlp > batch > out")
STORED = {"sending_queue": {"storage": "file_storage"}}
NO_QUEUE = {"sending_queue": {"enabled": False}}
SHUT_DOWN = "interrupted due to shutdown: rpc error"
GAVE_UP = "no more retries left: rpc error"
PERMANENT = "not retryable error: Permanent error: no"
NO_RETRIES = "ConsumeLogs() failed. Enable retry_on_failure to slow down reading logs"
OF_METRICS = {"otelcol.signal": "metrics"}
NO_SPACE = "write queue/a: no space left on device"
_SIGNS = {"exactly": "", "at_least": "≥", "at_most": "≤"}
RECORDINGS = Path(__file__).parents[4] / "shared/data/field/collector-real"


@pytest.fixture
def check(tmp_path, capsys):
    def run(*contents):
        paths = [tmp_path / str(number) for number in range(len(contents))]
        for path, text in zip(paths, contents, strict=True):
            path.write_text(text)
        status = main(["check", *map(str, paths), "--format", "json"])
        return Answer(status, json.loads(capsys.readouterr().out))

    return run


class Answer:
    """`said` has each entry as "fate count cause at component by holders"."""

    def __init__(self, status, document):
        self.status, self.document = status, document
        self.said = [
            f"{one['fate']} {_spell([one])} {one['cause']} at {one['component']}"
            + "".join(f" by {holder}" for holder in one["lost_by"])
            for one in document["entries"]
        ]

    def row(self, number=0):
        row = self.document["pipelines"][number]
        columns = ("accepted", "delivered", "held", "refused", "dropped", "lost")
        return " ".join(_spell(row[column]) for column in columns)


def _spell(cell):
    if cell is None:
        return "?"
    return "+".join(f"{_SIGNS[one['bound']]}{one['count']}" for one in cell) or "0"


def test_data_in_flight_is_held_and_no_loss(check):
    got = check(BATCHED, log(start()), scrape(*exporter(60, queued=3)))
    assert (got.status, got.said, got.row()) == (0, [], "100 60 40 0 0 0")


def test_counters_that_were_read_at_different_moments_are_no_loss(check):
    for sent in (90, 110):
        got = check(PLAIN, log(start()), scrape(*exporter(sent)))
        assert (got.status, got.said) == (0, [])


def test_rejecting_is_a_loss_only_behind_a_buffer(check):
    full = exporter(70, unqueued=30)
    lost = check(BATCHED, log(start(), rejected(30), unsent()), scrape(*full))
    refused = check(PLAIN, log(start(), rejected(30)), scrape(*full, accepted=70, refused=30))
    assert (lost.status, lost.said) == (1, ["lost 30 queue_full at otlp_grpc by batch"])
    assert (refused.status, refused.said) == (0, ["refused 30 queue_full at otlp_grpc"])
    assert (lost.row(), refused.row()) == ("100 70 0 0 0 30", "70 70 0 30 0 0")
    assert "sending_queue.batch" in lost.document["entries"][0]["help"]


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


@pytest.mark.parametrize(
    ("seconds", "count"),
    [(range(9), "18"), (range(10), "≥20"), (range(0, 20, 2), "20")],
)
def test_ten_messages_in_ten_seconds_give_a_lower_bound(check, seconds, count):
    lines = log(start(), *(partial(2, second) for second in seconds))
    assert check(lines).said == [f"lost {count} partial at otlp_grpc"]


def test_a_log_that_is_not_sampled_or_has_no_start(check):
    lines = [partial(2, second) for second in range(10)]
    unsampled = config("otlp >  > out", telemetry={"logs": {"sampling": {"enabled": False}}})
    assert check(unsampled, log(start(), *lines)).said == ["lost 20 partial at otlp_grpc"]
    assert check(log(*lines[:2])).said == ["lost ≥4 partial at otlp_grpc"]


def test_a_partial_success_is_not_delivered_unless_it_only_warns(check):
    assert check(PLAIN, log(start(), partial(6)), scrape(*exporter(100))).row() == "100 94 0 0 0 6"
    assert check(PLAIN, log(start(), partial(0)), scrape(*exporter(100))).status == 0


def test_the_counter_completes_a_sampled_log(check):
    lines = log(start(), *(dropped(2, GAVE_UP, second) for second in range(10)))
    got = check(PLAIN, lines, scrape(*exporter(50, unsent=50)))
    assert got.said == ["lost 50 retry_exhausted at otlp_grpc"]


def test_what_the_log_adds_after_the_scrape_stays_out_of_its_balance(check):
    lines = log(start(), dropped(20, second=59), dropped(5, second=61))
    got = check(PLAIN, lines, scrape(*exporter(70, unsent=20)))
    assert (got.said, got.row()) == (["lost 25 permanent at otlp_grpc"], "100 70 10 0 0 20")
    assert _spell(got.document["pipelines"][0]["lost_later"]) == "5"


def test_two_causes_share_one_counter(check):
    lines = log(start(), dropped(20), dropped(10, GAVE_UP))
    known = ["lost 20 permanent at otlp_grpc", "lost 10 retry_exhausted at otlp_grpc"]
    assert check(PLAIN, lines, scrape(*exporter(70, unsent=30))).said == known
    more = check(PLAIN, lines, scrape(*exporter(65, unsent=35)))
    assert more.said == [*known, "lost 5 send_failed at otlp_grpc"]


@pytest.mark.parametrize(
    ("error", "cause"),
    [
        (
            "no more retries left: rpc error: data refused due to high memory usage",
            "retry_exhausted",
        ),
        ("not retryable error: Permanent error: HTTP Status Code 413", "oversized"),
        ("not retryable error: received message larger than max", "oversized"),
        ("backoff: permanent error (last error: http status 400)", "permanent"),
        ("backoff: maximum elapsed time exceeded (last error: dial tcp)", "retry_exhausted"),
        ("rpc error: code = Unavailable desc = sending queue is full", "not_retried"),
    ],
)
def test_the_cause_is_the_outermost_error(check, error, cause):
    assert check(log(start(), dropped(1, error))).said == [f"lost 1 {cause} at otlp_grpc"]


@pytest.mark.parametrize(("enabled", "cause"), [(False, "not_retried"), (True, "send_failed")])
def test_only_the_configuration_says_that_retries_are_off(check, enabled, cause):
    own = config("otlp >  > out", out={"retry_on_failure": {"enabled": enabled}})
    got = check(own, log(start(), dropped(1, "context deadline exceeded")))
    assert got.said == [f"lost 1 {cause} at otlp_grpc"]


def test_a_sampled_log_may_hide_an_outage_behind_its_first_cause(check):
    lines, counts = [dropped(2, second=n) for n in range(10)], scrape(*exporter(50, unsent=50))
    endless = config("otlp >  > out", out={"retry_on_failure": {"max_elapsed_time": 0}})
    one_cause = ["lost 50 permanent at otlp_grpc"]
    assert check(PLAIN, log(start(), *lines), counts).said == one_cause
    assert check(endless, log(start(), *lines, retried(11)), counts).said == one_cause
    got = check(PLAIN, log(start(), *lines, retried(11)), counts)
    assert got.said == ["lost 30 send_failed at otlp_grpc", "lost ≥20 permanent at otlp_grpc"]
    assert "max_elapsed_time: 0" in got.document["entries"][0]["help"]
    assert got.document["summary"].count("50") == got.document["summary"].count("otlp_grpc") == 1


def test_a_full_disk_of_the_file_exporter_is_no_queues(check):
    failed = rejected(30, "write out.json: no space left on device", name="file")
    counts = exporter(70, unsent=30, capacity=0, name="file")
    own = config("otlp > batch > file", file={"path": "out.json"})
    lost = check(own, log(start(), failed, unsent(NO_SPACE)), scrape(*counts))
    assert (lost.said, lost.row()) == (["lost 30 unwritable at file by batch"], "100 70 0 0 0 30")
    refused = check(log(start(), failed), scrape(*counts, accepted=70, refused=30))
    assert refused.said == ["refused 30 unwritable at file"]
    assert check(log(start(), rejected(30, NO_SPACE))).said == ["refused 30 disk_full at otlp_grpc"]


@pytest.mark.parametrize(
    ("statuses", "cause"),
    [
        (["429 Too Many Requests", "503 Service Unavailable"], "throttled"),
        (["413 Request Entity Too Large"], "oversized"),
        (["400 Bad Request"], "permanent"),
        (["429 Too Many Requests", "400 Bad Request"], "permanent"),
    ],
)
def test_remote_write_logs_its_status_in_another_message(check, statuses, cause):
    text = "failed to send WriteRequest to remote endpoint"
    answers = (message(text, 1, "out", status=status) for status in statuses)
    got = check(log(start(), *answers, dropped(5, "backoff: permanent error")))
    assert got.said == [f"lost 5 {cause} at otlp_grpc"]
    assert statuses[0] in got.document["entries"][0]["evidence"][1]


@pytest.mark.parametrize(("n_failed", "status", "delivered"), [(0, 0, "100"), (4, 3, "≤100")])
def test_metrics_that_remote_write_could_not_translate(check, n_failed, status, delivered):
    failed = ("exporter_prometheusremotewrite_failed_translations", "out", n_failed)
    counts = scrape(*exporter(100), failed).replace("spans", "metric_points")
    got = check(counts.replace("traces", "metrics"))
    assert (got.status, got.row().split()[1]) == (status, delivered)


def test_wait_for_result_is_told_from_two_kinds_of_failure_without_a_configuration(check):
    batched = ("processor_batch_batch_send_size_sum", "batch", 40)
    counts = *exporter(40, unsent=30, unqueued=30), batched
    assert check(scrape(*counts, accepted=70)).row() == "70 40 ? 0 0 30"
    assert check(scrape(*counts, accepted=100)).row() == "100 40 ? 0 0 60"
    cancelled = "request is cancelled or timed out: context canceled"
    waits = check(log(start(), dropped(30, cancelled), rejected(30, cancelled)))
    blocks = check(log(start(), dropped(30, GAVE_UP), rejected(30, "context canceled")))
    assert (waits.status, blocks.status) == (3, 1)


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
    ("error", "setting"),
    [
        ("tls: first record does not look like a TLS handshake", "tls.insecure"),
        ('Post "https://a": http: server gave HTTP response to HTTPS client', "http://"),
        ('Post "https://a": tls: first record does not look like a TLS handshake', "http://"),
        ("x509: certificate signed by unknown authority", "tls.ca_file"),
        ("dial tcp: lookup a: no such host", "endpoint"),
        ("code = DeadlineExceeded", "timeout"),
        ("dial tcp: connection refused", "max_elapsed_time"),
    ],
)
def test_the_help_begins_with_what_the_error_names(check, error, setting):
    got = check(PLAIN, log(start(), dropped(5, f"{GAVE_UP}: {error}"))).document
    assert setting in got["entries"][0]["help"].partition(";")[0]
    is_doubted = any("timeout" in gap["message"] for gap in got["not_shown"])
    assert is_doubted == (setting == "timeout")


@pytest.mark.parametrize(("most", "verb"), [(3 << 20, "lower"), (4 << 20, "set")])
def test_a_size_that_is_set_is_not_advised(check, most, verb):
    queue = {"sending_queue": {"batch": {"sizer": "bytes", "max_size": most}}}
    too_large = dropped(5, "not retryable error: message larger than max")
    got = check(config("otlp >  > out", out=queue), log(start(), too_large))
    assert got.document["entries"][0]["help"].split()[0] == verb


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


@pytest.mark.parametrize(("n", "said"), [(0, []), (1, ["lost 1 permanent at otlp_grpc"])])
def test_an_empty_request_is_no_loss(check, n, said):
    assert check(PLAIN, log(start(), dropped(n))).said == said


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


def test_evidence_of_a_queue_outweighs_the_configuration(check):
    got = check(config("otlp >  > out", out=NO_QUEUE), log(start(), dropped(10)))
    assert got.said == ["lost 10 permanent at otlp_grpc"]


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


@pytest.mark.parametrize(("version", "needs"), [("0.165.0", False), ("0.120.0", True)])
def test_the_logs_version_selects_the_advice(check, version, needs):
    got = check(BATCHED, log(start(version=version), rejected(30), unsent()))
    assert ("v0.138.0" in got.document["entries"][0]["help"]) == needs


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
    status = main(["check", str(RECORDINGS / folder), "--format", "json"])
    assert Answer(status, json.loads(capsys.readouterr().out)).row() == row
