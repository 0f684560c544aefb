"""Size, time, restarts and classes of errors: each note, its run, and its advice when applied."""

from __future__ import annotations

import itertools
import re
from functools import partial

import pytest
from tests.support.collector_files import answer, config

from spanproof.topics.processes.collector.hazards.hazard import CAUSES

ENDLESS = "retry_on_failure::max_elapsed_time: 0"
SAFE = f"endpoint: a, sending_queue::block_on_overflow: true, {ENDLESS}"
STORAGE = "extensions::file_storage:\nservice::extensions: [file_storage]"
TWO = "resolver::static::hostnames: [a, b]"
WAITS = f"protocol::otlp: {{sending_queue::enabled: false, {ENDLESS}}}"
REMOTE_WRITE = f"prometheusremotewrite: {{remote_write_queue::enabled: false, {ENDLESS}}}"
STORED = "storage: file_storage, queue_size: 9000"


@pytest.fixture
def ask(tmp_path, capsys):
    return partial(answer, tmp_path, capsys)


def tail(settings="", include="a", **others):
    return config(f"filelog: {{include: [{include}], {settings}}}", signal="logs", **others)


def balancer(settings, processors=""):
    return config(processors=processors, exporter=f"load_balancing: {{{settings}}}")


def sampler(policy):
    return config(processors=f"tail_sampling: {{decision_wait: 7s, policies: [type: {policy}]}}")


def notes(got, component):
    """By cause. Those of the receiver otlp are in nearly every file."""
    own = (one for one in got["notes"] if one.get("component") == component)
    return {one["cause"]: one for one in own if not one["message"].startswith("receiver otlp")}


def applied(text, exporter, hint):
    """The file with the settings in the first clause of a help, after any removal of batch."""
    if hint.startswith("remove batch"):
        text, hint = text.replace('["batch"]', "[]"), hint.partition("; ")[2]
    settings = re.split(r"; | \(since | on ", hint.removeprefix("set "))[0].split(" and ")
    pairs = (one.split(": ", 1) for one in settings)
    return text + "".join(f"\nexporters::{exporter}::{k.replace('.', '::')}: {v}" for k, v in pairs)


# cause, component, words, the last events of the run, a file with the note, and a twin without it
CASES = [
    ("shutdown", "batch", "the shutdown waits for batch", "ack.otlp sigterm stopped.otlp",
     config(processors="batch: "), config(processors="batch: ", exporter="otlp: {endpoint: a}")),
    ("deadline", "batch", "duplicates", "refuse.otlp.deadline out.otlp",
     config(processors="batch: "), tail(processors="batch: ")),
    ("deadline", "otlp/a", "otlp/b gets a duplicate", "refuse.otlp.deadline out.otlp/b",
     config(exporter=f"otlp/a: {{{SAFE}}}, otlp/b: {{endpoint: a}}"),
     config(exporter=f"otlp/a: {{{SAFE}}}")),
    ("disk_full", "otlp", "disk is full", "ack.otlp lost.otlp.disk_full",
     config(exporter="otlp: {endpoint: a, sending_queue::storage: file_storage}", more=STORAGE),
     config(exporter="otlp: {endpoint: a}")),
    ("partial", "otlp", "partial success", "lost.otlp.partial ack.otlp",
     config(), config(exporter="zipkin: {endpoint: a}")),
    ("late", "tail_sampling", "decision_wait (7s)", "lost.tail_sampling.late ack.otlp",
     sampler("latency"), sampler("probabilistic")),
    ("start", "filelog", "first start", "lost.filelog.start",
     tail("storage: file_storage", more=STORAGE),
     tail("storage: file_storage, start_at: beginning", more=STORAGE)),
    ("oversized", "filelog", "splits a record above max_log_size (9KiB)", "",
     tail("max_log_size: 9KiB"), config()),
    ("oversized", "otlp", "no send_batch_max_size", "ack.otlp lost.batch.oversized",
     config(processors="batch: "), config()),
    ("oversized", "otlp", "at 512 bytes each", "ack.otlp lost.batch.oversized",
     config(processors="batch: {send_batch_max_size: 8192}"), config()),
    ("oversized", "otlp", "accepts 9 MiB", "refuse.otlp.oversized",
     config("otlp: {protocols::grpc::max_recv_msg_size_mib: 9}"),
     config("otlp: {protocols::grpc::max_recv_msg_size_mib: 4}")),
    ("part", "load_balancing", "top-level", "dup.load_balancing.part ack.otlp",
     balancer(f"{TWO}, retry_on_failure::enabled: true"),
     balancer("resolver::static::hostnames: [a], retry_on_failure::enabled: true")),
    ("part", "load_balancing", "sender's", "out.load_balancing.part refuse.otlp.queue_full",
     balancer(TWO), balancer(TWO, "batch: ")),
    ("part", "kafka", "several messages", "dup.kafka.part out.kafka",
     config(exporter="kafka: {partition_traces_by_id: true}"),
     config(exporter="kafka: {partition_traces_by_id: true}", signal="logs")),
    ("part", "kafka", "several messages", "dup.kafka.part out.kafka",
     config(exporter="kafka: {traces::encoding: jaeger_proto}"), config(exporter="kafka: ")),
    ("stuck", "load_balancing", "has left", "",
     balancer(f"resolver::k8s::service: a, {WAITS}"), balancer(f"{TWO}, {WAITS}")),
    ("statement", "transform", "whole request", "refuse.otlp.statement",
     config(processors="transform: {error_mode: ignore, log_statements: [error_mode: propagate]}"),
     config(processors="transform: {error_mode: ignore, log_statements: [a]}")),
    ("rollout", "load_balancing", "leaves", "lost.load_balancing.rollout",
     balancer("resolver::k8s::service: a"), balancer(TWO)),
    ("stuck", "zipkin", "for ever", "",
     config(exporter=f"zipkin: {{{SAFE}}}"), config(exporter="zipkin: {endpoint: a}")),
    ("throttled", "influxdb", "429", "lost.influxdb.throttled",
     config(exporter="influxdb: "),
     config()),
    ("outage", "elasticsearch", "503", "lost.elasticsearch.outage",
     config(exporter="elasticsearch: {retry::retry_on_status: [429]}"),
     config(exporter="elasticsearch: {retry::retry_on_status: [429, 503]}")),
    ("statement", "transform", "whole request", "lost.batch.statement",
     config(processors="batch: , transform: {error_mode: propagate}"),
     config(processors="batch: , transform: {error_mode: ignore}")),
    ("delta", "prometheusremotewrite", "of receiver statsd", "delta ack.statsd",
     config("statsd: ", "", REMOTE_WRITE, "metrics"),
     config("statsd: ", "deltatocumulative: ", REMOTE_WRITE, "metrics")),
    ("expired", "prometheus", "(5m)", "",
     config(exporter="prometheus: {endpoint: a}", signal="metrics"),
     config("prometheus: ", signal="metrics")),
    ("orphans", "filter", "parent", "",
     config(processors="filter: {traces::span: [a]}"),
     config(processors="filter: {traces::spanevent: [a]}")),
    ("port", "otlp", "HTTP, not gRPC", "",
     config(exporter="otlp: {endpoint: 'a:4318'}"), config(exporter="otlp: {endpoint: 'a:4317'}")),
    ("unit", "batch", "nanoseconds", "",
     config(processors="batch: {timeout: 5}"), config(processors="batch: {timeout: 0}")),
    ("loop", "debug", "reads it again", "",
     tail("exclude: ['**/*.gz']", "/var/log/pods/*/*/*.log", exporter="debug: "),
     tail("exclude: [a]", "/var/log/pods/*/*/*.log", exporter="debug: ")),
]  # fmt: skip


@pytest.mark.integration
@pytest.mark.parametrize("case", CASES, ids=lambda case: f"{case[0]}-{case[1]}")
def test_a_note_has_its_run_and_spares_its_twin(ask, case):
    cause, component, words, end, text, twin = case
    note = notes(got := ask(text), component)[cause]
    assert words in note["message"]
    assert " ".join(note["run"]["trace"]).endswith(end) if end else note["run"] is None
    assert (f"{component}.{cause}" in got["lost"] + got["dropped"]) == (cause == "shutdown")
    assert note["message"] in ask(text, form="text")
    assert cause not in notes(ask(twin), component)


def test_every_cause_has_a_case():
    assert {case[0] for case in CASES} | {"restart"} == set(CAUSES)


def test_a_pass_names_its_notes_in_the_first_line_and_asks_for_no_change(ask):
    text = ask(config().replace("enabled: false", STORED) + STORAGE, form="text")
    causes = ".*a full disk and partial success"
    assert re.fullmatch(f"passed: .*; but see the notes on {causes}", text.splitlines()[0])
    assert "optional: " in text
    assert "help:" not in text


def test_what_is_particular_comes_first(ask):
    text = ask(tail(exporter="otlp: {endpoint: a}"), form="text")
    assert text.index("start_at") < text.index("retries last") < text.index("\nnot checked")


@pytest.mark.parametrize("mode", ["watch", "pull"])
def test_a_watch_misses_events_during_a_restart(ask, mode):
    got = ask(config(f"k8sobjects: {{objects: [mode: {mode}]}}", signal="logs"))
    assert ("k8sobjects.shutdown" in got["lost"]) == (mode == "watch")


def test_that_clients_must_outlast_a_restart_is_a_note(ask):
    got = ask(config())
    assert got["verdict"] == "holds"
    assert "restart" in [one["cause"] for one in got["notes"]]


def test_a_receiver_that_forgets_its_position_fails_the_check(ask):
    retries = "retry_on_failure: {enabled: true, max_elapsed_time: 0}"
    assert ask(tail(retries))["safe"] is False
    assert "filelog.shutdown" in ask(tail(retries))["lost"]
    assert ask(tail(f"{retries}, storage: file_storage", more=STORAGE))["safe"]


@pytest.mark.parametrize("stores", [False, True])
def test_the_charts_preset_can_store_positions(ask, stores):
    preset = f"logsCollection: {{enabled: true, storeCheckpoints: {stores}}}"
    got = ask(f"mode: daemonset\npresets:\n  {preset}")
    assert got["well_formed"]
    assert ("filelog.shutdown" in got["lost"]) != stores
    assert not notes(got, "debug")


LEVELS = itertools.product(
    ["", "retry_on_failure: {enabled: true, max_elapsed_time: 1m},"],
    ["", "sending_queue: ,"],
    ["", "timeout: 5s,"],
    ["", "protocol::otlp::sending_queue::enabled: false"],
)


@pytest.mark.extended
@pytest.mark.parametrize("settings", list(map(" ".join, LEVELS)))
@pytest.mark.parametrize("resolver", [TWO, "resolver::k8s::service: a"])
def test_advice_for_a_balancer_ends_its_losses_and_names_its_cost(ask, resolver, settings):
    text, hints = balancer(f"{resolver}, {settings}", "batch: "), ""
    for cause in ("retry_exhausted", "queue_full"):
        if found := [one for one in ask(text)["findings"] if one["cause"] == cause]:
            text = applied(text, "load_balancing", found[0]["help"])
            hints += found[0]["help"]
            text = "\n".join(dict.fromkeys(text.splitlines()))
    got = ask(text)
    assert {name.partition(".")[2] for name in got["lost"]} <= {"crash", "permanent", "shutdown"}
    assert got["duplicates"] == (resolver != TWO)
    assert ("duplicates" in hints) == got["duplicates"]
    assert "stuck" not in notes(got, "load_balancing")


def test_advice_for_a_balancer_keeps_its_queue_persistent(ask):
    settings = "sending_queue::storage: file_storage, protocol::otlp::sending_queue::enabled: false"
    text = balancer(f"{TWO}, {settings}") + STORAGE
    (loss,) = (one for one in ask(text)["findings"] if one["cause"] == "retry_exhausted")
    assert ask(applied(text, "load_balancing", loss["help"]))["lost"] == [
        "load_balancing.permanent"
    ]


def test_the_advice_ends_a_balancers_duplicates(ask):
    text = balancer(f"{TWO}, retry_on_failure::enabled: true, protocol::otlp::{ENDLESS}")
    got = ask(text)
    assert got["duplicates"]
    hint = notes(got, "load_balancing")["part"]["help"]
    assert ask(applied(text, "load_balancing", hint))["duplicates"] is False


def test_after_the_advice_on_size_only_a_single_record_is_too_large(ask):
    text = config(exporter="kafka: {producer::max_message_bytes: 4000}")
    note = notes(ask(text), "kafka")["oversized"]
    assert "above 4,000 bytes (producer.max_message_bytes)" in note["message"]
    got = ask(applied(text, "kafka", note["help"]))
    assert got["well_formed"]
    assert "a record above 3,000 bytes" in notes(got, "kafka")["oversized"]["message"]


def test_a_batch_in_bytes_does_not_limit_json(ask):
    batch = "sending_queue::batch: {sizer: bytes, max_size: 750000}"
    got = ask(config(exporter=f"kafka: {{traces::encoding: otlp_json, {batch}}}"))
    assert "max_message_bytes" in notes(got, "kafka")["oversized"]["message"]


def test_the_limit_of_a_gateway_is_read(ask, tmp_path):
    (gateway := tmp_path / "b.yaml").write_text(
        config("otlp: {protocols::grpc::max_recv_msg_size_mib: 2}")
    )
    note = notes(ask(config(), "--gateway", str(gateway)), "otlp")["oversized"]
    assert "2 MiB (max_recv_msg_size_mib of receiver gateway:otlp)" in note["message"]


def test_endless_retries_do_not_pass_where_the_exporter_ends_them(ask):
    assert ask(config(exporter=f"opensearch: {{{ENDLESS}}}"))["verdict"] == "unknown"
    assert not ask(config(exporter="opensearch: {retry_on_failure::enabled: false}"))["safe"]
    older = ("--release", "v0.163.0")
    assert ask(config(exporter=REMOTE_WRITE, signal="metrics"), *older)["verdict"] == "unknown"
    text = config(exporter="prometheusremotewrite: ", signal="metrics")
    for cause in ("retry_exhausted", "shutdown"):
        (loss,) = (one for one in ask(text, *older)["findings"] if one["cause"] == cause)
        text = applied(text, "prometheusremotewrite", loss["help"])
    assert ask(text, *older)["verdict"] == "holds"


def test_errors_are_named_or_assumed(ask):
    assert "413 and 500" in ask(config(exporter=f"otlphttp: {{{SAFE}}}"), form="text")
    (assumption,) = ask(config(exporter="googlecloud: "))["assumptions"]
    assert "errors are not known" in assumption["message"]


@pytest.mark.integration
@pytest.mark.parametrize(
    "value", ["'${env:N}'", "0", "-1", "inf", "1e400", "[1]", "{a: b}", "4MiB"]
)
def test_odd_limits_are_not_printed_as_numbers(ask, value):
    receiver = f"otlp: {{protocols::grpc::max_recv_msg_size_mib: {value}}}"
    kafka = f"kafka: {{producer::max_message_bytes: {value}}}"
    otlp = f"otlp: {{endpoint: a, sending_queue::batch: {{sizer: bytes, max_size: {value}}}}}"
    text = ask(
        config(receiver, "batch: {send_batch_max_size: 9000}", f"{kafka}, {otlp}"), form="text"
    )
    assert ("negative batch.max_size" if value == "-1" else "max_message_bytes") in text
    assert not re.search(r"\b(nan|inf)\b", text)
