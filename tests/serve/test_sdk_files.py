"""An SDK's configuration file sends no spans past the server unnoticed."""

import sys
from pathlib import Path

import pytest

from spanproof.cli import main
from spanproof.serve.command import point_exporters
from spanproof.serve.dev.programs import Program
from spanproof.serve.dev.silence import explain_silence
from spanproof.serve.sdk_files import REMEDY, list_diversions

OURS = "endpoint: ${OTEL_EXPORTER_OTLP_ENDPOINT}/v1/traces"
OTHER = "endpoint: http://127.0.0.1:9/v1/traces"


@pytest.fixture(autouse=True)
def _write_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in {"ours.yaml": OURS, "our own.yaml": OURS, "other.yaml": OTHER}.items():
        Path(name).write_text(text)


@pytest.mark.parametrize("name", ["OTEL_CONFIG_FILE", "OTEL_EXPERIMENTAL_CONFIG_FILE"])
@pytest.mark.parametrize(
    ("text", "is_kept"),
    [
        (OURS, True),
        ("endpoint: ${env:OTEL_EXPORTER_OTLP_ENDPOINT:-http://127.0.0.1:9}", True),
        (OTHER, False),
        (f"{OTHER}\n# {OURS}", False),
    ],
)
def test_a_command_gets_the_file_only_if_that_takes_our_address(name, text, is_kept):
    Path("otel.yaml").write_text(text)
    assert (name in point_exporters({name: "otel.yaml"}, "http://127.0.0.1:1", None)) == is_kept


@pytest.mark.parametrize(
    ("words", "options", "n_named"),
    [
        (["env", "OTEL_CONFIG_FILE=other.yaml", "./shop"], "", 1),
        (["env", "OTEL_CONFIG_FILE=our own.yaml", "./shop"], "", 0),
        (["env", "OTEL_CONFIG_FILE=", "./shop"], "", 0),
        (["sh", "-c", "OTEL_CONFIG_FILE='other.yaml' ./shop"], "", 1),
        (["sh", "-c", "OTEL_CONFIG_FILE=ours.yaml ./shop"], "", 0),
        (["java", "-Dotel.experimental.config.file=other.yaml"], "", 1),
        (["java"], "-Dotel.config.file=other.yaml -Xmx1g", 1),
    ],
)
def test_a_file_that_the_command_names_itself_is_reported(words, options, n_named):
    assert len(list_diversions(words, {"JAVA_TOOL_OPTIONS": options})) == n_named


@pytest.mark.parametrize(
    ("words", "environment", "is_blamed"),
    [
        (["env", "OTEL_CONFIG_FILE=other.yaml", "go", "run"], {}, True),
        (["go", "run"], {"OTEL_CONFIG_FILE": "other.yaml"}, True),
        (["go", "run"], {"OTEL_CONFIG_FILE": "ours.yaml"}, False),
    ],
)
def test_the_help_for_a_silent_program_names_the_file(words, environment, is_blamed):
    program = Program(words, Path.cwd(), "Go", is_named=True)
    lack = explain_silence(program, has_probe=False, environment=environment)
    assert (lack.remedy == REMEDY) == is_blamed


@pytest.mark.integration
def test_serve_leaves_the_variable_out_and_says_so(monkeypatch, capfd):
    monkeypatch.setenv("OTEL_CONFIG_FILE", "other.yaml")
    program = "import os; print('file:', os.environ.get('OTEL_CONFIG_FILE'))"
    assert main(["serve", "--", sys.executable, "-c", program]) == 2
    output, errors = capfd.readouterr()
    assert "file: None" in output
    assert "warning: OTEL_CONFIG_FILE is left out" in errors
    assert "it needs an SDK" not in errors
