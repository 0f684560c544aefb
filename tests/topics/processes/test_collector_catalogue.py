"""What the catalogue decides: starting, unknown components, each kind of component, the advice."""

from __future__ import annotations

import json
import re
from functools import partial

import pytest
from tests.support.collector_files import OTLP, answer, config

from spanproof.cli import main
from spanproof.topics.processes.collector import catalogue

BLOCKING = "{endpoint: a, retry_on_failure::max_elapsed_time: 0, sending_queue: {%s}}"
LIMITER = "memory_limiter: {check_interval: 1s, limit_mib: 99}"


@pytest.fixture
def ask(tmp_path, capsys):
    return partial(answer, tmp_path, capsys)


def exporting(more):
    return config(exporter=f"otlp: {{endpoint: a, {more}}}")


DOES_NOT_START = [
    ("unsupported-signal", "only traces", config("zipkin: ", signal="logs")),
    ("unsupported-signal", "tail_sampling", config(processors="tail_sampling: ", signal="logs")),
    ("missing-setting", "protocols.grpc or", config("otlp: ")),
    ("missing-setting", "limit_mib", config(processors="memory_limiter: {check_interval: 1s}")),
    ("unknown-key", "are grpc, http", config("otlp: {protocols: {grpc: , endpoint: a}}")),
    ("unknown-key", "mean sending_queue", exporting("sending_queu: ")),
    ("unknown-key", "mean enabled", exporting("sending_queue: {enable: false}")),
    ("unknown-key", "no retry_on", config(exporter="file: {path: a, retry_on_failure: }")),
    ("unknown-key", "under service", config(more="telemetry: {}")),
    ("unknown-key", "mean timeout", config(more="processors::batch/unused::timout: 1s")),
    ("invalid-id", "mean otlp_http", config(exporter="otlp-http: ")),
    ("invalid-setting", "nanoseconds", exporting("retry_on_failure::max_elapsed_time: 300")),
    (
        "invalid-setting",
        "both",
        config(more="exporters::debug::sending_queue: {storage: a, wait_for_result: true}"),
    ),
    ("invalid-setting", "8192", config(processors="batch: {send_batch_max_size: 100}")),
    ("invalid-setting", "mean items", exporting("sending_queue::sizer: item")),
    ("invalid-setting", "no capacity", exporting("sending_queue::queue_size: 0")),
    (
        "invalid-setting",
        "its batch",
        exporting("sending_queue: {sizer: items, batch::min_size: 2000}"),
    ),
    (
        "invalid-setting",
        "not a storage extension",
        exporting("sending_queue::storage: pprof")
        + "extensions::pprof:\nservice::extensions: [pprof]",
    ),
    ("variable", "${env:TO:-b}", exporting("authority: '${TO:-b}'")),
    ("storage-not-started", "journald", config("journald: {storage: a}", signal="logs")),
    (
        "authenticator-not-started",
        "oidc",
        config("otlp: {protocols::grpc::auth::authenticator: oidc}"),
    ),
    ("address-in-use", "localhost:4317", config(f"{OTLP}, otlp/2: {{protocols: {{grpc: }}}}")),
]


@pytest.mark.integration
@pytest.mark.parametrize(("kind", "words", "text"), DOES_NOT_START, ids=lambda x: x[:20])
def test_what_no_release_starts_with_is_a_mistake(ask, kind, words, text):
    error = ask(text)["error"]
    assert error["kind"] == kind
    assert words in error["message"] + error["help"]


HELM = (
    "mode: daemonset\nconfig: {receivers: {jaeger: null}, processors: {memory_limiter: null},"
    " service: {logs: null, pipelines: {metrics: null, traces: {receivers: [otlp]}}}}"
)
MAY_NOT_START = {
    "did you mean batch?": config(processors="bacth: "),
    "did you mean memory_limiter?": config(processors="memorylimiter: "),
    "belongs under connectors": config(exporter="forward: "),
    "use debug": config(exporter="logging: "),
    "use block_on_overflow": config(
        exporter=f"otlp: {BLOCKING % 'blocking: true, enabled: false'}"
    ),
    "use readers": config(more="service::telemetry::metrics::address: a"),
    "no key topic": config("kafka: {topic: a, message_marking::after: true}"),
    "remove the quotes": config().replace("false", "'false'"),
    "escape it as $${1}": config(more="exporters::otlp::authority: a${1}"),
    "extension acme": config(more="extensions::acme:"),
    "which was not read": config("otlp: '${file:otlp.yaml}'"),
}


@pytest.mark.integration
@pytest.mark.parametrize("words", MAY_NOT_START)
def test_what_only_some_collectors_start_with_is_unknown(ask, words):
    got = ask(MAY_NOT_START[words])
    assert (got["verdict"], got["well_formed"]) == ("unknown", None)
    assert words in str(got["notes"])
    assert "well-formed" not in ask(MAY_NOT_START[words], form="text")


@pytest.mark.integration
@pytest.mark.parametrize(
    "text",
    [
        config(more="exporters::otlp::authority: $${1} $${A:-b} ${A} ${env:A:-b} ${file:a}"),
        config(more="processors::batch: {send_batch_size: '${env:N}', send_batch_max_size: 9}"),
        config(more="receivers::azureblob:\nexporters::otlp/2: {endpoint: '${env:A:-}'}"),
        config(f"{OTLP}, otlp/2: {{protocols::grpc::endpoint: 'localhost:5317'}}"),
        config("nop: ", exporter="otlp: {endpoint: a}"),
        json.dumps(
            {"configs": {"a": {"content": config(more="exporters::otlp::authority: ${A:-b}")}}}
        ),
        HELM,
    ],
)
def test_near_misses_pass(ask, text):
    assert ask(text, "--explore", "--fates")["verdict"] == "holds"


def test_an_unknown_component_makes_only_its_pipelines_unknown(ask):
    text = config(processors="acme: ", exporter="otlp: {endpoint: a}")
    got = ask(text)
    assert (got["verdict"], got["safe"], got["duplicates"]) == ("unknown", None, None)
    assert got["unknown_pipelines"] == ["traces"]
    assert "retries last (not proven)" in ask(text, form="text")
    other = "service::pipelines::logs: {receivers: [otlp], exporters: [otlp]}"
    assert ask(text + other)["verdict"] == "violated"


def test_nothing_is_made_up_about_an_exporter_that_is_not_modelled(ask):
    text = ask(config(processors="batch: ", exporter="cassandra: "), form="text")
    assert text.startswith("unknown")
    assert "well-formed" in text
    assert not re.search("sending_queue|retry_on_failure|backend|no duplicates", text)


def test_unknown_pipelines_prove_nothing_in_other_questions(ask, tmp_path, capsys):
    (other := tmp_path / "b.yaml").write_text(
        config(processors="acme: ", exporter="otlp: {endpoint: a}")
    )
    assert ask(config(), "--against", str(other))["verdict"] == "unknown"
    got = ask(config(), "--gateway", str(other))
    assert (got["verdict"], got["unknown_pipelines"]) == ("unknown", ["gateway:traces"])
    assert main(["lts", "info", str(other)]) == 3
    assert "processor acme" in "".join(capsys.readouterr())


def test_a_loss_that_rests_on_an_unread_variable_is_not_proven(ask):
    assert ask(exporting("retry_on_failure::max_elapsed_time: '${env:T}'"))["verdict"] == "unknown"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("receiver", "signal", "lost"),
    [
        ("kafka: ", "logs", "crash limiter permanent"),
        ("kafka: {error_backoff::enabled: true}", "logs", "crash permanent"),
        ("kafka: {message_marking::after: true}", "logs", ""),
        ("kafka: {message_marking: {after: true, on_error: true}}", "logs", "limiter permanent"),
        ("kafka: {message_marking: {after: true, on_permanent_error: true}}", "logs", "permanent"),
        ("jaeger: {protocols: {grpc: }}", "traces", ""),
        ("jaeger: {protocols: {thrift_compact: }}", "traces", "limiter permanent"),
        ("fluentforward: ", "logs", "crash limiter permanent"),
        (
            "syslog: {retry_on_failure: {enabled: true, max_elapsed_time: 0}}",
            "logs",
            "crash permanent",
        ),
        ("k8s_events: ", "logs", "limiter permanent shutdown"),
    ],
)
def test_when_receivers_acknowledge(ask, receiver, signal, lost):
    got = ask(config(receiver, LIMITER, signal=signal))
    assert [name.partition(".")[2] for name in got["lost"]] == lost.split()


@pytest.mark.integration
@pytest.mark.parametrize(
    ("batch", "queue", "proven"),
    [
        ("batch: ", "sizer: items", [True]),
        ("batch: {send_batch_size: 9, send_batch_max_size: 1000}", "sizer: items", []),
        ("batch: {send_batch_size: 9}", "sizer: items", [False]),
        ("batch: ", "sizer: items, queue_size: '${env:N}'", [False]),
        ("batch: ", "sizer: bytes", [False]),
        ("", "sizer: bytes", []),
    ],
)
def test_a_request_can_be_larger_than_a_blocking_queue(ask, batch, queue, proven):
    exporter = "otlp: " + BLOCKING % f"block_on_overflow: true, {queue}"
    findings = ask(config(processors=batch, exporter=exporter))["findings"]
    losses = [one for one in findings if (one["kind"], one["cause"]) == ("lost", "too_large")]
    assert [one["proven"] for one in losses] == proven


def test_queue_batch_acknowledges_first_unless_it_waits(ask):
    assert ask(config(processors="queue_batch: "))["lost"] == [
        "queue_batch.crash",
        "queue_batch.permanent",
        "queue_batch.shutdown",
    ]
    assert ask(config(processors="queue_batch: {wait_for_result: true}"))["lost"] == []


@pytest.mark.integration
@pytest.mark.parametrize(
    ("top", "inner", "lost"),
    [
        ("retry_on_failure::enabled: true, sending_queue: ", "", "retry_exhausted"),
        ("retry_on_failure::enabled: true, sending_queue: ", "sending_queue::enabled: false", ""),
        ("sending_queue: ", "retry_on_failure::max_elapsed_time: 0", "queue_full"),
        (
            "sending_queue: , retry_on_failure::enabled: true",
            "retry_on_failure::max_elapsed_time: 0",
            "",
        ),
        ("timeout: 1s", "retry_on_failure::max_elapsed_time: 0, sending_queue::storage: a", ""),
    ],
)
def test_both_levels_of_a_load_balancer(ask, top, inner, lost):
    exporter = f"load_balancing: {{resolver: {{dns: }}, {top}, protocol::otlp: {{{inner}}}}}"
    got = ask(config(exporter=exporter), "--explore", "--capacity", "1")
    causes = {name.partition(".")[2] for name in got["lost"]} - {"crash", "permanent"}
    assert causes == {"shutdown", *lost.split()}  # each has a queue in memory
    assert any("cause" not in one for one in got["notes"]) == ("storage" in inner)


def test_a_connector_that_aggregates_passes_its_own_signal_on(ask):
    more = (
        "connectors::datadog:\nservice::pipelines::traces::exporters: [datadog]\n"
        "service::pipelines::%s/2: {receivers: [datadog], exporters: [otlp]}"
    )
    assert ask(config(more=more % "traces"))["lost"] == []
    assert "datadog.crash" in ask(config(more=more % "metrics"))["lost"]


def minimal(facts):
    return f"{facts.type}: {json.dumps({need.split()[0]: 'a' for need in facts.needs})}"


EXPORTERS = [row for row in catalogue.ROWS if row.role == "exporter" and row.behaviour]


@pytest.mark.integration
@pytest.mark.parametrize("facts", EXPORTERS, ids=lambda facts: facts.type)
def test_advice_names_only_keys_that_the_exporter_has(ask, facts):
    got = ask(config(processors="batch: ", exporter=minimal(facts), signal=facts.signals[0]))
    advice = " ".join(one["help"] or "" for one in got["findings"])
    named = set(re.findall(r"(?<![.\w])(\w+_queue|retry_on_failure)", advice))
    assert named <= {facts.queue and facts.queue_key, facts.retry and facts.retry_key}
    assert named <= set(facts.keys.get("", named))


def test_each_row_agrees_with_its_own_keys():
    for facts in catalogue.ROWS:
        assert facts.source or not facts.behaviour or facts.role == "extension", facts
        if keys := facts.keys.get(""):
            used = {need.split()[0].partition(".")[0] for need in facts.needs} | {*facts.unmodelled}
            used |= {facts.queue and facts.queue_key, facts.retry and facts.retry_key}
            assert used - {"", "match_once"} <= set(keys), facts
            if facts.role == "exporter":
                assert {"sending_queue", "retry_on_failure"} & set(keys) <= used, facts
