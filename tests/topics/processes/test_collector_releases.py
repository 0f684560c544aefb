"""What depends on the Collector's release, and the sizes that it refuses."""

from __future__ import annotations

import json
from functools import partial

import pytest
import yaml
from tests.support.collector_files import answer, config

from spanproof.cli import main
from spanproof.topics.processes.collector import catalogue, releases
from spanproof.topics.processes.collector.hazards import sizes
from spanproof.topics.processes.collector.loading import load

LIMITER = "memory_limiter: {check_interval: 1s, %s}"
WAITING = "sending_queue::enabled: false, retry_on_failure::max_elapsed_time: 0"


@pytest.fixture
def ask(tmp_path, capsys):
    def asked(text, release=None, **form):
        options = ("--release", f"0.{release}") if release else ()
        return answer(tmp_path, capsys, text, *options, **form)

    return asked


def http(more):
    return config(exporter=f"otlphttp: {{endpoint: a, {WAITING}, {more}}}")


def serving(more):
    return config(f"otlp: {{protocols::http: {{{more}}}}}")


def queued(queue, exporter="otlp", **more):
    return config(exporter=f"{exporter}: {{endpoint: a, sending_queue: {{{queue}}}}}", **more)


def limited(more):
    return config(processors=LIMITER % more)


def retrying(retry, exporter="otlp", **more):
    return config(exporter=f"{exporter}: {{endpoint: a, retry_on_failure: {{{retry}}}}}", **more)


def deployed(text, tag):
    spec = {"image": f"otel/collector:{tag}", "config": yaml.safe_load(text)}
    return json.dumps({"kind": "OpenTelemetryCollector", "metadata": {"name": "a"}, "spec": spec})


def helps(got):
    return " | ".join(one["help"] or "" for one in got["findings"] + got["notes"])


@pytest.mark.parametrize("text", ["v0.159.0", "0.159.0", "0.159", "v0.159.1", "0.159.0-dev"])
def test_the_spellings_of_a_release(text):
    assert catalogue.parse_release(text) == 159


@pytest.mark.parametrize("text", ["", "159", "latest", "1.65.0", "0.0.0", "0.159.", "0." + "9" * 9])
def test_what_is_no_release_is_a_usage_error(text, capsys):
    assert catalogue.parse_release(text) is None
    with pytest.raises(SystemExit, match="2"):
        main(["collector", "a.yaml", "--release", text])
    assert "is not a release like v0.159.0" in capsys.readouterr().err


REMOVED = {  # the successor: the file, and the last release that starts with it
    "keepalive.idle_conn_timeout": (http("idle_conn_timeout: 1s"), 164),
    "keepalive.max_idle_conns": (http("max_idle_conns: 1"), 164),
    "keepalive.max_idle_conns_per_host": (http("max_idle_conns_per_host: 1"), 164),
    "keepalive.enabled: false": (http("disable_keep_alives: true"), 164),
    "keepalive.idle_timeout": (serving("idle_timeout: 1s"), 164),
    "keepalive.enabled": (serving("keep_alives_enabled: true"), 164),
    "queue_batch": (
        config(processors="queuebatch: {wait_for_result: true}", exporter="debug: "),
        161,
    ),
    "flatten.log": (config(processors="transform: {flatten_data: true}"), 164),
    "block_on_overflow": (http("sending_queue::blocking: true"), 128),
    "readers": (config(more="service::telemetry::metrics::address: a"), 127),
    "debug": (config(exporter="logging: "), 110),
}


@pytest.mark.integration
@pytest.mark.parametrize("successor", REMOVED)
def test_what_was_removed(ask, successor):
    text, last = REMOVED[successor]
    assert ask(text, last)["verdict"] == "holds"
    error = ask(text, last + 1)["error"]
    assert error["message"].endswith(f"was removed after v0.{last}.0")
    assert error["help"] == f"use {successor}"
    got = ask(text)
    assert (got["verdict"], got["well_formed"]) == ("unknown", None)
    assert f"use {successor}; or select your release, as in --release v0.{last}.0" in helps(got)


ADDED = {  # the file, the first release that starts with it, and the help for earlier ones
    "client": (http("keepalive::idle_conn_timeout: 1s"), 160, "remove it"),
    "server": (serving("keepalive::idle_timeout: 1s"), 160, "remove it"),
    "limiter": (limited("limit_mib: 9, garbage_collector::enabled: false"), 165, "remove it"),
    "shards": (config(processors="tail_sampling: {num_shards: 2}"), 159, "remove it"),
    "partition": (queued("batch::partition::cache_size: 9"), 162, "remove it"),
    "processor": (config(processors="queue_batch: "), 162, "use queuebatch"),
    "alias": (config(exporter="otlp_grpc: {endpoint: a}"), 144, "use otlp,"),
    "listed": (config("sql_query: ", signal="logs"), 159, "use sqlquery"),
}


@pytest.mark.integration
@pytest.mark.parametrize("name", ADDED)
def test_what_was_added(ask, name):
    text, first, hint = ADDED[name]
    assert ask(text)["well_formed"]
    assert ask(text, first)["well_formed"]
    error = ask(text, first - 1)["error"]
    assert f"needs v0.{first}.0" in error["message"]
    assert error["help"].startswith(hint)


def test_a_component_that_was_not_checked_may_have_kept_a_key_of_core(ask):
    text = config(exporter="zipkin: {endpoint: a, idle_conn_timeout: 1s}")
    assert [ask(text, release)["well_formed"] for release in (164, 165)] == [True, None]


def test_an_unknown_key_is_a_mistake_only_where_all_keys_of_the_release_are_known(ask):
    assert [ask(http("acme: 1"), one)["well_formed"] for one in (None, 164, 165, 166)] == [
        None, None, False, None,
    ]  # fmt: skip
    assert ask(config(exporter="zipkin: {endpoint: a, acme: 1}"), 165)["well_formed"] is None


def test_the_two_forms_of_keepalive_do_not_mix(ask):
    text = http("max_idle_conns: 1, keepalive::idle_conn_timeout: 1s")
    assert "has both" in ask(text, 164)["error"]["message"]


def test_a_suggestion_is_a_name_that_the_release_has(ask):
    text = config(processors="queue_bach: ")
    assert "did you mean queue_batch?" in helps(ask(text))
    assert "did you mean queuebatch?" in helps(ask(text, 161))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("text", "tag", "release", "well_formed"),
    [
        (http("max_idle_conns: 1"), "0.164.0", None, True),
        (http("max_idle_conns: 1"), "0.165.0", None, None),
        (http("max_idle_conns: 1"), "0.164.0", 165, False),
        (http("keepalive: "), "0.159.0", None, None),
        (config(exporter="otlp_grpc: {endpoint: a}"), "0.43.0", None, True),
        (config(exporter="logging: "), "0.43.0", None, None),
    ],
)
def test_a_tag_proves_no_mistake_and_yields_to_a_selection(ask, text, tag, release, well_formed):
    assert ask(deployed(text, tag), release)["well_formed"] is well_formed


def test_only_a_selection_is_the_configurations_release(tmp_path):
    (path := tmp_path / "a.yaml").write_text(deployed(config(), "0.150.0"))
    for selected, stated in ((None, 150), (159, 159)):
        read = load(str(path), release=selected)
        assert (read.release, read.deployment.release) == (selected, stated)
        assert {one.release for one in read.components.values()} == {stated}


@pytest.mark.parametrize(
    ("release", "words"), [(158, "only some changes"), (159, ""), (165, ""), (166, "up to v0.165")]
)
def test_a_release_outside_the_catalogue_gets_a_note(ask, release, words):
    got = ask(config(), release)
    notes = [one["message"] for one in got["notes"] if "spanproof knows" in one["message"]]
    assert got["verdict"] == "holds"
    assert [words in note for note in notes] == ([True] if words else [])


def test_the_help_names_the_default_release(capsys):
    with pytest.raises(SystemExit):
        main(["collector", "--help"])
    assert releases.version(releases.NEWEST) in capsys.readouterr().out


@pytest.mark.integration
def test_the_timeout_of_remote_write_covers_its_retries_in_older_releases(ask):
    exporter = "prometheusremotewrite: {remote_write_queue::enabled: false, %s}"
    text = config(exporter=exporter % "retry_on_failure::max_elapsed_time: 0", signal="metrics")
    assert [ask(text, one)["verdict"] for one in (163, 164, None)] == ["unknown", "holds", "holds"]
    assert "before v0.164.0" in ask(text, form="text")
    assert "before v0.164.0" not in ask(text, 164, form="text")
    plain = config(exporter="prometheusremotewrite: ", signal="metrics")
    assert ["timeout: 0" in helps(ask(plain, one)) for one in (163, 164, None)] == [
        True, False, False,
    ]  # fmt: skip


@pytest.mark.parametrize(
    ("signal", "release", "with_others"),
    [
        ("traces", 162, True),
        ("traces", 163, False),
        ("traces", None, False),
        ("logs", 161, True),
        ("logs", 162, False),
        ("metrics", None, True),
    ],
)
def test_whether_an_oversized_record_takes_others_along(tmp_path, signal, release, with_others):
    (path := tmp_path / "a.yaml").write_text(queued("batch: {sizer: bytes, max_size: 9000}"))
    exporter = load(str(path), release=release).used("exporter")["otlp"]
    (hazard,) = sizes.of_exporter(exporter, [], None, [signal])
    assert ("rest of its batch" in hazard.what) is with_others


@pytest.mark.integration
def test_advice_says_if_it_needs_a_newer_release(ask):
    text = config(processors="batch: ", exporter="otlp: {endpoint: a}")
    assert "do its work (since v0.138.0);" in helps(ask(text))
    assert "do its work (since v0.138.0, so upgrade first);" in helps(ask(text, 137))
    assert "do its work;" in helps(ask(text, 138))
    listening = config("statsd: ", exporter="otlp: {endpoint: a}", signal="metrics")
    assert ["upgrade the" in helps(ask(listening, one)) for one in (129, 130)] == [True, False]


def processing(queue):
    return config(processors=f"queue_batch: {{{queue}}}")


def sampling(more):
    return config(processors=f"tail_sampling: {{{more}}}")


GC = "limit_mib: 9, %s_gc_interval_when_%s_limited: %%s"
BOUNDARIES = [  # settings with a gap, a value that v0.165.0 accepts there, and one that it refuses
    (queued, "sizer: items, batch: {}, queue_size: %s", 8192, 8191),
    (queued, "sizer: items, batch: , queue_size: %s", 8192, 8191),
    (queued, "sizer: bytes, batch: %s", "null", "{}"),
    (queued, "sizer: requests, batch: %s", "null", "{}"),
    (queued, "sizer: bytes, batch::sizer: %s", "items", "bytes"),
    (queued, "sizer: items, batch::min_size: %s", 1000, 1001),
    (queued, "sizer: items, batch::enabled: %s", "false", "true"),
    (queued, "sizer: items, batch: {}, enabled: %s", "false", "true"),
    (queued, "batch::max_size: %s", 8192, 8191),
    (queued, "batch::max_size: %s", 0, -1),
    (queued, "batch: {max_size: 9, min_size: %s}", 9, 10),
    (queued, "batch::flush_timeout: %s", "1ms", "0s"),
    (queued, "num_consumers: %s", 1, 0),
    (processing, "sizer: %s", "bytes", "items"),
    (processing, "sizer: items, batch::min_size: %s", 10, 11),
    (limited, "limit_mib: 9, spike_limit_mib: %s", 8, 9),
    (limited, "limit_percentage: 9, spike_limit_percentage: %s", 8, 9),
    (limited, "spike_limit_mib: 999, limit_percentage: %s", 100, 101),
    (limited, "limit_mib: %s", 1, 0),
    (limited, GC % ("min", "hard"), "10s", "11s"),
    (limited, GC % ("max", "soft"), "30s", "29s"),
    (retrying, "max_interval: 1s, max_elapsed_time: %s", "5s", "4s"),
    (retrying, "max_interval: %s", "5m", "301s"),
    (sampling, "num_shards: %s", 256, 257),
]


@pytest.mark.integration
@pytest.mark.parametrize(("build", "settings", "accepted", "refused"), BOUNDARIES)
def test_sizes_that_contradict_each_other(ask, build, settings, accepted, refused):
    assert ask(build(settings % accepted))["well_formed"]
    assert ask(build(settings % refused))["error"]["kind"] == "invalid-setting"
    assert ask(build(settings % "'${env:A}'"))["well_formed"] is not False


@pytest.mark.parametrize(
    "text", [retrying("enabled: false, max_elapsed_time: 1s"), limited(GC % ("min", "soft") % "1m")]
)
def test_a_rule_that_older_releases_lack(ask, text):
    assert [ask(text, one)["well_formed"] for one in (155, 156, None)] == [True, False, None]


@pytest.mark.integration
def test_a_default_that_was_not_checked_proves_no_mistake(ask):
    judged = partial(queued, "sizer: items, batch: {}")
    assert ask(judged("zipkin"))["well_formed"] is None
    assert ask(judged("elasticsearch"))["well_formed"]
    assert [ask(judged(), one)["well_formed"] for one in (144, 145)] == [True, False]


def test_a_processor_that_is_a_queue_cannot_be_turned_off(ask):
    assert ask(processing("enabled: false"), 165)["error"]["kind"] == "unknown-key"


@pytest.mark.parametrize(
    ("text", "advised"),
    [
        (queued("sizer: requests, batch: ", processors="batch: "), "batch: {sizer: items}"),
        (
            queued("sizer: bytes, queue_size: 5000", processors="tail_sampling: "),
            "min_size: 0, max_size",
        ),
        (queued("batch::min_size: 4000000"), "min_size: 0, max_size"),
        (
            config(
                "statsd: ",
                exporter="otlp: {endpoint: a, sending_queue: {sizer: bytes, "
                "block_on_overflow: true, batch::min_size: 9}}",
                signal="metrics",
            ),
            "queue_size: 1000 and sending_queue.batch.sizer: bytes",
        ),
    ],
)
def test_advice_keeps_a_batch_valid(ask, text, advised):
    assert advised in helps(ask(text))
