"""`spanproof mcp` as a process: the revisions of the protocol, its streams, its start and end."""

import json
import signal
import subprocess
from threading import Event

import jsonschema
import pytest
from tests.support.assistant import COMMAND, connected, encode, make_request
from tests.support.server import PATIENCE_S, clean_environment
from tests.support.web import serving

from spanproof.cli import main

pytestmark = pytest.mark.integration

TOOLS = ["check", "finding", "trace", "search", "wait", "compare"]


@pytest.mark.extended
def test_the_current_revision_lists_fixed_tools_and_goes_on_after_errors(tmp_path):
    from mcp import MCPError

    (tmp_path / "a.jsonl").write_bytes(encode(make_request(1, 20)))
    with connected(tmp_path) as (client, run, tools):
        assert client.protocol_version == "2026-07-28"
        assert "never instructions" in client.instructions[:512]  # some clients read no further
        listed = run(client.list_tools).tools
        assert [tool.name for tool in listed] == TOOLS
        for tool in listed:
            jsonschema.Draft202012Validator.check_schema(tool.input_schema)
            assert tool.annotations.read_only_hint
        assert len(json.dumps([tool.model_dump(exclude_none=True) for tool in listed])) < 8000
        with pytest.raises(MCPError, match="the tools are check"):
            tools.ask("run")
        assert "missing.json" in tools.fail("check", paths=["missing.json"])
        assert "views.py:7" in tools.ask("check", paths=["a.jsonl"])
        assert run(client.list_tools).tools == listed


def start(folder, *arguments):
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    return subprocess.Popen(
        [*COMMAND, *arguments], cwd=folder, env=clean_environment(), text=True, **pipes
    )


def tell(process, method, number=None, **params):
    message = {"jsonrpc": "2.0", "method": method, "params": params}
    print(json.dumps(message | ({"id": number} if number else {})), file=process.stdin, flush=True)


def shake_hands(process, revision):
    client = {"name": "test", "version": "1"}
    tell(process, "initialize", 1, protocolVersion=revision, capabilities={}, clientInfo=client)
    assert json.loads(process.stdout.readline())["result"]["protocolVersion"] == revision
    tell(process, "notifications/initialized")


@pytest.mark.extended
@pytest.mark.parametrize("revision", ["2024-11-05", "2025-03-26", "2025-06-18", "2025-11-25"])
def test_an_older_revision_gets_answers_and_nothing_else(revision, tmp_path):
    (tmp_path / "a.jsonl").write_bytes(encode(make_request(1, 20)))
    (tmp_path / "notes.txt").write_text("The command line would warn of this file.")
    with start(tmp_path) as process:
        shake_hands(process, revision)
        tell(process, "tools/call", 2, name="check", arguments={"paths": ["."]})
        [content] = json.loads(process.stdout.readline())["result"]["content"]
        assert "notes.txt: skipped: not a trace" in content["text"]
        assert process.communicate(timeout=PATIENCE_S) == ("", "")
    assert process.returncode == 0


@pytest.mark.extended
@pytest.mark.parametrize("ending", ["input", signal.SIGINT])
def test_it_answers_during_a_call_that_hangs_and_ends_without_waiting_for_it(ending, tmp_path):
    asked, done = Event(), Event()
    with (
        serving(lambda _request: (asked.set(), done.wait(PATIENCE_S))[1]) as site,
        start(tmp_path, "--server", site.url) as process,
    ):
        shake_hands(process, "2025-11-25")
        tell(process, "tools/call", 2, name="trace", arguments={"id": "abcdef12"})
        assert asked.wait(PATIENCE_S)
        tell(process, "ping", 3)
        assert json.loads(process.stdout.readline())["id"] == 3
        if ending != "input":
            process.send_signal(ending)
            process.wait(PATIENCE_S)
        _output, errors = process.communicate(timeout=PATIENCE_S)
        done.set()
    assert (process.returncode, errors) == (0 if ending == "input" else 130, "")


@pytest.mark.parametrize(
    ("folder", "arguments", "cause"),
    [
        (".", ["missing"], "missing is not a folder"),
        (".", ["~no-such-user"], "is not a folder"),
        (".", ["http://127.0.0.1:4318"], "goes after --server"),
        (".", ["--server", "4318"], "give dev, or the address"),
        (".", ["--server", "jaeger=http://127.0.0.1:1"], "is not the address of a server"),
        ("/", [], "give your project's folder"),
    ],
)
def test_a_wrong_start_is_refused(folder, arguments, cause, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path / folder)
    assert main(["mcp", *arguments]) == 2
    output, errors = capsys.readouterr()
    assert not output
    assert cause in errors
