"""Signs of a loss outside the exporters' counters, and of a Collector that did not start."""

from __future__ import annotations

import json

import pytest
from tests.support.collector_balance import check_contents
from tests.support.collector_telemetry import config, exporter, log, message, scrape, start

STORED = config("otlp >  > out", out={"sending_queue": {"storage": "file_storage"}})
HEALTHY = scrape(*exporter(100))
REFUSED = (
    "Error: failed to get config: cannot unmarshal the configuration: "
    "decoding failed due to the following error(s):\n\n'service' has invalid keys: colour\n"
)


@pytest.fixture
def check(tmp_path, capsys):
    return lambda *contents: check_contents(tmp_path, capsys, *contents)


@pytest.mark.parametrize(
    ("text", "fields", "said"),
    [
        ("Failed getting metadata, starting with new ones", {}, "lost ≥0 abandoned"),
        ("Failed getting read/write index, starting with new ones", {}, "lost ≥0 abandoned"),
        (
            "Errors occurred while moving items for dispatching back to queue",
            {"numberOfItems": 5, "errorCount": 3},
            "lost 6 unrestored",
        ),
        ("Failed unmarshalling item", {"level": "warn"}, "lost 2 unrestored"),
        ("Failed retrieving items left by consumers", {"level": "warn"}, "lost ≥2 unrestored"),
        ("Failed retrieving item", {"level": "warn"}, "doubtful ≥0 unfetched"),
        ("Failed to dispatch item", {"level": "debug"}, "doubtful ≥0 unfetched"),
    ],
)
def test_a_stored_queue_loses_requests(check, text, fields, said):
    lines = log(start(), *[message(text, name="out", **fields)] * 2)
    for got in (check(STORED, lines, HEALTHY), check(lines)):
        assert got.said == [f"{said} at otlp_grpc"]
        assert got.document["entries"][0]["unit"] == "request"


def test_a_stored_queue_that_restores_its_requests_passes(check):
    moved = message("Moved items for dispatching back to queue", name="out", level="info")
    assert check(STORED, log(start(), moved), HEALTHY).status == 0


@pytest.mark.parametrize(("n_large", "status", "row"), [(40, 1, "0 0 0 40"), (0, 0, "40 0 0 0")])
def test_traces_that_are_too_large_are_lost_and_not_held(check, n_large, status, row):
    counts = {
        "new_trace_id_received": 100,
        "global_count_traces_sampled": 60,
        "traces_dropped_too_large": n_large,
    }
    own = ((f"processor_tail_sampling_{name}", "", n) for name, n in counts.items())
    got = check(config("otlp > tail_sampling > out"), scrape(*exporter(60), *own))
    assert (got.status, got.row()) == (status, f"100 60 {row}")


@pytest.mark.parametrize(
    ("text", "name", "role", "level", "status"),
    [
        ("Failed to append trace to tail storage", "tail_sampling", "processor", "error", 3),
        ("A new error", "out", "exporter", "error", 3),
        ("A new error", "file_storage", "extension", "error", 3),
        ("A new error", "health_check", "extension", "error", 0),
        ("Error scraping metrics", "otlp", "receiver", "error", 0),
        ("Database corruption detected, recreating", "file_storage", "extension", "warn", 3),
        ("Dropping what has no key", "out", "exporter", "warn", 3),
        ("This key is deprecated, and will be dropped", "out", "exporter", "warn", 0),
        ("A new warning", "out", "exporter", "warn", 0),
    ],
)
def test_an_unknown_message_does_not_pass_if_it_may_mean_a_loss(
    check, text, name, role, level, status
):
    got = check(STORED, log(start(), message(text, 1, name, role, level)), HEALTHY)
    assert (got.status, text in got.document["summary"]) == (status, status == 3)


def test_another_programs_error_is_no_sign(check):
    foreign = json.dumps({"level": "error", "msg": "Failed to sync", "kind": "Pod"})
    assert check(f"{log(start())}{foreign}\nError: failed to get config\n", HEALTHY).status == 0


@pytest.mark.parametrize(("n_out", "second", "status"), [(100, 1, 0), (99, 1, 3), (100, 70, 3)])
def test_a_processors_counters_can_clear_its_error(check, n_out, second, status):
    own = ("processor_incoming_items", "a", 100), ("processor_outgoing_items", "a", n_out)
    lines = log(start(), message("A new error", second, "a", "processor"))
    assert check(lines, scrape(*exporter(n_out), *own)).status == status


@pytest.mark.parametrize(
    ("metric", "n", "status"),
    [
        ("kafka_receiver_records_dropped", 3, 3),
        ("kafka_receiver_records_dropped", 0, 0),
        ("exporter_prometheusremotewrite_wal_send_failed_samples", 3, 3),
        ("processor_tail_sampling_sampling_policy_evaluation_error", 3, 3),
        ("processor_adaptive_tail_sampling_traces_dropped", 3, 0),
        ("otelsvc_k8s_ip_lookup_miss", 3, 0),
    ],
)
def test_another_counter_of_discarded_data_does_not_pass(check, metric, n, status):
    got = check(scrape(*exporter(100), (metric, "a", n)))
    assert (got.status, metric in got.document["summary"]) == (status, status == 3)


@pytest.mark.parametrize(
    "wrap",
    [
        lambda line: line,
        lambda line: f"otel-1  | {line}",
        lambda line: f"Jan 01 00:00:09 host otelcol[7]: {line}",
        lambda line: json.dumps({"log": f"{line}\n"}),
        lambda line: line.replace(
            "Error:", "2027/01/01 00:00:00 collector server run finished with error:"
        ),
    ],
)
def test_a_collector_that_did_not_start_leads_the_report(check, wrap):
    lines = "".join(f"{wrap(line)}\n" for line in REFUSED.splitlines())
    for got in (check(lines), check(STORED, lines), check(STORED, log(start()) + lines, HEALTHY)):
        summary = got.document["summary"]
        assert (got.status, summary[:27]) == (3, "the Collector did not start")
        assert summary.endswith("error(s): 'service' has invalid keys: colour")


def test_a_later_start_settles_a_failed_one(check):
    assert check(STORED, REFUSED + log(start()), HEALTHY).status == 0
    unclean = "Error: failed to shutdown service after error: no flush\n"
    assert check(STORED, unclean + log(start()), HEALTHY).status == 3


@pytest.mark.parametrize("lines", [REFUSED, ""])
def test_a_log_does_not_hide_why_the_configuration_may_not_start(check, lines):
    old = config("otlp >  > out", telemetry={"metrics": {"address": "localhost:8888"}})
    gaps = check(old, lines).document["not_shown"]
    assert any("address" in gap["message"] and "readers" in gap["help"] for gap in gaps)
