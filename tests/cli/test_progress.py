"""Long work shows life. Work is long here because its input does not come until it has."""

from __future__ import annotations

import os
import pty
import re
import subprocess
import sys
from contextlib import suppress
from functools import partial

import pytest
from tests.support.traces import LATE_CLOCK

from spanproof.cli import info, progress

pytestmark = pytest.mark.integration

TRACE = LATE_CLOCK.read_bytes()
HASTY = "from spanproof.cli import progress as p; p._IN_LOG_S = p._ON_TERMINAL_S = (0, 0.005)\n"
COMMAND = "from spanproof.cli import command; command()"


def started(*arguments, to=subprocess.PIPE, progress="", prelude=HASTY):
    return subprocess.Popen(
        [sys.executable, "-c", prelude + COMMAND, *arguments],
        env=os.environ | {"SPANPROOF_PROGRESS": progress, "TERM": "xterm"},
        stdin=subprocess.PIPE,
        stdout=to,
        stderr=to,
    )


@pytest.mark.extended
def test_a_log_gets_lines_and_the_answer_is_the_same():
    quiet = started("check", "-", progress="off").communicate(TRACE)
    assert quiet[1] == b""
    with started("check", "-", prelude="") as process:
        line = next(line for line in process.stderr if b"reading" in line)
        assert process.communicate(TRACE)[0] == quiet[0]
    assert re.fullmatch(rb"spanproof: \[([2-9]|\d\d+) s\] reading standard input\n", line)


def test_a_line_that_others_left_unfinished_does_not_silence_a_log():
    dots = (
        "import sys, spanproof.cli as cli\n"
        "def main():\n"
        "    print('...', end='', file=sys.stderr, flush=True)\n"
        "    return len(sys.stdin.read())\n"
        "cli.main = main\n"
    )
    with started("check", prelude=HASTY + dots) as process:
        assert b"...\n" in process.stderr
        assert next(process.stderr).endswith(b" s] check\n")
        process.communicate()


@pytest.mark.parametrize("flags", [[], ["-q"]])
def test_quiet_hides_it(flags, monkeypatch, capfd):
    monkeypatch.setattr(progress, "_IN_LOG_S", (0, 0))
    monkeypatch.setattr(progress._Line, "hidden", False)
    info.parser().parse_args(["-", *flags])
    line = progress._Line()
    monkeypatch.setattr(line._over, "wait", partial(lambda ends, _s: next(ends), iter([0, 1])))
    line.keep_up()
    assert ("spanproof: [" in capfd.readouterr().err) == (not flags)


def test_a_name_stays_text(tmp_path):
    os.mkfifo(fifo := tmp_path / "a\x1bc\nb")
    with started("info", fifo) as process:
        line = next(line for line in process.stderr if b"reading" in line)
        fifo.write_bytes(TRACE)
        process.communicate()
    assert line.endswith(b"a\\x1bc\\nb\n")


@pytest.mark.extended
@pytest.mark.parametrize("given", [TRACE, b"{broken"], ids=["answer", "error"])
def test_on_a_terminal_nothing_is_left_of_the_line(given):
    ours, theirs = pty.openpty()
    said = b""
    with started("info", "-", to=theirs) as process:
        os.close(theirs)
        while b"reading standard input" not in said:
            said += os.read(ours, 4096)
        process.stdin.write(given)
        process.stdin.close()
        with suppress(OSError):  # Linux's way to say that it has ended
            while more := os.read(ours, 4096):
                said += more
    os.close(ours)
    screen = []
    for line in said.split(b"\n"):
        shown = b""
        for part in line.split(b"\r"):
            shown = part + shown[len(part) :]
        screen.append(shown.rstrip())
    assert b"\n".join(screen) == b"".join(started("info", "-", progress="off").communicate(given))


@pytest.mark.extended
def test_a_recorded_program_has_its_streams_to_itself(tmp_path):
    (program := tmp_path / "program.py").write_text("print('own')")
    out, err = started("record", "-o", tmp_path / "out.pb", program).communicate()
    assert out == b"own\n"
    assert b" s] " not in err
