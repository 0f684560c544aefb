"""Programs run under today's `dev`, with the baselines that releases wrote for them.

If an unchanged program fails here, the probe has renamed something or sees more. Note the former
name on its span (src/spanproof/probe/former.py); never write a baseline of a release again.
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
FIRST, SECOND = RELEASES = "ed165520", "34c29b81"
CODES = "pattern.n_plus_one,pattern.duplicate_query,status.origin"  # they do not depend on time
needs_node = pytest.mark.skipif(not shutil.which("node"), reason="needs Node")


def run(folder, program, baseline, edits=(), **variables):
    """The exit status, and the messages of the findings that count and of those that are spared."""
    for file in (*LIVE.glob("*.py"), *LIVE.glob("*.cjs")):
        shutil.copy(file, folder)
    source = (folder / program).read_text()
    for old, new in edits:
        assert old in source
        source = source.replace(old, new)
    (folder / program).write_text(source)
    words = ["-q", "--http", "127.0.0.1:0", "--grpc", "127.0.0.1:0", "--only", CODES]
    words += ["--baseline", LIVE / f"{baseline}.baseline", "--fail-on", "note", "--format", "json"]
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
    report, counting, spared = json.loads(done.stdout), [], []
    assert sum(report["known"].values()), "the baseline matches nothing"
    for finding in report["findings"]:
        is_spared = "when the baseline was written" in str(finding.get("details"))
        (spared if is_spared else counting).append(finding["message"])
    return done.returncode, counting, spared


def assert_are_about(messages, *parts):
    assert len(messages) == len(parts), messages
    assert all(any(part in message for message in messages) for part in parts), messages


@pytest.mark.parametrize(
    ("program", "release", "unseen"),
    [
        ("routers.py", FIRST, ()),
        pytest.param("plain.cjs", FIRST, ["/imports/"], marks=needs_node),
        ("servers.py", FIRST, ["GET /broken", "/crash"]),
        ("routers.py", SECOND, ()),
        pytest.param("plain.cjs", SECOND, (), marks=needs_node),
        ("servers.py", SECOND, ()),
        ("endpoints.py", SECOND, ()),
    ],
)
def test_an_unchanged_program_passes(tmp_path, program, release, unseen):
    status, counting, spared = run(tmp_path, program, f"{program.partition('.')[0]}.{release}")
    assert (status, counting) == (0, [])
    assert_are_about(spared, *unseen)


@pytest.mark.parametrize("release", RELEASES)
def test_a_new_bug_in_a_router_fails(tmp_path, release):
    edits = {
        "FROM nests": ('load("nested")', 'load("nests")'),
        "GET /order crashed": ('OutOfStockError("kettle")', 'RefusedError("kettle")'),
        "no such colour": ("no such size", "no such colour"),
        "GET /v2/plain": ("/plain", "/v2/plain"),  # it only ends as the known route does
        "/racks/{shelf}": ("/shelves/", "/racks/"),
        "/wares": ("/stock", "/wares"),
    }
    # Only the second release tells these apart from what it knows.
    exact = {"SilentError: unheard": ("unsaid", "unheard"), "/v3/shop/refuse": ("/v1", "/v3")}
    changes = (edits | exact).values()
    status, counting, spared = run(tmp_path, "routers.py", f"routers.{release}", changes)
    assert (status, spared) == (1, [])
    assert_are_about(counting, *edits, *(exact if release == SECOND else ()))


def test_a_new_bug_fails_where_the_first_probe_had_a_job(tmp_path):
    edits = {
        "FROM novel": ('load("book")', 'load("novel")'),
        "GET /writers/": ("authors", "writers"),
        "GET /download": ("export", "download"),
        "no such table: elsewhere": ("nowhere", "elsewhere"),
    }
    changes = [*edits.values(), ("downloaded", "exported")]
    status, counting, _spared = run(tmp_path, "servers.py", f"servers.{FIRST}", changes)
    assert status == 1
    assert_are_about(counting, *edits)


@pytest.mark.parametrize("release", RELEASES)
def test_the_frameworks_of_node_pass_until_they_have_a_new_bug(node_probe, release):
    baseline = f"frameworks-{'oldest' if node_probe.is_oldest else 'newest'}.{release}"
    arguments = node_probe.project, "frameworks.cjs", baseline
    status, counting, spared = run(*arguments, **node_probe.variables)
    assert (status, counting) == (0, [])
    assert_are_about(spared, *(["GET /tagged"] if release == FIRST else []))

    edits = {
        "SELECT cmin": ('load("amname")', 'load("cmin")'),
        "GET /writers/:name": ("/authors/", "/writers/"),
        "no teapot is left": ("no kettle", "no teapot"),
        "GET /stars/:book": ("/rate/", "/stars/"),
        '"elsewhere" does not exist': ("nowhere", "elsewhere"),
    }
    status, counting, _spared = run(*arguments, edits.values(), **node_probe.variables)
    assert status == 1
    assert_are_about(counting, *edits)


@pytest.mark.parametrize("node_probe", ["newest"], indirect=True)
def test_renamed_endpoints_and_jobs_pass_until_they_have_a_new_bug(node_probe):
    node_probe.require_node_22()
    arguments = node_probe.project, "endpoints.cjs", f"endpoints-node.{SECOND}"
    status, counting, spared = run(*arguments, **node_probe.variables)
    assert (status, counting) == (0, [])
    assert_are_about(spared, "no cup is left", "no stamp is left")

    edits = {
        "/costs/": ("prices", "costs"),
        "/streets/": ("addresses", "streets"),
        "no fork is left": ("no spoon", "no fork"),
    }
    status, counting, _spared = run(*arguments, edits.values(), **node_probe.variables)
    assert status == 1
    assert_are_about(counting, *edits)
