"""Turns the words of a command into what `CreateProcess` must get to run what a shell would.

Left to itself, that function looks beside the running python.exe before it looks in PATH, so
`python` would not be the active environment's. It adds only ".exe" to a name, so it would not find
npm.cmd. And it hands the arguments of a batch file to cmd.exe, which reads `&` and `%` in them.

Source: Microsoft, "CreateProcessW", on lpCommandLine; "cmd", on /c and /s; CVE-2024-24576.
"""

from __future__ import annotations

import errno
import os
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from spanproof.findings.shells import quote_for_cmd

_BATCH: Final = (".bat", ".cmd")
_RUNNABLE: Final = (".com", ".exe", *_BATCH)  # in the order of PATHEXT's default


def find_program(name: str, path: str) -> Path | None:
    """Look in the folders of PATH, and last in the current one, unless the name has a folder.

    `shutil.which` would prefer the current folder, and on some Pythons return the script for sh
    that lies beside a batch file, as with npm and mvnw.
    """
    has_suffix = name.lower().endswith(_RUNNABLE)
    names = [name] if has_suffix else [name + suffix for suffix in _RUNNABLE]
    listed = [folder.strip('"') for folder in path.split(";") if folder]
    folders = [*listed, ""] if Path(name).name == name else [""]
    candidates = (Path(folder, one).absolute() for folder in folders for one in names)
    return next(filter(_is_file, candidates), None)


def write_command_line(words: Sequence[str], environment: Mapping[str, str]) -> str:
    """Raises OSError if the command cannot be run. The names in `environment` are in capitals."""
    name, *arguments = words
    if not (program := find_program(name, environment.get("PATH", ""))):
        if _is_file(Path(name)):
            raise OSError(errno.ENOEXEC, "it is no .exe, .cmd or .bat file")
        raise OSError(errno.ENOENT, os.strerror(errno.ENOENT))
    if program.suffix.lower() not in _BATCH:
        return subprocess.list2cmdline([program, *arguments])
    if any({"\r", "\n"} & {*word} for word in arguments):  # cmd.exe would drop the rest
        raise OSError(errno.EINVAL, "a batch file cannot get an argument with a line break")
    shell = environment.get("COMSPEC", "cmd.exe")
    line = " ".join(map(quote_for_cmd, [str(program), *arguments]))
    return f'"{shell}" /d /e:on /v:off /s /c "{line}"'


def _is_file(path: Path) -> bool:
    """The Microsoft Store's programs are links that `is_file` cannot follow on every Python."""
    try:
        return bool(path.lstat()) and not path.is_dir()
    except (OSError, ValueError):
        return False
