"""What `CreateProcess` is given. tests/platforms runs such commands on Windows."""

import pytest

from spanproof.serve.windows.commands import find_program, write_command_line


@pytest.fixture(autouse=True)
def _programs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    files = "venv/python.exe base/python.exe python.exe base/npm base/npm.cmd mvnw mvnw.cmd app.py"
    for name in [*files.split(), "base/python3.12.exe", "venv/npm.exe/a"]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()


@pytest.mark.parametrize(
    ("name", "path", "found"),
    [
        ("python", "venv;base", "venv/python.exe"),
        ("python.exe", ';"base";venv', "base/python.exe"),
        ("python3.12", "venv;base", "base/python3.12.exe"),
        ("./python", "venv", "python.exe"),
        ("npm", "venv;base", "base/npm.cmd"),  # neither a folder nor the script for sh
        ("./mvnw", "base", "mvnw.cmd"),
        ("mvnw", "base", "mvnw.cmd"),
        ("./npm", "base", None),
    ],
)
def test_a_program_is_found_as_a_shell_finds_it(name, path, found, tmp_path):
    assert find_program(name, path) == (found and tmp_path / found)


def test_only_the_arguments_of_a_batch_file_are_quoted_for_cmd():
    words, environment = ["run", "a&b", "%PATH%"], {"PATH": "base", "COMSPEC": "C:\\cmd.exe"}
    assert write_command_line(["python", *words], environment).endswith(" run a&b %PATH%")
    line = write_command_line(["npm", *words], environment)
    assert line.startswith('"C:\\cmd.exe" /d /e:on /v:off /s /c "')
    assert line.endswith(' run "a&b" "%%cd:~,%PATH%""')


@pytest.mark.parametrize(
    ("words", "cause"),
    [(["flask"], "No such file"), (["app.py"], "no .exe"), (["npm", "a\nb"], "line break")],
)
def test_a_command_that_cannot_run_names_the_cause(words, cause):
    with pytest.raises(OSError, match=cause):
        write_command_line(words, {"PATH": "base"})
