"""Untrusted text, made to stay text in GitHub Flavored Markdown (https://github.github.com/gfm/).

Backslashes are not enough: GitHub turns @names, #numbers, :emoji:, commit ids and addresses into
links and pictures after it has parsed them away. It leaves code spans alone. So plain words stand
as they are, and every other word stands in a code span. The sentence's punctuation stays outside
the span, where it is inert: it has the span on one side, and a space on the other.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import groupby, repeat
from typing import Final

from spanproof.findings.printable import printable

BYTES_MAX: Final = 60_000  # a comment may have 65,536 characters, and a job summary 1 MiB
_TEXT_MAX: Final = 1000
_LETTERS: Final = r"[^\W_]+(?:['’-][^\W_]+)*"
_NUMBER: Final = r"\d+(?:[.,]\d+)*%?"
_PLAIN: Final = re.compile(rf"""[("]?(?:{_LETTERS}|{_NUMBER}|N\+1|[·…×→%])[)"]?[.,;:?]?""")
_REFERENCE: Final = re.compile(r"[0-9a-f]{7}|[^\W_]-\d|www\.", re.IGNORECASE)  # commits, GH-12
_LIST_ITEM: Final = re.compile(r"\d+[.)]")
_CLAUSE_BREAK: Final = re.compile(r"(?<=[:;)]) |(?<=\)[.,]) | (?=\()")


def escape_markdown(text: str, n_characters_max: int = _TEXT_MAX) -> str:
    """The text in one line, for a paragraph, a heading or a list item, but not for a table."""
    words = printable(text, n_characters_max).split()
    is_plain = [bool(_PLAIN.fullmatch(word)) and not _REFERENCE.search(word) for word in words]
    if words and _LIST_ITEM.fullmatch(words[0]):
        is_plain[0] = False
    parts: list[str] = []
    for plain, pairs in groupby(zip(words, is_plain, strict=True), key=lambda pair: pair[1]):
        run = " ".join(word for word, _is_plain in pairs)
        parts += [run] if plain else map(_quote_clause, _CLAUSE_BREAK.split(run))
    return " ".join(parts)


def _quote_clause(clause: str) -> str:
    """A code span, with the punctuation around it outside. `f(x)` and `a="b"` stay whole."""
    partner = _pair_marks(clause)
    start, end = 0, len(clause) - 1
    while start < end:
        is_stop = clause[end] in ".,;:" and not clause.endswith("::", start, end + 1)
        if is_stop or (clause[end] in ')"' and partner.get(end, -1) <= start):
            end -= 1
        elif clause[start] in '("' and partner.get(start, len(clause)) > end:
            start += 1
        else:
            break
    body = clause[start : end + 1]
    if body != body.strip():  # a mark that stands alone is a word, and a span would lose its space
        return code_span(clause, len(clause))
    return clause[:start] + code_span(body, len(body)) + clause[end + 1 :]


def _pair_marks(text: str) -> dict[int, int]:
    """For each parenthesis and double quote that has a partner, the partner's position."""
    partner: dict[int, int] = {}
    opened: list[int] = []
    for mark in re.finditer(r'[()"]', text):
        if opened and text[opened[-1]] + mark[0] in ("()", '""'):
            first = opened.pop()
            partner |= {first: mark.start(), mark.start(): first}
        elif mark[0] != ")":
            opened.append(mark.start())
    return partner


def code_block(lines: Sequence[str], n_bytes_max: int) -> str:
    """The first lines as a fenced block (section 4.5), and how many more did not fit."""
    shown, fence = list[str](), "```"
    for line in map(_clean, lines, repeat(_TEXT_MAX)):
        longer = max(fence, _make_fence(line))
        n_bytes_max -= len(line.encode()) + 1 + 2 * (len(longer) - len(fence))
        if n_bytes_max < 0:
            break
        shown, fence = [*shown, line], longer
    rest = f"\n\n… and {n:,} more lines" if (n := len(lines) - len(shown)) else ""
    return "\n".join((f"{fence}text", *shown, fence)) + rest


def diff_block(diff: str) -> list[str]:
    """The lines of a fenced block. Tabs stay, so that the diff can be applied."""
    rows = (row.split("\t") for row in diff.splitlines())
    lines = ["\t".join(_clean(part, len(part)) for part in row) for row in rows]
    fence = max("```", *map(_make_fence, lines))
    return [f"{fence}diff", *lines, fence]


def code_span(text: str, n_characters_max: int = _TEXT_MAX) -> str:
    """The text as code, between more backticks than it has in a row (section 6.3)."""
    text = _clean(text, n_characters_max).strip() or " "
    fence = _make_fence(text)
    padding = " " if "`" in text else ""
    return f"{fence}{padding}{text}{padding}{fence}"


def _clean(text: str, n_characters_max: int) -> str:
    """GitHub's parser, cmark-gfm, takes no more than 80 backticks for a fence (`MAXBACKTICKS`)."""
    return re.sub("`{41,}", "`" * 40 + "…", printable(text, n_characters_max))


def _make_fence(text: str) -> str:
    return "`" * (1 + max(map(len, re.findall("`+", text)), default=0))
