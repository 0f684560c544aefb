"""Finds the secrets in database statements, and in the messages that quote them. Linear time.

A value is secret if its column is (statement_columns.py), or if it looks random
(probe/random_strings.py).
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from spanproof.findings.secret_words import Secrecy, is_secret_index, is_secret_table, judge_column
from spanproof.findings.statement_columns import Column, Pair, Pairing
from spanproof.findings.statement_syntax import Kind, Operand, Token, split_statement, walk
from spanproof.probe.random_strings import RANDOM_MIN, find_between

STEMS: Final = (
    *("pass", "pw", "pin", "otp", "cvv", "cvc", "token", "secret", "jwt", "credential", "auth"),
    *("bearer", "key", "code", "sess", "identified", "crypt"),
)
"""In lower case. `name_secret` finds nothing in a statement without any of these."""

_ALL_STEMS: Final = (*STEMS, "salt", "cookie")
_HAS_RUN: Final = (
    r"(?<![\w+/.$:=,-])[\w+/.$:=,-]{32}|(?<![\w+/-])[\w+/-]{16,}+\Z"  # which may be random
)
_PLAIN_COLUMNS: Final = r'(?i)\ASELECT [\w."`, ]+?\s+FROM '
_START: Final = (  # of a statement within other text, or of what is left of one
    r"(?i)\b(?:(?:select|where|insert|exec(?:ute)?|pragma)\s|(?:replace|merge|upsert)\s++into\s"
    r"|delete\s++from\s|(?:create|alter)\s++(?:user|role|login|table)\s|values\s*+\("
    r"|update\s[^=]{1,200}?\sset\b|with\s++\S{1,64}?\s*+(?:\(|as\s*+\()|call\s++[\w.]{1,128}+\("
    r"|(?-i:SET|AND|OR)\s|db\.\w{1,128}+\.\w{1,32}+\(|dup key:)"
    r"""|\{\s*+\\?['"]?(?:find|insert|update|delete|aggregate|findAndModify|filter|\$\w{1,20}+)"""
    r"""\\?['"]?\s*+:"""  # MongoDB
)
_QUOTED_COMPARISON: Final = (  # found also where a stray quote has confused the reading
    r"""["`\[](?P<name>\w{1,128}+)["`\]]\s*+(?:=|<>|!=)\s*+'(?P<value>(?>(?:[^']++|'')*))"""
)
_ERRORS: Final = (  # `name` lists columns, or is that of an index
    r"\bKey \((?P<name>[^=\n]{1,300})\)=\((?P<value>[^\n]*?)(?:\) (?:already|is |conflicts)|\)?$)",
    r"(?:Duplicate entry|value:) '(?P<value>[^\n]*?)(?:' for (?:key|column) (?P<name>\S++)|$)",
    (
        r"(?:index|constraint) '(?P<name>[^'\n]{1,128}+)'[^(\n]{0,300}"
        r"key value is \((?P<value>[^\n]*?)\)?\.?$"
    ),
    (
        r"(?:Failing row contains \(|invalid input syntax for [\w ]{1,40}: )"
        r"(?P<value>[^\n]*+)(?P<name>)"
    ),
)
_ERROR_STEMS: Final = (
    "Key (",
    "Duplicate entry",
    "value: '",
    "value is (",
    "row contains",
    "syntax for",
)
_PARAMETERS: Final = (  # after a statement, as SQLAlchemy, Django, TypeORM and Rails print them
    r"(?i)(?:\b(?:parameters|params|args|bindings)['\"]?\s?[:=]\s?(?=[(\[{])|\s(?=\[\[\"))"
    r"(?P<value>[^\n]++)"
)
_COMMANDS: Final = (
    "AUTH|HELLO|ACL|CONFIG|M?GET|GET(?:EX|DEL|SET)|M?SET(?:NX)?|P?SETEX|DEL|UNLINK|EXISTS|P?TTL"
    "|P?EXPIRE(?:AT)?|INCR(?:BY)?|DECR(?:BY)?|HM?[GS]ET|HSETNX|HGETALL|HDEL|HEXISTS|[SZX]ADD|[SZL]REM"
    "|SISMEMBER|SMEMBERS|ZSCORE|[LR]PUSH|PUBLISH|EVAL(?:SHA)?"
)
_REDIS: Final = (
    rf"(?m)(?:^(?i:{_COMMANDS})|(?<![\w-])(?!(?<=[^·→:] )SET )(?:{_COMMANDS})) "  # go-redis: `get`
    r"(?![^\s/:]*+(?::[\d{}id]*+)?/)"  # `GET a/b` is HTTP
    r"""(?![\w."`@\[\]\\]*+\s*+(?:[=(]|TO ))[^\n]++"""  # `SET a = 1` is SQL
)
_ARGUMENT: Final = r""""(?P<a>(?>(?:[^"\\]++|\\.)*))"?|'(?P<b>[^']*+)'?|(?P<c>\S++)"""
_MARK: Final = (  # for a value that was left out, or that the program's source has yet to fill in
    r"(?is)[*?.,…%_\s\x1a]*+|x++|\W?(?:redacted|masked|filtered|hidden|scrubbed|removed)\W?[.…]*+"
    r"""|%s|%\(\w++\)s|\$\d++|[$#]?\{[\w.]*+\}|["']?\s++[+%.]\s.*|\[\d++ other.*|<\w++>"""
)
_ANY_VALUE: Final = "'any0value'"
_LITERAL: Final = r"'(?P<long>(?=[^'\d@]*+[\d@])[\w@][\w@$.:+/= -]{7,}+)'|'[^']*+'|\b\d++\b"
_ESCAPE: Final = r"""\\(?:u00(?:22|27)|["'\\nrt])"""
_UNESCAPED: Final = {"n": "\n", "r": " ", "t": " ", "u0022": '"', "u0027": "'"}
_DEPTH_MAX: Final = 3  # of statements within strings
_CUT_MIN: Final = 16  # characters of a random string at the end of a statement that was cut
_TOKEN_MIN: Final = 8  # characters
_DIGITS_MIN: Final = {Secrecy.PASSWORD: 3, Secrecy.TOKEN: 6}  # fewer are a flag or a length
_REMEMBERED_MAX: Final = 10_000  # characters of a text; an ORM names every column of a join


class Secret(NamedTuple):
    """`column` is set if its name and the value leave little doubt.

    The secret of a placeholder is empty, and has `is_bound`: its value is among the parameters.
    """

    start: int
    end: int
    column: str = ""
    is_bound: bool = False


def find_secrets(text: str, *, is_statement: bool = False) -> Sequence[Secret]:
    """They may overlap. Without `is_statement`, only what looks like a statement is read as one."""
    if not _has_stem(text) and not re.search(_HAS_RUN, text):
        return ()
    find = _find_all if len(text) > _REMEMBERED_MAX else _remember
    return find(text, is_statement)


def name_secret(statement: str) -> str:
    """The first column whose secret the statement shows, or ""."""
    secrets = find_secrets(statement, is_statement=True)
    return next((one.column for one in secrets if one.column and not one.is_bound), "")


def name_bound_secret(statement: str) -> str:
    """The first column whose secret is a parameter of the statement, or ""."""
    secrets = find_secrets(statement, is_statement=True)
    return next((one.column for one in secrets if one.column and one.is_bound), "")


def binds_secret(statement: str) -> bool:
    """Whether one of its parameters may be a secret."""
    return any(one.is_bound for one in find_secrets(statement, is_statement=True))


def may_show_secret(template: str) -> bool:
    """False only if no statement of this form shows one. Its literals are masked (`Style`)."""
    # Most statements name a secret only among the columns that they select, which is slow to read.
    template = re.sub(_PLAIN_COLUMNS, "SELECT a FROM ", template, count=1)
    return _has_stem(template) and bool(name_secret(template.replace("\x1a", _ANY_VALUE)))


def unify_values(statement: str) -> str:
    """With equal values for those that `name_secret` treats alike, so that it reads fewer."""

    def unify(found: re.Match[str]) -> str:
        if found[0].isdigit():
            return "1" * min(len(found[0]), max(_DIGITS_MIN.values()))
        return _ANY_VALUE if found["long"] else found[0]

    return re.sub(_LITERAL, unify, statement)


def is_value(text: str) -> bool:
    """Whether it is more than a mark for a value."""
    return not re.fullmatch(_MARK, text)


def _has_stem(text: str) -> bool:
    return any(map(text.lower().__contains__, _ALL_STEMS))


def _find_all(text: str, is_statement: bool) -> Sequence[Secret]:
    found = _find(text, 0, is_statement=is_statement)
    return tuple(one for one in found if one.is_bound or is_value(text[one.start : one.end]))


_remember: Final = lru_cache(maxsize=1024)(_find_all)  # a text is hidden at several steps


def _find(text: str, depth: int, *, is_statement: bool) -> Iterator[Secret]:
    """The dialect is not known, so a text with a backslash is read in each possible way."""
    yield from _find_in_errors(text)
    for command in re.finditer(_REDIS, text):
        yield from _find_in_command(text, command, is_statement=is_statement)
    for found in re.finditer(_QUOTED_COMPARISON, text) if "'" in text else ():
        if judge_column(found["name"]):
            yield Secret(*found.span("value"))
    first = None if is_statement else re.search(_START, text)
    if is_statement or first:
        for has_escapes in (False, True) if re.search(r"""\\['"]""", text) else (False,):
            operands = split_statement(text, first.start() if first else 0, has_escapes=has_escapes)
            yield from _find_in_operands(text, operands, depth)
    if "\\" in text and depth < _DEPTH_MAX and re.search(_ESCAPE, text):  # JSON, or a `repr`
        yield from _find_unescaped(text, _ESCAPE, 0, depth, is_statement=False)


def _find_in_operands(text: str, operands: Sequence[Operand], depth: int) -> Iterator[Secret]:
    has_stem = _has_stem(text)
    secrets = [*filter(None, map(_judge, Pairing().pair(operands)))] if has_stem else []
    yield from secrets
    if bound := [one.start for one in secrets if one.is_bound]:
        lists = re.compile(_PARAMETERS).finditer(text, min(bound))
        yield from (Secret(*one.span("value")) for one in lists if "REDACTED" not in one[0][:30])
    before = Token(Kind.KEYWORD, "", 0)
    for token in walk(operands):
        if len(token.text) >= _CUT_MIN and _may_be_value(text, before, token):
            least = _CUT_MIN if token.end == len(text) and token.kind is Kind.STRING else RANDOM_MIN
            yield from _find_random(text, token.start, token.end, least)
        is_text = token.kind in (Kind.STRING, Kind.DOLLARS, Kind.COMMENT, Kind.QUOTED)
        if is_text and has_stem and depth < _DEPTH_MAX and re.search(r"[=:(]", token.text):
            yield from _find_unescaped(token.text, "''", token.start, depth, is_statement=True)
        before = token


def _find_random(text: str, start: int, end: int, least: int = RANDOM_MIN) -> Iterator[Secret]:
    return (Secret(*found) for found in find_between(text, start, end, least))


def _may_be_value(text: str, before: Token, token: Token) -> bool:
    """Names can be long and odd too, such as those of temporary tables."""
    if token.kind not in (Kind.WORD, Kind.QUOTED, Kind.NAME):
        return True
    is_qualifier = text.startswith((".", '".'), token.end)
    return before.text in ("=", "<>", "!=", ":", ",", "IN", "LIKE", "VALUES") and not is_qualifier


def _judge(pair: Pair) -> Secret | None:
    (name, secrecy, is_quoted), value = pair
    is_named = secrecy >= Secrecy.TOKEN and bool(re.fullmatch(r"[\w$.@ -]{1,64}", name))
    if value.kind is Kind.PLACEHOLDER:
        return Secret(value.start, value.start, name * is_named, is_bound=True)
    if value.kind is Kind.NUMBER and len(value.text) < _DIGITS_MIN.get(secrecy, RANDOM_MIN):
        return None
    is_plain = len(value.text) < _TOKEN_MIN or bool(
        re.fullmatch(r"[A-Z]?[a-z_ .-]++|[A-Z_]++", value.text)
    )
    if is_plain and not judge_column(name):  # such as the `access` 'read' in a table of tokens
        return None
    may_be_name = value.kind is Kind.QUOTED and is_quoted
    is_certain = is_named and not may_be_name and (secrecy is Secrecy.PASSWORD or not is_plain)
    return Secret(value.start, value.end, name * is_certain)


def _find_unescaped(
    text: str, escape: str, start: int, depth: int, *, is_statement: bool
) -> Iterator[Secret]:
    """In a text that was put into a string. It begins at `start`."""
    places: list[int] = []  # by character of `plain`: its place in `text`
    pieces: list[str] = []
    at = 0
    for found in re.finditer(escape, text):
        places += range(at, found.start() + 1)
        pieces += text[at : found.start()], _UNESCAPED.get(found[0][1:], found[0][-1])
        at = found.end()
    plain = "".join(pieces) + text[at:]

    def locate(place: int) -> int:
        return start + (places[place] if place < len(places) else at + place - len(places))

    for one in _find(plain, depth + 1, is_statement=is_statement):
        yield Secret(locate(one.start), locate(one.end), is_bound=one.is_bound)


def _find_in_errors(text: str) -> Iterator[Secret]:
    """PostgreSQL, MySQL and SQL Server quote the values that they refuse."""
    for pattern in _ERRORS if any(stem in text for stem in _ERROR_STEMS) else ():
        for found in re.finditer(f"(?m){pattern}", text):
            start, end = found.span("value")
            if any(map(is_secret_index, re.findall(r"[\w.]++", found["name"] or ""))):
                yield Secret(start, end)
            yield from _find_random(text, start, end)


def _find_in_command(text: str, command: re.Match[str], *, is_statement: bool) -> Iterator[Secret]:
    """Redis has no columns, but a field or a key names the value after it."""
    arguments = re.compile(_ARGUMENT).finditer(text, *command.span())
    words = [(one[one.lastindex or 0], one.start(one.lastindex or 0)) for one in arguments]
    verb, first = words[0][0].upper(), [word for word, _at in words[:8]]
    is_command = is_statement or words[0][0].isupper()  # and no sentence that begins with "Set"
    for nth, (word, at) in enumerate(words[1:], 1):
        is_script = verb == "EVALSHA" and nth == 1  # its hash
        if len(word) >= RANDOM_MIN and not is_script:
            yield from _find_random(text, at, at + len(word))
        if is_command and nth < len(first) and _is_secret_argument(verb, first, nth):
            yield Secret(at, at + len(word), "AUTH" * (verb in ("AUTH", "HELLO")))
        is_field = verb in ("HSET", "HMSET", "HSETNX", "CONFIG", "XADD", "MSET") and nth > 1
        is_named = is_field and (verb == "XADD" or nth % 2 == (verb != "MSET"))
        field = words[nth - 1][0]
        secrecy = judge_column(field) if is_named else Secrecy.NONE
        pair = Pair(Column(field, secrecy), Token(Kind.STRING, word, at)) if secrecy else None
        if pair and (secret := _judge(pair)):
            yield secret
        key = re.fullmatch(r"(?:.*:)?(\w++):([\w.~+/=-]{16,}+)", word[:400]) if nth == 1 else None
        if key and (is_secret_table(key[1]) or key[1] == "sess"):  # the key ends in the token
            yield Secret(at + key.start(2), at + len(word))


def _is_secret_argument(verb: str, first: Sequence[str], nth: int) -> bool:
    """`first` are the first words of the command."""
    if verb == "AUTH":  # with or without a user
        return nth == len(first) - 1 <= 2
    if verb == "HELLO":
        return nth > 2 and first[nth - 2].upper() == "AUTH"
    if verb == "ACL":
        return first[nth].startswith((">", "#"))
    place = {"SET": 2, "SETNX": 2, "GETSET": 2, "SETEX": 3, "PSETEX": 3}.get(verb)
    return nth == place and any(map(judge_column, first[1].split(":")[:8]))
