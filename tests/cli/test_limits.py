"""What every command promises of the files that it reads and writes, and of Ctrl-C."""

from __future__ import annotations

import json
import os
import resource
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from tests.support.commands import FileArgument, file_arguments
from tests.support.hostile import ACTIVE, ESCAPES
from tests.support.transcript import Folder

from spanproof import UsageError
from spanproof.guards.reading import parse_toml, read_json

pytestmark = pytest.mark.integration

READ = [each for each in file_arguments() if not each.ending]
WRITTEN = [each for each in file_arguments() if each.ending]
SCENARIO = {"id": ESCAPES, "strategy": "one_for_one", "intensity": 1, "period": 5,
            "specs": [["db", "permanent", False]], "steps": []}  # fmt: skip
DEEP = ("[" * 2000 + "]" * 2000, "x = " + "{a=" * 2000, "x" + ".a" * 2000 + " = 1")


@pytest.fixture
def folder(tmp_path: Path) -> Folder:
    (tmp_path / "scenario.json").write_text(json.dumps(SCENARIO))
    return Folder(tmp_path)


def name_for(argument: FileArgument) -> str:
    """With an ending, where the command tells the language by it."""
    is_model = argument.flag == "--spec" or argument.command.startswith(("lts", "run process"))
    return "input.ccs" if is_model else "input"


@pytest.mark.parametrize("argument", READ, ids=str)
def test_endless_input_is_refused_by_its_size(argument, folder, monkeypatch):
    for limit in (
        "guards.reading.BYTES_MAX",
        "formats.source.BYTES_MAX",
        "formats.source.MAX_BYTES",
    ):
        monkeypatch.setattr(f"spanproof.{limit}", 2**20)
    (folder.path / name_for(argument)).symlink_to("/dev/zero")
    answer = folder.run(argument.line(name_for(argument)))
    assert answer.status == 2
    assert "over the limit of 1,048,576 bytes" in answer.err


@pytest.mark.extended
@pytest.mark.parametrize("argument", READ, ids=str)
def test_deep_input_is_refused_and_its_name_is_harmless(argument, folder):
    name = ESCAPES + name_for(argument)
    for text in DEEP:
        (folder.path / name).write_text(text)
        answer = folder.run(argument.line(name))
        assert answer.status == 2
        assert not ACTIVE.search(answer.out + answer.err)


@pytest.mark.extended
@pytest.mark.parametrize("argument", WRITTEN, ids=str)
def test_a_failed_write_leaves_the_old_file_and_says_so(argument, folder):
    if argument.ending == "directory":
        path, old = folder.path, ""
    else:
        path = folder.path / f"old{argument.ending}"
        path.write_text(old := '{"schema": "spanproof.baseline/1", "findings": []}')
    before, limits = set(folder.path.iterdir()), resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, limits[1]))  # as on a full disk
    try:
        answer = folder.run(argument.line(str(path)))
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, limits)
    assert answer.status == 2
    assert path.name in answer.err
    assert "File too large" in answer.err
    assert "wrote" not in answer.err
    assert set(folder.path.iterdir()) == before
    assert not old or path.read_text() == old


@pytest.mark.parametrize("depth", [100, 101])
def test_toml_and_json_have_one_limit_of_depth(depth, tmp_path):
    nested = "[" * depth + json.dumps('\\"' + "[." * 200) + "]" * depth
    (path := tmp_path / "a.json").write_text(nested)
    toml = f"# {'[' * 200}\na = '''\n{'{' * 200}''''\nb = {nested}\nc = [{'1.5,' * 200}]"
    for read in (lambda: read_json(str(path), ""), lambda: parse_toml("a.toml", toml, "")):
        if depth == 100:
            assert read()
        else:
            with pytest.raises(UsageError, match="over 100 levels"):
                read()


def test_a_dotted_key_nests_too():
    with pytest.raises(UsageError, match=r"a\.toml:2: too deeply nested"):
        parse_toml("a.toml", "\nx" + '."a"' * 101 + " = 1", "")


def test_a_map_in_a_pipe_serves_several_logs(folder):
    reading, writing = os.pipe()
    with os.fdopen(writing, "wb") as pipe:
        pipe.write((folder.path / "examples/consensus/mine.toml").read_bytes())
    (folder.path / "b.log").write_bytes((folder.path / "examples/consensus/mine.log").read_bytes())
    with os.fdopen(reading):
        line = f"spanproof info examples/consensus/mine.log b.log --log-map /dev/fd/{reading}"
        assert folder.run(line).status == 0


def test_a_stream_that_cannot_begin_leaves_the_old_file(folder):
    (old := folder.path / "old.txt").write_text("old")
    assert folder.run("spanproof conform nothing.jsonl --stream -o old.txt").status == 2
    assert old.read_text() == "old"


def python(folder: Path, *arguments: str, **options) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, *arguments], cwd=folder, capture_output=True, text=True, check=False,
        preexec_fn=options.pop("before", lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)),
        **options,
    )  # fmt: skip


@pytest.mark.parametrize(("program", "bytes_max"), [("def f(:", 2**20), ("print('ran')", 0)])
def test_record_keeps_the_old_file_unless_the_program_starts(program, bytes_max, tmp_path):
    (tmp_path / "a.py").write_text(program)
    (old := tmp_path / "a.spans.jsonl").write_text("old")
    done = python(
        tmp_path, "-m", "spanproof", "record", "a.py",
        before=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (bytes_max, bytes_max)),
    )  # fmt: skip
    assert (done.returncode, done.stdout, old.read_text()) == (1 if bytes_max else 2, "", "old")
    assert "wrote" not in done.stderr


PRESSING = """
import os, signal, sys

class Finaliser:
    def __del__(self):
        os.kill(os.getpid(), signal.SIGINT)

class Pressing:
    def find_spec(self, name, *_):
        if name == {module!r}:
            sys.meta_path.remove(self)
            {press}

sys.meta_path.insert(0, Pressing())
"""
PRESS = "os.kill(os.getpid(), signal.SIGINT)"


@pytest.mark.extended
@pytest.mark.parametrize(
    ("start", "module", "press"),
    [
        ("-m spanproof check -", "spanproof.cli", PRESS),
        ("SCRIPT check -", "spanproof.cli.terminal", PRESS),
        ("SCRIPT --help", "spanproof.cli.interrupts", PRESS),
        ("SCRIPT check -", "spanproof.cli.progress", PRESS),
        ("SCRIPT check -", "datetime", PRESS),  # NumPy makes an ImportError of it
        ("SCRIPT check -", "argparse", "Finaliser()"),
        ("SCRIPT record sitecustomize.py", "opentelemetry", PRESS),
    ],
)
def test_ctrl_c_while_modules_load_gives_one_line(start, module, press, tmp_path):
    (tmp_path / "sitecustomize.py").write_text(PRESSING.format(module=module, press=press))
    script = str(Path(sys.executable).with_name("spanproof"))
    words = [script if word == "SCRIPT" else word for word in start.split()]
    environment = {**os.environ, "PYTHONPATH": str(tmp_path), "SPANPROOF_PROGRESS": "off"}
    reading, writing = os.pipe()  # input that never comes
    with os.fdopen(reading) as stdin, os.fdopen(writing, "w"):
        done = python(tmp_path, *words, env=environment, stdin=stdin, timeout=60)
    assert (done.returncode, done.stderr) == (130, "spanproof: interrupted\n")


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ('{\n"a": "b\n"}', "2: not JSON: invalid control character at column 8"),
        ('{"a": "b', "1: not JSON: unterminated string at column 7"),
    ],
)
def test_a_mistake_in_json_has_its_line_and_column(text, found, tmp_path):
    (path := tmp_path / "known.json").write_text(text)
    with pytest.raises(UsageError, match=f"known.json:{found}"):
        read_json(str(path), "")
