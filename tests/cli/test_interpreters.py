"""`spanproof record python app.py`."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.transcript import Folder

from spanproof import UsageError
from spanproof.cli.interpreters import split_command

pytestmark = pytest.mark.integration

OURS = sys.executable


def write_program(path: Path, text: str) -> str:
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)
    return str(path)


@pytest.mark.parametrize(
    ("words", "flags", "program"),
    [
        ("a.py -u", "", "a.py -u"),
        ("-u -X dev -Werror a.py -m x", "-u -X dev -W error", "a.py -m x"),
        ("-m shop.server -u", "", "-m shop.server -u"),
        ("-uBmshop 1", "-uB", "-m shop 1"),
        ("-Ic pass -u", "-I", "-c pass -u"),
        ("", "", ""),
    ],
)
def test_pythons_options_go_to_python_and_the_rest_to_the_program(words, flags, program):
    assert split_command([OURS, *words.split()]) == ([OURS, *flags.split()], program.split())


@pytest.mark.parametrize("words", ["-c", "-", "-S a.py", "--version", "-m"])
def test_what_cannot_be_recorded_is_refused(words):
    with pytest.raises(UsageError, match="Python's option"):
        split_command([OURS, *words.split()])


def test_a_script_named_python_is_a_script(tmp_path):
    script = write_program(tmp_path / "python", "#!/usr/bin/env python3\n")
    assert split_command([script, "a.py"]) == ([OURS], [script, "a.py"])


def test_an_interpreter_without_spanproof_is_never_replaced_silently(tmp_path, monkeypatch, capsys):
    other = write_program(tmp_path / "bin/python", "#!/bin/sh\nexit 1\n")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    with pytest.raises(UsageError, match="does not have spanproof"):
        split_command([other, "a.py"])
    with pytest.raises(UsageError, match=r"python3\.99 was not found"):
        split_command(["python3.99", "a.py"])
    assert split_command(["python", "a.py"]) == ([OURS], ["a.py"])
    warning = capsys.readouterr().err
    assert f"{other} does not have spanproof" in warning
    assert f"runs with {OURS}" in warning


@pytest.mark.extended
@pytest.mark.parametrize("command", ["python3 -O app.py", "-q bin/python -Om app"])
def test_the_named_interpreter_runs_the_program(command, tmp_path):
    write_program(tmp_path / "bin/python", f'#!/bin/sh\nOTHER=yes exec "{OURS}" "$@"\n')
    (tmp_path / "app.py").write_text(
        "import os, sys\nprint(os.getenv('OTHER'), __debug__, *sys.argv[1:])\nsys.exit(7)"
    )
    answer = Folder(tmp_path).run(f"spanproof record {command} -q x")
    other = "bin/python" in command
    assert (answer.status, answer.out) == (7, f"{'yes' if other else None} False -q x\n")
    assert answer.err == ("" if other else "spanproof: wrote app.spans.jsonl\n")
    assert (tmp_path / "app.spans.jsonl").stat().st_size


@pytest.mark.extended
@pytest.mark.parametrize(("words", "arguments"), [("-m app a -- -b", "a -- -b"), ("-mapp a", "a")])
def test_a_module_gets_all_its_arguments(words, arguments, tmp_path):
    (tmp_path / "app.py").write_text("import sys\nprint(*sys.argv[1:])")
    assert Folder(tmp_path).run(f"spanproof record {words}").out == f"{arguments}\n"


@pytest.mark.parametrize("head", [f"#!{OURS} -u", f"#!/bin/sh\n'''exec' '{OURS}' -u \"$0\" \"$@\""])
def test_a_console_script_is_found_unless_a_file_has_its_name(head, tmp_path, monkeypatch):
    script = write_program(tmp_path / "bin/tool", head)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.chdir(tmp_path)
    assert split_command(["tool", "-x"]) == ([OURS, "-u"], [script, "-x"])
    (tmp_path / "tool").touch()
    assert split_command(["tool", "-x"]) == ([OURS], ["tool", "-x"])


def test_a_console_script_needs_an_interpreter_with_spanproof(tmp_path, monkeypatch):
    other = write_program(tmp_path / "bin/python", "#!/bin/sh\nexit 1\n")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    for head, problem in ((other, "does not have spanproof"), ("/bin/sh", "not a Python script")):
        write_program(tmp_path / "bin/tool", f"#!{head}\n")
        with pytest.raises(UsageError, match=problem):
            split_command(["tool"])


def test_a_shim_gives_way_to_the_entry_point(tmp_path, monkeypatch, capsys):
    write_program(tmp_path / "bin/pytest", "#!/usr/bin/env bash\n")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    python, program = split_command(["pytest", "--version"])
    assert "is a launcher" in capsys.readouterr().err
    assert subprocess.check_output([*python, *program]).startswith(b"pytest ")


def test_a_command_runs_as_under_python(tmp_path):
    code = "import sys; print(sys.argv, sys.path[:1], sorted(globals())); 1 / 0"
    plain = subprocess.run([OURS, "-c", code, "a"], capture_output=True, text=True, check=False)
    answer = Folder(tmp_path).run(f"spanproof record -q {OURS} -c '{code}' a")
    assert (answer.status, answer.out, answer.err) == (1, plain.stdout, plain.stderr)
