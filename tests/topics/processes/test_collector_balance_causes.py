"""The number, the cause and the help of a Collector's loss, from a sampled log and counters."""

from __future__ import annotations

import pytest
from tests.support.collector_balance import check_contents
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
    unsent,
)

PLAIN, BATCHED = config("otlp >  > out"), config("otlp > batch > out")
GAVE_UP = "no more retries left: rpc error"
NO_SPACE = "write queue/a: no space left on device"


@pytest.fixture
def check(tmp_path, capsys):
    return lambda *contents: check_contents(tmp_path, capsys, *contents)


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


def test_the_counter_completes_a_sampled_log(check):
    lines = log(start(), *(dropped(2, GAVE_UP, second) for second in range(10)))
    got = check(PLAIN, lines, scrape(*exporter(50, unsent=50)))
    assert got.said == ["lost 50 retry_exhausted at otlp_grpc"]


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


@pytest.mark.integration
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


@pytest.mark.parametrize(("n", "said"), [(0, []), (1, ["lost 1 permanent at otlp_grpc"])])
def test_an_empty_request_is_no_loss(check, n, said):
    assert check(PLAIN, log(start(), dropped(n))).said == said


@pytest.mark.parametrize(("version", "needs"), [("0.165.0", False), ("0.120.0", True)])
def test_the_logs_version_selects_the_advice(check, version, needs):
    got = check(BATCHED, log(start(version=version), rejected(30), unsent()))
    assert ("v0.138.0" in got.document["entries"][0]["help"]) == needs
