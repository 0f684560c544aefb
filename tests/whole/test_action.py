"""The steps of action.yml and the commands of the Containerfile, in a local shell."""

import gzip
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import yaml
from markdown_it import MarkdownIt
from tests.support.paths import ROOT
from tests.support.server import clean_environment, running_server

from spanproof.cli import serve

pytestmark = [
    pytest.mark.integration,
    pytest.mark.skipif(sys.platform == "win32", reason="the action needs Bash"),
]

ACTION = yaml.safe_load((ROOT / "action.yml").read_text())
STEPS = {step["id"]: step for step in ACTION["runs"]["steps"]}
TRACES = ROOT / "examples/shop/recorded/n-plus-one.jsonl.gz"
JOINED, LOOP = (ROOT / f"examples/dev/recorded/{name}.jsonl.gz" for name in ("joined", "loop"))
SEND = f"""\
import gzip, http.client, os
server = http.client.HTTPConnection(os.environ["OTEL_EXPORTER_OTLP_ENDPOINT"][len("http://"):])
body = next(line for line in gzip.open({str(TRACES)!r}) if b"resourceSpans" in line)
server.request("POST", "/v1/traces", body, {{"Content-Type": "application/json"}})
assert server.getresponse().status == 200
"""
GET_BOOKS = """\
import of_the_job
from django.test import Client
assert Client(SERVER_NAME="localhost").get("/books").status_code == 200
"""
NODE_LOOP = """\
const server = require("node:http").createServer(async ({ url }, response) => {
  for (let id = 0; url === "/books" && id < globalThis.nBooks; id++)
    await fetch(`${address()}/authors/${id}`);
  response.end();
});
const address = () => `http://127.0.0.1:${server.address().port}`;
server.listen(0, "127.0.0.1", () => fetch(`${address()}/books`).then(() => server.close()));
"""


class Job:
    """A runner's files, in which this environment stands for the one that the action installs."""

    def __init__(self, folder):
        self.folder, home = folder, folder / "temp dir/spanproof-action"
        home.mkdir(parents=True)
        (home / "venv").symlink_to(sys.prefix)
        (home / "installed").write_text(f"{ROOT} {sys.executable}\n")

    def run(self, step="check", **inputs):
        values = {
            f"inputs.{k}": inputs.get(k, v.get("default", "")) for k, v in ACTION["inputs"].items()
        }
        values["steps.python.outputs.python-path"] = sys.executable
        environment = {
            name: values[text.strip("${} ")] for name, text in STEPS[step]["env"].items()
        }
        environment |= {
            "GITHUB_ACTION_PATH": str(ROOT),
            "GITHUB_WORKSPACE": str(self.folder),
            "GITHUB_OUTPUT": str(self.folder / "outputs"),
            "GITHUB_STEP_SUMMARY": str(self.folder / "summary"),
            "RUNNER_TEMP": str(self.folder / "temp dir"),
        }
        return subprocess.run(
            ["bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", STEPS[step]["run"]],
            env=clean_environment() | environment,
            cwd=self.folder / values["inputs.working-directory"],
            capture_output=True,
            text=True,
            check=False,
        )

    @property
    def outputs(self):
        return dict(
            line.split("=", 1) for line in (self.folder / "outputs").read_text().splitlines()
        )

    @property
    def summary(self):
        return (self.folder / "summary").read_text()

    def locate(self, code):
        results = json.loads(Path(self.outputs["sarif"]).read_text())["runs"][0]["results"]
        [result] = [one for one in results if one["ruleId"] == code]
        place = result["locations"][0]["physicalLocation"]
        return place["artifactLocation"]["uri"], place["region"]["startLine"]


def test_no_expression_is_part_of_a_script():
    assert not any("${{" in step.get("run", "") for step in STEPS.values())


@pytest.mark.extended
def test_files_are_checked_and_their_text_is_no_workflow_command(tmp_path):
    job, name = Job(tmp_path), "a $(touch ran).jsonl"
    text = gzip.decompress(TRACES.read_bytes()).replace(
        b'"catalogue"', b'"##[error]x\\n::error::x"'
    )
    (tmp_path / name).write_bytes(text)
    done = job.run(paths=f'"{name}"', args="--fail-on note\n--only 'pattern'")
    stop, *log, resume = done.stdout.splitlines()
    assert re.fullmatch(r"::stop-commands::([0-9a-f]{64})::\1::", stop + resume)
    assert (done.returncode, done.stderr, "##[error]x" in "".join(log)) == (1, "", True)
    assert job.outputs.keys() == ACTION["outputs"].keys()
    assert (job.outputs["verdict"], job.outputs["exit-status"]) == ("failed", "1")
    assert job.summary == "\n" + Path(job.outputs["summary"]).read_text()
    assert job.summary.startswith("\n## spanproof: failed\n")
    assert '"ruleId": "pattern.n_plus_one"' in Path(job.outputs["sarif"]).read_text()
    assert not (tmp_path / "ran").exists()


@pytest.mark.extended
@pytest.mark.parametrize(
    ("before", "paths", "status", "verdict"),
    [(JOINED, LOOP, 1, "failed"), (LOOP, JOINED, 0, "passed")],
    ids=["regression", "repair"],
)
def test_with_the_base_branch_only_counts_decide(tmp_path, before, paths, status, verdict):
    done = (job := Job(tmp_path)).run(
        before=shlex.quote(str(before)), paths=shlex.quote(str(paths))
    )
    assert (done.returncode, job.outputs["verdict"], job.outputs["sarif"]) == (status, verdict, "")
    assert job.summary.startswith(f"\n## spanproof why: {verdict}\n")
    assert "pattern.n_plus_one" in job.summary


@pytest.mark.extended
def test_a_command_keeps_its_status_and_its_python_path(tmp_path, monkeypatch):
    job = Job(tmp_path)
    (tmp_path / "numpy.py").write_text("raise ImportError('of another Python')")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    assert job.run("install").stdout.startswith("spanproof ")
    done = job.run(
        command=f'{shlex.join([sys.executable, "-c", SEND])}\n[ -d "$PYTHONPATH" ] && exit 7',
        args="--only convention",
    )
    assert (done.returncode, job.outputs["verdict"]) == (7, "failed"), done.stdout
    assert job.summary.startswith("\n**The run ended with status 7.**")


@pytest.mark.extended
def test_with_the_probe_the_summary_has_a_diff_that_fixes_the_build(tmp_path, monkeypatch):
    pytest.importorskip("django")
    shutil.copytree(ROOT / "examples/dev", tmp_path / "back end")
    (own := tmp_path / "own path").mkdir()
    (own / "of_the_job.py").touch()
    (own / "numpy.py").write_text("raise ImportError('of another Python')")
    monkeypatch.setenv("PYTHONPATH", str(own))
    inputs = {
        "command": shlex.join([sys.executable, "manage.py", "shell", "-c", GET_BOOKS]),
        "probe": "true",
        "args": "--fail-on bug --only pattern.n_plus_one",
        "working-directory": "back end",
    }
    done = (job := Job(tmp_path)).run(**inputs)
    assert (done.returncode, job.outputs["verdict"]) == (1, "failed"), done.stdout
    assert job.locate("pattern.n_plus_one") == ("back%20end/templates/books.html", 3)
    assert '"uri": "back%20end/manage.py"' in Path(job.outputs["sarif"]).read_text()  # its fix
    assert "fix at `back end/manage.py:46`" in job.summary
    assert "No span" not in job.summary
    [diff] = [one.content for one in MarkdownIt().parse(job.summary) if one.info == "diff"]
    subprocess.run(["git", "apply"], input=diff, text=True, cwd=tmp_path, check=True)
    assert job.run(**inputs).returncode == 0


@pytest.mark.extended
@pytest.mark.skipif(not shutil.which("node"), reason="needs Node")
def test_with_the_probe_node_keeps_the_variables_of_the_job(tmp_path, monkeypatch):
    (web := tmp_path / "web").mkdir()
    (web / "app.cjs").write_text(NODE_LOOP)
    (web / "own.cjs").write_text("globalThis.nBooks = 20;")
    monkeypatch.setenv("NODE_OPTIONS", "--require ./own.cjs")
    monkeypatch.setenv("PYTHONHOME", "/another python")
    command = '[ "$PYTHONHOME" = "/another python" ]; node app.cjs'
    done = (job := Job(tmp_path)).run(command=command, probe="true", **{"working-directory": "web"})
    assert done.returncode == 1, done.stdout
    assert job.locate("pattern.n_plus_one") == ("web/app.cjs", 3)


@pytest.mark.extended
@pytest.mark.parametrize(("library", "is_needed"), [("mongodb", True), ("express", False)])
def test_npm_runs_only_for_a_library_without_a_hook(tmp_path, monkeypatch, library, is_needed):
    (tmp_path / "package.json").write_text(json.dumps({"dependencies": {library: "*"}}))
    (tmp_path / "npm").write_text("#!/bin/sh\nexit 9\n")
    (tmp_path / "npm").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    done = Job(tmp_path).run(command="true", probe="true")
    assert ("npm ended with status 9" in done.stdout) == is_needed


@pytest.mark.extended
@pytest.mark.parametrize(
    ("probe", "status", "advice"),
    [("false", 2, "set the input `probe: true`"), ("true", 3, "must not replace them")],
)
def test_without_spans_it_says_what_to_do(tmp_path, probe, status, advice):
    done = (job := Job(tmp_path)).run(command="true", probe=probe)
    assert (done.returncode, advice in done.stdout, advice in job.summary) == (status, True, True)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("inputs", "expected"),
    [
        ({}, "exactly one of the inputs"),
        ({"paths": "a", "command": "true"}, "exactly one of the inputs"),
        ({"before": "a", "command": "true"}, "before needs the input paths"),
        ({"command": "true", "probe": "yes"}, "probe must be true or false, not 'yes'"),
        ({"paths": "a", "probe": "true"}, "probe needs the input command"),
        ({"before": "a", "command": "true", "probe": "true"}, "neither paths nor before"),
        ({"paths": "a", "args": "'"}, "the input args cannot be split"),
        ({"paths": "a", "args": "--help"}, "usage"),
    ],
)
def test_without_a_report_it_fails(tmp_path, inputs, expected):
    done = (job := Job(tmp_path)).run(**inputs)
    assert (done.returncode, job.outputs["verdict"], job.outputs["sarif"]) == (2, "error", "")
    assert expected in done.stdout
    assert "no report" in job.summary


def read_instruction(name):
    return json.loads(
        re.search(rf"^{name} (.*)$", (ROOT / "Containerfile").read_text(), re.MULTILINE)[1]
    )


def test_the_image_keeps_its_store_in_the_volume_and_is_not_insecure():
    args = serve.parser().parse_args(read_instruction("ENTRYPOINT")[2:])
    assert (args.data, args.insecure) == ("/data/store", False)


@pytest.mark.extended
def test_the_health_check_needs_no_token(tmp_path):
    _python, *words = read_instruction("HEALTHCHECK CMD")
    with running_server(
        tmp_path, "--no-check", environment={"SPANPROOF_TOKEN": "secret"}
    ) as server:
        command = [sys.executable, *(word.replace("4318", str(server.http)) for word in words)]
        assert subprocess.run(command, check=False).returncode == 0
