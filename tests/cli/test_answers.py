"""The options that commands share: which command has which, and that each means one thing."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from tests.support.commands import RUNS, TRACE, parsers
from tests.support.paths import ROOT
from tests.support.transcript import Folder

import spanproof
from spanproof.cli.answers import EXTENSIONS

pytestmark = pytest.mark.integration

PARSERS = dict(parsers())
ALL = set(PARSERS) - {"help", "completion"}  # these two only describe spanproof itself
NO_ANSWER = {"node", "mcp", "lts play"}  # servers and a game
NAMING_SOURCES = {  # they read nothing else from the settings
    "info", "show", "order", "critical-path", "scaling", "skew", "convert", "conform", "metrics",
}  # fmt: skip
HAVE = {
    "--output": ALL - NO_ANSWER,
    "--format": ALL - NO_ANSWER - {"record"},
    "--json": ALL - NO_ANSWER - {"record", "convert", "show", "draw", "lts draw", "lts convert"},
    "--quiet": ALL - {"node", "mcp"},
    "--color": {"check", "show", "draw", "consistency", "workload", "explain", "serve", "dev"},
    "--config": {
        "check", "draw", "diff", "consistency", "history", "dev", "serve", "why", *NAMING_SOURCES,
    },
    "--trace": {
        "check", "info", "show", "draw", "order", "critical-path", "scaling", "diff", "skew",
        "convert", "conform",
    },
}  # fmt: skip
OWN_HELP = {"--output": {"record", "convert", "run paxos"}}  # their file can hold traces
ANSWERING = sorted(name for name in HAVE["--format"] - {"convert"} if RUNS[name] is not None)
TIMED = {"run meta-tracing", "run parallel"}
SCENARIO = {"id": "a", "strategy": "one_for_one", "intensity": 1, "period": 5,
            "specs": [["db", "permanent", False]], "steps": []}  # fmt: skip
ESCAPE = re.compile(r"\x1b\[[\d;]*m")
WANTED, OTHER = "ab" * 16, "cd" * 16


@pytest.fixture
def folder(tmp_path: Path) -> Folder:
    (tmp_path / "scenario.json").write_text(json.dumps(SCENARIO))
    return Folder(tmp_path)


def line(command: str) -> str:
    return f"spanproof {command} {RUNS[command].partition(' -o ')[0]}"


def actions(flag: str) -> dict:
    found = {name: parser._option_string_actions.get(flag) for name, parser in PARSERS.items()}
    return {name: action for name, action in found.items() if action}


@pytest.mark.parametrize("flag", HAVE)
def test_which_commands_have_an_option_and_that_it_is_the_same(flag):
    found = actions(flag)
    assert set(found) == HAVE[flag]
    same = [action for name, action in found.items() if name not in OWN_HELP.get(flag, ())]
    assert len({(type(a), a.dest, a.default, a.metavar, a.nargs) for a in same}) == 1
    assert flag == "--format" or len({action.help for action in same}) == 1


def test_short_names():
    assert actions("-o") == actions("--output")
    assert actions("-q") == actions("--quiet")
    assert set(actions("--mapping")) == {"consistency", "history"}
    assert HAVE["--json"] == {n for n, a in actions("--format").items() if "json" in a.choices}


@pytest.mark.extended
@pytest.mark.parametrize("command", ANSWERING)
def test_every_format_is_the_same_in_a_file_and_quiet_drops_only_messages(command, folder):
    parser, statuses = PARSERS[command], set()
    for form in parser.get_default("formats"):
        if (command, form) in (("run turing", "svg"), ("history", "plume")):  # of other input
            continue
        extension = next((e for e, name in EXTENSIONS.items() if name == form), None)
        by_name = extension and parser.get_default("by_extension")
        name, flags = (f"out{extension}", "") if by_name else ("out.any", f"--format {form}")
        flags += " --traces t.jsonl" * (command == "run paxos")  # or out.json would be the trace
        loud = folder.run(f"{line(command)} -o {name} {flags}")
        assert (loud.out, f"wrote {name}" in loud.err) == ("", True)
        (path := folder.path / name).unlink()
        quiet = folder.run(f"{line(command)} -q -o {name} {flags}")
        assert quiet.out == ""
        assert not re.search(r"wrote|/s$|spanproof consistency", quiet.err, re.MULTILINE)
        statuses |= {loud.status, quiet.status}
        if form != "parquet":
            choice = "--json" if form == "json" else f"--format {form}"
            printed = folder.run(f"{line(command)} -q {flags} {choice}")
            assert printed.out
            assert command in TIMED or printed.out == path.read_text("utf-8")
            assert form != "json" or json.JSONDecoder().raw_decode(printed.out)[0]
            statuses.add(printed.status)
    assert statuses in ({0}, {1}, {3})


@pytest.mark.parametrize("command", ANSWERING)
def test_an_unknown_extension_is_refused(command, folder):
    answer = folder.run(f"{line(command)} -o out.png")
    refused = PARSERS[command].get_default("by_extension")
    assert (answer.status == 2, (folder.path / "out.png").exists()) == (refused, not refused)


def test_quiet_keeps_errors_and_warnings(folder):
    assert "nothing.json" in folder.run("spanproof check -q nothing.json").err
    spans = write_two_traces(folder)
    spans.write_text(f"{spans.read_text()}a stray line\n{spans.read_text()}")
    assert "warning:" in folder.run("spanproof order -q --keep-going two.jsonl").err


@pytest.mark.parametrize("command", [name for name in sorted(HAVE["--color"]) if RUNS[name]])
def test_color_changes_only_colours(command, folder):
    plain = folder.run(line(command)).out
    assert not ESCAPE.search(plain)
    coloured = folder.run(f"{line(command)} --color always").out  # although NO_COLOR is set
    assert re.search(r"\x1b\[(\d;)?3\dm", coloured)
    assert ESCAPE.sub("", coloured) == plain
    folder.run(f"{line(command)} --color always -o out.txt")
    assert (folder.path / "out.txt").read_text("utf-8") == coloured


@pytest.mark.parametrize("words", [["check", str(ROOT / TRACE)], ["explain", "skew.impossible"]])
def test_color_never_wins_over_the_environment(words, capsys, monkeypatch):
    from spanproof.cli import main

    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("TERM", "xterm")
    for color in ("auto", "never"):
        main([*words, "--color", color])
        text = capsys.readouterr().out
        assert ("\x1b" in text, "\\x1b" in text) == (color == "auto", False)


@pytest.mark.extended
@pytest.mark.parametrize("command", sorted(HAVE["--config"]))
def test_config_replaces_the_projects_settings(command, folder):
    (folder.path / "spanproof.toml").write_text("[broken")
    (folder.path / "other.toml").write_text("[wrong]")
    files = ["examples/consistency/stale-read.jsonl"] * (2 if command == "diff" else 1)
    run = f"spanproof {command} {' '.join(files)} --config"
    if command in ("dev", "serve"):
        answer = folder.run("spanproof serve --config examples/consistency/spanproof.toml -- true")
        assert "sent no telemetry" in answer.err
        run = "spanproof serve --config"
    elif command not in NAMING_SOURCES:
        status = folder.run(f"{run} examples/consistency/spanproof.toml").status
        assert status in ((3,) if command == "why" else (0, 1))  # too few requests for it
    assert folder.run(f"{run} other.toml").err.startswith("spanproof: other.toml:1")


def test_config_unlike_mapping_leaves_a_history_file_a_history(folder):
    run = "spanproof consistency examples/consistency/queue.edn"
    settings = "examples/consistency/spanproof.toml"
    assert folder.run(f"{run} --config {settings}") == folder.run(run)
    assert folder.run(f"{run} --mapping {settings}").status == 2


def write_two_traces(folder: Folder) -> Path:
    """WANTED has a span, a child whose trace id was cut, and a log record; OTHER has a cycle."""

    def span(trace: str, name: str, n: int, parent: int = 0) -> dict:
        return {
            "traceId": trace, "spanId": f"{n:016x}", "name": name,
            "parentSpanId": f"{parent:016x}" if parent else "",
            "startTimeUnixNano": str(10**18 + n * 1001), "endTimeUnixNano": str(10**18 + 9999 - n),
        }  # fmt: skip

    spans = [span(OTHER, "unwanted", 3, 4), span(OTHER, "unwanted", 4, 3)]
    spans += [span(WANTED, "first", 1), span(WANTED[16:].zfill(32), "second", 2, 1)]
    logs = [
        {"traceId": each["traceId"], "spanId": each["spanId"], "timeUnixNano": str(10**18 + 5000)}
        for each in spans[1:3]
    ]
    requests = (
        {"resourceSpans": [{"scopeSpans": [{"spans": spans}]}]},
        {"resourceLogs": [{"scopeLogs": [{"logRecords": logs}]}]},
    )
    (path := folder.path / "two.jsonl").write_text("".join(json.dumps(r) + "\n" for r in requests))
    return path


@pytest.mark.parametrize("command", sorted(HAVE["--trace"]))
def test_trace_restricts_a_command_to_one_trace(command, folder):
    write_two_traces(folder)
    more = {
        "check": "--fail-on never",
        "diff": "two.jsonl",
        "convert": "-o - --format otlp-jsonl",
        "conform": "--language ccs --spec first.second.0",
    }.get(command, "")
    run = f"spanproof {command} two.jsonl {more} {'--json' * (command in HAVE['--json'])}"
    one = folder.run(f"{run} --trace abab")
    assert one.status == 0
    assert "unwanted" not in one.out
    assert OTHER not in one.out
    assert one.out != folder.run(run).out
    missing = folder.run(f"{run} --trace ee")
    assert (missing.status, "no trace 'ee'" in missing.err) == (2, True)


def test_one_trace_keeps_its_cut_ids_and_its_log_records(folder):
    path = write_two_traces(folder)
    recording = spanproof.Recording([path, path], trace="ab")
    assert [read.spans for read in recording.inputs] == [2, 2]
    assert (recording.identity.n_traces, len(recording.logs)) == (1, 2)


@pytest.mark.parametrize(
    "words",
    [
        "draw --threads examples/consistency/stale-read.jsonl",
        "conform examples/conformance/cases.json",
    ],
)
def test_trace_is_refused_where_the_answer_needs_the_rest(words, folder):
    first = folder.run("spanproof show --list examples/consistency/stale-read.jsonl").out[:32]
    answer = folder.run(f"spanproof {words} --trace {first}")
    assert (answer.status, "remove --trace" in answer.err) == (2, True)


@pytest.mark.parametrize(
    ("path", "more", "check"),
    [
        ("examples/shop/recorded/deadlock.jsonl.gz", "", "deadlock"),
        (
            "examples/shop/recorded/stale.jsonl.gz",
            "--only consistency",
            "consistency",
        ),
    ],
)
def test_a_check_that_needs_the_other_traces_does_not_pass(path, more, check, folder):
    whole = json.loads(folder.run(f"spanproof check {path} {more} --json").out)
    trace = next(each["trace_id"] for each in whole["findings"] if each["code"].startswith(check))
    answer = folder.run(f"spanproof check {path} {more} --json --fail-on never --trace {trace}")
    (result,) = (each for each in json.loads(answer.out)["checks"] if each["check"] == check)
    assert (answer.status, result["verdict"]) == (3, "unknown")
    assert "remove --trace" in result["reason"]


def test_a_check_of_one_trace_notes_what_it_cannot_see(folder):
    write_two_traces(folder)
    assert "only one trace was checked" in folder.run("spanproof check two.jsonl --trace ab").out
    path = "examples/shop/recorded/lost-context.jsonl.gz"
    trace = folder.run(f"spanproof show --list {path}").out[:32]
    output = folder.run(f"spanproof check {path} --trace {trace}").out
    assert "partly checked: propagation, pattern: lost context and queues" in output
    assert "propagation" not in output.splitlines()[-1]


@pytest.mark.parametrize(
    "words",
    [
        "lts check --language ccs a.0 --formula '<\"é\">tt' --json",
        "cspm é.csp --json",
        "refine é.csp --json",
    ],
)
def test_json_is_utf8_in_every_command(words, folder):
    script = 'print "é"\nassert STOP [T= (if "é" == "" then STOP else STOP)\n'
    (folder.path / "é.csp").write_text(script, "utf-8")
    answer = folder.run(f"spanproof {words}")
    assert "é" in answer.out
    assert json.loads(answer.out)


def test_convert_takes_its_output_either_way(folder):
    for words in ("a.json", "-o b.json", "--normalise c.json", f"{TRACE} -q -o d.json"):
        assert folder.run(f"spanproof convert {TRACE} {words}").status == 0
    a, b, d = (len(spanproof.read(folder.path / f"{name}.json")) for name in "abd")
    assert (b, d) == (a, 2 * a)
    assert folder.run(f"spanproof convert {TRACE}").status == 2


def test_the_output_of_a_protocol_is_its_answer(folder):
    folder.run("spanproof run paxos -o alone.json")
    folder.run("spanproof run paxos --traces trace.json -o report.json")
    for name in ("alone.json", "report.json"):
        assert json.loads((folder.path / name).read_text())["verdict"] == "holds"
    assert len(spanproof.read(folder.path / "trace.json")) > 0


@pytest.mark.parametrize("system", ["paxos", "cap"])
def test_an_output_named_like_a_trace_is_refused_before_the_run(system, folder):
    answer = folder.run(f"spanproof run {system} -o run.jsonl")
    assert answer.status == 2
    assert "use --traces run.jsonl" in answer.err
    assert not (folder.path / "run.jsonl").exists()


@pytest.mark.parametrize("command", ["run paxos", "workload replicas"])
def test_traces_need_an_extension_of_traces(command, folder):
    answer = folder.run(f"spanproof {command} --traces run.txt")
    assert answer.status == 2
    assert "write .jsonl, .otlp or .parquet" in answer.err


def test_info_leaves_out_zeros_only_in_text(folder):
    facts = json.loads(folder.run(f"spanproof info {TRACE} --json").out)["inputs"][0]["facts"]
    shown = re.findall(r"(?m)^  (\w+)  ", folder.run(f"spanproof info {TRACE}").out)
    assert shown == [name for name, value in facts.items() if value]
    assert 0 in facts.values()
