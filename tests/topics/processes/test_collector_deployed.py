"""Replicas, routing between tiers and the request's context: each problem and its near miss."""

from __future__ import annotations

import json
import textwrap

import pytest
import yaml

from spanproof.cli import main
from spanproof.topics.processes.collector import catalogue

SAFE = "sending_queue: {enabled: false}, retry_on_failure: {max_elapsed_time: 0}"
OTLP = "otlp: {protocols: {grpc: {}}}"
HEADERS = "otlp: {protocols: {http: {include_metadata: true}}}"
SAMPLER = "tail_sampling: {policies: [{name: a, type: latency}]}"
PODS = "k8sattributes: {}"
BY_CONNECTION = "k8sattributes: {pod_association: [{sources: [{from: connection}]}]}"
BY_UID = "k8sattributes: {pod_association: [{sources: [{from: resource_attribute, name: u}]}%s]}"
TENANT = "resource: {attributes: [{key: t, action: insert, from_context: %s}]}"
SETTER = "extensions: {headers_setter: {headers: [{key: T, %s}]}}\n"


def otlp(host="backend", more=""):
    return f"otlp: {{endpoint: '{host}:4317', {more or SAFE}}}"


def balancer(resolver="k8s: {service: g-collector}", key=""):
    protocol = f"protocol: {{otlp: {{{SAFE}}}}}"
    return f"loadbalancing: {{resolver: {{{resolver}}}, {protocol}, routing_key: '{key}'}}"


def config(processors="", receiver=OTLP, exporter="debug: {}", signal="traces", more=""):
    """One pipeline through everything that is named."""
    sections = {"receivers": receiver, "processors": processors, "exporters": exporter}
    names = {key: list(yaml.safe_load(f"{{{text}}}")) for key, text in sections.items()}
    lines = [f"{key}: {{{text}}}" for key, text in sections.items()]
    return "\n".join([*lines, f"service::pipelines::{signal}: {json.dumps(names)}", more])


def connected(connector, before="", after="", signal="metrics", receiver=OTLP):
    name = connector.partition(":")[0]
    first, second = (list(yaml.safe_load(f"{{{text}}}")) for text in (before, after))
    return (
        f"receivers: {{{receiver}}}\nprocessors: {{{', '.join(filter(None, (before, after)))}}}\n"
        f"connectors: {{{connector}}}\nexporters: {{debug: {{}}}}\nservice:\n  pipelines:\n"
        f"    traces: {{receivers: [otlp], processors: {first}, exporters: [{name}]}}\n"
        f"    {signal}/2: {{receivers: [{name}], processors: {second}, exporters: [debug]}}\n"
    )


def resource(text, spec="replicas: 3", name="g"):
    head = f"kind: OpenTelemetryCollector\nmetadata: {{name: {name}}}\nspec:\n"
    return head + textwrap.indent(f"{spec}\nconfig:\n{textwrap.indent(text, '  ')}", "  ") + "\n"


def manifests(text, kind="Deployment", spec="", more="", mounted="c"):
    pod = f"{{metadata: {{labels: {{a: b}}}}, spec: {{volumes: [configMap: {{name: {mounted}}}]}}}}"
    return (
        f"kind: ConfigMap\nmetadata: {{name: c}}\ndata:\n  c: |\n{textwrap.indent(text, '    ')}\n"
        f"---\nkind: {kind}\nmetadata: {{name: w}}\nspec: {{template: {pod}, {spec}}}\n{more}"
    )


def values(text, head):
    return f"{head}\nalternateConfig:\n{textwrap.indent(text, '  ')}\n"


@pytest.fixture
def ask(tmp_path, capsys):
    def ask(text, *options, gateway=None, name="", form="json"):
        (tmp_path / "a.yaml").write_text(text)
        if gateway:
            (tmp_path / "g.yaml").write_text(gateway)
            options = (*options, "--gateway", str(tmp_path / "g.yaml"))
        main(["collector", f"{tmp_path}/a.yaml{name}", *options, "--format", form])
        out = capsys.readouterr().out
        return json.loads(out) if form == "json" else out

    return ask


def kinds(got):
    """The problems; one that is not proven ends in a question mark. None of them may pass."""
    assert got["well_formed"], got
    found = [one["kind"] + "?" * (not one["proven"]) for one in got["problems"]]
    assert not found or (got["verdict"] != "holds" and got["safe"] is not True)
    assert all(one.endswith("?") for one in found) or got["verdict"] == "violated"
    return " ".join(found)


EVENTS = config(receiver="k8s_events: {namespaces: ['${env:A}']}", signal="logs")
SCALER = "---\nkind: %s\nspec: {scaleTargetRef: {kind: Deployment, name: %s}, %s: 4}\n"
COUNTS = {
    "bare": (EVENTS, None),
    "resource": (resource(EVENTS, "mode: deployment"), ""),
    "resource, replicas": (resource(EVENTS), "on 3 replicas"),
    "resource, autoscaler": (resource(EVENTS, "autoscaler: {maxReplicas: 5}"), "up to 5"),
    "resource, sidecar": (resource(EVENTS, "mode: sidecar"), "every pod"),
    "resource, variable": (resource(EVENTS, "replicas: $N"), None),
    "resource, as text": (resource(EVENTS).replace("config:", "config: |"), "on 3 replicas"),
    "Helm": (values(EVENTS, "mode: deployment\nautoscaling: {maxReplicas: 4}"), ""),
    "Helm, count": (values(EVENTS, "mode: statefulset\nreplicaCount: 2"), "on 2 replicas"),
    "Helm, autoscaling": (values(EVENTS, "mode: deployment\nautoscaling: {enabled: true}"), "10"),
    "Helm, DaemonSet": (values(EVENTS, "mode: daemonset"), "every node"),
    "Deployment": (manifests(EVENTS), ""),
    "Deployment, replicas": (manifests(EVENTS, spec="replicas: 2"), "on 2 replicas"),
    "DaemonSet": (manifests(EVENTS, "DaemonSet"), "every node"),
    "another's DaemonSet": (manifests(EVENTS, "DaemonSet", mounted="d"), None),
    "HPA": (manifests(EVENTS, more=SCALER % ("HorizontalPodAutoscaler", "w", "maxReplicas")), "4"),
    "KEDA": (manifests(EVENTS, more=SCALER % ("ScaledObject", "w", "maxReplicaCount")), "up to 4"),
    "another's HPA": (manifests(EVENTS, more=SCALER % ("ScaledObject", "x", "maxReplicas")), ""),
}


@pytest.mark.integration
@pytest.mark.parametrize(("text", "words"), COUNTS.values(), ids=COUNTS)
def test_replicas_are_read_or_assumed(ask, text, words):
    got = ask(text)
    assert kinds(got) == ("duplicated-by-replicas" if words else "")
    assert got["duplicates"] is bool(words)
    assert all(words in one["message"] for one in got["problems"])
    assert len(got["assumptions"]) == (words is None)


def scraping(job, name="prometheus"):
    return f"{name}: {{config: {{scrape_configs: [{{job_name: j, {job}}}]}}}}"


ALL_PODS = "kubernetes_sd_configs: [role: pod]"
OWN_PODS = "kubernetes_sd_configs: [selectors: [field: 'spec.nodeName=${env:NODE_NAME}']]"
LATE = "{service: {pipelines: {logs: {processors: [batch, k8sattributes]}}}}"
ALLOCATED = "replicas: 3\ntargetAllocator: {enabled: true}"


@pytest.mark.integration
@pytest.mark.parametrize(
    ("receiver", "spec", "found"),
    [
        ("k8s_cluster: {}", "mode: daemonset", "duplicated-by-replicas"),
        ("k8s_cluster: {k8s_leader_elector: e}", "mode: daemonset", ""),
        (scraping(ALL_PODS), "replicas: 3", "duplicated-by-replicas"),
        (scraping(ALL_PODS), ALLOCATED, ""),
        (scraping(ALL_PODS, "prometheus/2"), ALLOCATED, "duplicated-by-replicas"),
        (scraping(OWN_PODS), "mode: daemonset", ""),
        (scraping("static_configs: [targets: ['0.0.0.0:8888']]"), "replicas: 3", ""),
        (scraping("static_configs: [targets: ['db:1']]"), "replicas: 3", "duplicated-by-replicas"),
        ("redis: {endpoint: 'cache:6379'}", "replicas: 3", "duplicated-by-replicas"),
        ("redis: {endpoint: '${env:CACHE}'}", "replicas: 3", "duplicated-by-replicas?"),
        ("redis: {endpoint: 'localhost:6379'}", "mode: sidecar", ""),
        ("docker_stats: {endpoint: 'unix:///run/docker.sock'}", "mode: daemonset", ""),
        ("kubeletstats: {endpoint: '${env:NODE_NAME}:10250'}", "mode: daemonset", ""),
        ("kubeletstats: {endpoint: '${env:NODE_NAME}:10250'}", "replicas: 1", "one-node-only?"),
    ],
)
def test_receivers_that_must_run_once(ask, receiver, spec, found):
    text = resource(config(receiver=receiver, signal="metrics"), spec)
    assert kinds(ask(text, "--env", "NODE_NAME=n1")) == found


@pytest.mark.integration
@pytest.mark.parametrize(
    ("head", "preset", "found"),
    [
        ("mode: deployment\nreplicaCount: 2", "kubernetesEvents", "duplicated-by-replicas"),
        ("mode: deployment\nreplicaCount: 2", "clusterMetrics", ""),
        (
            "mode: deployment\nautoscaling: {enabled: true}",
            "clusterMetrics",
            "duplicated-by-replicas",
        ),
        ("mode: deployment", "logsCollection", "one-node-only?"),
        ("mode: daemonset", "kubernetesAttributes", ""),
        (
            f"mode: daemonset\nconfig: {LATE}",
            "kubernetesAttributes",
            "context-dropped?",
        ),
    ],
)
def test_the_charts_presets(ask, head, preset, found):
    assert kinds(ask(f"{head}\npresets: {{{preset}: {{enabled: true}}}}\n")) == found


OWN_TIER = config(
    receiver=OTLP,
    exporter=balancer("dns: {hostname: g-collector-headless, port: 5317}"),
    more="receivers::otlp/2: {protocols: {grpc: {endpoint: '0.0.0.0:5317'}}}\n"
    "processors::tail_sampling: {}\nexporters::debug: {}\nservice::pipelines::traces/2:"
    " {receivers: [otlp/2], processors: [tail_sampling], exporters: [debug]}",
)
SPAN_METRICS = connected("spanmetrics: {}")
STATEFUL = {
    "DaemonSet": (config(SAMPLER), "mode: daemonset", "split-trace"),
    "replicas": (config(SAMPLER), "replicas: 2", "split-trace?"),
    "one replica": (config(SAMPLER), "replicas: 1", ""),
    "by trace id": (config(SAMPLER.replace("latency", "probabilistic")), "mode: daemonset", ""),
    "service graph": (connected("servicegraph: {}"), "mode: sidecar", "split-trace"),
    "grouped for a balancer": (
        config("groupbytrace: {}", OTLP, balancer("k8s: {service: x}")),
        "mode: daemonset",
        "",
    ),
    "its own second tier": (OWN_TIER, "mode: daemonset", ""),
    "its own, not headless": (OWN_TIER.replace("-headless", ""), "replicas: 2", "resolver"),
    "its own, bypassed": (
        OWN_TIER.replace("[otlp/2]", "[otlp, otlp/2]"),
        "mode: daemonset",
        "split-trace",
    ),
    "span metrics": (SPAN_METRICS, "replicas: 2", "split-service?"),
    "span metrics, instance id": (SPAN_METRICS, "replicas: 2\nimage: otel/c:0.152.0", ""),
    "span metrics, agents": (SPAN_METRICS, "mode: daemonset", ""),
    "deltas": (config("cumulativetodelta: {}", signal="metrics"), "replicas: 2", "split-stream?"),
    "deltas of a scrape": (
        config("cumulativetodelta: {}", "redis: {}", signal="metrics"),
        "replicas: 2",
        "",
    ),
    "sampled, then counted": (
        connected("spanmetrics: {}", SAMPLER),
        "replicas: 1",
        "counted-after-sampling?",
    ),
}


@pytest.mark.integration
@pytest.mark.parametrize(("text", "spec", "found"), STATEFUL.values(), ids=STATEFUL)
def test_components_that_keep_state(ask, text, spec, found):
    assert kinds(ask(resource(text, spec))) == found


SAMPLERS = resource(config(SAMPLER))
OLD_METRICS = resource(SPAN_METRICS, "replicas: 2\nimage: otel/c:0.120.0")
POD_DATA = resource(config(PODS), "replicas: 1")
LABELS = "k8sattributes: {passthrough: true}"
TIERS = {
    "plain": ("", otlp("g-collector"), SAMPLERS, "split-trace"),
    "plain, one replica": ("", otlp("g-collector"), resource(config(SAMPLER), "replicas: 1"), ""),
    "plain, one pod": ("", otlp("g-collector-0.g-collector-headless"), SAMPLERS, ""),
    "balanced": ("", balancer(), SAMPLERS, ""),
    "by service": ("", balancer(key="service"), SAMPLERS, "split-trace"),
    "headless": ("", balancer("dns: {hostname: g-collector-headless.ns.svc}"), SAMPLERS, ""),
    "not headless": ("", balancer("dns: {hostname: g-collector.ns.svc}"), SAMPLERS, "resolver"),
    "static": ("", balancer("static: {hostnames: ['g-collector:4317']}"), SAMPLERS, "resolver"),
    "metrics by trace": ("", balancer(), OLD_METRICS, "split-service"),
    "metrics by service": ("", balancer(key="service"), OLD_METRICS, ""),
    "agent's address": ("", otlp("g-collector"), POD_DATA, "context-of-agent"),
    "passthrough": (LABELS, otlp("g-collector"), POD_DATA, ""),
    "passthrough, unused": (
        LABELS,
        otlp("g-collector"),
        resource(config(BY_CONNECTION)),
        "context-of-agent",
    ),
    "passthrough, batch": (
        LABELS,
        otlp("g-collector"),
        resource(config(f"batch: {{}}, {PODS}")),
        "",
    ),
    "header not sent": (
        "",
        otlp("g-collector"),
        resource(config(TENANT % "t", HEADERS)),
        "context-missing?",
    ),
    "header sent": (
        "",
        otlp("g-collector", "headers: {T: a}"),
        resource(config(TENANT % "t", HEADERS)),
        "",
    ),
}


@pytest.mark.integration
@pytest.mark.parametrize(("processors", "exporter", "gateway", "found"), TIERS.values(), ids=TIERS)
def test_two_tiers_in_two_files_or_in_one(ask, processors, exporter, gateway, found):
    agent = resource(config(processors, OTLP, exporter), "mode: daemonset", "a")
    assert kinds(ask(agent, gateway=gateway)) == found
    assert kinds(ask(f"{agent}---\n{gateway}", name=":a")) == found
    if found != "resolver":  # which is the agent's own setting
        assert kinds(ask(f"{agent}---\n{gateway}", name=":g")) == found


def test_a_tier_behind_many_others_is_checked(ask):
    agent = resource(config("", OTLP, otlp("g-collector")), "mode: daemonset", "a")
    others = [resource(config(), name=f"other{n}") for n in range(31)]
    assert kinds(ask("---\n".join([agent, *others, SAMPLERS]), name=":a")) == "split-trace"


def test_a_configuration_is_found_at_any_depth(ask):
    nested = yaml.safe_load(config())
    for _ in range(12):
        nested = {"within": nested}
    assert ask(json.dumps(nested))["well_formed"]


@pytest.mark.parametrize(("n", "more"), [(20, False), (23, True)])
def test_mistakes_that_the_text_omits_are_counted(ask, n, more):
    missing = json.dumps([f"batch/{i}" for i in range(n)])
    text = config().replace('"processors": []', f'"processors": {missing}')
    assert ("… and 3 more" in ask(text, form="text")) == more
    assert f"batch/{n - 1}" in json.dumps(ask(text))


def test_a_service_of_the_manifests_leads_to_its_workload(ask):
    agent = resource(config("", OTLP, balancer("dns: {hostname: s}")), "mode: daemonset", "a")
    service = "---\nkind: Service\nmetadata: {name: s}\nspec: {selector: {a: b}, clusterIP: %s}\n"
    for address, found in (("None", ""), ("10.0.0.1", "resolver")):
        gateway = manifests(config(SAMPLER), spec="replicas: 2", more=service % address)
        assert kinds(ask(f"{agent}---\n{gateway}", name=":a")) == found


def setting(source, processors="", queue="", receiver=HEADERS):
    exporter = otlp(more=f"auth: {{authenticator: headers_setter}}, sending_queue: {{{queue}}}")
    more = SETTER % source + "extensions::file_storage: {}\n"
    more += "service::extensions: [headers_setter, file_storage]"
    return config(processors, receiver, exporter, more=more)


ROUTE = 'routing: {table: [{condition: \'%s["t"] == "a"\', pipelines: [traces/2]}]}'
AUTH = "otlp: {protocols: {grpc: {auth: {authenticator: headers_setter}}}}"
KEEPING = "batch: {partition: {metadata_keys: [t]}}"
CONTEXT = {
    "default association": (config(f"batch: {{}}, {PODS}"), "context-dropped"),
    "right order": (config(f"{PODS}, batch: {{}}"), ""),
    "keys keep no address": (
        config(f"batch: {{metadata_keys: [a]}}, {PODS}", HEADERS),
        "context-dropped",
    ),
    "fallback": (
        config("groupbytrace: {}, " + BY_UID % ", {sources: [from: connection]}"),
        "context-dropped?",
    ),
    "by attribute": (config("batch: {}, " + BY_UID % ""), ""),
    "labelled earlier": (config(f"k8sattributes/0: {{}}, batch: {{}}, {PODS}"), ""),
    "across a connector": (connected("forward: {}", SAMPLER, PODS, "traces"), "context-dropped"),
    "through a connector": (connected("forward: {}", "", PODS, "traces"), ""),
    "metrics of labelled spans": (
        connected("spanmetrics: {}", "k8sattributes/0: {}", PODS).replace(
            "[spanmetrics], processors", "[otlp, spanmetrics], processors"
        ),
        "",
    ),
    "batches of labelled spans": (
        connected("forward: {}", "k8sattributes/0: {}, batch: {}", PODS, "traces").replace(
            "[forward], processors", "[otlp, forward], processors"
        ),
        "",
    ),
    "files have no client": (
        config(PODS, "filelog: {include: [a]}", signal="logs"),
        "context-missing?",
    ),
    "attribute": (config(TENANT % "metadata.t", HEADERS), ""),
    "attribute, no metadata": (config(TENANT % "metadata.t"), "context-missing"),
    "attribute, no auth": (config(TENANT % "auth.subject", HEADERS), "context-missing"),
    "attribute, address": (config(TENANT % "client.address"), ""),
    "attribute, aggregated": (
        connected("spanmetrics: {}", "", TENANT % "t", receiver=HEADERS),
        "context-dropped",
    ),
    "header": (setting("from_context: t"), ""),
    "header, fixed": (setting("value: a", "batch: {}"), ""),
    "header, batch": (setting("from_context: t", "batch: {}"), "context-dropped"),
    "header, kept": (setting("from_context: t", "batch: {metadata_keys: [T]}"), ""),
    "header, other kept": (
        setting("from_context: t", "batch: {metadata_keys: [u]}"),
        "context-dropped",
    ),
    "header, one cause": (
        setting("from_context: t", "batch: {metadata_keys: [t]}", receiver=OTLP),
        "context-missing",
    ),
    "header, queue batches": (setting("from_context: t", queue="batch: {}"), "context-dropped"),
    "header, queue keeps": (setting("from_context: t", queue=KEEPING), ""),
    "header, stored": (setting("from_context: t", queue="storage: file_storage"), ""),
    "auth, in memory": (setting("from_attribute: s", receiver=AUTH), ""),
    "auth, stored": (
        setting("from_attribute: s", "", "storage: file_storage", AUTH),
        "context-dropped",
    ),
    "route, gRPC": (connected(ROUTE % "request", signal="traces"), ""),
    "route, OTTL": (
        connected(ROUTE % "otelcol.client.metadata", signal="traces"),
        "context-missing",
    ),
    "route, batch": (connected(ROUTE % "request", "batch: {}", signal="traces"), "context-dropped"),
    "route, gRPC, kept": (
        connected(ROUTE % "request", "batch: {metadata_keys: [t]}", signal="traces"),
        "context-missing",
    ),
}


@pytest.mark.integration
@pytest.mark.parametrize(("text", "found"), CONTEXT.values(), ids=CONTEXT)
def test_the_requests_context(ask, text, found):
    assert kinds(ask(text)) == found


def test_a_problem_names_its_line_and_the_remedy(ask):
    (problem,) = ask(setting("from_context: t", "batch: {}"))["problems"]
    assert (problem["line"], problem["help"]) == (5, "add t to metadata_keys of batch")


def test_a_pass_says_what_it_assumes_and_leaves_out(ask):
    text = ask(config(SAMPLER), form="text")
    assert text.startswith("passed: neither an outage nor a full queue loses data, under 1 as")
    assert "line 2: one replica runs" in text
    assert "\nnot checked\n  which data is selected by tail_sampling\n" in text
    assert "assumed" not in ask(resource(config(SAMPLER), "replicas: 1"), form="text")


def test_a_pass_says_how_pods_must_be_identified(ask):
    for processor, words in ((PODS, "pods send directly"), (BY_UID % "", "needs: u")):
        (assumption,) = ask(config(processor))["assumptions"]
        assert words in assumption["message"]


def test_a_sampler_before_the_load_balancer_is_doubted(ask):
    assert kinds(ask(config(SAMPLER, OTLP, balancer()))) == "split-trace?"


def test_metrics_cannot_be_routed_by_trace_id(ask):
    got = ask(config("", OTLP, balancer(key="traceID"), "metrics"))
    assert "cannot route metrics" in got["error"]["message"]


def test_a_mistake_does_not_hide_a_problem(ask):
    text = config(SAMPLER).replace('["tail_sampling"]', "[missing, tail_sampling]")
    got = ask(resource(text, "mode: daemonset"))
    assert (got["error"]["name"], got["problems"][0]["kind"]) == ("missing", "split-trace")


def test_each_fact_has_a_source():
    for row in catalogue.ROWS:
        stated = row.reads or row.whole or row.counts or row.drops_context or row.headers
        assert (bool(row.basis), bool(row.split)) == (bool(stated), bool(row.whole)), row.type


@pytest.mark.parametrize(
    ("settings", "duplicates"),
    [
        ("start_at: beginning", True),
        ("start_at: end", False),
        ("start_at: beginning, delete_after_read: true", False),
        ("start_at: beginning, storage: file_storage", False),
    ],
)
def test_a_receiver_that_forgets_its_position_reads_again(tmp_path, capsys, settings, duplicates):
    storage = "extensions: {file_storage: {}}\nservice::extensions: [file_storage]"
    receiver = f"filelog: {{include: [a.log], {settings}}}"
    (path := tmp_path / "c.yaml").write_text(config("", receiver, signal="logs", more=storage))
    main(["collector", str(path), "--json"])
    assert json.loads(capsys.readouterr().out)["duplicates"] is duplicates
