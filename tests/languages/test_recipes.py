"""The recipes for Go, Rust and Java in docs/get-traces.md, on the programs in examples/."""

import json
import re

import pytest
from tests.languages.programs import AGENT, LOOP, PROGRAMS, TIMED
from tests.languages.recording import CALLER
from tests.support.paths import ROOT

import spanproof

pytestmark = pytest.mark.extended

SERVER = 2
MANUAL = ROOT / "docs/get-traces.md"


def read_attributes(span):
    return {pair["key"]: next(iter(pair["value"].values())) for pair in span["attributes"]}


def find_line(name, text):
    """Return the number of the first line with this text in a file below examples/."""
    lines = (ROOT / "examples" / name).read_text("utf-8").splitlines()
    return next(number for number, line in enumerate(lines, 1) if text in line)


@pytest.mark.parametrize("name", PROGRAMS)
def test_the_last_request_before_the_signal_arrives_and_continues_its_trace(run_of, name):
    (request,) = (span for span in run_of(name).read_spans("last") if span["kind"] == SERVER)
    assert read_attributes(request)["url.path"] == PROGRAMS[name].last.split()[1]
    assert (request["traceId"], request["parentSpanId"]) == CALLER


@pytest.mark.parametrize(
    ("name", "n_queries"), [("go", 12), ("go-trimpath", 12), ("rust", 200), ("spring", 20)]
)
def test_every_query_of_the_last_request_is_counted(run_of, name, n_queries):
    report = spanproof.check(run_of(name).locate("last"))
    assert [f.evidence["calls"] for f in report.findings if f.code == LOOP] == [n_queries], report


@pytest.mark.parametrize(
    ("name", "folder"), [("go", ROOT / "examples/go"), ("go-trimpath", "example.com/library")]
)
def test_a_query_in_go_has_its_line_and_only_the_applications_callers(run_of, name, folder):
    spans = [span for span in run_of(name).read_spans("last") if span["name"] == "sql.conn.query"]
    expected = {
        "code.file.path": f"{folder}/sql.go",
        "code.line.number": str(find_line("go/sql.go", "WHERE id = ?")),
        "code.function.name": "main.findTitle",
        "spanproof.code.callers": (
            f"{folder}/sql.go:{find_line('go/sql.go', ':= findTitle(')} main.listTitles\n"
            f"{folder}/main.go:{find_line('go/main.go', ':= h(ctx')} main.handler.ServeHTTP"
        ),
    }
    assert [{key: read_attributes(s).get(key) for key in expected} for s in spans] == [
        expected
    ] * 12


@pytest.mark.parametrize(
    ("name", "file", "text"),
    [
        ("go", "go/sql.go", "WHERE id = ?"),
        ("go-trimpath", "go/sql.go", "WHERE id = ?"),
        ("rust", "rust/src/faulty.rs", "#[tracing::instrument"),
    ],
)
def test_dev_gives_a_loop_its_line(run_of, name, file, text):
    findings = json.loads((run_of(name).folder / "report.json").read_text("utf-8"))["findings"]
    places = [f.get("location", {}) for f in findings if f["code"] == LOOP]
    lines = [p["line"] for p in places if p.get("path", "").endswith(file.rpartition("/")[2])]
    assert find_line(file, text) in lines, places


@pytest.mark.parametrize("name", ["go", "rust", "spring"])
def test_the_whole_run_has_a_finding_for_each_faulty_route_and_none_for_a_twin(run_of, name):
    run = run_of(name)
    findings = json.loads((run.folder / "report.json").read_text("utf-8"))["findings"]
    cases = [case for key, case in PROGRAMS[name].cases.items() if key in run.answers]
    assert {finding["code"] for finding in findings} >= {case.code for case in cases}
    messages = [finding["message"] for finding in findings if finding["code"] not in TIMED]
    assert [message for message in messages if "/fixed/" in message] == []


@pytest.mark.parametrize(
    ("language", "files"),
    [("go", "go/main.go go/tracing.go"), ("rust", "rust/src/main.rs rust/src/telemetry.rs")],
)
def test_the_manual_shows_the_lines_that_the_programs_run(language, files):
    (block,) = re.findall(rf"(?s)```{language}\n(.*?)```", MANUAL.read_text("utf-8"))
    for name in files.split():
        source = (ROOT / "examples" / name).read_text("utf-8")
        assert [line for line in block.splitlines() if line not in source] == [], name


def test_the_manual_names_the_imports_and_the_agent_that_are_tested():
    manual = MANUAL.read_text("utf-8")
    source = "".join(path.read_text("utf-8") for path in (ROOT / "examples/go").glob("*.go"))
    imports = re.findall(r"\| `(\w+\.\w[\w.]*/[\w/]+)` \|", manual)
    assert len(imports) == 5
    assert [path for path in imports if f'"{path}"' not in source] == []
    (artifact,) = re.findall(r"-Dartifact=\S+", manual)
    assert artifact in (ROOT / ".ci/run").read_text("utf-8")
    assert f"-javaagent:{AGENT}" in manual
