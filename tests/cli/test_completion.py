"""The completion scripts, in each of the real shells that is installed."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

import pytest
from tests.support.transcript import Folder

pytestmark = pytest.mark.integration

# Each prints the candidates for the line in its first argument, one a line.
BASH = """
source ./script
read -ra COMP_WORDS <<<"$1"
[[ $1 == *" " ]] && COMP_WORDS+=("")
COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
_shtab_spanproof
printf '%s\\n' "${COMPREPLY[@]}"
"""
FISH = "source ./script; complete --do-complete $argv[1]"
# zsh completes only in its line editor, which needs a terminal. The second key ends the shell.
ZSH = """
zmodload zsh/zpty
zpty editor zsh -fi
zpty -w editor 'source ./setup'
zpty -r editor seen '*READY*'
zpty -wn editor "$1"$'\\t\\C-x'
while zpty -r editor seen; do :; done
cat candidates
"""
ZSH_SETUP = """
autoload -Uz compinit && compinit -D -u
eval "$(<script)"
: >candidates
compadd() {
  local -a found
  (( ${@[(I)-[ODA]]} )) || builtin compadd -O found "$@"
  print -rl -- $found >>candidates
  builtin compadd "$@"
}
leave() { kill -KILL $$ }
zle -N leave
bindkey -e
bindkey '^X' leave
zle-line-init() { print READY }
zle -N zle-line-init
"""
SHELLS = {
    "bash": ["--norc", "-c", BASH, "bash"],
    "zsh": ["-fc", ZSH, "zsh"],
    "fish": ["--no-config", "-c", FISH],
}


@pytest.fixture(scope="module", params=SHELLS)
def complete(request, tmp_path_factory):
    shell = request.param
    if not shutil.which(shell):
        pytest.skip(f"{shell} is not installed")
    path: Path = tmp_path_factory.mktemp(shell)
    answer = Folder(path).run(f"spanproof completion {shell}")
    assert (answer.status, answer.err) == (0, "")
    (path / "script").write_text(answer.out)
    (path / "setup").write_text(ZSH_SETUP)
    (path / "my traces.json").touch()
    environment = {"PATH": os.environ["PATH"], "HOME": str(path), "LC_ALL": "C.UTF-8"}

    def candidates(line: str) -> set[str]:
        done = subprocess.run(
            [shell, *SHELLS[shell], f"spanproof {line}"],
            cwd=path,
            env={**environment, "TERM": "xterm"},
            capture_output=True,
            text=True,
            timeout=60,
            check=True,
        )
        assert not done.stderr
        return {row.split("\t")[0].replace("\\ ", " ") for row in done.stdout.splitlines() if row}

    return candidates


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("cri", {"critical-path"}),
        ("run ra", {"raft"}),
        ("lts co", {"compare", "convert"}),
        ("check --fail", {"--fail-on"}),
        ("run raft --see", {"--seed", "--seeds"}),
        ("check --fail-on ", {"error", "warning", "bug", "note", "never"}),
        ("lts info --semantics ", {"early", "late", "reduction"}),
        ("check --ignore pattern.n_", {"pattern.n_plus_one"}),
        ("explain pattern.n_", {"pattern.n_plus_one"}),
        ("help form", {"formats"}),
        ("explore two", {"two-phase-commit"}),
        ("check my", {"my traces.json"}),
        ("check --all first.json my", {"my traces.json"}),
        ("check --baseline my", {"my traces.json"}),
        ("record my", {"my traces.json"}),
        ("diff first.json my", {"my traces.json"}),
        ("run turing my", {"my traces.json"}),
        ("check --max-bytes my", set()),
    ],
)
def test_the_shell_completes(complete, line, expected):
    assert complete(line) == expected
