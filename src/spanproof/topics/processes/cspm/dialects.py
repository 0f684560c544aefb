"""Names the dialect of CSP in which a text is written, once it has failed to load as CSPm.

A script that loads never gets here. So that a mere slip in CSPm keeps its own message, comments and
strings do not count, and the marks that a slip can make count only without CSPm's declarations.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple

from spanproof.findings.printable import printable
from spanproof.topics.processes.lts.sources import ModelError, Source


class _Dialect(NamedTuple):
    """`sure` and `likely` are regular expressions for its marks."""

    name: str
    sure: str
    likely: str
    hint: str


_LINE: Final = r"^[ \t]*+"
_DIALECTS: Final = (
    _Dialect(
        "PAT's CSP#",
        rf"{_LINE}(?:#(?:assert|alphabet) +\w+|#define \w[^\n;]*+;|#import\b"
        r"|h?var(?:<\w+>)? +\w+ *[=\[;:]|channel +\w+(?:\[\w+\])? +\d+ *;|enum *\{)",
        r"(?:\b(?:Skip|Stop)|\b[A-Z]\w*+\(\))\)*+ *+;[ \t]*+$",
        "check it with PAT, or translate it: declare events with `channel`, turn variables into "
        "parameters, and write `assert P :[deadlock free]`",
    ),
    _Dialect(
        "FSP, the notation of LTSA",
        rf"{_LINE}(?:const|range|set|property|progress|fluent|menu) +[A-Z]\w*+ *+[=(]",
        rf"{_LINE}\|\| *[A-Z]\w*+(?:\([^()\n]*\))? *=|[(|]\s*+when\b|\bEND\.$|[}}] *\.$"
        r"|->\s*+[A-Z]\w*+(?>(?:\[[^\[\]\n]*+\])*)\s*+\)[\s)]*+(?:[+\\@/] *\{[^{}]*+\})?\.(?!\S)",
        "check it with LTSA, or translate it: declare events with `channel`, write [] for |, and "
        "P [| A |] Q for P || Q",
    ),
    _Dialect(
        "CSP typeset in LaTeX",
        r"\\begin\{\w+\*?\}",
        r"\\(?:then|extchoice|intchoice|rightarrow|sqcap|Box)\b",
        "write the operators as ->, [] and |~|, and declare events with `channel`",
    ),
    _Dialect(
        "Hoare's CSP of 1978",
        r"\*\[\s*+\w[^\[\]]{0,200}?(?:->|→)",
        r"\[\s*+\w++ *:: *\w++\s*+\|\|",
        "write loops as recursion, and communicate over declared channels, not with processes",
    ),
    _Dialect(
        "the blackboard notation of Hoare's book",
        rf"{_LINE}α[ (]?[A-Z]\w*+\)? *=|[μµ] *[A-Z]\w*+ *:",
        r"(?:->|→) *+[A-Z]\w*+\)*+\s*+[|∣]\s*+[a-z][\w.?!]*+ *+(?:->|→)"
        r"|\( *[a-z]\w*+ *: *(?:\w++|\{[^{}\n]*+\}) *(?:->|→)",
        "declare events with `channel`, write a choice as P [] Q, and give alphabets in the "
        "parallel composition: P [A || B] Q",
    ),
)
_NOT_CODE: Final = r'(?s)--[^\n]*|//[^\n]*|\{-.*?(?:-\}|\Z)|/\*.*?(?:\*/|\Z)|"[^"\n]*"'
_OF_CSPM: Final = rf"(?m){_LINE}(?:channel|datatype|nametype|include|assert(?! +\w+ *=))\b"
_READ_MAX: Final = 100_000  # characters


@contextmanager
def naming_dialect(source: Source) -> Iterator[None]:
    """Replace a ModelError with one that names the text's dialect, if that is not CSPm."""
    try:
        yield
    except ModelError:
        code = re.sub(_NOT_CODE, lambda found: " " * len(found[0]), source.text[:_READ_MAX])
        marks = [(dialect, dialect.sure) for dialect in _DIALECTS]
        if not re.search(_OF_CSPM, code):
            marks += [(dialect, dialect.likely) for dialect in _DIALECTS]
        for dialect, mark in marks:
            if found := re.search(mark, code, re.MULTILINE):
                text = printable(" ".join(found[0].split()), 40)
                message = f"this is not CSPm: `{text}` looks like {dialect.name}"
                offset = found.end() - len(found[0].lstrip())
                raise source.error(offset, message, dialect.hint) from None
        raise
