"""Hostile names: terminals get no escapes, shells no commands, and what we write we read again."""

from __future__ import annotations

import gzip
import json
import os
import re
import shlex
import subprocess
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from tests.support.commands import RUNS
from tests.support.hostile import ACTIVE, ESCAPES, NAMES, lines_of, renamed
from tests.support.paths import ROOT
from tests.support.transcript import Folder

from spanproof.findings.printable import inert, shell_line
from spanproof.formats.std.reader import execution_of
from spanproof.formats.writers import FORMATS
from spanproof.recording.output import written

FORGED = ESCAPES + "\nforged"
RACE = "A|fork(B)|p\nA|acq(l)|p\nA|rel(l)|p\nA|w(x)|p\nB|w(x)|q\n"


@pytest.fixture
def folder(tmp_path: Path) -> Folder:
    return Folder(tmp_path)


def records(path: Path) -> list[object]:
    data = path.read_bytes()
    return list(
        map(json.loads, (gzip.decompress(data) if path.suffix == ".gz" else data).splitlines())
    )


# -- terminals and shells


@pytest.mark.integration
@pytest.mark.parametrize("command", [name for name, run in RUNS.items() if run and ".jsonl" in run])
def test_names_in_traces_reach_no_terminal(command, folder):
    source, *rest = RUNS[command].split()
    (folder.path / f"{ESCAPES}.jsonl").write_text(lines_of(renamed(records(ROOT / source), FORGED)))
    answer = folder.run(f"spanproof {command} {shlex.join([f'{ESCAPES}.jsonl', *rest])}")
    assert answer.status != 2
    assert not ACTIVE.search(answer.out + answer.err)
    assert not re.search(r"(?m)^\s*forged", answer.out + answer.err)


OTHERS = {  # N stands for the name
    "run turing": "states: [N, z]\ninput_alphabet: [1]\ntape_alphabet: [1, _]\nblank: _\n"
    "start: N\naccept: z\ndelta: {N: {_: [z, 1, R]}}",
    "run supervisor": '{"id": N, "strategy": "one_for_one", "intensity": 1, "period": 5, '
    '"specs": [[N, "permanent", false]], "steps": [[N, "boom"]]}',
    "consistency": "{:process 0 :type :invoke :f :read}{:process 0 :type :ok :f :read :value N}",
}


@pytest.mark.parametrize("command", OTHERS)
def test_names_in_other_files_reach_no_terminal(command, folder):
    (folder.path / "input").write_text(OTHERS[command].replace("N", json.dumps(FORGED)))
    answer = folder.run(f"spanproof {command} input")
    assert "forged" in answer.out
    assert not ACTIVE.search(answer.out + answer.err)
    assert not re.search(r"(?m)^\s*forged", answer.out + answer.err)


def test_colours_are_the_only_escapes(capsys, monkeypatch):
    from spanproof.cli.terminal import console

    monkeypatch.setenv("FORCE_COLOR", "1")
    monkeypatch.setenv("TERM", "xterm")
    console().print(ESCAPES, style="bold", highlight=False)
    text = capsys.readouterr().out
    assert text.startswith("\x1b[1m")
    assert not ACTIVE.search(re.sub(r"\x1b\[[01]m", "", text))


def test_converted_data_is_escaped_on_a_terminal():
    master, terminal = os.openpty()
    with os.fdopen(master, "rb", 0) as screen, os.fdopen(terminal, "wb"):
        with written(os.ttyname(terminal)) as file:
            file.write(ESCAPES.encode())
        assert screen.read(200).decode() == inert(ESCAPES)


@pytest.mark.integration
def test_json_keeps_its_meaning_and_a_shell_gets_the_words():
    assert json.loads(inert(json.dumps(NAMES, ensure_ascii=False))) == list(NAMES)
    words = [*(name for name in NAMES if "\0" not in name), "$(x) `y`; '\\\t", "\udcff", ""]
    line = shell_line("printf", r"%s\0", *words)
    assert line.isprintable()
    printed = subprocess.run(["bash", "-c", line], capture_output=True, check=True).stdout
    assert printed.split(b"\0")[:-1] == list(map(os.fsencode, words))


@pytest.mark.integration
@pytest.mark.parametrize(
    "line",
    [
        "history examples/consistency/queue.edn --format edn -o {}",
        "run paxos --seed 1 --mutant own-value --save {}",
        "explore paxos --mutant own-value --save {}",
    ],
)
def test_a_printed_command_can_be_pasted(line, folder):
    answer = folder.run("spanproof " + line.format(shlex.quote("it's a;b")))
    printed = re.findall(r"spanproof (?:consistency|run) .*a;b.*", answer.out + answer.err)
    assert folder.run(printed[-1]).status == 1


# -- there and back


@pytest.mark.extended
@pytest.mark.parametrize("name", NAMES, ids=lambda name: ascii(name[:12]))
def test_check_reads_what_convert_writes(name, folder):
    (folder.path / "race.std").write_text(RACE)
    assert folder.run("spanproof convert race.std race.jsonl").status == 0
    (folder.path / "in").write_text(lines_of(renamed(records(folder.path / "race.jsonl"), name)))
    for form in FORMATS:
        assert folder.run(f"spanproof convert in -o out --format {form}").status == 0
        answer = folder.run("spanproof check out --only race")
        assert (form, answer.status, answer.err) == (form, 1, "")
    assert len(execution_of((folder.path / "out").read_bytes()).threads) == 2


@pytest.mark.integration
@pytest.mark.parametrize("form", [form for form in FORMATS if form.startswith("otlp")])
@pytest.mark.parametrize(
    "name", [None, "T1|w(x)|here", "\nTraceId,SpanId,SpanName,Timestamp,Duration,ParentSpanId\n"]
)
def test_small_files_keep_their_format_and_signal(name, form, folder):
    logs = [{"scopeLogs": [{"logRecords": [{"body": {"stringValue": name}}]}]}] if name else []
    (folder.path / "in").write_text(json.dumps({"resourceLogs": logs}))
    assert folder.run(f"spanproof convert in out --format {form}").status == 0
    answer = folder.run("spanproof convert out back.json")
    assert answer.err == f"wrote back.json: {'1 log record' if name else 'nothing'}\n"


@pytest.mark.extended
@pytest.mark.parametrize("name", NAMES, ids=lambda name: ascii(name[:12]))
def test_consistency_reads_what_history_writes(name, folder):
    calls = ((0, "write", name), (1, "write", "new"), (0, "read", name))
    events = [
        {"process": process, "type": kind, "f": f, "key": name, "value": value}
        for process, f, value in calls
        for kind in ("invoke", "ok")
    ]
    (folder.path / "in").write_text(lines_of(events))
    for form in ("ndjson", "edn", "json", "otlp-jsonl"):
        assert folder.run(f"spanproof history in -o out --format {form}").status == 0
        assert (form, folder.run("spanproof consistency out").status) == (form, 1)


def system(folder: Folder, labels: list[str]) -> None:
    columns = {"source": [0] * len(labels), "label": labels, "target": range(len(labels))}
    pq.write_table(pa.table(columns), folder.path / "in.parquet")


@pytest.mark.parametrize("ending", ["aut", "parquet"])
def test_lts_reads_what_it_converts(ending, folder):
    system(
        folder,
        [name for name in (*NAMES, "") if ending != "aut" or "\r" not in name],
    )
    assert folder.run(f"spanproof lts convert in.parquet -o out.{ending}").status == 0
    assert folder.run(f"spanproof lts compare in.parquet out.{ending}").status == 0


@pytest.mark.parametrize(("other", "said"), [("c", "note: line breaks"), ("a\\nb", "identical")])
def test_labels_that_aut_cannot_hold_are_named(other, said, folder):
    system(folder, ["a\nb", other])
    assert said in folder.run("spanproof lts convert in.parquet -o out.aut").err
