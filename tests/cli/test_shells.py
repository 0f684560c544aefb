"""Printed commands, for each shell. `test_names.py` gives hostile words to a real bash."""

import pytest

from spanproof.findings.shells import (
    Shell,
    format_assignment,
    format_command,
    guess_shell,
    join_words,
)


@pytest.mark.parametrize(
    ("platform", "variables", "shell"),
    [
        ("darwin", "PROMPT", Shell.POSIX),
        ("win32", "PROMPT MSYSTEM", Shell.POSIX),
        ("win32", "PROMPT", Shell.CMD),
        ("win32", "", Shell.POWERSHELL),
    ],
)
def test_the_shell_is_guessed_from_what_it_sets(platform, variables, shell):
    assert guess_shell(dict.fromkeys(variables.split(), ""), platform) is shell


@pytest.mark.parametrize(
    ("word", "for_cmd", "for_powershell"),
    [
        (r"C:\Users\JÖRG~1\dl.jsonl", r"C:\Users\JÖRG~1\dl.jsonl", None),
        ("--replay=a.json", "--replay=a.json", None),
        (r"C:\My Files\it's.jsonl", '"C:\\My Files\\it\'s.jsonl"', None),
        ("grpcio<2,>=1.86", '"grpcio<2,>=1.86"', None),
        ("-Dname.part", '"-Dname.part"', None),
        ("a%20b&c", '"a%20b&c"', None),
        ("@a", '"@a"', None),
        ("", '""', None),
        ("a\nb", r"a\nb", None),
        ("my folder\\", '"my folder\\\\"', "'my folder\\'"),
        ("%PATH%", '"%%cd:~,%PATH%"', "'%PATH%'"),
        ("$(it's)", '"$(it\'s)"', "'$(it''s)'"),
        ('a\\"&b', '"a\\\\""&b"', "'a\\\"&b'"),
        ("\u201c\u2019", '"\u201c\u2019"', "'\u201c\u2019\u2019'"),
    ],
)
def test_a_word_gets_one_form_for_both_shells_of_windows_if_it_can(word, for_cmd, for_powershell):
    assert join_words([word], Shell.CMD) == for_cmd
    assert join_words([word], Shell.POWERSHELL) == (for_powershell or for_cmd)


def test_powershell_needs_an_operator_to_run_a_quoted_program():
    words = [r"C:\Program Files\python.exe", "-V"]
    assert format_command(words, Shell.CMD) == r'"C:\Program Files\python.exe" -V'
    assert format_command(words, Shell.POWERSHELL) == r'& "C:\Program Files\python.exe" -V'
    assert format_command(["pipx", "a b"], Shell.POWERSHELL) == 'pipx "a b"'


def test_each_shell_sets_a_variable_in_its_own_way():
    assert [format_assignment("URL", "http://[::1]:80", shell) for shell in Shell] == [
        "export URL='http://[::1]:80'",
        'set "URL=http://[::1]:80"',
        "$env:URL = 'http://[::1]:80'",
    ]
