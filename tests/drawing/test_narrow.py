"""On a narrow terminal, tables break between words and lose none; a pipe gets whole rows."""

from __future__ import annotations

import os
import pty
import re
import subprocess
import sys
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.cells import cell_len
from tests.support.paths import ROOT

from spanproof.drawing.tables import folded, table

SLOW = "examples/shop/recorded/slow.jsonl.gz"


def on_terminal(command: str) -> str:
    ours, theirs = pty.openpty()
    env = os.environ | {"COLUMNS": "60", "SPANPROOF_PROGRESS": "off"}
    words = [sys.executable, "-m", "spanproof", *command.split()]
    shown = b""
    with subprocess.Popen(words, stdout=theirs, env=env, cwd=ROOT):
        os.close(theirs)
        with suppress(OSError):  # the other end has closed
            while part := os.read(ours, 65536):
                shown += part
    os.close(ours)
    return re.sub(r"\x1b\[[\d;]*m|\r", "", shown.decode())


def test_a_last_column_with_room_stays_a_column() -> None:
    rows = table([("share", "operation"), ("55 %", "catalogue · ask the price service")])
    assert folded("\n".join(rows), 36).splitlines() == [
        "  share  operation",
        "   55 %  catalogue · ask the price",
        "         service",
    ]


def test_all_rows_fold_at_the_same_column() -> None:
    rows = table([("share", "exclusive", "traces", "name"), ("55 %", "9 s", "15", "web · GET")])
    assert folded("\n".join(rows), 22).splitlines() == [
        "  share  exclusive",
        "     traces  name",
        "   55 %        9 s",
        "         15  web · GET",
    ]


def test_a_command_stays_on_one_line() -> None:
    line = "  replay: spanproof run raft --replay raft-figure-8-0.replay.json"
    assert folded(line, 30) == line


@pytest.mark.parametrize("indent", ["", "    "])
def test_code_that_a_diff_adds_stays_on_one_line(indent: str) -> None:
    line = f'  + {indent}return Recipe.objects.select_related("chef").prefetch_related("tags")'
    assert folded(line, 40) == line
    assert folded(line.replace("+", "*"), 40).count("\n") > 0


@given(st.lists(st.lists(st.text("ab界", max_size=8), max_size=20)), st.integers(20, 80))
def test_every_line_fits_and_every_word_stays_whole(lines: list[list[str]], width: int) -> None:
    text = "\n".join(" ".join(words).rstrip() for words in lines)
    narrow = folded(text, width)
    assert narrow.split() == text.split()
    assert all(cell_len(line) <= width for line in narrow.split("\n"))


@pytest.mark.extended
@pytest.mark.parametrize(
    "command",
    ["explain", f"critical-path {SLOW}", "consistency tests/data/consistency/objects/queue.jsonl"],
)
def test_commands_fit_60_columns(command: str) -> None:
    assert 0 < max(map(cell_len, on_terminal(command).splitlines())) <= 60


@pytest.mark.extended
def test_json_on_a_terminal_is_not_folded() -> None:
    shown = on_terminal("consistency --format ndjson tests/data/consistency/objects/queue.jsonl")
    assert {line[0] for line in shown.splitlines()} == {"{"}
