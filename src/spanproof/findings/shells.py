"""Words of a command, quoted for the shell into which they will be pasted.

On Windows most words get a form that cmd.exe and PowerShell both read, since nothing says for
certain which of the two is in use.

Source: POSIX.1-2024, 2.2 "Quoting"; Microsoft, "Parsing C command-line arguments", "cmd", and
PowerShell's "about_Quoting_Rules" and "about_Parsing".
"""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Mapping, Sequence
from enum import Enum
from typing import Final

_PLAIN_ON_WINDOWS: Final = r"[\w+./:\\-][\w+./:=~\\-]*"
_SPLIT_BY_POWERSHELL: Final = r"-[^-].*[.:].*"  # such as -Dname.part, which becomes two words
_READ_BY_POWERSHELL: Final = r"[$`\"\u201c-\u201e]"  # even within double quotes


class Shell(Enum):
    POSIX = "POSIX"
    CMD = "cmd.exe"
    POWERSHELL = "PowerShell"


def guess_shell(environment: Mapping[str, str] = os.environ, platform: str = sys.platform) -> Shell:
    if platform != "win32" or "MSYSTEM" in environment:  # Git Bash sets it
        return Shell.POSIX
    return Shell.CMD if "PROMPT" in environment else Shell.POWERSHELL  # only cmd.exe sets it


def join_words(words: Sequence[str], shell: Shell) -> str:
    """A shell on Windows has no way to write a control character, so there it is only shown."""
    if shell is Shell.POSIX:
        return " ".join(map(_quote_for_posix, words))
    quote = quote_for_cmd if shell is Shell.CMD else _quote_for_powershell
    shown = ("".join(c if c.isprintable() else ascii(c)[1:-1] for c in word) for word in words)
    return " ".join(map(quote, shown))


def format_command(words: Sequence[str], shell: Shell) -> str:
    """As `join_words`, for a program whose path may need quotes."""
    line = join_words(words, shell)
    is_only_text = shell is Shell.POWERSHELL and line[0] in "\"'"
    return f"& {line}" if is_only_text else line


def format_assignment(name: str, value: str, shell: Shell) -> str:
    """The command that sets a variable for the programs that the shell starts afterwards."""
    if shell is Shell.CMD:
        return f'set "{name}={value}"'
    if shell is Shell.POWERSHELL:
        return f"$env:{name} = {_quote_verbatim(value)}"
    return f"export {name}={_quote_for_posix(value)}"


def quote_for_cmd(word: str) -> str:
    """No quotes keep cmd.exe from replacing %NAME%, so an empty part of %cd% goes before NAME."""
    if re.fullmatch(_PLAIN_ON_WINDOWS, word) and not re.fullmatch(_SPLIT_BY_POWERSHELL, word):
        return word
    doubled = re.sub(r'(\\+)(?="|\Z)', r"\1\1", word).replace('"', '""')
    return '"' + re.sub(r"%(?=[^\W\d])", "%%cd:~,%", doubled) + '"'


def _quote_for_powershell(word: str) -> str:
    for_cmd = quote_for_cmd(word)
    suits_both = for_cmd in (word, f'"{word}"') and not re.search(_READ_BY_POWERSHELL, word)
    return for_cmd if suits_both else _quote_verbatim(word)


def _quote_verbatim(word: str) -> str:
    return "'" + re.sub("(['\u2018-\u201b])", r"\1\1", word) + "'"


def _quote_for_posix(word: str) -> str:
    if word.isprintable():
        return shlex.quote(word)
    data = re.sub("[\ud800-\udc7f\udd00-\udfff]", "?", word).encode(errors="surrogateescape")
    spelled = (chr(b) if 32 <= b < 127 and b not in b"\\'" else f"\\{b:03o}" for b in data)
    return f"$'{''.join(spelled)}'"  # dollar-single-quotes, 2.2.4
