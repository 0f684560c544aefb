"""A shutdown during an outage: which configurations hang, and advice that never leads there."""

from __future__ import annotations

import json
import re
from functools import partial

import pytest
from tests.support.collector_advice import followed, merge
from tests.support.collector_fates import Outcome, allowed
from tests.support.collector_files import answer

ENDLESS = {"max_elapsed_time": 0}
BLOCKS = {"block_on_overflow": True}
STORED = {"storage": "file_storage"}
BACKENDS = {"static": {"hostnames": ["a", "b"]}}
BODIES = {
    "otlp": {"protocols": {"grpc": None}},
    "filelog": {"include": ["a"], "storage": "file_storage"},
    "memory_limiter": {"check_interval": "1s", "limit_mib": 99},
    "queue_batch/refuses": {"block_on_overflow": False},
    "queue_batch/waits": {"wait_for_result": True},
    "queue_batch/stored": STORED,
    "batch/cut": {"send_batch_size": 100, "send_batch_max_size": 200},
}
CONNECTORS = {"forward": "", "spanmetrics": "metrics", "servicegraph": "metrics", "datadog": ""}


@pytest.fixture
def ask(tmp_path, capsys):
    asked = partial(answer, tmp_path, capsys)
    return lambda config, *options, **form: asked(json.dumps(config), *options, **form)


def otlp(queue, retry=ENDLESS):
    return {"otlp": {"endpoint": "a", "sending_queue": queue, "retry_on_failure": retry}}


def balancer(inner, **top):
    return {"load_balancing": {"resolver": BACKENDS, "protocol": {"otlp": inner}, **top}}


def chain(stages, exporters, receiver="otlp", signal="traces"):
    """A receiver, then these processors and connectors in a row, then the exporters."""
    config = {
        "receivers": {receiver: BODIES.get(receiver)},
        "processors": {},
        "connectors": {},
        "exporters": exporters,
        "extensions": {"file_storage": None},
    }
    last = {"receivers": [receiver], "processors": []}
    pipelines = {signal: last}
    for name in stages.split():
        if name in CONNECTORS:
            config["connectors"][name], last["exporters"] = None, [name]
            signal = CONNECTORS[name] or signal
            last = pipelines[f"{signal}/{name}"] = {"receivers": [name], "processors": []}
        else:
            config["processors"][name] = BODIES.get(name)
            last["processors"].append(name)
    last["exporters"] = list(exporters)
    service = {"extensions": ["file_storage"], "pipelines": pipelines}
    return json.loads(json.dumps(config | {"service": service}))


def stuck(got):
    return [one["component"] for one in got["notes"] if one.get("cause") == "shutdown"]


SAFE = otlp(BLOCKS | STORED)
INNER = {"sending_queue": BLOCKS, "retry_on_failure": ENDLESS}
KINDS = [
    ("batch", SAFE, "batch"),
    ("batch", otlp(BLOCKS), "batch"),
    ("batch", otlp({"enabled": False}), "batch"),
    ("batch", otlp({"wait_for_result": True}), "batch"),
    ("batch", otlp(STORED), ""),
    ("batch", otlp(BLOCKS, {}), ""),
    ("batch", otlp(BLOCKS, {"enabled": False}), ""),
    ("memory_limiter", SAFE, ""),
    ("batch forward filter", SAFE, "batch"),
    ("tail_sampling batch", SAFE, "batch tail_sampling"),
    ("batch spanmetrics", SAFE, "batch spanmetrics"),
    ("batch servicegraph", SAFE, "servicegraph"),
    ("batch groupbytrace", SAFE, "groupbytrace"),
    ("datadog", SAFE, ""),
    ("batch queue_batch", SAFE, "batch queue_batch"),
    ("batch queue_batch/refuses", SAFE, "queue_batch/refuses"),
    ("batch queue_batch/waits", SAFE, "batch"),
    ("batch", balancer(INNER), "batch"),
    ("batch", balancer(INNER, timeout="5s"), ""),
    ("batch", balancer(INNER, sending_queue={"enabled": True}), ""),
    ("batch", balancer({"retry_on_failure": ENDLESS}, sending_queue=BLOCKS), ""),
    ("batch", balancer({"retry_on_failure": ENDLESS}, retry_on_failure={"enabled": True}), "batch"),
]


@pytest.mark.integration
@pytest.mark.parametrize(("stages", "exporters", "holders"), KINDS)
def test_who_is_stuck_at_a_shutdown(ask, stages, exporters, holders):
    got = ask(chain(stages, exporters))
    assert sorted(stuck(got)) == holders.split()
    assert not holders or (got["verdict"], got["safe"]) == ("violated", False)
    assert got["deadlock_free"] == (holders in ("", "servicegraph", "groupbytrace"))


@pytest.mark.integration
@pytest.mark.parametrize("queue", [BLOCKS, BLOCKS | STORED])
@pytest.mark.parametrize("more", [(), ("--explore", "--capacity", "1")])
def test_the_report_explains_the_hang_and_its_json_agrees(ask, queue, more):
    config = chain("batch", otlp(queue))
    text, got = ask(config, *more, form="text"), ask(config, *more)
    assert re.match("failed: .*hangs, and loses the data in batch; .* on duplicates", text)
    assert "batch waits for the full queue of otlp" in text
    assert "run: 2 × ack.otlp, sigterm, stopped.otlp, no exit" in text
    assert "no deadlock" not in text
    assert "can hang" in text.splitlines()[-1]
    assert (got["safe"], got["deadlock_free"], got["duplicates"]) == (False, False, True)
    assert "batch.shutdown" in got["lost"]


@pytest.mark.parametrize(("queue", "verdict"), [({}, "violated"), (STORED, "holds")])
def test_a_queue_in_memory_fails_with_or_without_the_flag(ask, queue, verdict):
    got = ask(config := chain("", otlp(queue)))
    assert (got["verdict"], "otlp.shutdown" in got["lost"]) == (verdict, not queue)
    assert ask(config, "--shutdown") == got


@pytest.mark.parametrize(("release", "verdict"), [("0.165", "violated"), ("0.164", "holds")])
def test_a_comparison_sees_a_hang_that_no_fate_shows(ask, tmp_path, release, verdict):
    waits = {"wait_for_result": True}
    (other := tmp_path / "b.yaml").write_text(json.dumps(chain("", otlp(waits))))
    question = chain("", otlp(waits | {"batch": {}})), "--against", str(other), "--release", release
    got = ask(*question)
    assert (got["verdict"], got["only_left"], got["only_right"]) == (verdict, [], [])
    stuck_sides = [(one["side"], one["component"]) for one in got["stuck"]]
    assert stuck_sides == ([("left", "otlp")] if verdict == "violated" else [])
    assert ("hang: shutdown → " in ask(*question, form="text")) == (verdict == "violated")


@pytest.mark.parametrize("stages", ["tail_sampling", "batch"])
def test_a_loss_at_a_full_queue_fails_even_if_no_setting_prevents_it(ask, stages):
    got = ask(chain(stages, otlp(STORED | {"queue_size": 9000})))
    assert (got["verdict"], got["safe"]) == ("violated", False)
    assert f"{stages}.queue_full" in got["lost"]


@pytest.mark.parametrize(("timeout", "verdict"), [(30, "violated"), ("30s", "holds")])
def test_a_duration_without_a_unit_fails(ask, timeout, verdict):
    config = merge(chain("", otlp(STORED)), {"exporters": {"otlp": {"timeout": timeout}}})
    assert ask(config)["verdict"] == verdict


@pytest.mark.integration
@pytest.mark.parametrize(("first", "holders"), [("otlp/first", ["batch"]), ("debug", [])])
def test_a_second_level_hangs_only_if_the_first_can_fail(ask, first, holders):
    unqueued = {"endpoint": "a", "sending_queue": {"enabled": False}}
    config = chain("batch", SAFE | {first: None if first == "debug" else unqueued})
    levels = {"traces/1": first, "traces/2": "otlp"}
    settings = {"priority_levels": [[one] for one in levels], "sending_queue": {"enabled": False}}
    config["connectors"]["failover"] = settings
    config["service"]["pipelines"]["traces"]["exporters"] = ["failover"]
    for name, exporter in levels.items():
        config["service"]["pipelines"][name] = {"receivers": ["failover"], "exporters": [exporter]}
    assert stuck(ask(config)) == holders


def test_a_second_level_gets_no_duplicate_of_what_a_client_has_given_up(ask):
    second = otlp({"enabled": False})["otlp"]
    config = chain("", otlp({"enabled": False}, {"enabled": False}) | {"otlp/2": second})
    assert "a duplicate" in ask(config, form="text")  # as a second branch
    levels = {"traces/1": "otlp", "traces/2": "otlp/2"}
    settings = {"priority_levels": [[one] for one in levels], "sending_queue": {"enabled": False}}
    config["connectors"]["failover"] = settings
    config["service"]["pipelines"]["traces"]["exporters"] = ["failover"]
    for name, exporter in levels.items():
        config["service"]["pipelines"][name] = {"receivers": ["failover"], "exporters": [exporter]}
    assert "a duplicate" not in ask(config, form="text")
    assert ask(config)["duplicates"] is False


@pytest.mark.integration
@pytest.mark.parametrize(
    ("stages", "exporters", "release", "hangs"),
    [
        ("", otlp({"wait_for_result": True, "batch": {}}), "0.165", True),
        ("", otlp({"wait_for_result": True, "batch": {}}), "0.164", False),
        ("", otlp({"wait_for_result": True, "batch": {}}, {}), "0.165", False),
        ("", otlp({"wait_for_result": True}), "0.165", False),
        ("queue_batch/waits", SAFE, "0.165", True),
        ("queue_batch/waits", otlp(STORED), "0.165", False),
    ],
)
def test_a_call_that_waits_for_a_batch_outlasts_its_client(ask, stages, exporters, release, hangs):
    got = ask(chain(stages, exporters), "--release", release)
    assert (stuck(got), got["deadlock_free"]) == (["otlp"] if hangs else [], not hangs)
    assert got["verdict"] == "violated" or not hangs
    assert "otlp.shutdown" not in got["lost"]  # no client was told that its data is safe


def test_a_holder_with_storage_hangs_without_a_loss(ask):
    got = ask(chain("queue_batch/stored", SAFE))
    assert (got["verdict"], got["deadlock_free"]) == ("violated", False)


def test_a_hang_behind_an_unknown_processor_is_not_proven(ask):
    got = ask(chain("batch acme", SAFE))
    assert (got["verdict"], stuck(got), got["deadlock_free"]) == ("unknown", ["batch"], None)


def test_a_gateway_can_hang(ask, tmp_path):
    (gateway := tmp_path / "b.yaml").write_text(json.dumps(chain("batch", SAFE)))
    got = ask(chain("", otlp(STORED)), "--gateway", str(gateway))
    assert (got["verdict"], stuck(got)) == ("violated", ["gateway:batch"])


def helps(got):
    """The entries with advice against a loss, a hang or duplicates."""
    notes = [one for one in got["notes"] if one.get("cause") in ("shutdown", "part", "outage")]
    return [one for one in got["findings"] + notes if one["help"]]


def repaired(ask, config):
    """Follows the first help that changes something, until the check passes."""
    for _ in range(6):
        if (got := ask(config))["verdict"] == "holds":
            break
        edited = (followed(config, one) for one in helps(got) if one["cause"] != "crash")
        config = next((one for one in edited if one != config), config)
    return config


QUEUES = [
    {},
    BLOCKS,
    BLOCKS | STORED,
    {"enabled": False},
    {"wait_for_result": True},
    BLOCKS | {"sizer": "items"},
    {"sizer": "bytes", "queue_size": 5000},
]
SOURCES = [("otlp", "traces"), ("filelog", "logs"), ("statsd", "metrics")]


def assert_advice_passes(ask, config):
    assert "  help: " in ask(config, form="text") or ask(config)["verdict"] == "holds"
    text = ask(repaired(ask, config), form="text")
    if text.startswith("passed"):
        assert "help: " not in text
        return
    # No setting protects what a sampler or an aggregator holds from a full queue.
    assert text.startswith("failed: 1 way to lose data"), text
    assert text.count("help: ") == 1, text
    assert re.search("help: .*full queue still loses the data of (tail_s|spanm|interval)", text)


@pytest.mark.integration
@pytest.mark.parametrize("stages", ["", "batch", "tail_sampling batch"])
def test_the_advice_against_the_defaults_gives_a_file_that_passes(ask, stages):
    assert_advice_passes(ask, chain(stages, {"otlp": {"endpoint": "a"}}))


@pytest.mark.extended
@pytest.mark.parametrize("queue", [*QUEUES, STORED, {"wait_for_result": True, "batch": {}}])
@pytest.mark.parametrize("stages", ["", "batch", "batch forward queue_batch", "batch spanmetrics"])
@pytest.mark.parametrize("source", SOURCES)
def test_the_advice_gives_a_file_that_passes(ask, source, stages, queue):
    if source[1] != "traces":
        stages = stages.replace("spanmetrics", "interval" if source[1] == "metrics" else "filter")
    assert_advice_passes(ask, chain(stages, otlp(queue, {}), *source))


@pytest.mark.integration
@pytest.mark.parametrize("queue", [BLOCKS, BLOCKS | STORED])
def test_one_help_replaces_a_blocking_queue_behind_batch(ask, queue):
    config = chain("batch", otlp(queue))
    (note,) = (one for one in ask(config)["notes"] if one["cause"] == "shutdown")
    assert note["help"].endswith("clients must retry")
    got = ask(config := followed(config, note))
    assert (got["verdict"], got["refused"]) == ("holds", ["otlp.queue_full"])
    assert config["exporters"]["otlp"]["sending_queue"]["sizer"] == "bytes"


EXPORTERS = [
    otlp({}),
    otlp(BLOCKS, {}),
    otlp({"enabled": False}, {}),
    otlp({"wait_for_result": True}, {"enabled": False}),
    {"prometheusremotewrite": {"retry_on_failure": ENDLESS}},
    {
        "prometheusremotewrite": {
            "remote_write_queue": {"enabled": False},
            "retry_on_failure": {"enabled": False},
        }
    },
    balancer({}),
    balancer({"retry_on_failure": ENDLESS}, sending_queue=BLOCKS),
    balancer(
        {"sending_queue": {"enabled": False}},
        retry_on_failure={"enabled": True, "max_elapsed_time": "1m"},
    ),
]


@pytest.mark.extended
@pytest.mark.parametrize("exporters", EXPORTERS)
@pytest.mark.parametrize("stages", ["batch", "interval", "batch forward interval"])
def test_no_two_helps_in_turn_lead_to_a_hang(ask, stages, exporters):
    level = [chain(stages, exporters, signal="metrics")]
    for _ in range(3):
        answers = [(config, ask(config)) for config in level]
        for config, got in answers:
            assert got["well_formed"], config
            assert not stuck(got), config
        edited = (followed(config, one) for config, got in answers for one in helps(got))
        level = list({json.dumps(one): one for one in edited if one not in level}.values())


@pytest.mark.extended
@pytest.mark.parametrize("exporters", EXPORTERS)
@pytest.mark.parametrize("stages", ["", "batch", "queue_batch"])
def test_the_advice_for_other_exporters_gives_a_file_that_passes(ask, stages, exporters):
    assert_advice_passes(ask, chain(stages, exporters, "prometheus", "metrics"))


@pytest.mark.parametrize(
    ("stages", "exporter"), [("interval", "prometheusremotewrite"), ("", "elasticsearch")]
)
def test_an_exporter_that_no_setting_makes_safe_is_to_be_replaced(ask, stages, exporter):
    text = ask(chain(stages, {exporter: {}}, signal="metrics"), form="text")
    assert re.search("help: .*so send through an OTLP exporter instead", text)


def test_a_queue_shared_with_a_pipeline_that_batches_is_not_told_to_block(ask):
    config = chain("", otlp({}), "statsd", "metrics")
    (alone,) = (one for one in ask(config)["findings"] if one["cause"] == "queue_full")
    assert "block_on_overflow: true" in alone["help"]
    config = merge(config, chain("tail_sampling", otlp({})))
    assert "block_on_overflow: true" not in ask(config, form="text")


def test_no_branch_is_told_to_block(ask):
    exporters = otlp({}) | {"otlp/2": {"endpoint": "b"}}
    for stages in ("", "batch"):
        assert "block_on_overflow: true" not in ask(chain(stages, exporters), form="text")


@pytest.mark.parametrize(
    ("stages", "exporters", "batch"),
    [
        ("batch", {"kafka": {}}, {"sizer": "bytes", "min_size": 250_000, "max_size": 750_000}),
        (
            "batch/cut",
            {"zipkin": {"endpoint": "a"}},
            {"sizer": "items", "min_size": 100, "max_size": 200},
        ),
        ("batch", otlp({"batch": {"min_size": 7}}), {"sizer": "items", "min_size": 7}),
    ],
)
def test_the_advised_batch_keeps_to_the_limits_that_are_known(ask, stages, exporters, batch):
    config = chain(stages, exporters)
    (loss,) = (one for one in ask(config)["findings"] if one["cause"] == "queue_full")
    (exporter,) = followed(config, loss)["exporters"].values()
    assert exporter["sending_queue"]["batch"] == batch


def test_a_crash_can_come_between_the_branches_of_a_fan_out(tmp_path):
    stored = otlp(STORED)["otlp"]
    (path := tmp_path / "a.yaml").write_text(
        json.dumps(chain("batch", {"otlp/a": stored, "otlp/b": stored}))
    )
    uneven = Outcome(True, (("otlp/a", 1), ("otlp/b", 0)))
    assert uneven in allowed(path, {("crash", None)}).outcomes
    assert uneven not in allowed(path, {("outage", None), ("shutdown", None)}).outcomes
