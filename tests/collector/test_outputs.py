"""What a real Collector writes or sends reaches spanproof, span for span."""

import subprocess

import pytest
import yaml
from tests.collector import components, waiting
from tests.collector.asking import ask
from tests.collector.clients import CONNECTIONS, Clients
from tests.collector.configurations import assemble, wire
from tests.collector.program import collector_in
from tests.support.paths import ROOT
from tests.support.ports import reserve_port
from tests.support.server import running_server

pytestmark = pytest.mark.extended

N_SPANS = 40
TO_SERVE = ROOT / "examples/processes/collector/to-serve.yaml"


async def send_through(collector, ports, **start):
    """N_SPANS by each protocol in `ports`, each a trace of its own."""
    await collector.start(**start)
    for nth, (protocol, port) in enumerate(ports.items()):
        async with CONNECTIONS[protocol](port) as export:
            clients = Clients(export)
            for n in range(N_SPANS):
                await clients.start(trace=nth * N_SPANS + n + 1)
        assert [one.answer for one in clients.attempts] == ["acknowledged"] * N_SPANS
    await collector.wait_for_empty_queues()
    await collector.stop()


def assert_holds(path, n_spans=N_SPANS):
    report = ask("check", path)
    (read,) = report["inputs"]
    assert (report["verdict"], read["spans"], read["traces"]) == ("holds", n_spans, n_spans)


def write(otelcol, folder, exporters, logs=None):
    port = reserve_port()
    with collector_in(folder, otelcol) as collector:
        config = wire(assemble([], exporters), port, {}, folder)
        config["service"]["telemetry"] = {"logs": logs or {}}
        collector.configure(config)
        waiting.run(send_through(collector, {"grpc": port}))


@pytest.mark.parametrize("compression", [{}, {"compression": "zstd"}], ids=["plain", "zstd"])
@pytest.mark.parametrize("form", ["json", "proto"])
def test_check_reads_the_file_exporter(otelcol, tmp_path, form, compression):
    write(otelcol, tmp_path, {"file": {"path": "spans", "format": form, **compression}})
    assert_holds(tmp_path / "spans")


@pytest.mark.parametrize("encoding", ["console", "json"])
def test_check_reads_the_debug_exporter(otelcol, tmp_path, encoding):
    write(otelcol, tmp_path, {"debug": {"verbosity": "detailed"}}, {"encoding": encoding})
    assert_holds(tmp_path / "collector.log")


def test_the_manuals_configuration_sends_to_serve(otelcol, tmp_path):
    grpc_port, http_port = reserve_port(), reserve_port()
    with running_server(tmp_path / "store") as server, collector_in(tmp_path, otelcol) as collector:
        collector.configure({"service": {}})  # only the address of its own counters
        variables = {"GRPC_PORT": grpc_port, "HTTP_PORT": http_port, "SPANPROOF_PORT": server.http}
        ports = {"grpc": grpc_port, "http": http_port}
        waiting.run(send_through(collector, ports, base=TO_SERVE, variables=variables))
    assert_holds(tmp_path / "store", 2 * N_SPANS)


def test_the_collector_has_the_listed_components_and_release(otelcol):
    listed = yaml.safe_load(subprocess.check_output([otelcol, "components"]))
    names = {role: [one["name"] for one in listed[f"{role}s"]] for role in components.RUN}
    assert names == components.RUN
    module = (ROOT / "tests/collector/otelcol/go.mod").read_text()
    assert f"/otelcol v{components.RELEASE}\n" in module
    assert listed["buildinfo"]["version"] == components.RELEASE
