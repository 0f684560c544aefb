"""Help screens fit a terminal, leave nothing out, and show only commands that can be typed."""

from __future__ import annotations

import re
import shlex
import subprocess
from itertools import groupby
from pathlib import Path

import pytest
from tests.support.transcript import Folder

from spanproof.cli import COMMANDS, screens, tree
from spanproof.cli.examples import BRIEFS

EVERY = [name.replace("PROTOCOL", "raft") for name in tree.all_commands()]


@pytest.fixture
def folder(tmp_path: Path) -> Folder:
    return Folder(tmp_path)


def fits(text: str) -> bool:
    lines = text.splitlines()
    return len(lines) <= 30 and max(map(len, lines)) <= 80


def invocations(line: str) -> list[list[str]]:
    """The arguments of each `spanproof` in a line of shell."""
    line = re.sub(r'^eval "\$\((.*)\)"', r"\1", line)
    lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    parts = (list(words) for _is, words in groupby(lexer, {"|", "&&", "&", ";", ">"}.__contains__))
    return [words[1:] for words in parts if words[0] == "spanproof"]


def parse(words: list[str]) -> None:
    n = 2 if tree.subcommands(words[0]) else 1
    assert n == 1 or words[1] in tree.subcommands(words[0])
    tree.parser_of(" ".join(words[:n])).parse_args(words[n:])


def test_the_overview_fits_a_screen_and_names_every_command(folder):
    text = folder.run("spanproof --help").out
    assert fits(text)
    assert {folder.run(f"spanproof {word}").out for word in ("", "-h", "help")} == {text}
    listed = text.partition("common commands:")[2]
    assert set(COMMANDS) <= set(re.findall(r"(?:  |, )(?:spanproof )?([a-z-]+)", listed))
    examples = text.partition("examples:\n")[2].partition("\n\n")[0].splitlines()
    assert len(examples) == 2
    for words in (words for line in examples for words in invocations(line)):
        parse(words)


@pytest.mark.extended
@pytest.mark.parametrize("command", EVERY)
def test_short_help_fits_a_screen_and_full_help_has_every_option(command, folder):
    short, full = (folder.run(f"spanproof {command} {flag}") for flag in ("-h", "--help"))
    assert (short.status, short.err, full.status, full.err) == (0, "", 0, "")
    assert fits(short.out), short.out
    assert folder.run(f"spanproof help {command}") == full
    parser = tree.parser_of(command)
    flags = {flag for action in parser._actions for flag in action.option_strings}
    assert flags <= set(re.findall(r"-[\w-]+", full.out))
    brief = screens.brief_of(parser)
    assert set(brief.options.split()) <= flags
    assert set(brief.options.split()) <= set(re.findall(r"-[\w-]+", short.out))
    assert any(f"spanproof {command}" in line for line in brief.examples)
    assert all(line in short.out and line in full.out for line in brief.examples)


@pytest.mark.extended
@pytest.mark.parametrize("line", [line for brief in BRIEFS.values() for line in brief.examples])
def test_every_example_parses(line):
    assert subprocess.run(["sh", "-nc", line], check=False).returncode == 0
    assert invocations(line)
    for words in invocations(line):
        if words[-1] == "-h":
            assert words[1] in tree.subcommands(words[0])
        else:
            parse(words)


def test_examples_belong_to_commands_that_exist():
    assert BRIEFS.keys() == {*tree.all_commands()}


def test_the_formats_are_listed_once(folder):
    assert "SkyWalking" in folder.run("spanproof help formats").out
    assert not [name for name in EVERY if "SkyWalking" in tree.parser_of(name).format_help()]


def test_the_list_of_commands_has_every_subcommand(folder):
    listed = re.findall(r"^  (\S+)  +\S", folder.run("spanproof help commands").out, re.MULTILINE)
    assert listed == [*COMMANDS, *tree.subcommands("run"), *tree.subcommands("lts")]


def test_paragraphs_are_wrapped_and_tables_are_kept():
    text = "one\ntwo:\n  a   b\n  c   d\n\n" + "word " * 20
    assert screens.format_text(text).splitlines() == [
        *("one two:", "  a   b", "  c   d", ""),
        *(" ".join(["word"] * 16), " ".join(["word"] * 4)),
    ]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("traces.json", "did you mean: spanproof check traces.json"),
        ("A.JSONL.GZ -o r.html", "did you mean: spanproof check A.JSONL.GZ -o r.html"),
        ("examples", "did you mean: spanproof check examples"),
        ("-", "did you mean: spanproof check -"),
        ("'out/*'", "did you mean: spanproof check 'out/*'"),
        ("'my $(id).pb'", "did you mean: spanproof check 'my $(id).pb'"),
        ("'a\x1b[2J.json'", r"did you mean: spanproof check $'a\033[2J.json'"),
        ("app.py --port 80", "did you mean: spanproof record app.py --port 80"),
        ("history.edn", "did you mean: spanproof consistency history.edn"),
        ("formats", "did you mean: spanproof help formats"),
        ("chekc traces.json", "did you mean check?"),
        ("xyzzy", "spanproof help commands"),
        ("--json check", "spanproof --help"),
    ],
)
def test_a_first_word_that_is_no_command_gets_a_hint(typed, hint, folder):
    answer = folder.run(f"spanproof {typed}")
    assert (answer.status, answer.out) == (2, "")
    assert answer.err.splitlines()[1:] == [f"  help: {hint}"]
    assert "\x1b" not in answer.err
