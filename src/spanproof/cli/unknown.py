"""The error for a first argument that is not a command, with the most useful hint."""

from __future__ import annotations

import os
import re
from typing import Final

from spanproof.cli import COMMANDS
from spanproof.cli.terminal import complain
from spanproof.errors import suggestion
from spanproof.findings.printable import shell_line

_LIKE_A_PATH: Final = re.compile(r"^-$|[/\\*]|\.(jsonl?|ndjson|pb|otlp|parquet|gz|zst|log|std)$")
_READERS: Final = {".py": "record", ".csp": "refine", ".edn": "consistency"}  # else `check`


def refuse_command(word: str, rest: list[str]) -> int:
    """Report `spanproof WORD …`. Returns the exit status."""
    problem = f"there is no command {word!r}"
    reader = next((name for ending, name in _READERS.items() if word.endswith(ending)), "")
    if word.startswith("-") and word != "-":
        problem, hint = f"expected a command before {word!r}", "spanproof --help"
    elif reader or _LIKE_A_PATH.search(word.lower()) or os.path.lexists(word):
        hint = f"did you mean: {shell_line('spanproof', reader or 'check', word, *rest)}"
    elif word in ("commands", "formats"):
        hint = f"did you mean: spanproof help {word}"
    else:
        hint = suggestion(word, COMMANDS, "spanproof help commands")
    complain(f"spanproof: {problem}\n  help: {hint}\n")
    return 2
