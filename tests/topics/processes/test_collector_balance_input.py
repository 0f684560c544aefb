"""A Collector's own files as people have them: recognised by content, and read alike."""

from __future__ import annotations

import gzip
import io
import json
import os
import re
import sys
import threading
import tracemalloc
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
import yaml
from tests.support.collector_telemetry import (
    as_text,
    config,
    dropped,
    exporter,
    log,
    message,
    scrape,
    start,
)
from tests.support.printed_spans import GIST, JAVASCRIPT, go, lines, python

from spanproof.cli import main
from spanproof.formats import collector_files
from spanproof.topics.processes.collector.balance.log import LogReader

MESSAGES = start(), dropped(7), dropped(5, second=2)
COUNTS = scrape(*exporter(88, unsent=12))
STACK = "go.opentelemetry.io/collector/a.Send\n\ta/error.go:57\n"
SPAN = {
    "traceId": "1" * 32,
    "spanId": "2" * 16,
    "name": "a",
    "startTimeUnixNano": 1,
    "endTimeUnixNano": 2,
}
TRACES = json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [SPAN]}]}]}) + "\n"


@pytest.fixture
def check(tmp_path, capsys, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(*contents, words=("--format", "json")):
        for number, text in enumerate(contents):
            Path(str(number)).write_bytes(text if isinstance(text, bytes) else text.encode())
        status = main(["check", *map(str, range(len(contents))), *words])
        out, error = capsys.readouterr()
        return status, json.loads(out) if out.startswith("{") else out + error

    return run


def losses(answer):
    status, document = answer
    entries = document["entries"]
    return status, [
        (one["component"], one["signal"], one["count"], one["bound"]) for one in entries
    ]


@contextmanager
def piping(content):
    """The name of a pipe, as the shell's <(…) gives it."""

    def write():
        with os.fdopen(writing, "wb") as pipe:
            pipe.write(content)

    reading, writing = os.pipe()
    threading.Thread(target=write, daemon=True).start()
    with os.fdopen(reading):
        yield f"/dev/fd/{reading}"


def older(one):
    """The fields before v0.120.0, without a resource."""
    names = {
        "otelcol.component.id": "name",
        "otelcol.component.kind": "kind",
        "otelcol.signal": "data_type",
    }
    return {names.get(key, key): value for key, value in one.items() if key != "resource"}


ENCODINGS = {
    "text": as_text,
    "json": lambda one: json.dumps(one, separators=(",", ":")),
    "epoch": lambda one: json.dumps(one | {"ts": 1.8e9}),
    "older text": lambda one: as_text(older(one)),
    "older json": lambda one: json.dumps(older(one)),
    "no caller": lambda one: re.sub(r"\t\S+\.go:1\t", "\t", as_text(one)),
    "pasted": lambda one: as_text(one).split("\t", 2)[2],
    "pasted without its caller": lambda one: as_text(one).split("\t", 3)[3],
    "pasted with another time": lambda one: "1 Jan 2027 @ 0:00 " + as_text(one).partition("\t")[2],
    "spaces": lambda one: as_text(one).replace("\t", "    "),
}
WRAPPINGS = {
    "plain": lambda line: line,
    "kubectl": lambda line: f"[pod/otel-0/collector] 2027-01-01T00:00:09.123456789Z {line}",
    "compose": lambda line: f'\x1b[36motel-1  | \x1b[0m{line}\napp-1  | error\tStarting {{"a": 1}}',
    "cri": lambda line: f"2027-01-01T00:00:09.123456789Z stderr F {line}",
    "docker": lambda line: json.dumps(
        {"log": f"{line}\n", "stream": "stderr"}, separators=(",", ":")
    ),
    "journal": lambda line: f"Jan 01 00:00:09 host otelcol[7]: {line}\r",
    "rsyslog": lambda line: "Jan 01 00:00:09 host otelcol[7]: " + line.replace("\t", "#011"),
    "journal as JSON": lambda line: json.dumps({"_PID": "7", "MESSAGE": line}),
    "others": lambda line: f'{line}\n{{"level":30,"msg":"Starting server","Version":"1"}}',
    "stacks": lambda line: f"{line}\n{STACK}",
}


@pytest.mark.integration
@pytest.mark.parametrize("wrap", WRAPPINGS.values(), ids=WRAPPINGS)
@pytest.mark.parametrize("encode", ENCODINGS.values(), ids=ENCODINGS)
def test_a_log_in_any_form(check, encode, wrap):
    text = log(*MESSAGES, encode=lambda one: wrap(encode(one)))
    for files in ((text,), (text, COUNTS)):
        assert losses(check(*files)) == (1, [("otlp_grpc", "traces", 12, "exactly")])


@pytest.mark.integration
@pytest.mark.parametrize(
    "respell",
    [
        lambda text: text.replace("_spans{", "_spans_total{"),
        lambda text: text.replace("_spans{", "_spans__spans__total{"),
        lambda text: text.replace("otelcol_exporter_", "otelcol.exporter."),
        lambda text: text.replace(" 12\n", " 1.2e+01 1800000000000\n"),
        lambda text: "\ufeff" + text.replace("\n", "\r\n"),
        lambda text: gzip.compress(text.encode()),
        lambda text: text.encode("utf-16"),
        lambda text: text.replace("\n", "\r"),
        lambda text: text.replace(" 12\n", ' 12 # {trace_id="a"} 1\n'),
        lambda text: re.sub(r"(otelcol\w+)\{", r'{"\1",', text),
        lambda text: "# HELP a b\n" + "a 1\n" * 20_000 + text,
        lambda text: scrape(*exporter(40, unsent=2), accepted=50, uptime=9) + text,
    ],
)
def test_a_scrape_in_any_form(check, respell):
    assert losses(check(respell(COUNTS))) == (1, [("otlp_grpc", "traces", 12, "exactly")])


def test_evidence_names_the_line(check):
    _, got = check(STACK + log(*MESSAGES))
    assert got["entries"][0]["evidence"][0].startswith("0:4: ")


def test_a_configuration_alone_gets_the_answer_of_collector(check, capsys):
    got = check(config("otlp > batch > out"))
    assert (
        main(["collector", "0", "--format", "json"]),
        json.loads(capsys.readouterr().out),
    ) == got


@pytest.mark.parametrize(
    "wrap",
    [
        lambda text: yaml.dump(json.loads(text)).replace("\n", "\r"),
        lambda text: f"# routing_key: traceID, log.trace_id\n{text}",
        lambda text: json.dumps({"kind": "ConfigMap", "data": {"a": yaml.dump(json.loads(text))}}),
    ],
)
def test_a_configuration_in_any_form(check, wrap):
    assert check(wrap(config("otlp >  > out")), COUNTS)[1]["pipelines"][0]["pipeline"] == "traces"


@pytest.mark.integration
def test_a_log_whose_own_lines_come_late(check):
    assert losses(check(STACK * 2000 + log(*MESSAGES)))[0] == 1


@pytest.mark.integration
def test_a_log_with_spans_is_checked_as_traces_unless_more_is_given(check):
    text = log(*MESSAGES) + STACK * 2000 + TRACES  # the spans come after its first 64 kB
    assert "entries" not in check(text)[1]
    assert losses(check(text, COUNTS))[0] == 1


@pytest.mark.parametrize(
    "line",
    [
        "app | GET / trace_id=1",
        json.dumps({"msg": "paid", "traceId": "1" * 32, "spanId": "2" * 16}),
        as_text(message("Span failed", trace_id="1" * 32, span_id="2" * 16)),
    ],
)
def test_a_log_that_only_names_traces_is_never_read_whole(check, monkeypatch, line):
    monkeypatch.setattr("spanproof.cli.check._check_traces", None)
    assert losses(check(f"{log(*MESSAGES)}{line}\n"))[0] == 1


@pytest.mark.integration
@pytest.mark.parametrize(
    "span",
    [
        lines([python(GIST[0])], 4),
        lines([go(GIST[0])], "\t"),
        JAVASCRIPT.partition("\n}\n")[0] + "\n}\n",
    ],
    ids=["python", "go", "javascript"],
)
def test_one_span_in_a_log_is_found_wherever_a_chunk_ends(span, monkeypatch, tmp_path):
    before = log(*MESSAGES * 3)
    (path := tmp_path / "a.log").write_text(before + span + before)
    for n_bytes in range(0, len(span), 7):
        monkeypatch.setattr(collector_files, "_CHUNK_BYTES", len(before) + n_bytes)
        assert collector_files.may_hold_spans(collector_files.identify("a.log", path))


def test_traces_that_mention_a_collector_stay_traces(check):
    span = SPAN | {"name": log(*MESSAGES) + config("otlp >  > out") + COUNTS}
    status, got = check(json.dumps({"resourceSpans": [{"scopeSpans": [{"spans": [span]}]}]}))
    assert (status, "entries" in got) == (0, False)
    assert check(COUNTS, TRACES, words=["--keep-going"])[0] != 2


@pytest.mark.parametrize(
    ("files", "words", "named"),
    [
        ((COUNTS, TRACES), (), "separate command"),
        ((config("otlp >  > out"), config("otlp > batch > out")), (), "both configurations"),
        ((COUNTS,), ("--format", "sarif"), "text|json|html"),
        ((COUNTS,), ("--ignore", "a"), "--ignore"),
        ((COUNTS, gzip.compress(log(*MESSAGES * 400).encode())[:-9]), (), "cut off"),
    ],
)
def test_what_cannot_be_answered_is_refused(check, files, words, named):
    status, text = check(*files, words=words)
    assert (status, named in text) == (2, True)


def test_a_file_that_is_no_collectors_is_named_unless_it_is_empty(check):
    healthy = scrape(*exporter(100))
    assert (check(healthy, "")[0], check(healthy, "hello\n")[0]) == (0, 3)


def test_standard_input_a_pipe_and_a_folder(check, monkeypatch, tmp_path):
    def ask(*words):
        return check(words=[*words, "--format", "json"])

    text = log(*MESSAGES).encode()
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BufferedReader(io.BytesIO(text))))
    assert losses(ask("-"))[0] == 1
    (tmp_path / "a.txt").write_text(COUNTS)
    assert losses(ask(".")) == losses(ask("*.txt")) == losses(ask("a.txt", "./a.txt"))
    assert "missing.log: No such file" in ask("a.txt", "missing.log")[1]
    (tmp_path / "quiet.log").touch()
    (tmp_path / "a.yaml").write_text(config("otlp >  > out"))
    assert losses(ask("a.yaml", "quiet.log", "*.txt")) == losses(ask("a.txt"))
    with piping(text) as pipe:
        assert ask("a.txt", pipe)[1]["entries"][0]["cause"] == "permanent"


@pytest.mark.integration
@pytest.mark.parametrize("pack", [bytes, gzip.compress], ids=["plain", "gzip"])
def test_pipes_alone_give_the_answer_of_files(check, pack):
    contents = pack(log(*MESSAGES).encode()), pack(COUNTS.encode())
    for some in (contents, contents[::-1], contents[:1], contents[1:]):
        with ExitStack() as stack:
            pipes = [stack.enter_context(piping(one)) for one in some]
            assert losses(check(words=[*pipes, "--format", "json"])) == losses(check(*some))


@pytest.mark.extended
@pytest.mark.parametrize("before", ["", log(*MESSAGES)], ids=["traces", "log"])
@pytest.mark.parametrize("engine", ["memory", "local"])
def test_a_pipe_of_spans_loses_none_to_the_look_at_its_beginning(check, before, engine):
    spans = (TRACES.replace("2" * 16, f"{number:016x}") for number in range(1, 3001))
    text = before + "".join(spans)
    assert len(text) > 2 * collector_files.PACKED_HEAD_BYTES
    with piping(text.encode()) as pipe:
        _, got = check(words=[pipe, "--engine", engine, "--format", "json"])
    assert got["inputs"][0]["spans"] == 3000


def test_an_error_stays_text(check):
    _, text = check(log(start(), dropped(1, "Permanent error: \x1b[2J\nfailed: forged")), words=[])
    assert "\x1b" not in text
    assert len(re.findall("(?m)^failed", text)) == 1


@pytest.mark.extended
def test_memory_does_not_grow_with_the_log():
    def measure(n_processes):
        reader = LogReader({})
        tracemalloc.start()
        for number in range(n_processes):
            own = {"instance": str(number), "second": number}
            other = message(f"failure {number}", name="out", error=str(number), **own)
            reader.take(
                log(start(**own), dropped(1, f"Permanent error: {number}", **own), other).encode()
            )
        n_bytes = tracemalloc.get_traced_memory()[0]
        tracemalloc.stop()
        lost = (said.n_items for life in reader.lives for said in life.find("dropped").values())
        assert sum(lost) == n_processes
        return n_bytes

    assert measure(2000) < 1.5 * measure(1000)
