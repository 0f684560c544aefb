"""`spanproof collector`: labelled configurations, files as people have them, mistakes, size."""

from __future__ import annotations

import json
import re
import textwrap
from pathlib import Path

import pytest
import yaml
from tests.support.paths import ROOT
from tests.support.shared import rows_in, shared

from spanproof.cli import main
from spanproof.errors import TraceError
from spanproof.topics.processes.collector import loading

BASE = """\
receivers: {otlp: {protocols: {grpc: }}}
processors: {batch: , memory_limiter: {check_interval: 1s, limit_mib: 99}}
exporters:
  otlp: {endpoint: a}
service:
  pipelines:
    traces: {receivers: [otlp], processors: [], exporters: [otlp]}
"""
LOST = ["otlp.crash", "otlp.permanent", "otlp.retry_exhausted", "otlp.shutdown"]
TRACES = "service::pipelines::traces"
INSIDE = textwrap.indent(BASE, "    ")
ONLY_TRACES = "        metrics: null\n        logs: null\n"
MAP = "kind: ConfigMap\nmetadata: {name: one}\ndata:\n  relay: |\n" + INSIDE


@pytest.fixture
def ask(tmp_path, capsys):
    """The JSON answer, or the message of a refusal. Arguments with a line break become files."""

    def given(number, argument):
        if isinstance(argument, str) and "\n" in argument:
            argument = argument.encode()
        if isinstance(argument, bytes):
            (tmp_path / f"{number}.yaml").write_bytes(argument)
            return str(tmp_path / f"{number}.yaml")
        return str(argument)

    def ask(*arguments):
        status = main(["collector", *(given(*a) for a in enumerate(arguments)), "--format", "json"])
        out, err = capsys.readouterr()
        return err if status == 2 else json.loads(out)

    return ask


def exporting(body, name="otlp", signal="traces"):
    """The exporter gets the setting that it requires."""
    needed = "resolver: {dns: }" if "balancing" in name else "endpoint: a"
    if not body.startswith("[") and name != "debug":
        body = f"{{{needed}, {body[1:] or '}'}"
    text = BASE.replace("otlp: {endpoint: a}", f"{name}: {body}").replace("traces", signal)
    return text.replace("[otlp]}", f"[{name}]}}")


def through(connector, body="", signal="traces"):
    return BASE + (
        f"connectors: {{{connector}: {body}}}\n{TRACES}::exporters: [{connector}]\n"
        f"service::pipelines::{signal}/2: {{receivers: [{connector}], exporters: [otlp]}}\n"
    )


def wide(n):
    names = ", ".join(f"otlp/{i}" for i in range(n))
    bodies = ", ".join(f"otlp/{i}: {{endpoint: a}}" for i in range(n))
    return BASE.replace("otlp: {endpoint: a}", f"{{{bodies}}}").replace("[otlp]}", f"[{names}]}}")


@pytest.mark.integration
def test_the_labelled_configurations(ask):
    folder = shared("algebra/collector")
    for row in rows_in(folder / "answers.csv"):
        got = ask(folder / row["file"])
        if row["error"]:
            assert f"{got['error']['kind']} {got['error'].get('name', '')}".strip() == row["error"]
            continue
        # The labels leave out a shutdown, and clients that give up.
        at_shutdown = [one for one in got["lost"] if one.endswith(".shutdown")]
        has_repeats = any(one.get("cause") == "deadline" for one in got["notes"])
        assert got["lost"] == sorted(row["lost"].split() + at_shutdown), row
        for key in ("dropped", "refused", "retried", "caller_waits"):
            assert got[key] == sorted(row[key].split()), row
        assert got["duplicates"] == (row["duplicates"] == "yes" or has_repeats)
        is_safe = row["no_loss_without_crash_and_permanent_error"] == "yes"
        assert got["safe"] == (is_safe and not at_shutdown)
    for row in rows_in(folder / "pairs.csv"):
        got = ask(folder / row["left"], "--against", folder / row["right"])
        assert (got["verdict"] == "holds") == (row["equivalent"] == "yes")
        for side in ("left", "right"):
            assert row[f"fate_only_{side}"] in ["", *map(" + ".join, got[f"only_{side}"])]


@pytest.mark.parametrize("name", ["batching", "durable"])
def test_the_library_keeps_its_assertions(ask, name):
    path = ROOT / f"src/spanproof/topics/processes/models/collector-{name}.yaml"
    asserted = yaml.safe_load("\n".join(re.findall("# assert (.*)", path.read_text("utf-8"))))
    got = ask(path, "--explore")
    assert {key: got[key] for key in asserted} == asserted


FORMS = {
    "Windows": (BASE.replace("\n", "\r\n").encode("utf-16"), 4),
    "JSON": (json.dumps(yaml.safe_load(BASE), indent="\t"), 17),
    "ConfigMap": ("kind: Service\n---\n" + MAP, 10),
    "List": ("items:\n-\n" + textwrap.indent(MAP, "  "), 10),
    "resource": ("spec:\n  mode: sidecar\n  config:\n" + INSIDE, 7),
    "older resource": ("spec:\n  config: |\n" + INSIDE, 6),
    "Helm": ("collector:\n  config:\n" + INSIDE, 6),
    "Helm, alternate": ("mode: daemonset\nalternateConfig:\n" + INSIDE, 6),
    "variable for a list": (BASE + TRACES + "::exporters: ${env:TO:-[otlp]}\n", 4),
    "listed twice": (BASE + TRACES + "::exporters: otlp, otlp\n", 4),
}


@pytest.mark.integration
@pytest.mark.parametrize(("text", "line"), FORMS.values(), ids=FORMS)
def test_the_form_of_a_file_changes_only_the_line(ask, text, line):
    got = ask(text)
    assert (got["lost"], got["duplicates"], got["findings"][-1]["line"]) == (LOST, False, line)


def test_a_stray_character_is_named(ask):
    assert "not tabs" in ask("# é\n" + BASE.replace("  otlp:", "\totlp:"))
    assert "Markdown fence" in ask(f"```yaml\n{BASE}```\n")


def test_helm_values_lie_over_the_charts_defaults(ask):
    got = ask("mode: deployment\nconfig: {service: {pipelines: {metrics: null, traces: null}}}\n")
    assert (got["lost"], got["refused"]) == (["batch.crash"], ["otlp.limiter"])


@pytest.mark.integration
@pytest.mark.parametrize(
    ("head", "processors", "verdict", "well_formed"),
    [
        ("mode: deployment", "[]", "holds", True),
        ("mode: deployment", "[k8sattributes]", "violated", False),
        ("mode: deployment\npresets: {a: {enabled: false}}", "[k8sattributes]", "violated", False),
        ("mode: deployment\npresets: {a: {enabled: true}}", "[]", "unknown", True),
        ("mode: deployment\npresets: {a: {enabled: true}}", "[k8sattributes]", "unknown", None),
        ("mode: deployment\npresets: {a: {enabled: true}}", "[batch, batch]", "violated", False),
        ("replicas: 2", "[k8sattributes]", "unknown", None),
    ],
)
def test_a_chart_may_add_what_values_lack(ask, head, processors, verdict, well_formed):
    inside = INSIDE.replace("endpoint: a", "endpoint: a, sending_queue: {enabled: false}")
    got = ask(f"{head}\nconfig:\n" + inside.replace("[]", processors) + ONLY_TRACES)
    assert (got["verdict"], got["well_formed"]) == (verdict, well_formed)


def test_one_of_several_is_picked_by_name(ask, tmp_path):
    both = MAP + "---\n" + MAP.replace("one", "two").replace("[]", "[batch]")
    assert "one/relay, two/relay" in ask(both)
    assert "batch.crash" in ask(f"{tmp_path}/0.yaml:two")["lost"]
    assert "no configuration is named three" in ask(f"{tmp_path}/0.yaml:three")
    assert isinstance(ask(f"{tmp_path}/0.yaml:two", "-o", tmp_path / "0.yaml"), str)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("limit", "is_endless"),
    [("0s", True), ("0h0.0m", True), ("'${env:T:-0}'", True), ("1h30m", False), ("null", False)],
)
def test_only_zero_retries_for_ever(ask, limit, is_endless):
    got = ask(exporting(f"{{retry_on_failure::max_elapsed_time: {limit}}}"))
    assert ("otlp.retry_exhausted" not in got["lost"]) == is_endless


def test_a_mappings_own_keys_beat_merged_ones(ask):
    anchor = "exporters::otlp/x: &x {sending_queue: {enabled: false}, retry_on_failure: {}}\n"
    got = ask(anchor + exporting("{retry_on_failure: {enabled: false}, <<: *x}"))
    assert got["refused"] == ["otlp.not_retried", "otlp.permanent"]


def test_variables_come_from_the_command_line_only(ask, monkeypatch):
    monkeypatch.setenv("ON", "false")
    text = exporting("{sending_queue::enabled: '${env:ON}', retry_on_failure::max_elapsed_time: 0}")
    assert (ask(text)["verdict"], ask(text)["lost"]) == ("unknown", [*LOST[:2], LOST[3]])
    assert ask(text, "--env", "ON=false")["lost"] == []


MISTAKES = [
    ("undefined-receiver", "otpl", BASE + TRACES + "::receivers: [otpl]"),
    ("undefined-processor", "bach", BASE + TRACES + "::processors: [bach]"),
    ("undefined-exporter", "debug", BASE + TRACES + "::exporters: [debug]"),
    ("undefined-extension", "pprof", BASE + "service::extensions: [pprof]"),
    ("no-receiver", "traces", BASE + TRACES + "::receivers:"),
    ("no-receiver", "service", BASE + "service::pipelines:"),
    ("no-exporter", "exporters", BASE.replace("otlp: {endpoint: a}", "")),
    ("duplicate-processor", "batch", BASE + TRACES + "::processors: [batch, batch]"),
    ("ambiguous-id", "otlp", BASE + "connectors::otlp:"),
    ("storage-not-started", "disk", exporting("{sending_queue: {storage: disk}}")),
    ("connector-not-received", "count", through("count") + TRACES + "/2::receivers: [otlp]"),
    ("connector-not-received", "routing", through("routing", "{default_pipelines: [traces/3]}")),
    ("connector-not-received", "failover", through("failover")),
    ("connector-not-exported", "count", through("count") + TRACES + ": {exporters: [otlp]}"),
    ("connector-signals", "forward", through("forward", signal="logs")),
    ("connector-signals", "span_metrics", through("span_metrics")),
    ("cycle", None, through("forward") + TRACES + "/2::exporters: [forward]"),
]


@pytest.mark.integration
@pytest.mark.parametrize(("kind", "name", "text"), MISTAKES, ids=[m[0] for m in MISTAKES])
def test_mistakes_are_named(ask, kind, name, text):
    got = ask(text)
    assert (got["well_formed"], got["error"]["kind"], got["error"].get("name")) == (
        False,
        kind,
        name,
    )


REFUSED = {
    "no Collector configuration": "\n",
    "binary data": bytes(range(256)),
    "render it first": "receivers: {{ .Values.x }}\n",
    "not YAML": "a: [\n",
    "levels deep": "[" * 200 + "]" * 200 + "\n",
    "nested more": BASE + "a::" * 200 + "a: 1",
    "aliases repeat": "- &0 x\n" + "".join(f"- &{i + 1} [*{i}, *{i}]\n" for i in range(50)),
    "no complete anchor": "a: &a [*a]\n",
    "already set in line 1": BASE + "receivers:",
    "did you mean traces": BASE.replace("traces", "trace"),
    "must be a mapping": exporting("[1]"),
    "not a duration": exporting("{retry_on_failure: {max_elapsed_time: 5 minutes}}"),
    "true or false, not \\x1b": exporting('{sending_queue: {enabled: "\\e"}}'),
    "does not read": BASE + "connectors: ${file:more.yaml}",
}


@pytest.mark.integration
@pytest.mark.parametrize("message", REFUSED)
def test_bad_input_is_refused_with_its_cause(ask, message):
    assert message in ask(REFUSED[message])


NOTED = {
    "ignores wal": exporting("{wal: }", "prometheusremotewrite", "metrics"),
    "gets no error": through("failover", "{priority_levels: [[traces/2], [traces/2]]}"),
}


@pytest.mark.parametrize("message", NOTED)
def test_traps_are_noted(ask, message):
    assert message in str(ask(NOTED[message])["notes"])


@pytest.mark.parametrize(
    ("name", "body"),
    [
        ("debug", ""),
        ("prometheus_remote_write", "{remote_write_queue: {enabled: false}}"),
        ("loadbalancing", "{protocol::otlp::sending_queue::enabled: false}"),
    ],
)
def test_exporters_with_queues_of_their_own_kind(ask, name, body):
    assert ask(exporting(body, name, "metrics"))["lost"] == []


def test_round_robin_takes_one_pipeline_and_forward_all(ask):
    for name in ("round_robin", "forward"):
        text = through(name) + f"{TRACES}/3: {{receivers: [{name}], exporters: [otlp]}}"
        assert ask(text)["duplicates"] == (name == "forward")


def test_an_unknown_connector_is_named_and_may_convert(ask):
    got = ask(through("acme", signal="metrics"))
    assert (got["lost"], [one["name"] for one in got["unknown_components"]]) == (LOST, ["acme"])


def test_a_renamed_type_is_the_same_component_and_another_signal_is_not(ask):
    assert ask(BASE, "--against", exporting("", "otlp_grpc"))["verdict"] == "holds"
    assert ask(BASE, "--against", BASE.replace("traces", "logs"))["verdict"] == "violated"


@pytest.mark.integration
def test_a_gateway_that_refuses_in_part_gets_duplicates(ask):
    assert ask(BASE, "--gateway", wide(2))["duplicates"]
    assert not ask(exporting("{retry_on_failure::enabled: false}"), "--gateway", wide(2))[
        "duplicates"
    ]
    assert "--via" in ask(wide(2), "--gateway", BASE)
    got = ask(wide(2), "--gateway", BASE.replace("traces", "logs"), "--via", "otlp/1=otlp")
    assert "otlp/1 can never deliver" in got["notes"][0]["message"]


@pytest.mark.integration
def test_many_exporters_do_not_multiply(ask):
    endless = wide(12) + "exporters::otlp/3::retry_on_failure::max_elapsed_time: 0"
    assert len(ask(endless)["lost"]) == 47
    assert [one["total"] for one in ask(wide(12), "--against", endless)["differences"]] == [6**11]
    bounded = ask(wide(12), "--against", endless, "--max-states", "100")
    assert bounded["differences"][0]["total"] is None
    assert "lost.otlp/3.retry_exhausted" in bounded["only_left"][0]


def test_a_unit_that_doubles_again_and_again_is_unknown(ask):
    text = through("forward/0").replace("receivers: [forward/0]", "receivers: [forward/30]")
    for i in range(30):
        body = f"{{receivers: [forward/{i}], exporters: [forward/{i + 1}]}}"
        text += f"connectors::forward/{i + 1}:\n{TRACES}/a{i}: {body}\n{TRACES}/b{i}: {body}\n"
    assert ask(text)["verdict"] == "unknown"


def test_runs_are_written_as_traces(ask, tmp_path):
    ask(BASE, "--emit-trace", tmp_path / "runs.json")
    written = (tmp_path / "runs.json").read_text("utf-8")
    for name in ("client", "receiver otlp (traces)", "exporter otlp (traces)", "lost.otlp.crash"):
        assert f'"{name}"' in written


def test_a_file_is_a_process(tmp_path: Path):
    (path := tmp_path / "a.yaml").write_text(BASE)
    process = loading.process(str(path))
    visible = {"ack.otlp", "refuse.otlp.queue_full", "out.otlp", *(f"lost.{x}" for x in LOST)}
    assert set(process.lts().labels[1:]) == visible
    shown = process.show(process.moves(process.initial)[0][1])
    assert shown == "receiver otlp (traces)[1]: call.otlp.traces"
    path.write_text(BASE.replace("[]", "[bach]"))
    with pytest.raises(TraceError, match=r"a\.yaml:7: .*\n.*did you mean batch"):
        loading.process(str(path))
