"""Programs run under today's `dev`, with the baselines that the release wrote for them.

If an unchanged program fails here, the probe has renamed something or sees more, and users' builds
would fail too. Never write these baselines with a later commit.
"""

import json
import shutil
import subprocess
import sys

import pytest
from tests.support.dev_runs import DEV
from tests.support.paths import ROOT
from tests.support.server import PATIENCE_S, clean_environment

pytestmark = pytest.mark.extended

LIVE = ROOT / "tests/data/released/live"
CODES = "pattern.n_plus_one,pattern.duplicate_query,status.origin"  # they do not depend on time
needs_node = pytest.mark.skipif(not shutil.which("node"), reason="needs Node")


def run(folder, program, baseline, edits=(), **variables):
    """The exit status, and the messages of the findings that the baseline lacks."""
    for file in (*LIVE.glob("*.py"), *LIVE.glob("*.cjs")):
        shutil.copy(file, folder)
    source = (folder / program).read_text()
    for old, new in edits:
        assert old in source
        source = source.replace(old, new)
    (folder / program).write_text(source)
    words = ["-q", "--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--only", CODES]
    words += ["--baseline", LIVE / f"{baseline}.7cdb52b9.baseline"]
    words += ["--fail-on", "note", "--format", "json"]
    own = {"OTEL_SERVICE_NAME": "shop", "XDG_STATE_HOME": str(folder / "state"), **variables}
    done = subprocess.run(
        [*DEV, *words, "--", sys.executable if program.endswith(".py") else "node", program],
        cwd=folder,
        env=clean_environment() | own,
        capture_output=True,
        text=True,
        check=False,
        timeout=PATIENCE_S,
    )
    assert done.stdout, done.stderr
    report = json.loads(done.stdout)
    assert sum(report["known"].values()), "the baseline matches nothing"
    return done.returncode, [finding["message"] for finding in report["findings"]]


def assert_fails_for(result, edits):
    status, messages = result
    assert (status, len(messages)) == (1, len(edits)), messages
    assert all(any(part in message for message in messages) for part in edits), messages


@pytest.mark.parametrize(
    "program",
    ["routers.py", "servers.py", "endpoints.py", pytest.param("plain.cjs", marks=needs_node)],
)
def test_an_unchanged_program_passes(tmp_path, program):
    assert run(tmp_path, program, program.partition(".")[0]) == (0, [])


def test_a_new_bug_in_a_router_fails(tmp_path):
    edits = {
        "FROM nests": ('load("nested")', 'load("nests")'),
        "GET /order crashed": ('OutOfStockError("kettle")', 'RefusedError("kettle")'),
        "no such colour": ("no such size", "no such colour"),
        "GET /v2/plain": ("/plain", "/v2/plain"),  # it only ends as the known route does
        "/racks/{shelf}": ("/shelves/", "/racks/"),
        "/wares": ("/stock", "/wares"),
        "SilentError: unheard": ("unsaid", "unheard"),
        "/v3/shop/refuse": ("/v1", "/v3"),
    }
    assert_fails_for(run(tmp_path, "routers.py", "routers", edits.values()), edits)


def test_a_new_bug_in_a_stream_or_another_server_fails(tmp_path):
    edits = {
        "FROM novel": ('load("book")', 'load("novel")'),
        "GET /writers/": ("authors", "writers"),
        "the upload broke off": ("export broke", "upload broke"),
        "GET /download": ("export", "download"),
        "no such table: elsewhere": ("nowhere", "elsewhere"),
    }
    changes = [*edits.values(), ("downloaded", "exported")]
    assert_fails_for(run(tmp_path, "servers.py", "servers", changes), edits)


def test_the_frameworks_of_node_pass_until_they_have_a_new_bug(node_probe):
    baseline = f"frameworks-{'oldest' if node_probe.is_oldest else 'newest'}"
    arguments = node_probe.project, "frameworks.cjs", baseline
    assert run(*arguments, **node_probe.variables) == (0, [])

    edits = {
        "SELECT cmin": ('load("amname")', 'load("cmin")'),
        "GET /writers/:name": ("/authors/", "/writers/"),
        "no teapot is left": ("no kettle", "no teapot"),
        "GET /stars/:book": ("/rate/", "/stars/"),
        '"elsewhere" does not exist': ("nowhere", "elsewhere"),
    }
    assert_fails_for(run(*arguments, edits.values(), **node_probe.variables), edits)


@pytest.mark.parametrize("node_probe", ["newest"], indirect=True)
def test_the_endpoints_and_jobs_of_node_pass_until_they_have_a_new_bug(node_probe):
    node_probe.require_node_22()
    arguments = node_probe.project, "endpoints.cjs", "endpoints-node"
    assert run(*arguments, **node_probe.variables) == (0, [])

    edits = {
        "/costs/": ("prices", "costs"),
        "/streets/": ("addresses", "streets"),
        "no fork is left": ("no spoon", "no fork"),
    }
    assert_fails_for(run(*arguments, edits.values(), **node_probe.variables), edits)
