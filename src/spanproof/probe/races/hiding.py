"""Takes the tokens of outside calls out of what `dev` shows.

An application may store a part of an answer in a row, redirect to it, or put it into an exception.
A *token* is a word of an answer or of its URL that looks random, or the value of a field whose name
suggests a secret. Words such as "paid", amounts and dates stay, since a finding needs them.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from functools import cached_property
from typing import Any, Final, TypeVar
from urllib.parse import unquote

from .model import Answer, Change, Exchange, NotReplayedError, Raised, Row, Step, Value
from .outside import is_plain
from .replies import read_reply

T = TypeVar("T")

_START: Final = 8  # so many characters identify a token, also within a longer word
_SECRET_MIN: Final = 4  # characters, as in a PIN
_WORD: Final = r"[\w+/.~%-]+=*"  # as wide as Base64 and a JWT, so that none is hidden only in part
_HARMLESS: Final = r"-?\d{1,11}|\d{4}-\d\d-\d\d(?:T\d\d)?"  # an amount, or a date
_TELLING_FIELD: Final = (  # in JSON, XML, a form or a header
    r"(?i)(?:token|secret|passw(?:or)?d|key|credential|signature|session|\botp|\bpin|\bcode)s?"
    r"""(?:"\s*:\s*"?|=|>|: )([^\s"&<;,{}\[\]][^\r\n"&<;,{}]{3,})"""
)
_COOKIE: Final = r"(?im)^set-cookie: [^=\n]*=([^;\n]{4,})"


def hide_answers(shown: T, exchanges: Iterable[Exchange]) -> T:
    """Return a race, a failure or an error without the tokens of these calls.

    Values that were equal stay so, and so do those that were different.
    """
    calls = [*exchanges]
    return _Hider(calls).visit(shown) if calls else shown


class _Hider:
    def __init__(self, exchanges: list[Exchange]) -> None:
        self._exchanges = exchanges
        self._numbers: dict[str, int] = {}

    def visit(self, part: Any) -> Any:
        if isinstance(part, NotReplayedError):
            part.text, part.error = self._hide(part.text), self.visit(part.error)
            part.args = part.text, part.hint
            return part
        if isinstance(part, Change):
            key = tuple(self._hide_row(dict(part.key)).items())
            return Change(part.table, key, self._hide_row(part.old), self._hide_row(part.new))
        if isinstance(part, Answer):
            return part._replace(location=self._hide(part.location), error=self.visit(part.error))
        if isinstance(part, Raised):
            return part._replace(message=self._hide(part.message))
        if isinstance(part, dict):
            return {name: self.visit(own) for name, own in part.items()}
        if isinstance(part, tuple) and not isinstance(part, Step):  # a step has no values
            return getattr(part, "_make", tuple)(map(self.visit, part))
        return part

    def _hide_row(self, row: Row) -> dict[str, Value]:
        return {column: value and self._hide(value) for column, value in row.items()}

    def _hide(self, text: str) -> str:
        return re.sub(_WORD, lambda word: self._hide_word(word[0]), text)

    def _hide_word(self, word: str) -> str:
        if not self._has_token(unquote(word)):
            return word
        return f"REDACTED{self._numbers.setdefault(word, len(self._numbers) + 1)}"

    def _has_token(self, word: str) -> bool:
        if not self._secrets.isdisjoint((word, *re.split("[/.]", word))):
            return True
        if not _list_random_parts(word):  # an ordinary word may begin as a token does
            return any(len(secret) >= _START and secret in word for secret in self._secrets)
        if None in self._texts:  # it may come from an answer that we cannot read
            return True
        return any(word[n : n + _START] in self._starts for n in range(len(word)))

    @cached_property
    def _texts(self) -> list[str | None]:
        return [*map(_read_text, self._exchanges)]

    @cached_property
    def _secrets(self) -> set[str]:
        """The words in the values of fields that are named as secrets."""
        text = "\n".join(filter(None, self._texts))
        values = " ".join(re.findall(_TELLING_FIELD, text) + re.findall(_COOKIE, text))
        words = {word for word in re.findall(_WORD, values) if len(word) >= _SECRET_MIN}
        return words - {"null", "true", "false"}

    @cached_property
    def _starts(self) -> set[str]:
        parts = (part for text in self._texts for part in _list_random_parts(text or ""))
        return {token[:_START] for token in (*parts, *self._secrets) if len(token) >= _START}


def _list_random_parts(text: str) -> list[str]:
    parts = re.findall(rf"[A-Za-z0-9_-]{{{_START},}}", text)
    return [part for part in parts if not (re.fullmatch(_HARMLESS, part) or is_plain(part))]


def _read_text(exchange: Exchange) -> str | None:
    """Return its URL and its answer, or None if that is compressed in a way that Python lacks."""
    if not (reply := read_reply(exchange)):
        return unquote(exchange.url)
    if (body := reply.unpack()) is None:
        return None
    lines = (exchange.url.encode(), *map(b": ".join, reply.headers), body.replace(b"\\/", b"/"))
    return unquote(b"\n".join(lines).decode(errors="replace"))
